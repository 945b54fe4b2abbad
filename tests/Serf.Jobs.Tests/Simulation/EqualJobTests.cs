using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Two nodes send jobs with the same name, payload and Lamport time.</summary>
public sealed class EqualJobTests
{
    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void All_run_after_a_short_cut(bool haveStores, bool hasLateWorkers)
    {
        JobRole sender = haveStores ? JobRole.Store : JobRole.WithoutStore;
        JobScript script = new JobScript([JobRole.Worker, sender, sender], hasLateWorkers).Found(3);
        script.Isolate(3, 2);
        List<SimJob> jobs = [.. Enumerable.Range(0, 5).SelectMany(_ => SendTwins(script))];
        script.Run(10);

        Assert.Null(script.Finish());
        AssertEachRanOnce(jobs);
        Assert.DoesNotContain(script.Log, static line => line.Contains("equal jobs", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Both_run_if_their_senders_have_restarted_and_not_joined_yet(bool hasLateWorkers)
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store, JobRole.Store], hasLateWorkers).Found(3);
        foreach (int slot in (int[])[1, 2])
        {
            script.Agent(slot).Kill(isPowerLost: true);
            script.Start(slot, joins: false);
        }

        List<SimJob> jobs = SendTwins(script);
        script.RunUntil(() => jobs.TrueForAll(static job => job.AcceptedAt != Instant.Never));
        script.Join(1);
        script.Run(5);
        script.Join(2);

        Assert.Null(script.Finish());
        AssertEachRanOnce(jobs);
    }

    [Fact]
    public void Both_run_if_new_senders_without_a_store_join_at_once()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.WithoutStore, JobRole.WithoutStore]).Found(1);
        script.Start(1, joins: false);
        script.Start(2, joins: false);
        SimJob first = script.Send(1);
        script.Host(2).BeginUserEvent(ByteString.FromText(SimJob.Name), first.Payload, coalesce: false, static _ => { });
        first.CopyCount = 2;
        script.Machine(1).Join([script.Machine(0)]);
        script.Machine(2).Join([script.Machine(0)]);

        Assert.Null(script.Finish());
        Assert.Single(first.Ids.Select(static id => id.Time).Distinct());
        Assert.Equal(2, first.Turns.Count);
    }

    [Fact]
    public void Both_run_if_a_sender_is_lost_before_the_partition_ends()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store, JobRole.Store, JobRole.Store]).Found(4);
        script.Isolate(20, 2, 3);
        List<SimJob> jobs = SendTwins(script);
        script.Run(10);
        Assert.Equal([1, 0], jobs.Select(static job => job.Turns.Count));
        script.Agent(2).Kill(isPowerLost: true);

        Assert.Null(script.Finish());
        AssertEachRanOnce(jobs);
    }

    [Fact]
    public void Beside_a_member_without_targets_one_sender_resends_and_both_name_that_member()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store, JobRole.Store, JobRole.WithoutRelease]).Found(4);
        SimJob job = script.Send(1);
        script.Host(2).BeginUserEvent(ByteString.FromText(SimJob.Name), job.Payload, coalesce: false, static _ => { });
        job.CopyCount = 2;

        Assert.Null(script.Finish());
        Assert.Equal(2, job.Ids.Count);
        Assert.All(job.Ids, id => Assert.Equal(EventId.Of(id.Time, "queue"u8, job.Payload), id));
        Assert.All([1, 2], slot => Assert.Single(script.Log, line => line.Contains(
            $"n{slot} [Warn] serf: Work queue: equal jobs of 'queue' from two senders can count as one while n3 ",
            StringComparison.Ordinal)));
    }

    private static List<SimJob> SendTwins(JobScript script)
    {
        SimJob first = script.Send(1);
        return [first, script.Send(2, twin: first)];
    }

    private static void AssertEachRanOnce(List<SimJob> jobs)
    {
        Assert.All(jobs.Chunk(2), static twins => Assert.Equal(twins[0].Ids.Single().Time, twins[1].Ids.Single().Time));
        Assert.All(jobs, static job => Assert.Single(job.Turns));
    }
}
