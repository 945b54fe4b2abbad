using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Situations of the work queue that random worlds reach rarely. Each test makes sure that its situation occurs.</summary>
public sealed class JobScriptTests
{
    [Fact]
    public void A_job_whose_success_a_power_failure_has_taken_can_fail_and_be_retried()
    {
        JobScript script = new JobScript([JobRole.Store, JobRole.Worker]).Found(2);
        SimJob job = script.Send(0);
        script.RunUntil(() => job.Turns is [{ IsDone: true }]);
        script.Agent(1).Kill(isPowerLost: true);
        job.Fails = true;
        script.Start(1);
        script.RunUntil(() => job.Turns is [_, { IsDone: true, HasFailed: true }]);
        script.Run(2);
        job.Fails = false;
        script.Retry(0);

        Assert.Null(script.Finish());
        Assert.Equal([false, true, false], job.Turns.Select(static turn => turn.HasFailed));
        Assert.Equal(1, script.World.Report.Excuses[JobExcuses.AgainAsNobodyKnew]);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_restarted_worker_waits_for_its_cluster_only_if_it_had_one(int count, bool runs)
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store]).Found(count);
        SimJob first = script.Send(0);
        script.RunUntil(() => first.Turns is [{ IsDone: true }]);
        script.Run(3);
        Assert.All(Enumerable.Range(0, count), slot => script.Agent(slot).Kill(isPowerLost: true));
        script.StartAlone(0);
        script.Run(6);

        SimJob job = script.Send(0);
        script.Run(2);

        Assert.Equal(runs, job.Turns is [{ IsDone: true }]);
        Assert.Single(first.Turns);
    }

    [Fact]
    public void A_worker_that_dies_before_its_handler_has_the_job_counts_as_a_crash()
    {
        JobScript script = new JobScript([JobRole.Store, JobRole.Worker]).Found(2);
        SimJob job = script.Send(0);
        job.RunTime = TimeSpan.FromSeconds(5);
        for (int count = 1; count <= 2; count++)
        {
            script.RunUntil(() => job.Turns.Count == count);
            script.Run(1);
            script.Agent(1).Kill(isPowerLost: false);
            script.Start(1);
        }

        // The handler gets the job once the journal has the lease. The other node must hear of it before.
        script.Run(3);
        script.Agent(1).Store!.Stall(TimeSpan.FromSeconds(3));
        script.RunUntil(() => script.Host(0).Serf.Jobs.Queues.Find(job.Ids.Single())?.State is { Turn: 3 });
        Assert.Equal(2, job.Grants.Count);
        script.Agent(1).Kill(isPowerLost: false);
        script.Start(1);

        Assert.Null(script.Finish());
        Assert.Equal(2, job.Grants.Count);
        Assert.Equal(1, script.World.Report.Excuses[JobExcuses.GivenUpAfterCrashes]);
    }

    [Fact]
    public void A_restarted_worker_takes_the_completions_of_a_member_that_has_just_left()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Worker, JobRole.WithoutRelease]).Found(3);
        List<SimJob> jobs = SendSlow(script, 0, count: 4, seconds: 3);
        script.Run(2.5);
        script.Agent(1).Kill(isPowerLost: false);
        script.RunUntil(() => jobs.TrueForAll(static job => job.Turns.Exists(static turn => turn.IsDone)));
        SimHost leaver = script.Host(0);
        script.Agent(0).Terminate(leaves: true, static () => { });
        script.RunUntil(() => leaver.IsLeaving);

        // The third member knows no completions. It only tells of the leaver, and then of its leave.
        script.World.Network.Cut(0, 1, Instant.Never);
        script.Start(1, joins: false);
        script.Machine(1).Join([script.Machine(2)]);
        script.RunUntil(() => script.Host(1).StatusOf(leaver.Name) == MemberStatus.Left);
        Assert.DoesNotContain(jobs.SelectMany(static job => job.Ends), static end => end.News.Agent.Slot == 1);
        script.World.Network.Heal();
        script.Run(70);

        Assert.Null(script.Finish());
        Assert.All(jobs, static job => Assert.Single(job.Turns, static turn => turn.IsDone));
    }

    [Fact]
    public void The_last_hello_of_a_stopped_agent_does_not_count_after_its_restart()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Worker, JobRole.WithoutStore]).Found(3);
        List<byte[]> lastPackets = [];
        SimHost stopped = script.Host(1);
        script.Agent(1).PacketSent = lastPackets.Add;
        script.Agent(1).Terminate(leaves: false, () => script.Start(1));
        script.RunUntil(() => stopped.IsStopped);
        Assert.Contains(script.Host(0).Serf.Jobs.Queues.Summarize(script.World.Now).Single().Workers, worker => worker.Node == stopped.Name && worker.IsDraining);
        script.Run(5);
        List<SimJob> jobs = SendSlow(script, 2, count: 2, seconds: 5);
        script.RunUntil(() => jobs.TrueForAll(static job => job.Turns.Count == 1));

        lastPackets.ForEach(packet => script.Host(0).Receive(stopped.Address, packet));

        Assert.DoesNotContain(script.Host(0).Serf.Jobs.Queues.Summarize(script.World.Now).Single().Workers, static worker => worker.IsDraining);
        Assert.Null(script.Finish());
    }

    [Fact]
    public void A_sender_is_killed_before_its_journal_has_the_new_id_of_its_early_job()
    {
        JobScript script = WithEarlyJob(JobRole.Store, out SimJob job);
        EventId early = job.Ids.Single();
        Assert.NotNull(script.Host(1).Serf.Jobs.Queues.Find(early));
        script.Join(1);
        script.RunUntil(() => script.Host(1).Serf.Jobs.Queues.Find(early) is null);
        script.Agent(1).Kill(isPowerLost: false);
        script.Start(1);

        Assert.Null(script.Finish());
        Assert.Equal(2, job.Ids.Count);
        Assert.Single(job.Turns);
    }

    [Fact]
    public void A_worker_whose_full_disk_delays_its_early_job_does_not_run_it_under_the_first_id()
    {
        JobScript script = WithEarlyJob(JobRole.Worker, out SimJob job);
        script.Machine(1).Store!.IsFull = true;
        script.Join(1);
        script.Run(10);
        Assert.True(script.Host(1).WasToldAlive(script.Host(0).Name));
        Assert.Single(job.Ids);
        script.Agent(1).Kill(isPowerLost: false);
        script.Machine(1).Store!.IsFull = false;
        script.Start(1);

        Assert.Null(script.Finish());
        Assert.Equal(2, job.Ids.Count);
        Assert.Single(job.Turns);
    }

    [Fact]
    public void The_smaller_side_of_a_partition_runs_new_jobs_and_waits_a_minute_with_older_ones()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store, JobRole.Worker]).Found(3);
        List<SimJob> older = SendSlow(script, 1, count: 40, seconds: 4);
        script.Run(1);
        script.Isolate(200, 2);
        script.Run(30);
        SimJob newer = script.Send(2);
        script.Run(30);
        Assert.True(Assert.Single(newer.Turns).IsInMinority);
        int turnCount = TurnsOnSmallerSide();
        script.Run(30);

        Assert.True(TurnsOnSmallerSide() > turnCount);
        Assert.Null(script.Finish());
        Assert.True(script.World.Report.Excuses[JobExcuses.AgainAfterCut] > 0);

        int TurnsOnSmallerSide() => older.SelectMany(static job => job.Turns).Count(static turn => turn.Agent.Slot == 2);
    }

    [Fact]
    public void A_smaller_side_stays_paused_while_the_others_are_only_suspected()
    {
        // The worker is cut off before it has a lease, so only its unanswered requests tell it of the partition.
        JobScript script = new JobScript([.. Enumerable.Repeat(JobRole.Worker, 5)]).Found(5);
        List<SimJob> jobs = SendSlow(script, 0, count: 10, seconds: 1);
        script.RunUntil(() => jobs.Exists(static job => job.Arrivals.Exists(static news => news.Agent.Slot == 1)));
        script.Isolate(50, 1);
        script.RunUntil(() => HasLogged("paused until most members answer"));
        Instant pausedAt = script.World.Now;
        script.RunUntil(() => HasLogged("most members are gone"));

        // A paused node asks nobody, and after five seconds without a request, a member no longer counts as silent.
        Assert.True(script.World.Now > pausedAt + TimeSpan.FromSeconds(5));
        Assert.False(HasLogged("Work queue resumed"));
        Assert.Null(script.Finish());

        bool HasLogged(string text) => script.Log.Exists(line => line.Contains(text, StringComparison.Ordinal));
    }

    [Fact]
    public void A_smaller_side_that_splits_again_waits_with_the_jobs_that_it_had_shared()
    {
        JobScript script = new JobScript([.. Enumerable.Repeat(JobRole.Worker, 5)]).Found(5);
        script.Isolate(200, 3, 4);
        script.Run(30);
        script.Send(4);
        script.Run(1);
        List<SimJob> shared = SendSlow(script, 4, count: 40, seconds: 4);
        script.Run(1);
        script.Isolate(200, 4);
        script.Run(12);
        int turnCount = shared.Sum(static job => job.Turns.Count(static turn => turn.Agent.Slot == 4));
        script.Run(35);

        Assert.True(turnCount > 0);
        Assert.Equal(turnCount, shared.Sum(static job => job.Turns.Count(static turn => turn.Agent.Slot == 4)));
        Assert.Null(script.Finish());
    }

    [Fact]
    public void A_smaller_side_waits_with_a_job_that_came_while_it_was_not_heard()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Worker, JobRole.Worker]).Found(3);
        SendSlow(script, 2, count: 4, seconds: 0.2);
        script.World.Network.Cut(2, 0, Instant.Never);
        script.World.Network.Cut(2, 1, Instant.Never);
        script.Run(2);
        script.Send(2);
        script.RunUntil(() => script.Log.Exists(static line => line.Contains("until most members answer", StringComparison.Ordinal)));
        script.Run(0.1);
        SimJob job = SendSlow(script, 0, count: 1, seconds: 1)[0];
        script.RunUntil(() => job.Arrivals.Exists(static news => news.Agent.Slot == 2));
        script.Isolate(50, 2);
        script.Run(45);
        script.World.Network.Heal();

        Assert.Null(script.Finish());
        Assert.Single(job.Turns);
    }

    [Fact]
    public void An_old_job_that_arrives_before_the_news_of_its_senders_return_waits_for_that()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store]).Found(2);
        script.Isolate(30, 1);
        script.Run(20);
        SimJob job = script.Send(1);
        script.Run(9);
        script.World.Network.Reject(1, 0, Instant.Never, Rejected.Packets | Rejected.OnTheWay);
        script.RunUntil(() => job.Arrivals.Exists(static news => news.Agent.Slot == 0));
        script.Isolate(2, 1);
        script.Run(2);

        Assert.Equal(MemberStatus.Failed, script.Host(0).StatusOf(script.Host(1).Name));
        Assert.Empty(job.Turns);
        script.World.Network.Reject(1, 0, script.World.Now);
        Assert.Null(script.Finish());
    }

    [Fact]
    public void No_key_starts_twice_when_all_voters_are_lost_beside_a_store_that_cannot_vote()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store, JobRole.Store, JobRole.WithoutRelease, JobRole.Store, JobRole.Store])
            .Found(4);
        CallKeys(script, 0);
        List<Machine> voters = [.. Enumerable.Range(0, 3).Select(slot => script.Agent(slot).Machine)];
        script.Agent(2).Terminate(leaves: true, static () => { });
        script.Run(10);
        script.Start(4);
        script.Start(5);
        script.RunUntil(() => script.Agent(4).Votes!.Set is not null && script.Agent(5).Votes!.Set is not null);
        script.Agent(0).Kill(isPowerLost: true);
        script.Agent(1).Kill(isPowerLost: true);
        voters.ForEach(static machine => machine.IsRetired = true);
        script.Run(20);
        CallKeys(script, 4);
        CallKeys(script, 5);

        Assert.Null(script.Finish());
        Assert.Equal(1, script.World.Report[JobCoveragePoint.OnceVotersReset]);
    }

    [Fact]
    public void A_voter_leaves_while_two_others_are_dead_and_have_not_failed_yet()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store, JobRole.Store, JobRole.Store, JobRole.Store]).Found(5);
        script.RunUntil(() => script.Agent(2).Votes!.Set?.Voters.Length == 5);
        CallKeys(script, 0);
        SimHost leaver = script.Host(2);
        script.Agent(3).Kill(isPowerLost: true);
        script.Agent(4).Kill(isPowerLost: true);
        script.Agent(2).Terminate(leaves: true, static () => { });
        script.RunUntil(() => leaver.IsLeaving);
        Assert.All([3, 4], slot => Assert.True(leaver.WasToldAlive(SimHost.NameOf(slot))));
        script.Run(20);
        script.Start(3);

        Assert.Null(script.Finish());
        Assert.Equal(0, script.World.Report[JobCoveragePoint.OnceVotersReset]);
    }

    [Fact]
    public void A_spare_replaces_a_failed_voter_before_a_retirement_while_another_voter_is_silent()
    {
        JobScript script = new([JobRole.Worker, .. Enumerable.Repeat(JobRole.Store, 5)]);
        Enumerable.Range(0, 6).ToList().ForEach(slot => script.Machine(slot).Lifetime = NodeLifetime.Lasting);
        script.Found(5).Start(5);
        script.Agent(3).Kill(isPowerLost: true);
        script.Run(20);
        script.Agent(4).Kill(isPowerLost: true);
        script.Agent(2).Terminate(leaves: true, static () => { }, retires: true);
        script.Run(20);

        Assert.True(script.Agent(0).Votes!.Set!.Has(script.Host(5).Name));
    }

    private static List<SimJob> SendSlow(JobScript script, int slot, int count, double seconds)
    {
        List<SimJob> jobs = [.. Enumerable.Range(0, count).Select(_ => script.Send(slot))];
        jobs.ForEach(job => job.RunTime = TimeSpan.FromSeconds(seconds));
        return jobs;
    }

    // The cluster's clock is ahead of the time that the second machine gives its job.
    private static JobScript WithEarlyJob(JobRole sender, out SimJob job)
    {
        JobScript script = new JobScript([JobRole.Worker, sender]).Found(1);
        SendSlow(script, 0, count: 3, seconds: 0);
        script.Start(1, joins: false);
        SimJob early = job = script.Send(1);
        script.RunUntil(() => early.AcceptedAt != Instant.Never);
        script.Run(3);
        return script;
    }

    private static void CallKeys(JobScript script, int slot)
    {
        for (int count = 0; count < 6; count++)
        {
            script.CallOnce(slot);
            script.Run(3);
        }
    }
}
