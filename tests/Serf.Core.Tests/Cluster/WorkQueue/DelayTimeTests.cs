using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;
using static Serf.Core.Tests.Cluster.WorkQueue.DelayScenario;

namespace Serf.Core.Tests.Cluster.WorkQueue;

/// <summary>A delayed job runs at its time, whatever happens to nodes and clocks (<c>docs/protocol/queue.md#delays</c>).</summary>
public sealed class DelayTimeTests
{
    private readonly DelayScenario _mail = new();

    public static TheoryData<int, int> WrongClocks => new() { { 0, 1 }, { 0, -1 }, { 1, 1 }, { 1, -1 }, { 2, 1 }, { 2, -1 } };

    [Fact]
    public void Jobs_run_in_the_order_of_their_times_and_hold_up_no_other()
    {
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

    [Theory]
    [MemberData(nameof(WrongClocks))]
    public void One_wrong_clock_changes_nothing(int slot, int hoursAhead)
    {
        _mail.Cluster.Machines[slot].ClockError = hoursAhead * Hour;
        _mail.Form();

        _mail.AssertPunctual(_mail.Send(20));
    }

    [Theory]
    [MemberData(nameof(WrongClocks))]
    public void A_clock_that_jumps_around_the_sending_changes_nothing(int slot, int hoursAhead)
    {
        Machine wrong = _mail.Cluster.Machines[slot];
        _mail.Form();

        wrong.ClockError = hoursAhead * Hour;
        SentJob job = _mail.Send(20);
        _mail.Run(5);
        wrong.ClockError = -hoursAhead * Hour;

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

    [Theory]
    [MemberData(nameof(WrongClocks))]
    public void A_restart_of_all_nodes_changes_nothing_although_one_clock_is_set(int slot, int hoursAhead)
    {
        Machine wrong = _mail.Cluster.Machines[slot];
        wrong.ClockError = -hoursAhead * Hour;
        _mail.Form();
        SentJob job = _mail.Send(60);

        _mail.KillAll();
        _mail.Run(20);
        wrong.ClockError = hoursAhead * Hour;
        _mail.StartAll();

        _mail.AssertPunctual(job);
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
            next.ClockError = machine == _mail.Worker ? Hour : 0;
            _mail.Cluster.Start(next);
            _mail.Run(20);
            Retire(machine);
        }

        _mail.AssertPunctual(job);
    }

    [Fact]
    public void A_new_sender_with_a_slow_clock_reads_the_others_before_it_sends()
    {
        _mail.Form();
        Machine sidecar = _mail.Cluster.Add();
        sidecar.ClockError = -Hour;
        _mail.Cluster.Start(sidecar);

        _mail.AssertPunctual(_mail.Send(_mail.Order(20), sidecar), slack: 2);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_worker_that_is_cut_off_keeps_the_time(int hoursAhead)
    {
        _mail.Form();
        SentJob job = _mail.Send(150);
        _mail.Run(1);

        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 300);
        _mail.Run(10);
        _mail.Worker.ClockError = hoursAhead * Hour;

        _mail.AssertPunctual(job);
    }

    [Fact]
    public void A_worker_that_restarts_alone_trusts_only_its_uptime_and_says_so()
    {
        List<string> lines = [];
        _mail.Form();
        SentJob job = _mail.Send(120);
        _mail.KillAll();
        _mail.Cluster.World.Log = (_, _, line) => lines.Add(line);

        _mail.Worker.ClockError = Hour;
        _mail.Cluster.Start(_mail.Worker);
        _mail.Run(100);

        IJobQueues queues = _mail.Worker.Agent!.Host.Serf.Jobs;
        Assert.Equal("the clocks of 2 members", queues.WithWaits(queues.ListDelayed(Queue, 1), _mail.Now)[0].WaitsFor);
        Assert.Single(lines, static line => line.Contains("delayed jobs may be late", StringComparison.Ordinal));
        _mail.AssertPunctual(job, slack: 12);
    }

    [Fact]
    public void A_sender_that_restarts_alone_refuses_until_a_member_is_back()
    {
        _mail.Form();
        _mail.KillAll();
        _mail.Sender.ClockError = -Hour;
        _mail.Cluster.Start(_mail.Sender);
        _mail.Run(70);

        Assert.Equal(EventRejectionKind.Overload, _mail.TrySend(_mail.Order(20)).Rejection?.Kind);

        _mail.StartAll();
        _mail.Run(10);
        _mail.AssertPunctual(_mail.Send(20));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void Two_nodes_whose_clocks_disagree_warn_and_are_never_early(int hoursAhead)
    {
        _mail.Worker.ClockError = hoursAhead * Hour;
        _mail.Cluster.Form(2);
        _mail.Run(5);

        SentJob job = _mail.Send(20);
        _mail.Run(5);
        _mail.Worker.ClockError = 0;
        _mail.Run(20);

        Assert.Contains("clocks disagree, so the job may be 1h0m0s late", job.Receipt.Warning);
        Assert.Equal(hoursAhead < 0 ? [20] : [], _mail.StartsOf(job).Select(Math.Floor));
        Assert.Null(_mail.Send(20).Receipt.Warning);
    }

    [Fact]
    public void A_job_is_as_late_as_its_sender_was_told_while_the_clocks_stay_tied()
    {
        _mail.Worker.ClockError = 30_000;
        _mail.Cluster.Form(2);
        _mail.Run(5);

        SentJob job = _mail.Send(20);
        _mail.Run(55);

        Assert.Contains("may be 30s late", job.Receipt.Warning);
        Assert.InRange(Assert.Single(_mail.StartsOf(job)), 49, 51);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_worker_that_was_outvoted_keeps_the_time_when_the_others_have_retired(int hoursAhead)
    {
        _mail.Worker.ClockError = hoursAhead * Hour;
        _mail.Form();
        SentJob job = _mail.Send(60);

        Retire(_mail.Sender);
        Retire(_mail.Third);

        _mail.AssertPunctual(job);
        _mail.AssertPunctual(_mail.Send(_mail.Order(10), _mail.Worker));
        _mail.Worker.ClockError = 0;
        _mail.AssertPunctual(_mail.Send(_mail.Order(10), _mail.Worker));
    }

    [Theory]
    [InlineData(20)]
    [InlineData(400)]
    public void A_fast_worker_that_restarts_before_the_other_of_two_nodes_is_not_early(int secondsAlone)
    {
        _mail.Cluster.Form(2);
        _mail.Run(5);
        SentJob job = _mail.Send(300);
        _mail.Worker.ClockError = Hour;
        _mail.Run(5);
        _mail.Send(3);
        _mail.KillAll();

        _mail.Cluster.Start(_mail.Worker);
        _mail.Run(secondsAlone);
        _mail.Cluster.Start(_mail.Sender);

        _mail.AssertPunctual(job, slack: 15);
    }

    [Fact]
    public void The_survivor_of_two_nodes_trusts_its_clock_ten_minutes_after_a_restart()
    {
        _mail.Cluster.Form(2);
        _mail.Run(5);
        SentJob job = _mail.Send(3600);
        _mail.KillAll();

        _mail.Worker.Skew += Hour;
        _mail.Cluster.Start(_mail.Worker);
        Instant startedAt = _mail.Now;
        _mail.Run(605);

        Assert.InRange(Assert.Single(_mail.StartsOf(job)) - (startedAt - job.CalledAt).TotalSeconds, 599, 602);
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
