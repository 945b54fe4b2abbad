using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A node that stops answers each event that it stores, and stores none that it refuses.</summary>
public sealed class ClosedEventsTests
{
    private readonly ClusterWorld _world = new(seed: 1);
    private readonly MemoryDirectory _directory = new();
    private readonly List<string> _answers = [];
    private readonly SerfHost _peer;
    private SerfHost _node;

    public ClosedEventsTests()
    {
        _peer = _world.Add("peer", store: new MemoryDirectory());
        _node = _world.Add("node", store: _directory);
        _node.Join([_peer]);
        _world.Run(10);
    }

    [Fact]
    public void Events_on_their_way_to_the_disk_are_confirmed_and_sent_and_later_ones_are_refused()
    {
        _node.DiskTime = TimeSpan.FromMilliseconds(100);
        Send("writing");
        Send("waiting");
        Close();
        Send("late");
        _world.Run(2);

        Assert.Equal(["late: Overload", "writing: None", "waiting: None", "closed"], _answers);
        Assert.Equal(["writing", "waiting"], NamesOn(_peer));
        Assert.Equal(2UL, _node.Store!.End - _node.Store.Start);
    }

    [Fact]
    public void An_idle_node_does_not_wait()
    {
        Close();
        _world.Run(0.001);

        Assert.Equal(["closed"], _answers);
    }

    [Fact]
    public void An_event_that_waits_for_missed_ones_is_refused_and_never_stored()
    {
        _world.Kill(_node);
        _world.Run(60);
        _peer.Serf.SendUserEvent("missed"u8, null, coalesce: false, lifetime: 0, static (_, _) => { }, _world.Now);
        _world.Run(60);
        _peer.DiskTime = TimeSpan.FromMilliseconds(200);
        _node = _world.Add("node", address: _node.Address, store: _directory);
        _node.Join([_peer]);
        _world.Run(0.1);
        Send("held");
        _world.Run(0.1);
        Assert.Empty(_answers);

        Close();
        _world.Run(0.001);
        Assert.Equal(["held: Overload", "closed"], _answers);

        _world.Run(30);
        Assert.Equal(["missed"], NamesOn(_node));
    }

    [Fact]
    public void A_node_that_has_shut_itself_down_still_answers()
    {
        Send("writing");
        _node.Serf.Shutdown(_world.Now);
        Close();
        Send("late");
        _world.Run(1);

        Assert.Equal(["late: Overload", "writing: None", "closed"], _answers);
        Assert.Equal(1UL, _node.Store!.End - _node.Store.Start);
    }

    private static IEnumerable<string> NamesOn(SerfHost host) =>
        host.Delivered.OfType<UserEvent>().Select(static one => one.Name.ToString());

    private void Close() => _node.Serf.CloseEvents(() => _answers.Add("closed"), _world.Now);

    private void Send(string name) => _node.Serf.SendUserEvent(
        ByteString.FromText(name).Span,
        payload: null,
        coalesce: false,
        lifetime: 0,
        (_, rejection) => _answers.Add($"{name}: {RpcErrors.KindOf(rejection?.Text ?? "")}"),
        _world.Now);
}
