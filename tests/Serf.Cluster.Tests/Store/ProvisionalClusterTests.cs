using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Store.Format;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>New nodes meet each other before they meet the cluster that they were told to join.</summary>
public sealed class ProvisionalClusterTests
{
    private static readonly SerfOptions _founder = ClusterWorld.Plain with { ReplaysOnJoin = false };
    private static readonly SerfOptions _joiner = _founder with { ExpectsPeers = true };

    private readonly ClusterWorld _world = new(1);
    private readonly Dictionary<string, (MemoryDirectory Folder, NodeAddress Address, List<SerfHost> Starts)> _machines
        = [];

    /// <param name="isDialed">A member of the older cluster opens the connection.</param>
    /// <param name="past">Events that the older cluster has had.</param>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(false, 40)]
    [InlineData(true, 40)]
    public void Their_events_reach_the_older_cluster_once_and_in_order(bool isDialed, int past)
    {
        SerfHost first = Start("old1", _joiner);
        Join(Start("old2", _joiner), first);
        Send(first, "past", past);

        // This member accepts none of the Lamport times that the new nodes use.
        SerfHost late = Start("old3", _joiner);
        Join(late, first);
        (SerfHost a, SerfHost b) = StartPair(_joiner);
        Send(a, "a", 3);
        Send(b, "b", 2);

        Join(isDialed ? late : b, isDialed ? b : late);
        Send(a, "a", 1, first: 3);
        _world.Run(60);

        Assert.All(_machines.Keys, name => Assert.Equal(["a 0", "a 1", "a 2", "a 3"], Of(name, "a")));
        Assert.All(_machines.Keys, name => Assert.Equal(["b 0", "b 1"], Of(name, "b")));
        Assert.Empty(Of("a", "past").Concat(Of("b", "past")));
    }

