using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Commands;
using Serf.Simulation.Events;
using Serf.Simulation.Everything;
using Serf.Simulation.Files;
using Serf.Simulation.Once;
using Serf.Simulation.Reports;
using Serf.Simulation.Verdicts;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>The checkers of simulated agents notice what they must, and nothing else.</summary>
public sealed class AgentCheckerTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));

    private List<Machine> Machines => _cluster.Machines;

    [Fact]
    public void A_machine_owes_the_events_that_are_accepted_after_it_has_joined()
    {
        EventRunChecker checker = FormForEvents();
        checker.Accept(Plan(checker, slot: 2), Machines[0].Agent!, new EventId(1, 0));
        _cluster.Start(Machines[2]);
        _cluster.Run(3);
        Assert.Null(checker.Unhandled(counts: false));

        checker.Accept(Plan(checker, slot: 2), Machines[0].Agent!, new EventId(1, 0));

        Assert.Equal("n2 has not finished notify for notify 1 of n0", checker.Unhandled(counts: false));
    }

    [Theory]
    [InlineData(true, "n1 has not finished notify for notify 0 of n0")]
    [InlineData(false, null)]
    public void An_event_may_be_lost_with_a_sender_that_vanishes_but_not_with_one_that_retires(
        bool retires, string? complaint)
    {
        EventRunChecker checker = FormForEvents();
        SimAgent sender = Machines[0].Agent!;
        checker.Accept(Plan(checker, slot: 1), sender, new EventId(1, 0));
        sender.Machine.IsRetired = true;
        if (retires)
        {
            sender.Terminate(leaves: true, static () => { });
        }
        else
        {
            sender.Kill(isPowerLost: true);
        }

        _cluster.RunUntil(_cluster.Unsettled);
        _cluster.RunUntil(() => sender.Host.IsStopped ? null : "the sender does not end");

        Assert.Equal(complaint, checker.Unhandled(counts: true));
        Assert.Equal(retires ? 0 : 1, _cluster.World.Report.Excuses[EventExcuses.EventLostWithSender]);
    }

    [Fact]
    public void A_node_that_refuses_a_command_in_calm_needs_a_reason()
    {
        CommandWorkload commands = new(_cluster);
        WaitingClients clients = new(_cluster) { IsCalm = true };
        Form(count: 2);
        SimAgent sender = Machines[0].Agent!;
        SentCommand send = commands.Plan(size: 0, seconds: 0);
        Machines[1].IsSignatureFileFull = true;

        commands.Send(sender, send, id => clients.Await(sender, send, id));

        Assert.EndsWith(
            "n1 is healthy, and has not run it", Assert.Throws<SimFailureException>(() => _cluster.Run(10)).Message);
    }

    [Theory]
    [InlineData(9, 1)]
    [InlineData(11, 0)]
    public void A_command_that_has_arrived_starts_unless_the_clock_is_set_back_by_over_ten_minutes(
        int minutes, int runCount)
    {
        CommandWorkload commands = new(_cluster);
        Form(count: 1);
        Machines[0].CopySeconds = 3;
        SentFiles files = new(_cluster.Random, 100);
        files.Upload(Machines[0].Agent!, isForCommand: true, Assert.Null);
        _cluster.Run(1);
        commands.Send(Machines[0].Agent!, commands.Plan(size: 0, seconds: 0) with { Files = files });
        _cluster.Run(1);
        Assert.Empty(Machines[0].Runs);

        Machines[0].ClockError = -(long)TimeSpan.FromMinutes(minutes).TotalMilliseconds;
        _cluster.Run(10);

        Assert.Equal(runCount, Machines[0].Runs.Count);
    }

    [Fact]
    public void A_deploy_that_a_handler_has_finished_before_its_delivery_is_owed_only_under_another_id()
    {
        FileWorld world = new(seed: 1, []);
        world.Found(2, static machine => machine.Slot);
        (Machine receiver, FileChecker checker) = (world.Cluster.Machines[1], world.Files.Checker);
        FileSend send = world.Files.Plan(new SentFiles(world.Cluster.Random, 100));
        Assert.Null(world.Files.SendAndWait(world.Cluster.Machines[0].Agent!, send));
        world.AwaitSuccess(send, [receiver]);
        UserEvent deploy = Assert.Single(receiver.Runs).Event;

        checker.OnEvent(receiver.Agent!, deploy, isMerging: false);
        Assert.Null(checker.OwedBy(receiver));

        checker.OnEvent(receiver.Agent!, deploy.At(deploy.LamportTime + 1), isMerging: false);
        Assert.Same(send, checker.OwedBy(receiver));
    }

    [Fact]
    public void A_reset_needs_voters_that_are_gone_and_forgives_no_key_that_a_survivor_has_voted_for()
    {
        Form(count: 3);
        OnceChecker checker = new(_cluster.World, () => _cluster.Agents.Select(static agent => agent.Host));
        List<OnceResult> results = Machines[0].Call("key");
        _cluster.Run(3);
        SimAgent survivor = Machines[0].Agent!;
        Assert.Null(checker.Begin("key", survivor.Host, Assert.Single(results).Ticket));
        Assert.Null(checker.Begin("unknown", survivor.Host));

        Assert.EndsWith(
            "although most have their disks", checker.Reset([survivor.Votes!], static _ => false, static _ => false));
        Assert.Null(checker.Reset([survivor.Votes!], static _ => true, static _ => true));

        Assert.Equal("key has started twice: on n0 and on n0", checker.Begin("key", survivor.Host));
        Assert.Null(checker.Begin("unknown", survivor.Host));
    }

    [Fact]
    public void A_reset_among_survivors_that_know_no_voters_needs_an_earlier_key()
    {
        Form(count: 1);
        SimAgent survivor = Machines[0].Agent!;
        OnceChecker checker = new(_cluster.World, () => [survivor.Host]);
        Assert.Null(survivor.Votes!.Set);
        Assert.NotNull(checker.Reset([survivor.Votes], static _ => true, static _ => true));

        Assert.Null(checker.Begin("key", survivor.Host));

        Assert.Null(checker.Reset([survivor.Votes], static _ => true, static _ => true));
    }

    [Fact]
    public void A_recovery_without_fetches_may_not_take_five_minutes()
    {
        Form(count: 2);
        Instant end = _cluster.World.Now + TimeSpan.FromMinutes(5);

        Assert.Throws<SimFailureException>(
            () => new RecoveryChecker(_cluster).Await(() => _cluster.World.Now < end ? "work remains" : null));
    }

    private static SentEvent Plan(EventRunChecker checker, int slot)
    {
        checker.Sends.Add(new SentEvent(checker.Sends.Count, SentEvent.Plain) { Nodes = [slot] });
        return checker.Sends[^1];
    }

    private EventRunChecker FormForEvents()
    {
        ArrivalRecord arrivals = new(_cluster);
        EventRunChecker checker = new(_cluster, arrivals);
        _cluster.Observers.AddRange([arrivals, checker]);
        Form(count: 2);
        return checker;
    }

    private void Form(int count)
    {
        while (Machines.Count < 3)
        {
            _cluster.Add().Handlers.Add("user:notify=notify");
        }

        _cluster.Form(count);
        _cluster.Run(5);
    }
}
