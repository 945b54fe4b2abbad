using System;
using System.Collections.Generic;
using System.Linq;
using System.Net.Sockets;
using Serf.Host;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;
using Xunit;

namespace Serf.Tests.Host;

public sealed class UdpReceiveLoopTests : IDisposable
{
    private static readonly Instant _start = new(1);

    private readonly GossipSockets _sockets = GossipSockets.Open(NodeAddress.FromIPv4(0x7F000054, 0));
    private readonly Socket _sender = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly Peer _peer = new();
    private readonly UdpBatch _batch;
    private readonly UdpReceiveLoop _intake;
    private readonly string _source;

    public UdpReceiveLoopTests()
    {
        _batch = new UdpBatch(_sockets.Packets);
        _intake = new UdpReceiveLoop(_batch, _sockets.Wakeups, _peer, _peer);
        _sender.Connect(SocketText.EndPoint(_sockets.Address));
        _source = _sender.LocalEndPoint!.ToString()!;
    }

    [Fact]
    public void Datagrams_come_in_order_and_whole_however_many_wait_and_however_large()
    {
        int[] sizes = [1, 1400, 65507, 2, .. Enumerable.Range(3, 2 * UdpBatch.CountMax)];
        Array.ForEach(sizes, size => _sender.Send(new byte[size]));

        Assert.True(_intake.Receive(_start));
        Assert.Equal(UdpBatch.CountMax, _peer.Calls.Count);
        TakeAll(_start);

        Assert.Equal(sizes.Select(size => $"packet {_source} {size}"), _peer.Calls);
        Assert.False(_intake.Receive(_start));
        Assert.Equal(sizes.Length, _peer.Calls.Count);
    }

    [Fact]
    public void Empty_datagrams_never_reach_the_node_and_are_logged_a_few_times_each_second()
    {
        for (int count = 0; count < 100; count++)
        {
            _sender.Send(Array.Empty<byte>());
        }

        TakeAll(_start);
        Assert.Equal(ThrottledLog.RefusalLogCountMax, _peer.Calls.Count);
        Assert.All(
            _peer.Calls,
            line => Assert.Equal($"Err memberlist: UDP packet too short (0 bytes) from={_source}", line));

        _sender.Send(Array.Empty<byte>());
        TakeAll(_start + TimeSpan.FromSeconds(1));
        Assert.Equal("Warn memberlist: 95 more lines about refused input were suppressed", _peer.Calls[^2]);
    }

    [Theory]
    [InlineData(0x7F000054)]
    [InlineData(0)]
    public void A_port_without_a_process_is_reported_once_and_later_datagrams_still_go_out(uint bind)
    {
        using GossipSockets sockets = GossipSockets.Open(NodeAddress.FromIPv4(bind, 0));
        using UdpBatch batch = new(sockets.Packets);
        UdpReceiveLoop intake = new(batch, new SocketWakeups(batch.Socket), _peer, _peer);
        UdpSender sender = new(sockets.Packets);
        NodeAddress gone;
        using (GossipSockets closed = GossipSockets.Open(NodeAddress.FromIPv4(0x7F000054, 0)))
        {
            gone = closed.Address;
        }

        // The kernel also reports the first refusal to the second call.
        sender.Send(gone, [1]);
        sender.Send(gone, [2]);
        sender.Send(_sockets.Address, [3]);
        Assert.False(intake.Receive(_start));
        Assert.Equal([$"refused {gone}"], _peer.Calls);

        intake.Receive(_start);
        Assert.Single(_peer.Calls);
        TakeAll(_start);
        Assert.EndsWith(" 1", _peer.Calls[^1]);
        Assert.Equal(2, _peer.Calls.Count);
    }

    [Fact]
    public void Packets_dropped_for_want_of_room_are_told_with_their_number()
    {
        const int Sent = 2000;
        _sockets.Packets.ReceiveBufferSize = 100_000;
        for (int count = 0; count < Sent; count++)
        {
            _sender.Send([1]);
        }

        TakeAll(_start);

        int received = _peer.Calls.Count(line => line.StartsWith("packet", StringComparison.Ordinal));
        Assert.InRange(received, 1, Sent - 1);
        Assert.Contains(
            $"Warn memberlist: dropped UDP packets because too many were waiting: {Sent - received}",
            _peer.Calls);
        Assert.Equal((uint)(Sent - received), _batch.ReadDroppedCount());
        Assert.Equal(received + 1, _peer.Calls.Count);
    }

