using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Fixtures;
using Serf.Simulation.Agents;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A delayed job runs at its time, whatever happens to nodes (<c>docs/protocol/queue.md#delays</c>).</summary>
public sealed class DelayTimeTests
{
    private readonly DelayScenario _mail = new();

    [Fact]
    public void Jobs_run_in_the_order_of_their_times_and_hold_up_no_other()
    {
        // A stall is longer than the slack.
        _mail.Cluster.World.DisksStall = false;
        _mail.Form();

        List<SentJob> jobs = [_mail.Send(30), _mail.Send(0.25), _mail.Send(10), _mail.Send(0)];

        jobs.ForEach(job => _mail.AssertPunctual(job, slack: 0.2));
    }

    [Fact]
    public void A_job_runs_within_a_second_of_its_time_after_its_sender_has_retired()
    {
        _mail.Form();
        SentJob job = _mail.Send(40);

        Retire(_mail.Sender);

        _mail.AssertPunctual(job);
    }

    // After a jump of its clock, a sender must claim its own jobs. It becomes free just after its grant was lost.
    [Fact]
    public void A_sender_whose_clock_has_jumped_does_not_claim_a_job_that_it_has_granted()
    {
        const double Delay = 5;
        _mail.Sender.Handlers.Add("one:mail=work");
        _mail.Program = static run => run.Duration = TimeSpan.FromSeconds(run.Event.IsDelayed ? 0.001 : Delay + 0.1);
        _mail.Form();
        _mail.Send(_mail.Order(Target(0, _mail.Sender)));
        _mail.Cluster.After(Delay - 0.1, () => _mail.Cluster.Cut(_mail.Sender.Slot, _mail.Worker.Slot, seconds: 0.19));
        SentJob job = _mail.Send(Delay);
        _mail.Run(1);

        _mail.Sender.ClockError = Hour;

        _mail.AssertPunctual(job, slack: 0.5);
    }

    [Fact]
    public void A_job_whose_time_passes_while_all_are_down_runs_after_the_start()
    {
        _mail.Form();
        SentJob job = _mail.Send(100);
        _mail.KillAll();
        _mail.Run(200);

        _mail.StartAll();

        _mail.AssertPunctual(job, slack: 115);
    }

    [Fact]
    public void A_job_survives_the_replacement_of_all_machines_and_the_age_of_their_stores()
    {
        List<Machine> old = [.. _mail.Cluster.Machines];
        old.ForEach(static machine => machine.StoreAge = TimeSpan.FromSeconds(10));
        _mail.Form();
        SentJob job = _mail.Send(200);

        foreach (Machine machine in old)
        {
            Machine next = _mail.Cluster.Add();
            next.Handlers.AddRange(machine.Handlers);
            next.ClockError = machine == _mail.Third ? Hour : 0;
            _mail.Cluster.Start(next);
            _mail.Run(20);
            Retire(machine);
        }

        _mail.AssertPunctual(job);
    }

    [Fact]
    public void A_worker_that_is_cut_off_keeps_the_time()
    {
        _mail.Form();
        SentJob job = _mail.Send(150);
        _mail.Run(1);

        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 300);

        _mail.AssertPunctual(job);
    }

    [Fact]
    public void A_worker_that_restarts_alone_keeps_the_time()
    {
        _mail.Form();
        SentJob job = _mail.Send(120);
        _mail.KillAll();

        _mail.Cluster.Start(_mail.Worker);

        _mail.AssertPunctual(job);
        _mail.AssertPunctual(_mail.Send(_mail.Order(5), _mail.Worker));
    }

    [Fact]
    public void Two_nodes_that_restart_after_most_were_shut_down_keep_the_time()
    {
        _mail.Cluster.Add();
        _mail.Cluster.Add();
        _mail.Form();
        SentJob job = _mail.Send(100);
        _mail.KillAll();

        _mail.Cluster.Start(_mail.Sender);
        _mail.Cluster.Start(_mail.Worker);

        _mail.AssertPunctual(job);
        _mail.AssertPunctual(_mail.Send(5));
    }

    [Fact]
    public void A_single_node_keeps_the_time_through_a_restart()
    {
        _mail.Sender.Handlers.Add("one:mail=work");
        _mail.Cluster.Form(1);
        SentJob job = _mail.Send(100);

        _mail.KillAll();
        _mail.StartAll();

        _mail.AssertPunctual(job);
    }

    [Fact]
    public void The_longest_delay_ends_when_all_clocks_have_reached_it()
    {
        _mail.Form();
        SentJob job = _mail.Send(JobDelay.Max.TotalSeconds);
        _mail.KillAll();

        _mail.Cluster.Machines.ForEach(static one => one.Skew = (long)JobDelay.Max.TotalMilliseconds - 60_000);
        _mail.StartAll();
        _mail.Run(60);

        Assert.InRange(_mail.StartsOf(job).Single(), 60, 61);
    }

    private void Retire(Machine machine)
    {
        machine.IsRetired = true;
        machine.Agent!.Terminate(leaves: true, static () => { });
        _mail.Run(15);
    }
}
