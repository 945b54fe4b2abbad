using System;
using System.Collections.Generic;
using Serf.Bench.Swim;
using Serf.Bench.Wire;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Bench.Cluster;

/// <summary>One of two nodes in a large cluster, whose streams all lead to the other one.</summary>
internal sealed class LinkedSerf : ISerfEffects, ISwimEffects, IEntropy, ILog
{
    private static readonly NodeAddress Stranger = NodeAddress.FromIPv4(0x0A0000FE, 7946);

    private readonly Queue<Action> _work;
    private readonly Dictionary<long, StreamId> _streams = [];
    private LinkedSerf _peer = null!;

    private LinkedSerf(int number, int memberCount, Queue<Action> work)
    {
        _work = work;
        SerfOptions options = new()
        {
            CoalescePeriod = TimeSpan.Zero, UserCoalescePeriod = TimeSpan.Zero,
        };
        SwimOptions swim = SwimOptions.Lan with
        {
            Name = ByteString.FromText($"node-{number}"),
            AdvertiseAddress = NodeAddress.FromIPv4(0x0A000300 + (uint)number, 7946),
        };
        Node = new SerfNode(options, swim, this, this, (ulong)number);
        Node.Start(Now);
        byte[] packet = new byte[200];
        PacketWriter writer = new(default, compress: false, null);
        for (int other = 2; other < memberCount; other++)
        {
            writer.Begin();
            writer.Add(packet.AsSpan(0, SilentPeer.WriteAlive(other, 1, packet)));
            Node.Swim.Receive(Stranger, writer.Finish(checksum: false), Now);
        }
    }

    public SerfNode Node { get; }

    public Instant Now { get; } = new(1_000_000_000);

    /// <summary>Bytes that both nodes have sent on streams.</summary>
    public long SentSize { get; private set; }

    public ILog Log => this;

    public IEntropy Entropy => this;

    /// <summary>Makes two nodes that know the same members and each other.</summary>
    public static LinkedSerf Pair(int memberCount)
    {
        Queue<Action> work = new();
        LinkedSerf first = new(1, memberCount, work);
        first._peer = new LinkedSerf(2, memberCount, work) { _peer = first };
        first.ExchangeWhole();
        first.Node.Swim.Broadcasts.Prune(0);
        first._peer.Node.Swim.Broadcasts.Prune(0);
        return first;
    }

    /// <summary>Exchanges whole states, as with nodes of the original.</summary>
    /// <returns>Bytes that were sent.</returns>
    public long ExchangeWhole()
    {
        Node.Swim.PushPull(_peer.Node.Swim.Address, join: false, Now);
        return Finish();
    }

    /// <summary>Makes a regular exchange, in which the nodes compare their states.</summary>
    /// <returns>Bytes that were sent.</returns>
    public long Exchange()
    {
        Node.Swim.BeginRegularExchange(Node.Swim.Find(_peer.Node.Name.Span)!, Now);
        return Finish();
    }

    /// <summary>Both nodes hear of an event, as by gossip.</summary>
    public void HearEvents(int count)
    {
        byte[] message = new byte[200];
        for (int time = 1; time <= count; time++)
        {
            UserEventMessage serfEvent = Samples.UserEvent;
            serfEvent.LamportTime = (ulong)time;
            int size = WireCodec.Write(serfEvent, message);
            foreach (LinkedSerf node in new[] { this, _peer })
            {
                ((ISwimObserver)node.Node).UserMessage(message.AsSpan(0, size), Now);
                ((ISwimObserver)node.Node).UserMessagesEnded(Now);
            }
        }
    }

    /// <summary>Hears of a change of one member that the other node has not heard of.</summary>
    public void HearChange(uint incarnation)
    {
        byte[] packet = new byte[200];
        PacketWriter writer = new(default, compress: false, null);
        writer.Begin();
        writer.Add(packet.AsSpan(0, SilentPeer.WriteAlive(7, incarnation, packet)));
        Node.Swim.Receive(Stranger, writer.Finish(checksum: false), Now);
    }

    public void OpenStream(StreamId stream, in NodeAddress target) => _work.Enqueue(() =>
    {
        StreamId accepted = _peer.Node.Swim.StreamAccepted(Node.Swim.Address, Now);
        _streams[stream.Value] = accepted;
        _peer._streams[accepted.Value] = stream;
        Node.Swim.StreamConnected(stream, Now);
    });

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
        SentSize += bytes.Length;
        ByteBuffer sent = new();
        bytes.MoveTo(sent);
        StreamId end = _streams[stream.Value];
        _work.Enqueue(() =>
        {
            _peer.Node.Swim.StreamReceived(end, sent.Written, Now);
            sent.Dispose();
        });
    }

    public void CloseStream(StreamId stream)
    {
        if (_streams.Remove(stream.Value, out StreamId end))
        {
            _work.Enqueue(() => _peer.Node.Swim.StreamEnded(end, Now));
        }
    }

    public void Fill(Span<byte> bytes) => bytes.Fill(7);

    public void Deliver(SerfEvent serfEvent)
    {
    }

    public void NameLost()
    {
    }

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet) => true;

    public void Write(LogLevel level, string text)
    {
    }

    private long Finish()
    {
        long before = SentSize + _peer.SentSize;
        while (_work.TryDequeue(out Action? next))
        {
            next();
        }

        return SentSize + _peer.SentSize - before;
    }
}
