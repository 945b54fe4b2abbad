using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>
/// Events that a node with an event store sends before it has met anybody. The others get each of them once, in
/// their order, and the node itself does not get them again.
/// </summary>
public sealed class UnsentEventTests
{
    private static readonly SerfOptions _options =
        ClusterWorld.Plain with { ReplaysOnJoin = false };

    private readonly MemoryDirectory _folder = new();
    private readonly List<SerfHost> _starts = [];
    private readonly NodeAddress _address = NodeAddress.FromIPv4(0x0A010063, 7946);
    private ClusterWorld _world = new(1);

    /// <summary>When the node is killed.</summary>
    public enum Kill
    {
        Never,
        BeforeTheContact,
        AfterTheContact,
    }

    public static TheoryData<int, int, bool, bool, Kill> Cases()
    {
        TheoryData<int, int, bool, bool, Kill> cases = [];
        foreach (int count in (int[])[5, 1500])
        {
            foreach (int past in (int[])[0, 100, 3000])
            {
                foreach (Kill kill in (Kill[])[Kill.Never, Kill.BeforeTheContact, Kill.AfterTheContact])
                {
                    cases.Add(count, past, true, true, kill);
                    if (past > 0)
                    {
                        cases.Add(count, past, true, false, kill);
                    }

                    cases.Add(count, past, false, true, kill);
                }
            }
        }

        return cases;
    }

    /// <param name="past">Events that the cluster has had.</param>
    /// <param name="hasStores">The others have event stores too.</param>
    /// <param name="dials">The node joins the cluster. Otherwise a member contacts it first.</param>
    [Theory]
    [MemberData(nameof(Cases))]
    [Trait("Category", "Long")]
    public void Events_from_before_the_first_contact_reach_all_once_and_in_order(
        int count, int past, bool hasStores, bool dials, Kill kill)
    {
        _world = new ClusterWorld((ulong)(count + past));
        SerfHost[] others = StartOthers(hasStores, past);

        // Without join addresses, the events before a restart would be a trial.
        SerfHost node = Start(expectsPeers: kill == Kill.BeforeTheContact);
        Send(node, "early", count);
        _world.Run(7);
        if (kill == Kill.BeforeTheContact)
        {
            node = Restart(node, 0.1);
            Send(node, "early", count, first: count);
            count *= 2;
        }

        Meet(node, others, dials);
        if (kill == Kill.AfterTheContact)
        {
            _world.Run(0.05);
            node = Restart(node, 1);
            Meet(node, others, dials);
        }

        Send(node, "late", 20);
        _world.Run(60);
        string[] wanted = [.. Names("early", count), .. Names("late", 20)];
        Assert.All(others, host => Assert.Equal(wanted, Of(host)));
        Assert.Equal(wanted, _starts.SelectMany(Of));
        Assert.Null(node.Store!.Unsent);
    }

    /// <param name="newCount">The new nodes are members of one cluster already when they join.</param>
    [Theory]
    [InlineData(1, true, false, 5)]
    [InlineData(1, true, true, 5)]
    [InlineData(1, false, false, 5)]
    [InlineData(1, false, true, 1500)]
    [InlineData(3, true, false, 1500)]
    [InlineData(3, true, true, 5)]
    public void New_nodes_that_join_begin_with_the_next_event(int newCount, bool haveStores, bool isKilled, int count)
    {
        SerfHost node = Start();
        Send(node, "early", count);
        _world.Run(7);
        SerfHost[] others = [.. StartOthers(haveStores, past: 0, newCount, node).Where(host => host != node)];
        Send(node, "between", 1);
        _world.Run(0.2);
        if (isKilled)
        {
            node = Restart(node, 1);
            Meet(node, others, dials: false);
        }

        _world.Run(3);
        Send(node, "late", 20);
        _world.Run(60);
        string[] wanted = ["between 0", .. Names("late", 20)];
        Assert.All(others, host => Assert.Equal(wanted, Of(host)));
        Assert.Equal([.. Names("early", count), .. wanted], _starts.SelectMany(Of));
        Assert.Null(node.Store!.Unsent);
    }

