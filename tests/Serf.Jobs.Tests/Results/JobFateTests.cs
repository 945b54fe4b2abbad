using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Fixtures;
using Serf.Jobs.Handlers;
using Serf.Jobs.Results;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.Results;

/// <summary>The verdict on a job for which no node reports a run.</summary>
public sealed class JobFateTests
{
    private static readonly ByteString _queue = ByteString.FromText("queue");

    private readonly ClusterWorld _world = new(1);
    private readonly SerfHost _worker;
    private readonly SerfHost _sender;

    public JobFateTests()
    {
        _worker = _world.Add("worker", ClusterWorld.Plain, store: new MemoryDirectory());
        _worker.Serf.Jobs.WorkQueue.Configure([.. HandlerRule.Parse("one:queue=work")], 1, _world.Now);
        _worker.Runs = new Book(RunState.Unknown);
        _sender = Join("sender", RunState.NoHandler);
        _world.Run(12);
    }

    [Theory]
    [InlineData(null, OutcomeVerdict.Success, JobFate.Succeeded)]
    [InlineData("exit status 1", OutcomeVerdict.TooFew, JobFate.Failed)]
    internal void The_result_outlives_the_worker(string? failure, OutcomeVerdict verdict, string state)
    {
        EventId id = Run(new RunOutcome(failure));
        _world.Kill(_worker);
        _world.Run(60);

        EventOutcome outcome = Wait(_sender, id);

        Assert.Equal(new JobFate(state, "worker", failure ?? ""), outcome.Fate);
        Assert.Equal((verdict, 1), (outcome.Verdict, outcome.CountedCount));
    }

    [Fact]
    public void The_success_of_a_job_that_has_called_leave_is_believed()
    {
        EventId id = Run(RunOutcome.Success, leaves: true);
        _world.Kill(_worker);
        _world.Run(60);

        EventOutcome outcome = Wait(_sender, id);

        Assert.Equal((OutcomeVerdict.Success, JobFate.Succeeded), (outcome.Verdict, outcome.Fate?.State));
    }

    [Fact]
    public void A_later_node_learns_the_result_and_does_not_wait_for_nodes_without_the_event()
    {
        EventId id = Run(RunOutcome.Success);
        SerfHost added = Join("new", RunState.Unknown);
        _world.Run(12);
        Instant start = _world.Now;

        EventOutcome outcome = Wait(added, id);

        Assert.Equal((OutcomeVerdict.Success, JobFate.Succeeded), (outcome.Verdict, outcome.Fate?.State));
        Assert.Equal(1, outcome.CountedCount);
        Assert.True(_world.Now - start < TimeSpan.FromSeconds(10));
    }

    [Fact]
    public void A_success_outlives_its_worker_and_all_who_have_heard_of_it()
    {
        EventId id = Run(RunOutcome.Success);
        _world.Kill(_worker);
        SerfHost added = Join("new", RunState.Unknown, _sender);
        _world.Run(12);
        _world.Kill(_sender);
        _world.Run(60);

        EventOutcome outcome = Wait(added, id);

        Assert.Equal(new JobFate(JobFate.Succeeded, JobFate.UnknownWorker), outcome.Fate);
        Assert.Equal(OutcomeVerdict.Success, outcome.Verdict);
    }

    [Theory]
    [InlineData(JobFate.Cancelled)]
    [InlineData(JobFate.Expired)]
    public void An_end_without_a_run_is_named(string state)
    {
        _world.Kill(_worker);
        _world.Run(60);
        EventId id = Send(new EventOrder(_queue, [1]) { Lifetime = state == JobFate.Expired ? 1u : 0 });
        if (state == JobFate.Cancelled)
        {
            Assert.Null(_sender.Serf.Jobs.Queues.Cancel(id, _world.Now));
        }

        _world.Run(120);

        EventOutcome outcome = Wait(_sender, id);

        Assert.Equal((OutcomeVerdict.JobWithoutResult, state), (outcome.Verdict, outcome.Fate?.State));
    }

