using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>What a node knows of jobs that other nodes have just confirmed or taken.</summary>
public sealed class ArrivalWaitsTests
{
    private readonly DelayScenario _mail = new();

    public ArrivalWaitsTests() => _mail.Form();

    private SimAgent Third => _mail.Third.Agent!;

    private IJobQueues Jobs => Third.Host.Serf.Jobs.Queues;

    private int DelayedCount => Jobs.ListDelayedIds(DelayScenario.Queue).Count;

    [Fact]
    public void A_wait_for_all_jobs_right_after_a_restart_includes_the_missed_ones()
    {
        Third.Kill(isPowerLost: false);
        _mail.Send(600);
        _mail.Send(600);
        _mail.Run(10);
        _mail.Cluster.Start(_mail.Third);
        _mail.Cluster.RunUntil(() => Third.Host.Serf.Swim.AliveCount == 3 ? null : "no join", step: 0.0001);
        Assert.Equal(0, DelayedCount);

        Assert.Equal((2, null), AwaitAllJobs());
    }

    [Fact]
    public void A_wait_for_all_jobs_says_when_the_node_has_not_caught_up()
    {
        Third.Kill(isPowerLost: false);
        _mail.Cluster.Isolate([_mail.Third.Slot], seconds: 40);
        _mail.Cluster.Start(_mail.Third);

        Assert.Contains("Repeat this", AwaitAllJobs().Missing, StringComparison.Ordinal);
    }

    [Fact]
    public void A_wait_for_all_jobs_needs_the_answer_of_a_member_that_still_counts_as_alive()
    {
        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 40);

        Assert.StartsWith(_mail.Worker.Name, AwaitAllJobs().Missing, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(9)]
    [InlineData(20)]
    public void The_first_wait_that_succeeds_after_a_partition_has_the_jobs_of_the_other_side(int seconds)
    {
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds);
        _mail.Send(600);
        _mail.Send(600);
        _mail.Run(seconds - 0.5);
        (int Count, string? Missing) answer = default;

        for (int count = 0; count < 2000 && (answer = AwaitAllJobs()).Missing is not null; count++)
        {
            _mail.Run(0.02);
        }

        Assert.Equal((2, null), answer);
    }

    [Fact]
    public void A_wait_for_the_received_jobs_outlasts_a_stalled_disk()
    {
        Third.Store!.Stall(TimeSpan.FromSeconds(3));
        _mail.Send(600);
        _mail.Send(600);
        _mail.Run(0.5);
        Assert.Empty(Jobs.ListDelayedIds(DelayScenario.Queue));
        int? count = null;

        Third.Enter(node => node.Jobs.Queues.AwaitAllJobs(_ => count = DelayedCount, _mail.Now));
        _mail.Run(4);

        Assert.Equal(2, count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_wait_for_a_job_ends_with_its_arrival_or_soon(bool exists)
    {
        Third.Store!.Stall(TimeSpan.FromSeconds(0.5));
        EventId id = exists ? _mail.Send(600).Receipt.Id : new EventId(99, 1);
        bool? isKnown = null;

        Third.Enter(node => node.Jobs.Queues.AwaitJob(id, () => isKnown = Jobs.Find(id) is not null, _mail.Now));
        Assert.Null(isKnown);
        _mail.Run(1.1);

        Assert.Equal(exists, isKnown);
    }

    [Fact]
    public void A_node_learns_that_a_job_which_it_has_cancelled_was_taken()
    {
        _mail.Program = static run => run.Duration = TimeSpan.FromSeconds(30);
        EventId taken = _mail.Send(1).Receipt.Id;
        EventId stopped = _mail.Send(600).Receipt.Id;
        _mail.Cluster.RunUntil(() => _mail.Runs.Count == 0 ? "no run" : null, seconds: 2, step: 0.0001);
        Assert.Equal(JobPhase.Waiting, Jobs.Find(taken)!.Phase);

        Third.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(taken, _mail.Now) ?? node.Jobs.Queues.Cancel(stopped, _mail.Now)));
        _mail.Run(1);

        Assert.Equal((true, false), (Jobs.WasTakenLate(taken), Jobs.WasTakenLate(stopped)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void A_node_knows_which_cancelled_jobs_run_when_the_cancel_is_confirmed(int furtherNodeCount)
    {
        DelayScenario mail = new("one:mail,concurrency:8=work") { Program = static run => run.Duration = TimeSpan.FromSeconds(30) };
        for (int count = 0; count < furtherNodeCount; count++)
        {
            mail.Cluster.Add();
        }

        mail.Form();
        List<EventId> ids = [.. Enumerable.Range(0, 12).Select(_ => mail.Send(2).Receipt.Id)];
        mail.Cluster.RunUntil(() => mail.Runs.Count < 4 ? "too few runs" : null, seconds: 3, step: 0.0001);
        SimAgent agent = mail.Third.Agent!;
        IJobQueues jobs = agent.Host.Serf.Jobs.Queues;
        List<EventId> cancelled = ids.FindAll(id => jobs.Find(id)!.Phase == JobPhase.Waiting);
        List<EventId>? reported = null;

        agent.Enter(_ =>
        {
            cancelled.ForEach(id => Assert.Null(jobs.Cancel(id, mail.Now)));
            jobs.Confirm(_ => reported = cancelled.FindAll(jobs.WasTakenLate), mail.Now, RemovalScope.Backlog);
        });
        mail.Run(2);

        List<EventId> begun = cancelled.FindAll(id => mail.Runs.Exists(run => run.Event.Id == id));
        Assert.NotEmpty(begun);
        Assert.Equal(begun, reported);
    }

    private (int Count, string? Missing) AwaitAllJobs()
    {
        (int Count, string? Missing)? answer = null;
        Third.Enter(node => node.Jobs.Queues.AwaitAllJobs(missing => answer = (DelayedCount, missing), _mail.Now));
        _mail.Cluster.RunUntil(() => answer is null ? "the client gets no answer" : null, seconds: 5, step: 0.01);
        return answer!.Value;
    }
}