    [Fact]
    public void A_new_node_does_not_run_what_gossip_brings_before_its_first_contact()
    {
        SerfHost[] others = StartOthers(hasStores: false, past: 20);
        SerfHost node = _world.Add("x", _options with { ExpectsPeers = true }, store: _folder);
        node.HearEvent("old", 15);
        _world.Run(1);
        Meet(node, others, dials: true);
        _world.Run(10);
        Send(others[0], "new", 1);
        _world.Run(5);
        Assert.Equal(["new 0"], Of(node));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void New_nodes_that_want_the_past_get_it(bool haveStores)
    {
        SerfHost node = Start();
        Send(node, "early", 30);
        _world.Run(7);
        SerfHost joining = _world.Add(
            "new", _options with { ReplaysOnJoin = true }, store: haveStores ? new MemoryDirectory() : null);
        joining.Join([node], ignoreOld: false);
        _world.Run(10);
        Assert.Equal(Names("early", 30), Of(joining));
        Assert.Equal(Names("early", 30), Of(node));
    }

    [Fact]
    public void A_node_that_comes_back_gives_what_it_has_sent_alone()
    {
        SerfHost[] others = StartOthers(hasStores: true, past: 100);
        SerfHost node = Start();
        Meet(node, others, dials: true);
        _world.Run(10);
        _world.Kill(node);
        others[1].BeginEvent("missed", "0");
        _world.Net.PacketPasses = (from, to) => others.Contains(from) && others.Contains(to);
        _world.Net.StreamPasses = (from, to) => others.Contains(from) && others.Contains(to);
        _world.Run(10);
        node = Start();
        _world.Run(7);
        Send(node, "early", 700);
        _world.Run(1);
        node = Restart(node, 1);
        _world.Run(7);
        _world.Net.PacketPasses = (_, _) => true;
        _world.Net.StreamPasses = (_, _) => true;
        Meet(node, others, dials: true);
        _world.Run(60);
        Assert.All(others, host => Assert.Equal(["missed 0", .. Names("early", 700)], Of(host)));
        Assert.Equal([.. Names("early", 700), "missed 0"], _starts.SelectMany(Of));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Events_from_before_the_contact_come_at_once(bool dials)
    {
        SerfHost[] others = StartOthers(hasStores: true, past: 20);
        SerfHost node = Start();
        Send(node, "early", 50);
        _world.Run(1);
        Meet(node, others, dials);
        _world.Run(0.1);
        Send(node, "late", 5);
        _world.Run(0.1);
        Assert.All(others, host => Assert.Equal([.. Names("early", 50), .. Names("late", 5)], Of(host)));
    }

    [Fact]
    public void Originals_get_events_from_before_the_contact()
    {
        for (int number = 0; number < 3; number++)
        {
            SerfHost host = _world.Add(
                $"p{number}", ClusterWorld.Plain with { EventBufferCount = 512 }, ClusterWorld.ByTicks);
            host.Join([_world.Hosts[0]]);
        }

        _world.Run(5);
        SerfHost[] others = [.. _world.Hosts];
        SerfHost node = Start();
        Send(node, "early", 500);
        _world.Run(1);
        Meet(node, others, dials: true);
        _world.Run(100);
        Assert.All(others, host => Assert.Equal(Names("early", 500).Order(), Of(host).Order()));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Events_from_before_the_contact_survive_lost_packets(int otherCount)
    {
        SerfHost[] others = StartOthers(hasStores: true, past: 100, otherCount);
        SerfHost node = Start();
        Send(node, "early", 500);
        _world.Run(1);
        Meet(node, others, dials: true);
        int packets = 0;
        _world.Net.PacketPasses = (from, _) => from != node || ++packets % 5 > 0;
        _world.Run(100);
        Assert.All(others, host => Assert.Equal(Names("early", 500), Of(host)));
    }

    [Fact]
    public void Events_from_before_a_change_of_the_name_count_too()
    {
        SerfHost[] others = StartOthers(hasStores: true, past: 100);
        SerfHost node = Start("localhost", expectsPeers: true);
        Send(node, "early", 300);
        _world.Run(6);
        _world.Kill(node);
        _world.Run(1);
        node = Start(expectsPeers: true);
        Send(node, "early", 300, first: 300);
        Meet(node, others, dials: true);
        _world.Run(60);
        Assert.All(others, host => Assert.Equal(Names("early", 600), Of(host)));
        Assert.Equal(Names("early", 600), _starts.SelectMany(Of));
    }

    [Fact]
    public void An_event_from_just_after_the_contact_comes_once_although_the_agent_is_killed()
    {
        SerfHost[] others = StartOthers(hasStores: false, past: 100);
        SerfHost node = Start();
        Meet(node, others, dials: true);
        _world.Run(0.2);
        Send(node, "late", 5);
        _world.Run(0.2);
        node = Restart(node, 1);

        // The event clock of the cluster is far ahead then.
        Send(others[0], "past", 500);
        _world.Run(5);
        Meet(node, others, dials: true);
        _world.Run(60);
        Assert.All(others, host => Assert.Equal(Names("late", 5), Of(host)));
        Assert.Equal(Names("late", 5), _starts.SelectMany(Of));
    }

    private static string[] Names(string name, int count) =>
        [.. Enumerable.Range(0, count).Select(number => $"{name} {number}")];

    private static string[] Of(SerfHost host) => [.. host.Delivered.OfType<UserEvent>()
        .Where(userEvent => userEvent.Name.ToString() != "past")
        .Select(userEvent => $"{userEvent.Name} {Encoding.UTF8.GetString(userEvent.Payload ?? [])}")];

    private SerfHost[] StartOthers(bool hasStores, int past, int count = 3, SerfHost? joined = null)
    {
        int start = _world.Hosts.Count;
        for (int number = 0; number < count; number++)
        {
            SerfHost host = _world.Add($"p{number}", _options, store: hasStores ? new MemoryDirectory() : null);
            if (number > 0)
            {
                host.Join([_world.Hosts[start]], ignoreOld: true);
            }
        }

        _world.Run(5);
        if (joined is not null)
        {
            _world.Hosts[^1].Join([joined], ignoreOld: true);
            _world.Run(1);
        }

        Send(_world.Hosts[0], "past", past);
        _world.Run(5);
        return [.. _world.Hosts];
    }

    private SerfHost Start(string name = "x", bool expectsPeers = false)
    {
        _starts.Add(_world.Add(name, _options with { ExpectsPeers = expectsPeers }, SwimOptions.Lan, _address, store: _folder));
        return _starts[^1];
    }

    private SerfHost Restart(SerfHost node, double pause)
    {
        _world.Kill(node);
        _world.Run(pause);
        return Start(expectsPeers: node.Serf.Options.ExpectsPeers);
    }

    private static void Meet(SerfHost node, SerfHost[] others, bool dials)
    {
        if (dials)
        {
            node.Join([others[^1]], ignoreOld: true);
        }
        else
        {
            others[^1].Join([node], ignoreOld: true);
        }
    }

    private void Send(SerfHost node, string name, int count, int first = 0)
    {
        for (int number = 0; number < count; number++)
        {
            node.BeginEvent(name, $"{first + number}");
            if (number % 10 == 9)
            {
                _world.Run(0.01);
            }
        }
    }
}