    [Theory]
    [InlineData(RunState.Waiting, JobFate.Succeeded, OutcomeVerdict.Success)]
    [InlineData(RunState.Unknown, JobFate.Succeeded, OutcomeVerdict.Success)]
    [InlineData(RunState.Ended, JobFate.Cancelled, OutcomeVerdict.JobWithoutResult)]
    [InlineData(RunState.Taken, JobFate.Cancelled, OutcomeVerdict.TooFew)]
    internal void The_fate_decides_unless_a_node_holds_the_job(RunState other, string fate, OutcomeVerdict verdict)
    {
        EventOutcome outcome = new(Expectation.All);
        outcome.Add("a", new EventReport(other, []));
        outcome.Add("b", new EventReport(RunState.Down, []));

        outcome.Add(new JobFate(fate, fate == JobFate.Succeeded ? "b" : ""));

        outcome.Verify();
        Assert.Equal(verdict, outcome.Verdict);
    }

    [Fact]
    public void A_node_that_has_forgotten_the_job_does_not_fail_its_success()
    {
        EventId id = Run(RunOutcome.Success);
        _sender.Runs = new Book(RunState.Unknown);
        _worker.Runs = new Book(RunState.Ended, isJob: true);

        EventOutcome outcome = Wait(_sender, id);

        Assert.Equal((OutcomeVerdict.Success, 1), (outcome.Verdict, outcome.CountedCount));
    }

    private SerfHost Join(string name, RunState state, SerfHost? peer = null)
    {
        SerfHost host = _world.Add(name, ClusterWorld.Plain, store: new MemoryDirectory());
        host.Serf.Jobs.WorkQueue.Configure([], 1, _world.Now);
        host.Runs = new Book(state);
        host.Join([peer ?? _worker]);
        return host;
    }

    private EventId Send(EventOrder order)
    {
        EventId id = default;
        _sender.Serf.Send(order, (receipt, _) => id = receipt.Id, _world.Now);
        _world.Run(2);
        return id;
    }

    private EventId Run(RunOutcome outcome, bool leaves = false)
    {
        Handler handler = new();
        _worker.Serf.Jobs.WorkQueue.Want(handler, [_queue], 1, _world.Now);
        EventId id = Send(new EventOrder(_queue, [1]));
        JobLease lease = Assert.Single(handler.Runs).Lease!;
        if (leaves)
        {
            lease.IsLeaving = true;
            _worker.Serf.Jobs.MarkLeaving(lease, _world.Now);
            _world.Run(2);
        }

        _worker.Serf.Jobs.WorkQueue.Finish(lease, outcome, isOver: true, _world.Now);
        _world.Run(2);
        return id;
    }

    private EventOutcome Wait(SerfHost host, EventId id)
    {
        Client client = new();
        Assert.Null(host.Serf.BeginRunWatch(id, true, default, 0, TimeSpan.FromMinutes(1), client, _world.Now));
        while (!client.HasEnded)
        {
            _world.Run(1);
        }

        client.Outcome.Verify();
        return client.Outcome;
    }

    private sealed class Book(RunState state, bool isJob = false) : IReportingStore
    {
        public void Report(EventId id, Action<EventReport> found) =>
            found(new EventReport(state, []) { IsJob = isJob });
    }

    private sealed class Handler : IJobHandler
    {
        public List<HandlerInvocation> Runs { get; } = [];

        public bool StartsProcesses => true;

        public void Give(List<HandlerInvocation> runs) => Runs.AddRange(runs);

        public void Recall() => Runs.Clear();
    }

    private sealed class Client : IResultSink
    {
        public EventOutcome Outcome { get; } = new(Expectation.All);

        public bool HasEnded { get; private set; }

        public void Reported(ByteString node, EventReport report) => Outcome.Add(node.ToString(), report);

        public void Concluded(EventFate fate) => Outcome.Add(fate);

        public void Ended() => HasEnded = true;
    }
}
