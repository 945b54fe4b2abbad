using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

/// <summary>In virtual time. The script <c>slow</c> takes 20 seconds, and any other a tenth of one.</summary>
public sealed class ScriptOrderTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(64)]
    [InlineData(null)]
    public void An_event_that_has_waited_30_seconds_names_the_script_ahead_and_keeps_its_place(int? concurrency)
    {
        Agent agent = new(concurrency, "member-failed=remove", "member-update=slow");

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

    [Theory]
    [InlineData(null, "slow 0, audit 20000, restart 20100, audit 20200")]
    [InlineData(64, "slow 0, audit 0, restart 0, audit 100")]
    public void Scripts_for_user_events_wait_for_each_other_without_the_setting(int? concurrency, string expected)
    {
        Agent agent = new(concurrency, "user:restart=restart", "user:deploy=slow", "user=audit");

        agent.Handle(User("deploy"), User("restart"));

        Assert.Equal(expected.Split(", ").Order(), agent.Starts.Order());
    }

    [Fact]
    public void The_member_events_and_queries_of_a_script_pass_its_user_event_that_waits()
    {
        Agent agent = new(null, "user:deploy=slow", "user:restart,member-join,query=all");

        agent.Handle(User("deploy"), User("restart"), new MemberEvent(SerfEventKind.MemberJoin, []), Query(60));

        Assert.Equal(["slow 0", "all 0", "all 100", "all 20000"], agent.Starts);
    }

    [Theory]
    [InlineData("web1", "slow 0, slow 20000, remove 40000")]
    [InlineData("web2", "slow 0, remove 0, slow 20000")]
    public void A_failure_passes_the_join_of_a_busy_script_only_for_another_member(string failed, string expected)
    {
        Agent agent = new(null, "user:deploy,member-join=slow", "member-failed=remove");

        agent.Handle(User("deploy"), About("web1", SerfEventKind.MemberJoin), About(failed, SerfEventKind.MemberFailed));

        Assert.Equal(expected.Split(", "), agent.Starts);
    }

    [Fact]
    public void Scripts_for_one_member_event_run_in_the_order_of_the_configuration()
    {
        Agent agent = new(null, "member-join=slow", "*=reload");

        agent.Handle(new MemberEvent(SerfEventKind.MemberJoin, []));

        Assert.Equal(["slow 0", "reload 20000"], agent.Starts);
    }

    [Fact]
    public void A_user_event_that_has_waited_30_seconds_names_the_script_ahead()
    {
        Agent agent = new(null, "user:deploy=slow", "user:restart=restart");

        agent.Handle(User("deploy"), User("deploy"), User("restart"));

        Assert.Contains("'restart' waits for script 'slow'", Assert.Single(agent.Log).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_query_takes_the_first_free_slot_unless_it_has_timed_out()
    {
        Agent agent = new(null, "query:load,concurrency:2=slow");

        agent.Handle(Query(5), Query(5), Query(5), Query(60));

        Assert.Equal(["slow 0", "slow 0", "slow 20000"], agent.Starts);
        Assert.Contains("has timed out while it waited", Assert.Single(agent.Log).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_query_that_has_not_waited_runs_however_short_its_timeout()
    {
        Agent agent = new(null, "query:load=quick");

        agent.Handle(Query(-1));

        Assert.Equal(["quick 0"], agent.Starts);
    }

    private static UserEvent User(string name) => new(1, ByteString.FromText(name), null, coalesce: false);

    private static MemberEvent About(string name, SerfEventKind kind)
    {
        NodeAddress address = NodeAddress.FromIPv4(0x0A000000u + name[^1], 7946);
        return new(kind, [new MemberInfo(ByteString.FromText(name), address, Tags.Empty, MemberStatus.Alive, default)]);
    }

    private static QueryEvent Query(int timeoutSeconds) => new(
        1, 1, ByteString.FromText("load"), null, default, default, 0, default(Instant) + TimeSpan.FromSeconds(timeoutSeconds));

    private sealed class Agent : IHandlerHost, IHandlerObserver
    {
        private readonly HandlerScheduler _scheduler;
        private readonly PriorityQueue<HandlerQueue, long> _ends = new();

        public Agent(int? concurrency, params string[] handlers)
        {
            _scheduler = new(this, this, queueDepthMax: 100) { Concurrency = concurrency };
            _scheduler.Configure([.. handlers.SelectMany(static text => HandlerRule.Parse(text))], end: 0);
        }

        public List<(long At, string Text)> Log { get; } = [];

        public List<string> Runs { get; } = [];

        /// <summary>Each run with its time.</summary>
        public List<string> Starts { get; } = [];

        public long Now { get; private set; }

        public long WallTime => 0;

        public bool IsEnding => false;

        /// <summary>Some updates and a failure arrive at once. Returns when all runs have ended.</summary>
        public void Handle(int updateCount) => Handle(
            [.. Enumerable.Repeat(SerfEventKind.MemberUpdate, updateCount).Append(SerfEventKind.MemberFailed)
                .Select(static kind => new MemberEvent(kind, []))]);

        public void Handle(params SerfEvent[] events)
        {
            foreach (SerfEvent serfEvent in events)
            {
                _scheduler.Accept(new(serfEvent, default, default!));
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
            Starts.Add($"{queue.Command} {Now}");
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
