using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Gossip.Tests.Swim;

/// <summary>One node whose packets are counted, and whose pings are answered, without an
/// allocation.</summary>
internal sealed class PacketLog : ISwimEffects, ISwimObserver, ILog, IPacketSink
{
    private readonly PacketReader _reader = new(default);
    private readonly byte[] _ack = new byte[64];
    private uint _pending;

    public int Count { get; private set; }

    public NodeAddress Target { get; private set; }

    /// <summary>Whose pings are answered.</summary>
    public SwimNode? Answers { get; set; }

    public Instant Now { get; set; }

    public ILog Log => this;

    public ReadOnlySpan<byte> LocalMeta => "m"u8;

    public SwimNode Start()
    {
        SwimOptions options = SwimOptions.Lan with
        {
            Name = ByteString.FromText("n0"),
            AdvertiseAddress = NodeAddress.FromIPv4(0x0A000001, 7946),
            PushPullInterval = TimeSpan.Zero,
            WatchesNeighbour = false,
        };
        SwimNode node = new(options, this, this, 1);
        Queue = node.CreateQueue(100, 1300);
        node.Start(new Instant(1));
        return node;
    }

    public void Answer()
    {
        if (_pending != 0)
        {
            int size = WireCodec.Write(new Ack { SequenceNumber = _pending }, _ack);
            _pending = 0;
            Answers!.Receive(Target, _ack.AsSpan(0, size), Now);
        }
    }

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        Count++;
        Target = target;
        if (Answers is not null)
        {
            _reader.Read(packet, this);
        }

        return true;
    }

    public void Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        if (type == MessageType.Ping && WireCodec.Read(body, out Ping ping) == ReadStatus.Ok)
        {
            _pending = ping.SequenceNumber;
        }
    }

    public void Reject(PacketError fault, int detail, ReadOnlySpan<byte> part) =>
        throw new InvalidOperationException("own packet refused");

    public void OpenStream(StreamId stream, in NodeAddress target)
    {
    }

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
    }

    public void CloseStream(StreamId stream)
    {
    }

    public void MemberJoined(SwimMember member, Instant now)
    {
    }

    public void MemberGone(SwimMember member, Instant now)
    {
    }

    public void MemberUpdated(SwimMember member, Instant now)
    {
    }

    public void MemberConflict(SwimMember existing, in NodeAddress claimed, Instant now)
    {
    }

    public void UserMessagesEnded(Instant now)
    {
    }

    public void UserMessage(ReadOnlySpan<byte> message, Instant now)
    {
    }

    /// <summary>Events of the layer above.</summary>
    public GossipQueue? Queue { get; private set; }

    public void CollectBroadcasts(GossipTarget target, int overhead, int limit, IBroadcastSink sink) =>
        Queue!.Take(target, overhead, limit, Limits.CompoundPartCountMax, sink);

    public void WriteLocalState(bool join, ByteBuffer destination)
    {
    }

    public void MergeRemoteState(ReadOnlySpan<byte> state, bool join, StreamId exchange, Instant now)
    {
    }

    public int WriteAckPayload(Span<byte> destination) => 0;

    public void PingCompleted(SwimMember member, TimeSpan roundTrip, ReadOnlySpan<byte> payload, Instant now)
    {
    }

    public void Write(LogLevel level, string text)
    {
    }
}