    [Fact]
    public void A_receive_error_of_the_system_is_told_and_survived()
    {
        // A listener has no peer to receive from.
        using UdpBatch batch = new(_sockets.Listener);
        UdpReceiveLoop intake = new(batch, new SocketWakeups(batch.Socket), _peer, _peer);

        intake.Receive(_start);
        Assert.Equal(["Err memberlist: Error reading UDP packet: transport endpoint is not connected"], _peer.Calls);
        Assert.True(intake.ReadyAt > _start);

        intake.Receive(intake.ReadyAt);
        Assert.Equal(2, _peer.Calls.Count);
    }

    [Fact]
    public void The_intake_waits_for_more_datagrams_only_when_many_arrive()
    {
        Instant now = _start;
        for (int count = 0; count < 50; count++)
        {
            now += TimeSpan.FromMilliseconds(0.5);
            _sender.Send([1]);
            _intake.Receive(now);
            Assert.Equal(now, _intake.ReadyAt);
        }

        for (int count = 0; count < 50; count++)
        {
            now += TimeSpan.FromMilliseconds(0.05);
            _sender.Send([1]);
            _intake.Receive(now);
        }

        Assert.InRange(_intake.ReadyAt - now, TimeSpan.FromTicks(1), TimeSpan.FromMilliseconds(1));

        now += TimeSpan.FromSeconds(1);
        _intake.Receive(now);
        Assert.Equal(now, _intake.ReadyAt);
    }

    [Fact]
    public void The_datagrams_of_a_single_job_are_read_without_a_pause()
    {
        Instant now = _start;
        for (int job = 0; job < 5; job++)
        {
            now += TimeSpan.FromMilliseconds(20);
            for (int count = 0; count < 8; count++)
            {
                now += TimeSpan.FromMilliseconds(0.2);
                _sender.Send([1]);
                _intake.Receive(now);
                Assert.Equal(now, _intake.ReadyAt);
            }
        }
    }

    [Theory]
    [InlineData(10, 25)]
    [InlineData(0.5, 0)]
    public void A_late_node_pauses_only_if_it_handles_few_datagrams(double gapMilliseconds, int pauseMilliseconds)
    {
        Instant now = _start;
        for (int turn = 0; turn < 30; turn++)
        {
            _intake.RecordLag(TimeSpan.FromMilliseconds(5), now);
            for (int count = 0; count < 20 / gapMilliseconds; count++)
            {
                now += TimeSpan.FromMilliseconds(gapMilliseconds);
                _sender.Send([1]);
                _intake.Receive(now);
            }
        }

        Assert.Equal(TimeSpan.FromMilliseconds(pauseMilliseconds), _intake.ReadyAt - now);
    }

    public void Dispose()
    {
        _sender.Dispose();
        _batch.Dispose();
        _sockets.Dispose();
    }

    private void TakeAll(Instant now)
    {
        while (_intake.Receive(now))
        {
        }
    }

    private sealed class Peer : IGossipNode, ILog
    {
        public List<string> Calls { get; } = [];

        public void Write(LogLevel level, string text) => Calls.Add($"{level} {text}");

        public void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now) =>
            Calls.Add($"packet {source} {packet.Length}");

        public void Refused(in NodeAddress address, Instant now) => Calls.Add($"refused {address}");

        public StreamId StreamAccepted(in NodeAddress source, Instant now) => StreamId.None;

        public void StreamConnected(StreamId stream, Instant now, in NodeAddress local) => Calls.Add("connected");

        public void StreamReceived(StreamId stream, ReadOnlySpan<byte> bytes, Instant now) => Calls.Add("received");

        public void StreamEnded(StreamId stream, Instant now) => Calls.Add("ended");

        public void StreamFailed(StreamId stream, string reason, Instant now, bool isRefused) => Calls.Add("failed");
    }
}
