using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Net.Sockets;
using System.Threading;
using Serf.Host;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Host;

/// <summary>A running node, which switches between pooled receptions and polling.</summary>
public sealed class UdpListeningTests : IDisposable
{
    private readonly NumberPeer _peer = new();
    private readonly TestNode _node;
    private readonly Socket _sender = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

    public UdpListeningTests()
    {
        _node = new TestNode(_peer);
        _sender.Connect(SocketText.EndPoint(_node.Address));
    }

    [Fact]
    public void A_single_datagram_does_not_wake_the_node_thread_and_its_timer_still_fires()
    {
        using DueTimer timer = new();
        _node.Loop.Post(_ => _node.Loop.Add(timer));
        _peer.OnReceived = now => timer.NextDeadline = now + TimeSpan.FromMilliseconds(1);

        // The node thread may be awake by chance, but not every time.
        List<string?> threads = [];
        for (int number = 0; number < 50; number++)
        {
            _sender.Send(BitConverter.GetBytes(number));
            threads.Add(_peer.Take().Thread);
            Assert.True(timer.Fired.Wait(TestNode.Patience));
            Thread.Sleep(2);
        }

        Assert.Contains(threads, static name => name != "node");
    }

    [Fact]
    public void Bursts_and_pauses_beside_posted_work_lose_nothing_and_never_run_the_node_twice_at_once()
    {
        using CancellationTokenSource end = new();
        Thread poster = new(() =>
        {
            while (!end.IsCancellationRequested)
            {
                _node.Loop.Post(_ => _peer.Occupy());
                Thread.Sleep(1);
            }
        });
        poster.Start();
        Random random = new(1);
        HashSet<string?> threads = [];
        try
        {
            for (int burst = 0; burst < 600; burst++)
            {
                int[] numbers = [.. Enumerable.Range(1000 * burst, random.Next(4) == 0 ? random.Next(100) : 1)];
                Array.ForEach(numbers, number => _sender.Send(BitConverter.GetBytes(number)));
                (int Number, string? Thread)[] received = [.. numbers.Select(_ => _peer.Take())];
                Assert.Equal(numbers, received.Select(static one => one.Number).Order());
                threads.UnionWith(received.Select(static one => one.Thread));
                Thread.Sleep(random.Next(4) == 0 ? 7 : 0);
            }
        }
        finally
        {
            end.Cancel();
            poster.Join();
        }

        Assert.Equal(0, _peer.OverlapCount);
        Assert.Contains("node", threads);
    }

    [Fact]
    public void Another_thread_runs_the_node_only_between_its_start_and_its_stop_and_after_its_own_items()
    {
        using DueTimer timer = new();
        NodeLoop loop = new(new NodeMailbox());
        loop.Add(timer);
        List<int> order = [];
        Assert.False(loop.TryRunTurn(_ => order.Add(0)));

        loop.Start();
        loop.Post(_ => order.Add(1), canWait: true);
        Assert.True(SpinWait.SpinUntil(() => loop.TryRunTurn(_ => order.Add(2)), TestNode.Patience));
        loop.Stop();

        Assert.False(loop.TryRunTurn(_ => order.Add(3)));
        Assert.Equal([1, 2], order);
    }

    [Fact]
    public void A_node_that_always_polls_reads_every_datagram_on_its_own_thread()
    {
        NumberPeer peer = new();
        using TestNode node = new(peer, alwaysPolls: true);
        _sender.Connect(SocketText.EndPoint(node.Address));
        for (int number = 0; number < 20; number++)
        {
            _sender.Send(BitConverter.GetBytes(number));
            Assert.Equal((number, "node"), peer.Take());
            Thread.Sleep(7);
        }
    }

    [Fact]
    public void A_refused_datagram_is_reported_while_a_reception_waits()
    {
        // Bound, so that no other test gets the port, but open to one sender only.
        using Socket other = GossipSockets.Bind(NodeAddress.FromIPv4(0x7F000055, 0));
        other.Connect(_sender.LocalEndPoint!);
        NodeAddress gone = SocketText.Address(other.LocalEndPoint);
        for (int count = 0; count < 20; count++)
        {
            _node.Loop.Post(now => _ = _node.Effects.SendPacket(gone, [1]));
            Assert.Equal($"refused {gone}", _peer.Next());
        }
    }

    [Fact]
    public void The_key_of_a_socket_is_read_from_edge_triggered_entries_only()
    {
        ReadOnlySpan<byte> info = """
            pos:    0
            tfd:       12 events:       19 data:                2  pos:0 ino:6d9f2b sdev:c
            tfd:      112 events: 8000001d data:     7f1100000003  pos:0 ino:6d9f40 sdev:c

            """u8;

        Assert.Equal(0x7f1100000003UL, SocketWakeups.FindKey(info, 112));
        Assert.Null(SocketWakeups.FindKey(info, 12));
        Assert.Null(SocketWakeups.FindKey(info[..^20], 112));
    }

    public void Dispose()
    {
        _sender.Dispose();
        _node.Dispose();
    }

    private sealed class NumberPeer : RecordingPeer
    {
        private int _insideCount;
        private int _overlapCount;

        public Action<Instant>? OnReceived { get; set; }

        public int OverlapCount => Volatile.Read(ref _overlapCount);

        private BlockingCollection<(int, string?)> Received { get; } = [];

        public (int Number, string? Thread) Take()
        {
            Assert.True(Received.TryTake(out (int, string?) next, TestNode.Patience), "a datagram is missing");
            return next;
        }

        public override void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now)
        {
            Occupy();
            OnReceived?.Invoke(now);
            Received.Add((BitConverter.ToInt32(packet), Thread.CurrentThread.Name));
        }

        public void Occupy()
        {
            Interlocked.Add(ref _overlapCount, Interlocked.Increment(ref _insideCount) - 1);
            Thread.SpinWait(200);
            Interlocked.Decrement(ref _insideCount);
        }
    }

    private sealed class DueTimer : ILoopTimer, IDisposable
    {
        public SemaphoreSlim Fired { get; } = new(0);

        public Instant NextDeadline { get; set; } = Instant.Never;

        public void Advance(Instant now)
        {
            if (NextDeadline <= now)
            {
                NextDeadline = Instant.Never;
                Fired.Release();
            }
        }

        public void Dispose() => Fired.Dispose();
    }
}
