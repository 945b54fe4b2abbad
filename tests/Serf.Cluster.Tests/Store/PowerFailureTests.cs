using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A sender does not forget an event that a client or another node knows of.</summary>
public class PowerFailureTests
{
    private const string SyncFault = "sync: input/output error";

    private static readonly SerfOptions _options = ClusterWorld.Plain;

    private readonly ClusterWorld _world = new(61);
    private readonly MemoryDirectory _senderDisk = new();
    private readonly MemoryDirectory _receiverDisk = new();
    private SerfHost _sender;
    private SerfHost _receiver;

    public PowerFailureTests()
    {
        _sender = _world.Add("sender", _options, store: _senderDisk);
        _receiver = _world.Add("receiver", _options, store: _receiverDisk);
        _receiver.Join([_sender]);
        _world.Run(6);
    }

    [Fact]
    public void Events_that_are_sent_before_the_sender_is_back_in_the_cluster_stay_in_order()
    {
        Assert.Null(Send("before"));
        RestartSender(losesPower: true);
        Assert.Null(Send("first"));

        // Gossip does not bring the first event, so the second one has to wait for it.
        _world.Net.PacketPasses = (_, _) => false;
        _world.Net.StreamPasses = (_, _) => false;
        Assert.Null(Send("second"));
        UserEvent[] sent = [.. _sender.Delivered.OfType<UserEvent>()];
        _receiver.Hear(MessageOf(sent[^1]));
        _world.Run(0.1);
        _world.Net.PacketPasses = _world.Net.StreamPasses = (_, _) => true;
        _sender.Join([_receiver]);
        _world.Run(10);
        Assert.Equal(["before", "first", "second"], Heard(_receiver));
    }

    [Fact]
    public void An_event_that_equals_the_last_one_before_the_failure_is_a_new_event()
    {
        Assert.Null(Send("deploy"));
        RestartSender(losesPower: true);
        Assert.Null(Send("deploy"));
        _sender.Join([_receiver]);
        _world.Run(10);
        Assert.Equal(["deploy", "deploy"], Heard(_receiver));
    }

    [Fact]
    public void A_confirmed_event_survives_when_all_machines_lose_power()
    {
        Assert.Null(Send("deploy"));
        _world.Kill(_receiver);
        _receiverDisk.LosePower();
        RestartSender(losesPower: true);
        _receiver = _world.Add("receiver", _options, address: _receiver.Address, store: _receiverDisk);
        _receiver.Join([_sender]);
        _world.Run(10);
        Assert.Equal(["deploy"], Stored(_receiver));
    }

    [Fact]
    public void An_event_that_a_killed_agent_has_not_synced_is_synced_before_peers_can_fetch_it()
    {
        UserEvent written = new(5, ByteString.FromText("written"), null, false);
        Assert.Null(_sender.Store!.Append([written], _sender.WallTime));
        RestartSender(losesPower: false);
        RestartSender(losesPower: true);
        Assert.Equal(["written"], Stored(_sender));
    }

    [Fact]
    public void An_event_that_cannot_be_synced_is_refused_and_leaves_no_trace()
    {
        Assert.Null(Send("before"));
        _senderDisk.SyncFault = SyncFault;
        Assert.Contains(SyncFault, Send("refused"), StringComparison.Ordinal);
        RestartSender(losesPower: false);
        _sender.Join([_receiver]);
        _world.Run(6);
        Assert.Contains(SyncFault, Send("also refused"), StringComparison.Ordinal);
        _senderDisk.SyncFault = null;
        Assert.Null(Send("after"));
        RestartSender(losesPower: true);
        Assert.Equal(["before", "after"], Stored(_sender));
        Assert.Equal(["before", "after"], Heard(_receiver));
    }

    [Fact]
    public void A_node_that_cannot_sync_its_own_events_still_delivers_those_of_others()
    {
        _senderDisk.SyncFault = SyncFault;
        Assert.NotNull(Send("refused"));
        _receiver.BeginEvent("other", "");
        for (int count = 0; count < 30; count++)
        {
            Assert.NotNull(Send("refused"));
        }

        Assert.Equal(["other"], Heard(_sender));
    }

    [Fact]
    public void A_burst_shares_its_syncs_and_receivers_do_not_wait_for_one()
    {
        (int sender, int receiver) = (_senderDisk.SyncCount, _receiverDisk.SyncCount);
        for (int number = 0; number < 100; number++)
        {
            _sender.BeginEvent($"event {number}", "");
        }

        _world.Run(0.5);
        Assert.Equal(100, Heard(_receiver).Count());
        Assert.InRange(_senderDisk.SyncCount - sender, 1, 2);
        Assert.Equal(receiver, _receiverDisk.SyncCount);
    }

    [Fact]
    public void Checkpoints_are_saved_with_the_periodic_sync_and_not_for_each_event()
    {
        int count = 0;
        _sender.Store!.Synced = () => count++;
        Assert.Null(Send("first"));
        Assert.Null(Send("second"));
        Assert.Equal(0, count);
        _world.Run(2);
        Assert.Equal(1, count);
    }

    private static IEnumerable<string> Heard(SerfHost host) =>
        host.Delivered.OfType<UserEvent>().Select(userEvent => userEvent.Name.ToString());

    private static IEnumerable<string> Stored(SerfHost host) =>
        SimStore.ReadAll(host.Store!).Select(userEvent => userEvent.Name.ToString());

    private static byte[] MessageOf(UserEvent userEvent)
    {
        UserEventMessage message = new()
        {
            LamportTime = userEvent.LamportTime,
            Name = userEvent.WireName.Span,
            Payload = userEvent.Payload,
            Origin = userEvent.Origin.ToBytes(),
        };
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        WireCodec.Write(message, bytes);
        return bytes;
    }

    /// <returns>Null if the event was confirmed, otherwise the error.</returns>
    private string? Send(string name)
    {
        long call = _sender.BeginEvent(name, "");
        for (int step = 0; step < 100 && !_sender.Completed.ContainsKey(call); step++)
        {
            _world.Run(0.1);
        }

        return _sender.Completed[call].Error;
    }

    // The sender is alone afterwards: nobody reaches it until it joins.
    private void RestartSender(bool losesPower)
    {
        _world.Kill(_sender);
        if (losesPower)
        {
            _senderDisk.LosePower();
        }

        _sender = _world.Add("sender", _options, store: _senderDisk);
    }
}
