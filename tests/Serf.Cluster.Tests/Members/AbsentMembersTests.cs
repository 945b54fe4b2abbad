using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Serf.Swim;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Members;

/// <summary>Who is expected back, on agents with their disks. The last machine is the one that goes.</summary>
public sealed class AbsentMembersTests
{
    private const int Count = 4;
    private const long Week = 7L * 24 * 3600 * 1000;

    private static readonly ByteString _name = SimHost.NameOf(Count - 1);
    private static readonly TimeSpan _reapTime = TimeSpan.FromMinutes(10);

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, Count + 2));

    private List<Machine> Machines => _cluster.Machines;

    private Machine Last => Machines[Count - 1];

    [Theory]
    [InlineData(NodeLifetime.Unspecified, "crash", Presence.Expected)]
    [InlineData(NodeLifetime.Unspecified, "stop", Presence.Gone)]
    [InlineData(NodeLifetime.Lasting, "crash", Presence.Expected)]
    [InlineData(NodeLifetime.Lasting, "stop", Presence.Expected)]
    [InlineData(NodeLifetime.Lasting, "retire", Presence.Gone)]
    [InlineData(NodeLifetime.Ephemeral, "crash", Presence.Gone)]
    [InlineData(NodeLifetime.Ephemeral, "stop", Presence.Gone)]
    internal void All_nodes_agree_also_after_restarts_and_on_a_new_one(
        NodeLifetime lifetime, string end, Presence expected)
    {
        Form(lifetime);
        End(Last, end);
        AssertAllSay(expected);

        Machines.GetRange(0, Count - 1).ForEach(Reboot);
        _cluster.Add().ReapTime = _reapTime;
        _cluster.Start(Machines[^1]);
        _cluster.Run(5);
        AssertAllSay(expected);

        _cluster.Run(_reapTime.TotalSeconds + 30);
        AssertAllSay(Presence.Gone);
    }

    [Fact]
    public void The_member_list_shows_a_stop_and_hides_the_tag_of_the_lifetime()
    {
        Form(NodeLifetime.Lasting);
        End(Last, "stop");

        MemberInfo seen = InfoOn(Machines[1]);
        Assert.Equal((MemberStatus.Left, "stopped", 0), (seen.Status, seen.Reason, seen.Tags.Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void One_forced_leave_of_a_stopped_member_reaches_a_node_that_was_down(bool prune)
    {
        Form(NodeLifetime.Lasting);
        End(Last, "stop");
        End(Machines[2], "stop");

        Machines[0].Agent!.Host.ForceLeave(_name, prune);
        _cluster.Run(5);
        Machines.GetRange(0, 2).ForEach(Reboot);
        _cluster.Start(Machines[2]);
        _cluster.Run(5);

        AssertAllSay(Presence.Gone);
    }

    [Fact]
    public void A_retirement_reaches_a_node_that_was_down()
    {
        Form(NodeLifetime.Lasting);
        End(Machines[2], "crash");
        End(Last, "retire");
        Machines.GetRange(0, 2).ForEach(Reboot);

        _cluster.Start(Machines[2]);
        _cluster.Run(5);

        AssertAllSay(Presence.Gone);
    }

    [Fact]
    public void A_node_that_has_missed_the_return_of_a_retired_member_learns_of_its_stop()
    {
        Form(NodeLifetime.Lasting);
        End(Last, "retire");
        End(Machines[2], "stop");
        _cluster.Start(Last);
        _cluster.Run(5);
        End(Last, "stop");

        _cluster.Start(Machines[2]);
        _cluster.Run(5);

        AssertAllSay(Presence.Expected);
    }

    [Fact]
    public void A_node_that_boots_alone_expects_its_peers_however_long_it_was_off()
    {
        Form(NodeLifetime.Lasting);
        Machines.ForEach(machine => End(machine, "stop"));
        _cluster.Run(2 * _reapTime.TotalSeconds);

        Machines[1].Start(expectsPeers: true);
        _cluster.Run(60);
        Reboot(Machines[1]);

        Assert.Equal(["n0", "n2", "n3"], Machines[1].Agent!.Host.Serf.Absent.Unseen(_cluster.World.Now)
            .Select(static name => $"{name}").Order());
    }

    [Theory]
    [InlineData("stop", 0)]
    [InlineData("crash", 0)]
    [InlineData("crash", Week)]
    [InlineData("crash", -Week)]
    [Trait("Category", "Long")]
    public void Only_the_time_in_which_some_node_ran_counts_towards_an_absence(string end, long skewAtBoot)
    {
        Form(NodeLifetime.Lasting);
        End(Last, end);
        _cluster.Run(_reapTime.TotalSeconds / 2);
        List<Machine> others = Machines.GetRange(0, Count - 1);
        others.ForEach(machine => End(machine, "stop"));
        _cluster.Run(3 * _reapTime.TotalSeconds);

        others.ForEach(machine => machine.Skew = skewAtBoot);
        others.ForEach(_cluster.Start);
        _cluster.Run(30);
        AssertAllSay(Presence.Expected);

        _cluster.Run(_reapTime.TotalSeconds / 2);
        AssertAllSay(Presence.Gone);
    }

    [Theory]
    [InlineData(Week)]
    [InlineData(-Week)]
    [InlineData(-10_000 * Week)]
    [Trait("Category", "Long")]
    public void A_step_of_the_wall_clocks_changes_no_absence(long step)
    {
        Form(NodeLifetime.Lasting);
        End(Last, "crash");
        _cluster.Run(_reapTime.TotalSeconds / 2);

        Machines.ForEach(machine => machine.Skew = step);
        _cluster.Add().ReapTime = _reapTime;
        _cluster.Start(Machines[^1]);
        _cluster.Run(5);
        AssertAllSay(Presence.Expected);
        Machines.GetRange(0, Count - 1).ForEach(Reboot);
        AssertAllSay(Presence.Expected);

        _cluster.Run(_reapTime.TotalSeconds / 2);
        AssertAllSay(Presence.Gone);
    }

    [Theory]
    [InlineData("crash")]
    [InlineData("retire")]
    [Trait("Category", "Long")]
    public void A_node_that_was_down_does_not_bring_back_a_member_that_the_others_have_forgotten(string end)
    {
        Form(NodeLifetime.Lasting, memoryTime: _reapTime);
        End(Machines[2], "stop");
        End(Last, end);
        _cluster.Run(_reapTime.TotalSeconds + 30);
        Machines.GetRange(0, 2).ForEach(Reboot);

        _cluster.Start(Machines[2]);
        _cluster.Run(5);
        AssertAllSay(Presence.Gone);

        Reboot(Machines[2]);
        AssertAllSay(Presence.Gone);
    }

    [Theory]
    [InlineData("stop")]
    [InlineData("crash")]
    public void A_server_is_found_again_after_all_peers_that_it_knew_were_replaced(string end)
    {
        Form(NodeLifetime.Lasting);
        End(Last, end);
        List<Machine> generation = Machines.GetRange(0, Count - 1);
        for (int round = 0; round < 2; round++)
        {
            Machine successor = _cluster.Add();
            _cluster.Start(successor);
            _cluster.Run(5);
            generation.ForEach(machine => End(machine, "retire"));
            generation = [successor];
        }

        Reboot(generation[0]);
        Last.Start(expectsPeers: true);
        _cluster.Run(60);

        Assert.Equal(Presence.Present, PresenceOn(generation[0].Agent!));
    }

    [Fact]
    public void A_node_that_is_cut_off_expects_short_lived_members_for_a_minute()
    {
        Form(NodeLifetime.Ephemeral);
        _cluster.Isolate([0], double.PositiveInfinity);

        _cluster.Run(50);
        Assert.Equal(MemberStatus.Failed, InfoOn(Machines[0]).Status);
        Assert.Equal(Presence.Expected, PresenceOn(Machines[0].Agent!));

        _cluster.Run(90);
        Assert.Equal(Presence.Gone, PresenceOn(Machines[0].Agent!));
    }

    [Fact]
    public void A_member_whose_join_intent_came_without_it_is_still_expected_after_a_restart()
    {
        Form(NodeLifetime.Lasting);
        End(Last, "crash");
        Reboot(Machines[0]);
        _cluster.Isolate([0], double.PositiveInfinity);
        AbsentMembers absent = Machines[0].Agent!.Host.Serf.Absent;
        Assert.True(absent.Intents.Offer(_name.Span, IntentKind.Join, time: 1000, _cluster.World.Now));
        Assert.Null(absent.DescriptionOf(_name));

        Reboot(Machines[0]);

        Assert.Equal(Presence.Expected, PresenceOn(Machines[0].Agent!));
    }

    [Fact]
    public void An_older_report_of_a_failure_does_not_replace_a_stop()
    {
        Form(NodeLifetime.Lasting);
        End(Last, "stop");
        Reboot(Machines[0]);
        SimHost host = Machines[0].Agent!.Host;
        GoneMember stopped = host.Serf.Absent.DescriptionOf(_name)!;
        Assert.True(stopped.HasStopped);

        (ByteBuffer gone, ByteBuffer age) = (new(), new());
        (stopped with { HasStopped = false, GoneAt = 0 }).Write(_name, gone);
        GoneMember.WriteAge(1000, age);
        SerfPushPull state = new() { Statuses = [new(_name, 1)], Gone = gone.Written, GoneFor = age.Written };
        byte[] bytes = new byte[WireCodec.SizeOf(state)];
        _ = WireCodec.Write(state, bytes);
        ISwimObserver observer = host.Serf;
        host.Enter(() => observer.MergeRemoteState(bytes, join: false, StreamId.None, _cluster.World.Now));

        Assert.True(host.Serf.Absent.DescriptionOf(_name)!.HasStopped);
    }

    [Fact]
    public void A_restart_does_not_put_the_event_clock_before_a_departure()
    {
        Form(NodeLifetime.Lasting);
        End(Last, "crash");
        Reboot(Machines[0]);
        AbsentMembers absent = Machines[0].Agent!.Host.Serf.Absent;
        absent.Intents.Describe(_name.Span, absent.DescriptionOf(_name)! with { GoneAt = 500 }, since: null);

        Reboot(Machines[0]);

        Assert.Equal(500UL, Machines[0].Agent!.Host.Serf.ClockTimes.Event);
    }

    private void Form(NodeLifetime lifetime, TimeSpan? memoryTime = null)
    {
        while (Machines.Count < Count)
        {
            _cluster.Add().ReapTime = _reapTime;
        }

        Machines.ForEach(machine => machine.MemoryTime = memoryTime);
        Last.Lifetime = lifetime;
        _cluster.Form(Count);
        _cluster.Run(3);
    }

    private void End(Machine machine, string end)
    {
        if (end == "crash")
        {
            machine.Agent!.Kill(isPowerLost: true);
        }
        else
        {
            machine.Agent!.Terminate(leaves: true, static () => { }, retires: end == "retire");
        }

        _cluster.Run(20);
    }

    private void Reboot(Machine machine)
    {
        End(machine, "stop");
        _cluster.Start(machine);
        _cluster.Run(5);
    }

    private MemberInfo InfoOn(Machine machine) =>
        machine.Agent!.Host.Serf.MembersOfCluster(_cluster.World.Now).Single(static member => member.Name == _name);

    private Presence PresenceOn(SimAgent agent) => agent.Host.Serf.Absent.Of(_name, _cluster.World.Now);

    private void AssertAllSay(Presence presence) =>
        Assert.All(_cluster.Agents, agent => Assert.Equal(presence, PresenceOn(agent)));
}