    [Fact]
    public void An_event_that_gossip_still_carries_at_the_merge_does_not_overtake_the_copies()
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner);
        Send(a, "a", 29);
        a.BeginEvent("a", "29");
        _world.Run(0.02);

        Join(b, old);

        string[] all = [.. Enumerable.Range(0, 30).Select(static number => $"a {number}")];
        Assert.All(_machines.Keys, name => Assert.Equal(all, Of(name, "a")));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(false, -1)]
    [InlineData(true, 0)]
    [InlineData(true, 1)]
    public void Events_that_are_sent_all_through_the_merge_stay_in_order(bool isDialed, int hours)
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner, hours);
        Send(a, "a", 30);

        (isDialed ? old : b).Join([isDialed ? b : old], ignoreOld: true);
        for (int number = 30; number < 230; number++)
        {
            a.BeginEvent("a", $"{number}");
            _world.Run(0.0005);
        }

        _world.Run(60);

        string[] all = [.. Enumerable.Range(0, 230).Select(static number => $"a {number}")];
        Assert.All(_machines.Keys, name => Assert.Equal(all, Of(name, "a")));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void Their_events_reach_the_older_cluster_although_the_first_has_a_wrong_clock(int hours)
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner, hours);
        Send(a, "a", 2);
        Send(b, "b", 2);

        Join(b, old);
        _world.Run(60);

        Assert.All(_machines.Keys, name => Assert.Equal(["a 0", "a 1"], Of(name, "a")));
        Assert.All(_machines.Keys, name => Assert.Equal(["b 0", "b 1"], Of(name, "b")));
        Assert.Empty(Of("a", "past").Concat(Of("b", "past")));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void Their_events_reach_the_older_cluster_after_the_first_has_died_with_its_wrong_clock(int hours)
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner, hours);
        _world.Kill(a);
        _world.Run(60);
        SerfHost late = Start("late", _joiner);
        Join(late, b);
        Send(b, "b", 1);
        Send(late, "late", 1);

        Join(b, old);
        _world.Run(60);

        Assert.Equal(["b 0", "late 0"], Of("old1", "b").Concat(Of("old1", "late")));
    }

    [Fact]
    public void A_node_remembers_across_a_restart_that_a_cluster_with_a_wrong_clock_is_provisional()
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner, hours: 1);
        Send(b, "b", 2);
        _world.Kill(a);
        _world.Kill(b);

        Join(Start("b", _joiner), old);
        _world.Run(60);

        Assert.Equal(["b 0", "b 1"], Of("old1", "b"));
    }

    [Fact]
    public void A_head_of_revision_10_tells_when_a_lineage_has_begun()
    {
        StoreHeader? head = StoreHeader.Parse("""
            serf event store 1
            node 62
            floor 0
            start 0
            finished 0
            history 6b49e0100000002a 1
            begun 6b49e0100000002a 1800000000
            check 73d7fd79
            """u8);

        Assert.Equal(1_800_000_000, head!.BegunAt[Assert.Single(head.Lineages).Id]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_restarts_before_the_merge_has_missed_nothing_of_the_older_cluster(bool isDefault)
    {
        SerfHost old = StartOld();
        MemoryDirectory folder = new() { Limits = new() { Node = default, IsDefault = isDefault } };
        _machines["a"] = (folder, NodeAddress.FromIPv4(0x0A020001, 7946), []);
        (SerfHost a, _) = StartPair(_joiner);
        Send(a, "a", 2);
        _world.Kill(a);

        Join(Start("a", _joiner), old);
        _world.Run(120);

        Assert.Empty(Of("a", "past").Concat(Of("b", "past")));
        Assert.Equal(["a 0", "a 1"], Of("old1", "a"));
    }

    [Fact]
    public void A_cluster_that_began_by_a_wrong_clock_is_provisional_no_longer_than_any_other()
    {
        SerfHost old = StartOld();
        (_, SerfHost b) = StartPair(_joiner, hours: 1);
        Send(b, "b", 1);
        _world.Run(660);

        Join(b, old);
        _world.Run(60);

        Assert.Empty(Of("old1", "b"));
    }

    [Fact]
    public void A_sender_that_was_down_sends_its_copies_later_and_only_once()
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner);
        Send(a, "a", 2);
        _world.Kill(a);
        Join(b, old);

        Join(a = Start("a", _joiner), b);
        ulong clock = old.Serf.ClockTimes.Event;
        _world.Kill(a);
        Join(Start("a", _joiner), old);
        _world.Run(60);

        Assert.All(_machines.Keys, name => Assert.Equal(["a 0", "a 1"], Of(name, "a")));
        Assert.Equal(clock, old.Serf.ClockTimes.Event);
    }

    [Fact]
    public void Events_are_passed_on_through_several_provisional_clusters()
    {
        SerfHost old = StartOld();
        SerfHost between = Start("c", _joiner);
        Join(Start("d", _joiner), between);
        (SerfHost a, SerfHost b) = StartPair(_joiner);
        Send(a, "a", 2);

        Join(b, between);
        Assert.Equal(["a 0", "a 1"], Of("c", "a"));
        Join(between, old);
        _world.Run(60);

        Assert.All(_machines.Keys, name => Assert.Equal(["a 0", "a 1"], Of(name, "a")));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(1)]
    public void A_node_that_joined_between_two_events_does_not_run_the_first_after_the_second(int hours)
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner, hours);
        Send(a, "a", 2);
        Join(Start("late", _joiner), b);
        Send(a, "a", 1, first: 2);

        Join(b, old);
        Send(a, "a", 1, first: 3);
        _world.Run(60);

        Assert.Equal(["a 2", "a 3"], Of("late", "a"));
        Assert.Equal(["a 0", "a 1", "a 2", "a 3"], Of("old1", "a"));
        Assert.All(_world.Hosts, static host => Assert.Equal(0UL, host.Serf.LostEventCount));
    }

    [Fact]
    public void A_node_skips_no_copy_of_an_event_that_a_member_sent_after_its_join()
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner);
        _world.Net.PacketPasses = _world.Net.StreamPasses = (from, to) => from != a && to != a;
        Enumerable.Range(0, 5).ToList().ForEach(number => b.BeginEvent("b", $"{number}"));
        _world.Run(0.2);
        Start("late", _joiner).Join([b], ignoreOld: true);
        _world.Run(0.2);
        a.BeginEvent("a", "0");
        _world.Run(0.2);
        _world.Net.PacketPasses = _world.Net.StreamPasses = (_, _) => true;
        _world.Run(40);
        Send(a, "a", 1, first: 1);

        Join(b, old);
        _world.Run(60);

        Assert.Equal(["a 0", "a 1"], Of("late", "a").Order());
    }

    [Fact]
    public void The_copies_of_a_new_machine_with_the_name_of_a_member_are_delivered()
    {
        SerfHost old = StartOld();
        SerfHost replaced = Start("a", _joiner);
        Join(replaced, old);
        Join(Start("late", _joiner), old);
        Send(replaced, "before", 1);
        _world.Kill(replaced);
        _machines["a"] = _machines["a"] with { Folder = new() };
        (SerfHost a, SerfHost b) = StartPair(_joiner);
        Send(a, "a", 2);

        Join(b, old);
        _world.Run(60);

        Assert.Equal(["a 0", "a 1"], Of("late", "a"));
    }

    [Fact]
    public void A_copy_that_names_a_future_original_does_not_make_a_node_forget_its_events()
    {
        SerfHost plain = _world.Add("plain", _founder with { EventBufferCount = 512 }, SwimOptions.Lan);
        Join(plain, Start("a", _founder));
        plain.HearEvent("known", 2);

        plain.HearEvent("damaged", 3, origin: new EventOrigin(7, 1, 0, 0) { FirstTime = 5000 }.ToBytes());
        plain.HearEvent("known", 2);
        _world.Run(1);

        Assert.Equal(1, plain.CountOf("user known"));
    }

    [Fact]
    public void An_equal_event_in_the_past_of_the_older_cluster_is_another_event()
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(_joiner);
        Send(a, "past", 1);

        Join(b, old);

        Assert.Equal(2, Of("old1", "past").Count(static text => text == "past 0"));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 600)]
    public void The_past_of_a_cluster_of_its_own_stays_separate(bool expectsPeers, int ageSeconds)
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(expectsPeers ? _joiner : _founder);
        Send(a, "a", 2);
        _world.Run(ageSeconds);

        Join(b, old);
        Send(a, "a", 1, first: 2);
        _world.Run(60);

        Assert.Equal(["a 2"], Of("old1", "a"));
        Assert.Empty(Of("a", "past"));
    }

    [Fact]
    public void The_first_event_after_a_merge_brings_no_past_to_a_node_that_has_not_met_its_sender()
    {
        SerfHost old = StartOld();
        (SerfHost a, _) = StartPair(_founder);

        a.Join([old], ignoreOld: true);
        _world.Run(0.3);
        Send(old, "later", 1);
        _world.Run(60);

        Assert.Empty(Of("a", "past").Concat(Of("b", "past")));
        Assert.All(_machines.Keys, name => Assert.Equal(["later 0"], Of(name, "later")));
    }

    [Fact]
    public void The_past_of_another_cluster_is_no_loss()
    {
        SerfHost old = StartOld();
        (SerfHost a, _) = StartPair(_founder);

        Join(a, old);
        _world.Run(120);

        Assert.All(_world.Hosts, static host => Assert.Equal(0UL, host.Serf.LostEventCount));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_another_new_one_reaches_before_its_join_runs_no_old_event(bool isRestarted)
    {
        SerfHost old = StartOld(withPlain: true);
        (SerfHost a, SerfHost b) = StartPair(_joiner);

        Join(a, old);
        if (isRestarted)
        {
            _world.Kill(a);
            Join(Start("a", _joiner), old);
        }

        Send(b, "b", 1);
        _world.Run(120);

        Assert.Empty(Of("a", "past"));
        Assert.Equal(["b 0"], Of("a", "b"));
    }

    [Fact]
    public void A_node_that_first_joins_a_new_one_without_a_store_runs_no_old_event()
    {
        SerfHost old = StartOld();
        SerfHost plain = _world.Add("plain", _joiner, SwimOptions.Lan);
        SerfHost a = Start("a", _joiner);
        a.Join([plain], ignoreOld: true);
        _world.Run(0.1);

        Join(a, old);
        _world.Run(120);

        Assert.Empty(Of("a", "past"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_join_skips_no_event_that_the_node_has_missed_in_its_first_cluster(bool isProvisional)
    {
        SerfHost old = StartOld();
        (SerfHost a, SerfHost b) = StartPair(isProvisional ? _joiner : _founder);
        _world.Net.PacketPasses = _world.Net.StreamPasses = (from, to) => from != b && to != b;
        b.BeginEvent("b", "0");
        a.Join([old], ignoreOld: true);
        _world.Run(2);
        Assert.Empty(Of("a", "b"));

        _world.Net.PacketPasses = _world.Net.StreamPasses = (_, _) => true;
        _world.Run(120);

        Assert.Equal(["b 0"], Of("a", "b"));
    }

    [Fact]
    public void Nodes_that_had_an_event_and_nodes_that_had_its_copy_come_to_rest()
    {
        SerfHost old = StartOld(withPlain: true);
        SerfHost withCopy = _world.Hosts.Single(static host => host.Store is null);
        (SerfHost a, _) = StartPair(_joiner);
        SerfHost withEvent = _world.Add("companion", _joiner, SwimOptions.Lan);
        Join(withEvent, a);
        Send(a, "a", 1);

        Join(a, old);
        withCopy.Node.PushPull(withEvent.Address, join: false, _world.Now);
        _world.Run(120);

        List<byte[]> sent = [];
        (withEvent.Records, withEvent.SentOnStreams) = (true, sent);
        _world.Run(120);
        Assert.NotEmpty(sent);
        Assert.DoesNotContain(sent, static message => message.AsSpan().IndexOf("Name"u8) >= 0);
        Assert.Equal((1, 1), (withCopy.CountOf("user a"), withEvent.CountOf("user a")));
    }

    private string[] Of(string node, string name) => [.. _machines[node].Starts
        .SelectMany(static host => host.Delivered.OfType<UserEvent>())
        .Where(userEvent => userEvent.Name.ToString() == name)
        .Select(userEvent => $"{name} {Encoding.UTF8.GetString(userEvent.Payload!)}")];

    private SerfHost StartOld(bool withPlain = false)
    {
        SerfHost first = Start("old1", _founder);
        if (withPlain)
        {
            Join(_world.Add("plain", _joiner, SwimOptions.Lan), first);
        }

        Join(Start("old2", _joiner), first);
        Send(first, "past", 20);
        return first;
    }

    /// <param name="hours">How far the clock of the first node is ahead.</param>
    private (SerfHost First, SerfHost Second) StartPair(SerfOptions first, int hours = 0)
    {
        (SerfHost a, SerfHost b) = (Start("a", first), Start("b", _joiner));
        a.Skew = TimeSpan.FromHours(hours);
        Join(b, a);
        return (a, b);
    }

    private SerfHost Start(string name, SerfOptions options)
    {
        _machines.TryAdd(name, (new(), NodeAddress.FromIPv4(0x0A010001 + (uint)_machines.Count, 7946), []));
        (MemoryDirectory folder, NodeAddress address, List<SerfHost> starts) = _machines[name];
        starts.Add(_world.Add(name, options, SwimOptions.Lan, address, store: folder));
        return starts[^1];
    }

    private void Join(SerfHost node, SerfHost target)
    {
        node.Join([target], ignoreOld: true);
        _world.Run(10);
    }

    private void Send(SerfHost node, string name, int count, int first = 0)
    {
        for (int number = first; number < first + count; number++)
        {
            node.BeginEvent(name, $"{number}");
        }

        _world.Run(3);
    }
}
