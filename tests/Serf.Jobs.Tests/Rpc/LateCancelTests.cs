using System;
using Serf.Cluster;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.Rpc;

/// <summary>Cancels whose jobs arrive, or are taken, during the request.</summary>
public sealed class LateCancelTests
{
    private static readonly ByteString _queue = ByteString.FromText("mail");

    private readonly FakeJobsHost _agent = new();
    private Action? _next;
    private QueueResult? _result;

    public LateCancelTests()
    {
        _agent.Queues.Queues.Add(new QueueSummary(_queue, IsQueue: true, 0, 0, 0, 0, 0, 0, []));
        _agent.Queues.OnAwait = next => _next = next;
    }

    [Fact]
    public void A_clear_takes_the_jobs_that_were_on_their_way_and_counts_those_that_run_all_the_same()
    {
        new QueueOperations(_agent, "").Clear(_queue, "", result => _result = result);
        EventId taken = Arrive(1);
        Arrive(2);
        Arrive(3);
        _agent.Queues.OnConfirm = () => _agent.Queues.TakenLate.Add(taken);

        _next!();

        Assert.Equal((2, 1), (_result!.Change.Count, _result.Change.KeptRunningCount));
    }

    [Fact]
    public void A_cancel_takes_a_job_that_was_on_its_way()
    {
        new QueueOperations(_agent, "").Cancel(JobAt(1).Id.ToString(), result => _result = result);
        Arrive(1);

        _next!();

        Assert.Equal((1, null), (_result!.Change.Count, _result.Error));
    }

    private static UserEvent JobAt(ulong time) => new(time, _queue, [1], coalesce: false);

    private EventId Arrive(ulong time)
    {
        UserEvent job = JobAt(time);
        _agent.Queues.Open.Add(new JobInfo(job.Id, job, 0, JobPhase.Waiting, "", JobState.New));
        return job.Id;
    }
}
