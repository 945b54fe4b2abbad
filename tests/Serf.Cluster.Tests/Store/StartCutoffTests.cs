using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A new node joins a seed that has been down, before the member that has the seed's missed events.</summary>
public sealed class StartCutoffTests
{
    private static readonly SerfOptions _options = ClusterWorld.Plain with { ReplaysOnJoin = false };

    private readonly ClusterWorld _world = new(1);
    private readonly Dictionary<string, (MemoryDirectory Folder, NodeAddress Address)> _machines = [];

    [Theory]
    [InlineData("new", 0)]
    [InlineData("new", 1)]
    [InlineData("new", -1)]
    [InlineData("member", -1)]
    public void It_runs_only_the_events_since_its_start_whatever_the_clocks(string skewed, int hours)
    {
        SerfHost seed = Start("seed");
        SerfHost member = Start("member");
        member.Skew = TimeSpan.FromHours(skewed == "member" ? hours : 0);
        Join(member, seed);
        _world.Kill(seed);
        Send(member, "old");
        _world.Run(20);
        _world.Kill(member);
        seed = Start("seed");
        SerfHost added = Start("new");
        added.Skew = TimeSpan.FromHours(skewed == "new" ? hours : 0);
        Join(added, seed);

        // Gossip does not bring this one either.
        member = Start("member");
        member.Skew = TimeSpan.FromHours(skewed == "member" ? hours : 0);
        _world.Net.PacketPasses = (_, to) => to != added;
        Send(member, "fresh");
        member.Join([added], ignoreOld: true);
        _world.Run(2);
        _world.Net.PacketPasses = (_, _) => true;
        _world.Run(90);

        Assert.Equal(["old", "fresh"], NamesOn(seed));
        Assert.Equal(["fresh"], NamesOn(added));
        Assert.Equal(0UL, added.Serf.LostEventCount);
        _world.Kill(added);
        added = Start("new");
        Join(added, seed);
        Assert.Empty(NamesOn(added));
    }

    [Fact]
    public void It_still_runs_no_earlier_event_after_a_restart_of_its_own()
    {
        SerfHost seed = Start("seed");
        SerfHost member = Start("member");
        Join(member, seed);
        _world.Kill(seed);
        Send(member, "old");
        _world.Run(20);
        _world.Kill(member);
        seed = Start("seed");
        SerfHost added = Start("new");
        Join(added, seed);
        _world.Kill(added);
        member = Start("member");
        Join(member, seed);
        Send(member, "missed");

        added = Start("new");
        Join(added, seed);
        _world.Run(90);

        Assert.Equal(["old", "missed"], NamesOn(seed));
        Assert.Equal(["missed"], NamesOn(added));
    }

    [Fact]
    public void A_new_seed_gets_every_event_since_a_restarted_member_has_joined_it()
    {
        SerfHost first = Start("first");
        SerfHost second = Start("second");
        Join(second, first);
        Send(first, "old");
        _world.Kill(second);
        SerfHost seed = Start("seed");
        Send(seed, "own");
        Send(first, "one");
        Send(first, "two");
        _world.Kill(first);

        second = Start("second");
        Send(second, "early");
        Join(second, seed);
        Join(Start("first"), second);
        _world.Run(90);

        Assert.Equal(["one", "two"], NamesOn(seed).Where(static name => name is "old" or "one" or "two"));
    }

    [Fact]
    public void New_nodes_that_have_met_each_other_first_run_no_earlier_event()
    {
        SerfHost behind = Start("behind");
        SerfHost member = Start("member");
        Join(member, behind);
        Send(member, "first");
        _world.Kill(behind);
        Send(member, "old");
        _world.Run(20);
        _world.Kill(member);
        SerfHost seed = Start("seed");
        SerfHost added = Start("new");
        Join(added, seed);

        Join(Start("behind"), seed);
        member = Start("member");
        Join(member, seed);
        Send(member, "fresh");
        _world.Run(90);

        Assert.Equal(["fresh"], NamesOn(seed));
        Assert.Equal(["fresh"], NamesOn(added));
    }

    [Fact]
    public void A_seed_that_keeps_its_name_does_not_make_the_events_of_its_former_machine_new()
    {
        SerfHost seed = Start("seed");
        SerfHost behind = Start("behind");
        SerfHost member = Start("member");
        Join(behind, seed);
        Join(member, seed);
        Send(seed, "first");
        Send(seed, "second");
        _world.Kill(behind);
        Send(seed, "old");
        Send(seed, "last");
        _world.Run(20);
        _world.Kill(member);
        _world.Kill(seed);
        _machines["seed"] = _machines["seed"] with { Folder = new() };
        seed = Start("seed");
        SerfHost added = Start("new");
        Join(added, seed);
        Send(seed, "fresh");

        Join(Start("behind"), seed);
        Join(Start("member"), seed);
        _world.Run(90);

        Assert.Equal(["fresh"], NamesOn(added));
    }

    [Fact]
    public void A_known_sender_whose_clock_is_set_back_for_a_while_loses_no_event()
    {
        SerfHost seed = Start("seed");
        Join(Start("member"), seed);
        _world.Kill(seed);
        seed = Start("seed");
        SerfHost added = Start("new");
        Join(added, seed);
        Send(seed, "heard");

        _world.Net.PacketPasses = (_, to) => to != added;
        seed.Skew = TimeSpan.FromHours(-1);
        Send(seed, "missed");
        seed.Skew = TimeSpan.Zero;
        _world.Run(2);
        _world.Net.PacketPasses = (_, _) => true;
        Send(seed, "last");
        _world.Run(90);

        Assert.Equal(["heard", "missed", "last"], NamesOn(added));
    }

    private static IEnumerable<string> NamesOn(SerfHost host) =>
        host.Delivered.OfType<UserEvent>().Select(static one => one.Name.ToString());

    private SerfHost Start(string name)
    {
        _machines.TryAdd(name, (new(), NodeAddress.FromIPv4(0x0A010001 + (uint)_machines.Count, 7946)));
        return _world.Add(name, _options, SwimOptions.Lan, _machines[name].Address, store: _machines[name].Folder);
    }

    private void Join(SerfHost node, SerfHost target)
    {
        node.Join([target], ignoreOld: true);
        _world.Run(10);
    }

    private void Send(SerfHost node, string name)
    {
        node.BeginEvent(name, "");
        _world.Run(1);
    }
}
