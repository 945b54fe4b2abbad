using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

/// <summary>In virtual time. The script <c>slow</c> takes 20 seconds, and any other a tenth of one.</summary>
public sealed class MemberWaitWarningTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(64)]
    public void An_event_that_has_waited_30_seconds_names_the_script_ahead_and_keeps_its_place(int processCount)
    {
        Agent agent = new(processCount, "member-failed=remove", "member-update=slow");

        agent.Handle(updateCount: 4);

        (long at, string text) = Assert.Single(agent.Log);
        Assert.Equal(30_001, at);
        Assert.Contains("script 'remove' waits for script 'slow'", text, StringComparison.Ordinal);
        Assert.Contains("in the background", text, StringComparison.Ordinal);
        Assert.Equal(["slow", "slow", "slow", "slow", "remove"], agent.Runs);
    }

    [Fact]
    public void Each_backlog_gets_one_warning_which_names_the_slow_script()
    {
        Agent agent = new(64, "member-failed=remove", "member-update=fast", "member-update=slow");

        agent.Handle(updateCount: 10);
        agent.Handle(updateCount: 10);

        Assert.Equal(2, agent.Log.Count);
        Assert.All(agent.Log, static line => Assert.Contains("for script 'slow'", line.Text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("member-failed=remove", 1)]
    [InlineData("member-failed,user=unordered", 4)]
    public void A_short_wait_and_the_own_backlog_of_a_script_get_none(string handler, int updateCount)
    {
        Agent agent = new(64, handler, "member-update=slow");

        agent.Handle(updateCount);
        agent.Handle(updateCount);

        Assert.Empty(agent.Log);
    }

    private sealed class Agent : IHandlerHost, IHandlerObserver
    {
        private readonly HandlerScheduler _scheduler;
        private readonly PriorityQueue<HandlerQueue, long> _ends = new();

        public Agent(int processCount, params string[] handlers)
        {
            _scheduler = new(this, this, queueDepthMax: 100) { ProcessCountMax = processCount };
            _scheduler.Configure([.. handlers.SelectMany(static text => HandlerRule.Parse(text))], end: 0);
        }

        public List<(long At, string Text)> Log { get; } = [];

        public List<string> Runs { get; } = [];

        public long Now { get; private set; }

        public long WallTime => 0;

        public bool IsEnding => false;

        /// <summary>Some updates and a failure arrive at once. Returns when all runs have ended.</summary>
        public void Handle(int updateCount)
        {
            foreach (SerfEventKind kind in
                Enumerable.Repeat(SerfEventKind.MemberUpdate, updateCount).Append(SerfEventKind.MemberFailed))
            {
                _scheduler.Accept(new(new MemberEvent(kind, []), default, default!));
            }

            while (true)
            {
                _scheduler.StartReady();
                long deadline = _scheduler.ActivateDue();
                if (!_ends.TryPeek(out HandlerQueue? queue, out long end))
                {
                    return;
                }

                Now = Math.Min(deadline, end);
                if (Now == end)
                {
                    _ends.Dequeue();
                    queue.Complete(queue.RunningInvocation!, RunOutcome.Success);
                }
            }
        }

        public void Start(HandlerQueue queue, HandlerInvocation invocation)
        {
            Runs.Add(queue.Command);
            _ends.Enqueue(queue, Now + (queue.Command == "slow" ? 20_000 : 100));
        }

        public void Report(LogLevel level, string text) => Log.Add((Now, text));

        public void Post(Action work) => work();

        public string TimeText(long moment) => throw new NotSupportedException();

        public IOrphanedHandler? FindOrphan(int process, ulong start, bool isWorker) => throw new NotSupportedException();

        public void Respond(QueryEvent query, byte[] output) => throw new NotSupportedException();

        public void Drained() => throw new NotSupportedException();
    }
}
