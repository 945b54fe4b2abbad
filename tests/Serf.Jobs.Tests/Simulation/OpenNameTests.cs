using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>A sidecar without signers sends unsigned jobs to two workers that protect all names but the open ones.</summary>
public sealed class OpenNameTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly SignedJobs _jobs;
    private readonly Machine _sidecar;
    private readonly Machine _worker;

    public OpenNameTests()
    {
        _jobs = new(_cluster);
        _cluster.Observers.Add(_jobs);
        _sidecar = _jobs.AddMachine();
        _sidecar.SignedNames.Clear();
        _worker = _jobs.AddMachine(SignedJobs.Handler);
        _worker.Retries = _worker.Retries with { Count = 10 };
        _jobs.AddMachine(SignedJobs.Handler);
        _cluster.Form(3);
        _cluster.Run(10);
    }

    [Fact]
    public void Only_nodes_with_a_handler_count_for_a_job()
    {
        Assert.Equal(FailureText.Unsigned, Refusal("mail"));
        Assert.Null(Refusal("mail", isQuery: true));
        Assert.Null(Refusal("other"));

        _sidecar.Handlers.Add("user:mail=audit");
        _sidecar.Agent!.Reload();
        _cluster.Run(5);
        Assert.Null(Refusal("mail"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(300)]
    public void An_open_name_is_not_refused_even_if_the_tag_has_no_room_for_it(int size)
    {
        Open("mail", new string('x', size));

        Assert.Null(Refusal("mail"));
    }

    [Fact]
    public void A_worker_that_has_not_opened_the_name_fails_no_job_through_retries_and_restarts()
    {
        Open("mail");
        _jobs.IsBroken = true;
        List<UserEvent> sent = [.. Enumerable.Range(0, 20).Select(_ => _jobs.SendUnsigned(_sidecar, SignedJobs.Queue))];
        _cluster.Run(5);
        _jobs.IsBroken = false;
        _cluster.Restart(_worker.Agent!, isOrderly: true, downSeconds: 20);
        _cluster.Run(180);

        Assert.All(sent, job => Assert.Equal(1, _jobs.SuccessCountOf(job)));
        Assert.EndsWith(
            FailureText.Unsigned,
            _sidecar.Agent!.Host.Serf.RefusalBySome(SignedJobs.Queue, target: null, _sidecar.Agent.Now),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_job_waits_while_only_a_member_without_a_handler_has_opened_its_name()
    {
        _sidecar.OpenNames.Add("mail");
        _sidecar.Agent!.Reload();
        UserEvent job = _jobs.SendUnsigned(_sidecar, SignedJobs.Queue);
        _cluster.Run(60);
        JobInfo waiting = Assert.Single(_sidecar.Agent.Host.Serf.Jobs.Queues.List(SignedJobs.Queue, JobPhase.Waiting, 2));
        Assert.Contains("-allow-unsigned", waiting.State.Reason.ToString(), StringComparison.Ordinal);

        Open("mail");

        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    [Theory]
    [InlineData(300, true)]
    [InlineData(7200, false)]
    public void A_sender_whose_clock_is_an_hour_behind_is_warned_of_an_earlier_expiry(uint lifetime, bool isWarned)
    {
        _cluster.Machines.ForEach(static machine => machine.SignedNames.Clear());
        _cluster.Machines.ForEach(static machine => machine.Agent!.Reload());
        _sidecar.Skew -= 3_600_000;
        _cluster.Run(30);

        string? warning = _sidecar.Agent!.Host.Serf.RefusalBySome(SignedJobs.Queue, target: null, _sidecar.Agent.Now, lifetime);

        Assert.Matches(isWarned ? "1h0m0s behind" : "^$", warning ?? "");
    }

    [Fact]
    public void A_refused_job_can_be_retried_once_its_name_is_open()
    {
        UserEvent job = _jobs.SendUnsigned(_sidecar, SignedJobs.Queue);
        _cluster.Run(5);
        Open("mail");

        SimAgent agent = _worker.Agent!;
        JobInfo failed = Assert.Single(agent.Host.Serf.Jobs.Queues.List(SignedJobs.Queue, JobPhase.Failed, 2));
        agent.Enter(node => Assert.Null(node.Jobs.Queues.Retry(failed.Event.Id, new(1, null), agent.Now)));
        _cluster.Run(20);

        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    [Theory]
    [InlineData(14)]
    [InlineData(900)]
    public void The_check_follows_each_change_of_more_open_names_than_a_tag_holds(int count)
    {
        OpenOnWorkers(ManyNames(count));
        Assert.Equal(FailureText.Unsigned, Refusal("mail"));

        Open("mail");
        Assert.Null(Refusal("mail"));
        Assert.EndsWith(FailureText.Unsigned, Warning("mail"), StringComparison.Ordinal);
        List<UserEvent> sent = [.. Enumerable.Range(0, 20).Select(_ => _jobs.SendUnsigned(_sidecar, SignedJobs.Queue))];
        _cluster.Run(20);
        Assert.All(sent, job => Assert.Equal(1, _jobs.SuccessCountOf(job)));

        _worker.OpenNames.Remove("mail");
        Open("other");
        Assert.Equal(FailureText.Unsigned, Refusal("mail"));
    }

    [Fact]
    public void A_restarted_sender_learns_many_open_names_again()
    {
        OpenOnWorkers(ManyNames(300));

        _cluster.Restart(_sidecar.Agent!, isOrderly: false, downSeconds: 1);
        _cluster.Run(10);

        Assert.Equal(FailureText.Unsigned, Refusal("mail"));
    }

    [Fact]
    public void Past_the_limit_an_open_name_is_still_not_refused()
    {
        OpenOnWorkers([.. ManyNames(3000), "mail"]);

        Assert.True(_worker.Agent!.Gate.Signers.IsTooLargeToTell);
        Assert.Null(Refusal("mail"));
    }

    [Theory]
    [InlineData(86400)]
    [InlineData(3600)]
    public void A_job_whose_signature_has_expired_can_be_retried_once_its_name_is_open(int seconds)
    {
        _worker.Retries = _worker.Retries with { Count = 0 };
        _worker.Agent!.Reload();
        _jobs.IsBroken = true;
        UserEvent job = _jobs.Send(_worker, TimeSpan.FromSeconds(seconds));
        _cluster.RunUntil(() => SignedJobs.Find(_worker, job)?.State.Phase == JobPhase.Failed ? null : "it has not failed");
        _jobs.IsBroken = false;
        _jobs.PassDays(2);
        OpenOnWorkers(["mail"]);

        Assert.Null(RetryUnsigned());
        _cluster.Run(20);

        Assert.Equal(1, _jobs.SuccessCountOf(job));
    }

    [Fact]
    public void The_refusal_of_a_retry_names_the_opening()
    {
        _jobs.SendUnsigned(_sidecar, SignedJobs.Queue);
        _cluster.Run(5);
        JobInfo failed = Assert.Single(_worker.Agent!.Host.Serf.Jobs.Queues.List(SignedJobs.Queue, JobPhase.Failed, 2));

        Assert.Contains("-allow-unsigned=NAME", _jobs.Retry(_worker, failed.Event), StringComparison.Ordinal);
    }

    private static List<string> ManyNames(int count) =>
        [.. Enumerable.Range(0, count).Select(static number => $"send-welcome-mail-{number}")];

    private void OpenOnWorkers(List<string> names)
    {
        foreach (Machine machine in _cluster.Machines.FindAll(machine => machine != _sidecar))
        {
            machine.OpenNames.AddRange(names);
            machine.Agent!.Reload();
        }

        _cluster.Run(5);
    }

    private string? RetryUnsigned()
    {
        SimAgent agent = _worker.Agent!;
        JobInfo failed = Assert.Single(agent.Host.Serf.Jobs.Queues.List(SignedJobs.Queue, JobPhase.Failed, 2));
        string? refusal = "the agent does not answer";
        agent.Enter(node => refusal = node.Jobs.Queues.Retry(failed.Event.Id, new(1, null), agent.Now));
        return refusal;
    }

    private string? Warning(string name) =>
        _sidecar.Agent!.Host.Serf.RefusalBySome(ByteString.FromText(name), target: null, _sidecar.Agent.Now);

    private void Open(params string[] names)
    {
        _worker.OpenNames.AddRange(names);
        _worker.Agent!.Reload();
        _cluster.Run(5);
    }

    private string? Refusal(string name, bool isQuery = false) => _sidecar.Agent!.Host.Serf.RefusalByAll(
        ByteString.FromText(name), target: null, countsThisNode: true, _sidecar.Agent.Now, isQuery);
}
