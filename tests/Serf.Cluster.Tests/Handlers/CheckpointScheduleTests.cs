using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Handlers;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

public sealed class CheckpointScheduleTests
{
    private readonly Agent _agent = new("a", "b", "c");

    [Fact]
    public void Idle_handlers_are_synced_after_the_events_but_not_on_their_thread()
    {
        _agent.SyncStore(at: 0);

        Assert.Empty(_agent.Run(_agent.Background));
        Assert.Empty(_agent.Run(_agent.Disk));
        Assert.Equal(["a", "b", "c"], _agent.Run(_agent.Background));
    }

    [Fact]
    public void A_busy_handler_is_synced_with_the_events_until_it_is_idle_again()
    {
        _agent.Save("b");
        _agent.SyncStore(at: 0);
        Assert.Equal(["b"], _agent.Run(_agent.Disk));
        Assert.Equal(["a", "c"], _agent.Run(_agent.Background));

        _agent.SyncStore(at: 1000);
        Assert.Empty(_agent.Run(_agent.Disk));
        Assert.Equal(["a", "b", "c"], _agent.Run(_agent.Background));
    }

    [Fact]
    public void Further_syncs_of_the_store_share_one_round_a_second_after_the_last()
    {
        Assert.Equal(long.MaxValue, _agent.SyncStore(at: 300));
        _agent.Run(_agent.Disk);
        _agent.Run(_agent.Background);
        _agent.Save("a");

        Assert.Equal(1300, _agent.SyncStore(at: 310));
        Assert.Equal(1300, _agent.SyncStore(at: 1299));
        Assert.Empty(_agent.Disk);
        Assert.Equal(long.MaxValue, _agent.Advance(to: 1300));
        Assert.Equal(["a"], _agent.Run(_agent.Disk));
    }

    [Fact]
    public void A_slow_round_delays_no_busy_handler_and_is_made_up_for_once()
    {
        for (int second = 0; second < 5; second++)
        {
            _agent.Save("a");
            _agent.SyncStore(at: second * 1000);
            Assert.Equal(["a"], _agent.Run(_agent.Disk));
        }

        Assert.Equal(["b", "c"], _agent.Run(_agent.Background));
        Assert.Equal(5000, _agent.Advance(to: 4500));
        Assert.Equal(long.MaxValue, _agent.Advance(to: 5000));
        _agent.Run(_agent.Disk);
        Assert.Equal(["a", "b", "c"], _agent.Run(_agent.Background));
    }

    private sealed class Agent : IHandlerHost, IHandlerObserver
    {
        private readonly HandlerScheduler _scheduler;
        private readonly List<string> _synced = [];

        public Agent(params string[] commands)
        {
            _scheduler = new(this, this, queueDepthMax: 1);
            _scheduler.Table.Checkpoints = new SimCheckpoints(static () => null, static () => false)
            {
                Synced = key => _synced.Add(key.Command),
            };
            _scheduler.Configure([.. commands.SelectMany(static one => HandlerRule.Parse($"user:{one}={one}"))], end: 0);
            Run(Disk);
        }

        public Queue<Action> Disk { get; } = [];

        public Queue<Action> Background { get; } = [];

        public long Now { get; private set; }

        public long WallTime => 0;

        public bool IsEnding => false;

        /// <summary>As before and after a run.</summary>
        public void Save(string command) =>
            _scheduler.Table.Save(_scheduler.Table.Queues.Single(one => one.Command == command).Source!.Checkpoint);

        public long SyncStore(long at)
        {
            _scheduler.Checkpoints.OnStoreSynced();
            return Advance(at);
        }

        /// <returns>The next deadline.</returns>
        public long Advance(long to)
        {
            Now = to;
            return _scheduler.ActivateDue();
        }

        /// <returns>The handlers that the thread has synced.</returns>
        public List<string> Run(Queue<Action> thread)
        {
            _synced.Clear();
            while (thread.TryDequeue(out Action? work))
            {
                work();
            }

            return [.. _synced];
        }

        public void RunOnDisk(Action work) => Disk.Enqueue(work);

        public void RunInBackground(Action work) => Background.Enqueue(work);

        public void Post(Action work) => work();

        public string TimeText(long moment) => "";

        public IOrphanedHandler? FindOrphan(int process, ulong start, bool isWorker) => null;

        public void Start(HandlerQueue queue, HandlerInvocation invocation) => Assert.Fail("Nothing runs.");

        public void Report(LogLevel level, string text) => Assert.Fail(text);

        public void Respond(QueryEvent query, byte[] output) => Assert.Fail("Nothing runs.");

        public void Drained() => Assert.Fail("The agent does not stop.");
    }
}
