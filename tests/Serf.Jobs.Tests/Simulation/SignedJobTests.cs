using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Signed jobs that wait for a long time; <c>serf-sim -signed</c> runs more worlds.</summary>
public sealed class SignedJobTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly SignedJobs _jobs;
    private readonly Machine _sender;
    private readonly Machine _worker;

    public SignedJobTests()
    {
        _jobs = new(_cluster);
        _cluster.Observers.Add(_jobs);
        (_sender, _worker) = (_jobs.AddMachine(), _jobs.AddMachine(SignedJobs.Handler));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void The_first_worlds_run_each_job_once()
    {
        SortedDictionary<string, int> sights = [];

        Assert.All(Enumerable.Range(1, 10), seed => Assert.Null(new SignedJobWorld((ulong)seed, sights).Run()));

        Assert.Equal(
            ["closed", "flood", "open", "past its deadline", "ran after its wait", "renewed", "replay", "restart", "retried"],
            sights.Keys);
    }

    [Fact]
    public void A_renewed_job_may_wait_for_hours_and_through_other_signatures()
    {
        UserEvent job = FailedJob();
        _jobs.PassDays(3);
        Drain(true);
        Assert.Null(_jobs.Retry(_sender, job));
        _jobs.PassDays(0.5);
        _jobs.Flood(_sender);

        Drain(false);

        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    [Fact]
    public void A_renewal_ends_too_and_the_job_says_so_with_its_earlier_failure()
    {
        UserEvent job = FailedJob();
        for (int round = 0; round < 2; round++)
        {
            Drain(true);
            Assert.Null(_jobs.Retry(_sender, job));
            _jobs.PassDays(1.5);
            string reason = _sender.Agent!.Host.Serf.Jobs.Queues.Summarize(SignedJobs.Queue, _sender.Agent.Now)!.WaitReason;
            Assert.Equal("its signature has expired, and a signed retry renews it", reason);
            Assert.Equal(reason + "; before: exit status 1", ReasonOf(job));

            Drain(false);
            _cluster.Run(3610);
            Assert.Equal("refused: the signature has expired; before: exit status 1", ReasonOf(job));
        }

        Assert.Null(_jobs.Retry(_sender, job));
        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_old_retry_renews_nothing(bool senderHasSigners)
    {
        _sender.SignedNames.RemoveAll(_ => !senderHasSigners);
        UserEvent job = FailedJob();
        _jobs.PassDays(3);

        Assert.StartsWith("refused: ", _jobs.Retry(_sender, job, signedAgo: TimeSpan.FromHours(1)), StringComparison.Ordinal);
        Assert.Equal("exit status 1", ReasonOf(job));
    }

    [Fact]
    public void The_retry_of_an_unsigned_job_fails()
    {
        FailedJob();
        _jobs.Send(_sender, new UserEvent(0, SignedJobs.Queue, [], coalesce: false));
        _cluster.Run(5);
        UserEvent job = _sender.Agent!.Host.Serf.Jobs.Queues.List(SignedJobs.Queue, JobPhase.Failed, 2)[1].Event;

        Assert.All(
            [_sender, _worker],
            machine => Assert.Contains("because it is not signed", _jobs.Retry(machine, job), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_worker_refuses_a_renewed_replay(bool hasForgotten)
    {
        _sender.SignedNames.Clear();
        UserEvent job = FailedJob();
        Assert.Null(_jobs.Retry(_sender, job));
        _jobs.PassDays(3);
        if (hasForgotten)
        {
            _jobs.Flood(_sender, "mail");
        }

        UserEvent replay = _jobs.Send(_sender, job);
        _cluster.Run(5);
        Assert.Null(_jobs.Retry(_sender, replay));

        Assert.Equal("refused: " + (hasForgotten ? SignatureGate.BelowFloor : SignatureGate.Replayed), ReasonOf(replay));
        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(3, true)]
    public void An_agent_that_has_forgotten_a_signature_leaves_it_to_the_worker_but_does_not_renew_it(int days, bool refuses)
    {
        UserEvent job = FailedJob();
        Assert.Null(_jobs.Retry(_sender, job));
        _jobs.PassDays(days);
        _jobs.Flood(_sender, "mail");
        UserEvent replay = _jobs.Send(_sender, job);
        _cluster.Run(5);

        string? refusal = _jobs.Retry(_sender, replay);

        Assert.Equal(refuses, refusal is not null);
        Assert.Contains(SignatureGate.BelowFloor, refusal ?? ReasonOf(replay), StringComparison.Ordinal);
        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    [Theory]
    [InlineData("mail")]
    [InlineData("deploy")]
    public void A_signature_of_an_unlisted_key_is_still_unused_after_a_restart_with_that_key(string name)
    {
        _sender.SignedNames.Clear();
        _worker.Handlers.Add("user:deploy=deploy");
        _worker.ListsSigner = false;
        _cluster.Form(2);
        _cluster.Run(5);
        UserEvent refused = _jobs.Send(_sender, _jobs.Sign(_sender, ByteString.FromText(name), Signature.EventLimit));
        _cluster.Run(10);
        _worker.ListsSigner = true;
        _cluster.Restart(_worker.Agent!, isOrderly: false, downSeconds: 1);
        _cluster.Run(20);
        Assert.Equal(0, _jobs.SuccessCountOf(refused));

        _jobs.Send(_sender, refused);
        _jobs.Send(_sender, refused);
        _cluster.Run(10);

        Assert.Equal(1, _jobs.SuccessCountOf(refused));
    }

    [Fact]
    public void A_job_from_the_table_of_a_member_outlasts_other_signatures()
    {
        UserEvent job = FailedJob();
        Drain(true);
        Machine late = _jobs.AddMachine(SignedJobs.Handler);
        _cluster.Start(late);
        _cluster.Run(20);
        Assert.False(SignedJobs.Find(late, job)!.Event.IsStored);
        _jobs.Flood(_sender);

        Assert.Null(_jobs.Retry(_sender, job));

        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    // A worker may first meet the other one, which has missed the same events, and then get a table before them.
    [Fact]
    [Trait("Category", "Long")]
    public void Workers_that_return_together_refuse_the_replay_of_a_job_that_they_have_missed() =>
        Assert.All(Enumerable.Range(1, 20), static seed => Assert.Equal(1, SuccessCountAfterReturn((ulong)seed)));

    private static int SuccessCountAfterReturn(ulong seed)
    {
        SimCluster cluster = new(SimCluster.NewWorld(seed, machineCountMax: 3));
        SignedJobs jobs = new(cluster);
        cluster.Observers.Add(jobs);
        Machine sender = jobs.AddMachine();
        List<Machine> workers = [jobs.AddMachine(SignedJobs.Handler), jobs.AddMachine(SignedJobs.Handler)];
        cluster.Form(3);
        cluster.Run(5);
        workers.ForEach(static worker => worker.Agent!.Terminate(leaves: true, static () => { }));
        cluster.Run(20);
        UserEvent job = jobs.Send(sender, Signature.EventLimit);
        jobs.Send(sender, job);
        cluster.Run(5);

        workers.ForEach(cluster.Start);
        workers[1].Agent!.Store!.Stall(TimeSpan.FromSeconds(3));
        cluster.Run(30);
        return jobs.SuccessCountOf(job);
    }

    private UserEvent FailedJob()
    {
        _cluster.Form(2);
        _cluster.Run(5);
        _jobs.IsBroken = true;
        UserEvent job = _jobs.Send(_sender, Signature.EventLimit);
        _cluster.Run(5);
        _jobs.IsBroken = false;
        return job;
    }

    private void Drain(bool isDraining)
    {
        _worker.Agent!.Enter(node => node.Jobs.Queues.SetDraining(isDraining, _worker.Agent.Now));
        _cluster.Run(5);
    }

    private string ReasonOf(UserEvent job) => SignedJobs.Find(_sender, job)!.State.Reason.ToString();
}
