using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Tests.Snapshot;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Events;

/// <summary>
/// Which past events a node gets when it starts. One that was in the cluster before gets each event that was sent
/// while it was away, once. One that was not begins with the next event.
/// </summary>
public sealed class PastEventsTests
{
    private static readonly SerfOptions _ours =
        ClusterWorld.Plain with { ReplaysOnJoin = false };

    private static readonly SerfOptions _original = ClusterWorld.Plain with { EventBufferCount = 512 };

    private readonly Dictionary<string, MemoryDirectory> _stores = [];
    private readonly Dictionary<string, MemorySnapshot> _snapshots = [];
    private readonly Dictionary<string, NodeAddress> _addresses = [];
    private ClusterWorld _world = new(1);

    /// <summary>The files of the node, which show its past.</summary>
    public enum Past
    {
        New,
        NewWithStore,
        NewWithBoth,
        Snapshot,
        Store,
        Both,
        FirstStoreBesideSnapshot,
        FirstStoreAlone,
    }

    public enum Peers
    {
        WithoutStore,
        WithStore,
        Mixed,
        Original,
    }

    public static TheoryData<Past, Peers, int, bool> Cases()
    {
        TheoryData<Past, Peers, int, bool> cases = [];
        foreach (Past past in Enum.GetValues<Past>())
        {
            foreach (Peers peers in Enum.GetValues<Peers>())
            {
                foreach (int count in (int[])[20, 700])
                {
                    cases.Add(past, peers, count, true);
                    cases.Add(past, peers, count, false);
                }
            }
        }

        return cases;
    }

    /// <param name="count">Events that are sent before the node is away, and while it is.</param>
    /// <param name="dials">The node joins the cluster. Otherwise a member contacts it first.</param>
    [Theory]
    [MemberData(nameof(Cases))]
    [Trait("Category", "Long")]
    public void A_node_gets_what_was_sent_while_it_was_away_and_nothing_else(
        Past past, Peers peers, int count, bool dials)
    {
        bool isReturning = past is Past.Snapshot or Past.Store or Past.Both or Past.FirstStoreBesideSnapshot;
        bool wasMember = isReturning || past == Past.FirstStoreAlone;
        _world = new ClusterWorld((ulong)(((int)past * 100) + ((int)peers * 10) + (dials ? 1 : 0) + count));
        for (int number = 0; number < 3; number++)
        {
            bool hasStore = peers == Peers.WithStore || (peers == Peers.Mixed && number == 1);
            Start($"p{number}", hasStore, false, peers == Peers.Original, number > 0);
        }

        // The cluster was there before the node.
        Send("older", count);
        if (wasMember)
        {
            Start("x", past is Past.Store or Past.Both, past is not (Past.Store or Past.FirstStoreAlone), false, true);
        }

        _world.Run(10);
        Send("old", count);
        _world.Run(10);
        if (wasMember)
        {
            SerfHost first = _world.Hosts[3];
            Assert.Equal(Names("old", count), Of(first));
            _world.Kill(first);
            _world.Run(2);
        }

        Send("away", count);
        _world.Run(3);
        bool hasSnapshot = past is Past.NewWithBoth or Past.Snapshot or Past.Both or Past.FirstStoreBesideSnapshot;
        SerfHost node = Start("x", past is not (Past.New or Past.Snapshot), hasSnapshot, false, dials);
        if (!dials)
        {
            _world.Hosts[1].Join([node], ignoreOld: true);
        }

        _world.Run(50);
        Send("new", 3);
        _world.Run(60);
        string[] away = isReturning ? Names("away", count) : [];
        if (isReturning && peers == Peers.Original && count > 512)
        {
            // That is all that an original remembers.
            away = away[^512..];
        }

        string[] got = Of(node);
        Assert.Equal([.. away, .. Names("new", 3)], got);
        Assert.Equal(0, _world.Hosts.Count(host => host != node && Of(host).Distinct().Count() != Of(host).Length));
    }

    private static string[] Names(string name, int count) =>
        [.. Enumerable.Range(0, count).Select(number => $"{name} {number}")];

    private static string[] Of(SerfHost host) => [.. host.Delivered.OfType<UserEvent>().Select(
        userEvent => $"{userEvent.Name} {Encoding.UTF8.GetString(userEvent.Payload ?? [])}")];

    private SerfHost Start(string name, bool hasStore, bool hasSnapshot, bool isOriginal, bool joins)
    {
        _addresses.TryAdd(name, NodeAddress.FromIPv4(0x0A010001 + (uint)_addresses.Count, 7946));
        if (hasStore)
        {
            _stores.TryAdd(name, new MemoryDirectory());
        }

        if (hasSnapshot)
        {
            _snapshots.TryAdd(name, new MemorySnapshot());
        }

        SerfHost host = _world.Add(
            name,
            isOriginal ? _original : _ours,
            isOriginal ? ClusterWorld.ByTicks : SwimOptions.Lan,
            _addresses[name],
            hasSnapshot ? _snapshots[name].Open() : null,
            hasStore ? _stores[name] : null);
        if (joins)
        {
            host.Join([_world.Hosts[0]], ignoreOld: true);
        }

        _world.Run(0.1);
        return host;
    }

    private void Send(string name, int count)
    {
        // Originals send a few packets a second, and drop what finds no room in them.
        double pause = _world.Hosts[0].Serf.Options == _original ? 0.5 : 0.01;
        for (int number = 0; number < count; number++)
        {
            _world.Hosts[0].BeginEvent(name, $"{number}");
            if (number % 10 == 9)
            {
                _world.Run(pause);
            }
        }
    }
}
