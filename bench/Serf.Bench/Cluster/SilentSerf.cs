using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Bench.Swim;
using Serf.Bench.Wire;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Bench.Cluster;

/// <summary>A complete Serf node whose effects are only counted.</summary>
internal sealed class SilentSerf : ISerfEffects, ISwimEffects, IEntropy, ILog
{
    private static readonly NodeAddress Stranger = NodeAddress.FromIPv4(0x0A0000FE, 7946);

    /// <param name="memberCount">The number of members, including this node.</param>
    /// <param name="repeatsAnswers">Whether the node sends each answer twice, as an agent does.</param>
    /// <param name="queueDepthMax">
    /// The length of the queues. A short one is full at once, and every message then costs the same.
    /// </param>
    public SilentSerf(int memberCount, bool repeatsAnswers = false, int? queueDepthMax = null)
    {
        SerfOptions options = new()
        {
            Tags = Tags.From(
            [
                new(ByteString.FromText("role"), ByteString.FromText("web")),
                new(ByteString.FromText("dc"), ByteString.FromText("eu-west-1")),
            ]),
            CoalescePeriod = TimeSpan.Zero,
            UserCoalescePeriod = TimeSpan.Zero,
        };
        options = options with
        {
            ResponseRepeatDelay = repeatsAnswers ? options.ResponseRepeatDelay : TimeSpan.Zero,
            QueueDepthMax = queueDepthMax ?? options.QueueDepthMax,
        };

        SwimOptions swim = SwimOptions.Lan with
        {
            Name = ByteString.Copy(Samples.Node),
            AdvertiseAddress = NodeAddress.FromIPv4(0x0A000311, 7946),
        };
        Node = new SerfNode(options, swim, this, this, 1);
        Node.Start(Now);
        byte[] packet = new byte[200];
        PacketWriter writer = new(default, compress: false, null);
        for (int number = 1; number < memberCount; number++)
        {
            writer.Begin();
            writer.Add(packet.AsSpan(0, SilentPeer.WriteAlive(number, 1, packet)));
            Receive(writer.Finish(checksum: false));
        }

        // Drops the news about members that were just added, because a steady node has passed them on.
        Node.Swim.Broadcasts.Prune(0);
    }

    public SerfNode Node { get; }

    public ISwimObserver Observer => Node;

    public Instant Now { get; set; } = new(1_000_000_000);

    public int PacketCount { get; private set; }

    public int EventCount { get; private set; }

    public ILog Log => this;

    public IEntropy Entropy => this;

    /// <summary>The identifier of the last query from this node. It takes four bytes on the wire.</summary>
    public uint LastQueryId { get; private set; } = 0x0100_0000;

    public void Receive(ReadOnlySpan<byte> packet) => Node.Swim.Receive(Stranger, packet, Now);

    /// <summary>Takes a user message from the gossip layer.</summary>
    public void Hear(ReadOnlySpan<byte> message) => Observer.UserMessage(message, Now);

    /// <summary>Takes an ack from every other member, as often as the node remembers round trips.</summary>
    public void HearAllCoordinates()
    {
        List<SwimMember> members = [.. Node.Swim.Members];
        byte[] payload = new byte[Limits.AckPayloadSizeMax];
        int size = Observer.WriteAckPayload(payload);
        foreach (SwimMember member in members)
        {
            for (int count = 0; count < 3 && member != Node.Swim.Self; count++)
            {
                Observer.PingCompleted(
                    member, TimeSpan.FromMilliseconds(3 + count), payload.AsSpan(0, size), Now);
            }
        }
    }

    public void Fill(Span<byte> bytes) => BinaryPrimitives.WriteUInt32LittleEndian(bytes, ++LastQueryId);

    public void Deliver(SerfEvent serfEvent) => EventCount++;

    public void NameLost()
    {
    }

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        PacketCount++;
        return true;
    }

    public void OpenStream(StreamId stream, in NodeAddress target)
    {
    }

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
    }

    public void CloseStream(StreamId stream)
    {
    }

    public void Write(LogLevel level, string text)
    {
    }
}
