using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Fixtures;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class JobInvariantTests
{
    private readonly JobTable _table = new(Limits.JobRoomMax);
    private readonly JobQueue _queue;
    private readonly Job _waiting;
    private readonly Job _running;

    public JobInvariantTests()
    {
        _queue = _table.QueueOf(ByteString.FromText("mail"))!;
        _table.SetEpoch(_queue, 1);
        _waiting = Add(1);
        _running = Add(2000);
        _table.SetState(_running, new JobState(1, JobPhase.Running, Node: 7, At: 1));
        _table.SetState(Add(3), new JobState(1, JobPhase.Failed, Node: 7, At: 1));
        _table.End(new JobCompletion(Add(4).Id, JobOutcome.Ok, Node: 7, At: 1));
        _table.Verify();
    }

    [Fact]
    public void A_state_that_has_bypassed_the_sums_is_found()
    {
        _running.State = _running.State with { Turn = 2 };

        AssertViolated("the sum of the table", _table.Verify);
    }

    [Fact]
    public void A_job_that_is_both_open_and_failed_is_found()
    {
        _queue.Failed.Add(_waiting);

        AssertViolated("open or failed", _table.Verify);
    }

    [Fact]
    public void A_job_that_has_ended_and_is_still_open_is_found()
    {
        _table.Completions.Remember(new JobCompletion(_waiting.Id, JobOutcome.Ok, Node: 7, At: 1));
        _table.Completions.Add(_waiting.Id);

        AssertViolated("has ended", _table.Verify);
    }

    [Fact]
    public void A_job_that_its_timer_has_lost_is_found()
    {
        _table.Expiring.Remove(_waiting);

        AssertViolated("will expire", _table.Verify);
    }

    [Fact]
    public void A_job_leaves_the_table_once()
    {
        _table.Unlink(_waiting);

        AssertViolated("leaves it", () => _table.Unlink(_waiting));
    }

    [Fact]
    public void A_member_cannot_violate_an_invariant_with_the_completion_of_a_similar_ID()
    {
        EventId similar = _waiting.Id with { Hash = _waiting.Id.Hash ^ 1 };
        JobCompletion completion = new(similar, JobOutcome.Ok, Node: 7, At: 1);
        _table.Completions.Remember(completion);
        _table.End(completion);

        Assert.True(_table.Completions.Contains(_waiting.Id));
        _table.Verify();
    }

    [Fact]
    public void A_run_without_its_lease_is_found()
    {
        ClusterWorld world = new(1);
        SerfHost host = world.Add("worker", store: new MemoryDirectory());
        host.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("one:q=work"), processCountMax: 1, world.Now);
        Handler handler = new();
        host.Serf.Jobs.WorkQueue.Want(handler, [ByteString.FromText("q")], 1, world.Now);
        host.BeginEvent("q", "job");
        world.Run(5);
        host.Serf.Verify();

        ((HeldLease)Assert.Single(handler.Runs).Lease!).Job.Holder = null;

        AssertViolated("a handler holds", host.Serf.Verify);
    }

    private static void AssertViolated(string text, Action action) =>
        Assert.Contains(text, Assert.Throws<InvariantException>(action).Message, StringComparison.Ordinal);

    private Job Add(ulong time)
    {
        UserEvent userEvent = new(time, _queue.Name, payload: null, coalesce: false)
        {
            Origin = new EventOrigin(Sender: 7, SentAt: 1000, PreviousTime: 0, Lifetime: 60),
        };
        Job job = new(userEvent, _queue, arrival: default);
        Assert.True(_table.TryAdd(job, userEvent));
        return job;
    }

    private sealed class Handler : IJobHandler
    {
        public List<HandlerInvocation> Runs { get; } = [];

        public bool StartsProcesses => true;

        public void Give(List<HandlerInvocation> runs) => Runs.AddRange(runs);

        public void Recall() => Runs.Clear();
    }
}
