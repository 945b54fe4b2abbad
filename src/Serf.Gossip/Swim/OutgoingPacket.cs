using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim;

/// <summary>The packet that is being written. When it has as many parts as peers understand, the next part
/// begins another packet to the same target.</summary>
internal sealed class OutgoingPacket(SwimContext node, PacketWriter writer, GossipQueue claims)
    : IBroadcastSink
{
    // The overhead in addition to the messages. A user message also needs a type byte.
    private const int ChecksumSize = 5;
    private const int CompoundHeadSize = 2;
    private const int PartHeadSize = 2;
    private const int UserPartOverhead = PartHeadSize + 1;

    // The protocol version that introduced checksums.
    private const byte ProtocolChecksum = 5;

    private readonly List<NodeAddress> _others = [];
    private NodeAddress _target;
    private bool _hasChecksum;
    private bool _isForUserMessages;
    private int _used;

    /// <summary>Parts since the last call of a <c>Begin</c> method.</summary>
    public int PartCount { get; private set; }

    /// <summary>Bytes of the packet that was sent last.</summary>
    public int SentSize { get; private set; }

    private int Free => node.Options.PacketBudget - CompoundHeadSize - ChecksumSize - writer.Overhead - _used;

    public void Begin(SwimMember target) => Begin(target.Address, HasChecksum(target));

    /// <summary>Begins a packet that several members get.</summary>
    public void Begin(List<SwimMember> targets)
    {
        Begin(targets[0].Address, targets.TrueForAll(HasChecksum));
        for (int index = 1; index < targets.Count; index++)
        {
            _others.Add(targets[index].Address);
        }
    }

    public void Begin(in NodeAddress target, bool hasChecksum = false)
    {
        _target = target;
        _others.Clear();
        _hasChecksum = hasChecksum;
        _isForUserMessages = false;
        _used = 0;
        PartCount = 0;
        writer.Begin();
    }

    /// <summary>
    /// Begins a packet without a known member. As in the original, it has a checksum if some member's name
    /// equals the address as a string. Most pings and acks therefore have none.
    /// </summary>
    /// <param name="hasChecksum">The receiver is known to understand checksums.</param>
    public void BeginAt(in NodeAddress target, bool hasChecksum = false)
    {
        Span<byte> text = stackalloc byte[NodeAddress.IpTextSizeMax];
        Begin(target, hasChecksum
            || (node.Members.Find(text[..target.WriteIpText(text)]) is { } member && HasChecksum(member)));
    }

    public void Add(ReadOnlySpan<byte> message)
    {
        if (writer.PartCount == Limits.CompoundPartCountMax)
        {
            Send();
            writer.Begin();
        }

        PartCount++;
        _used += message.Length + (_isForUserMessages ? UserPartOverhead : PartHeadSize);
        writer.Add(message, _isForUserMessages ? MessageType.User : null);
    }

    /// <returns>False if the packet has no room for the message.</returns>
    public bool TryAdd(ReadOnlySpan<byte> message)
    {
        bool hasRoom = message.Length + PartHeadSize <= Free;
        if (hasRoom)
        {
            Add(message);
        }

        return hasRoom;
    }

    public void AddUserMessage(ReadOnlySpan<byte> message)
    {
        _isForUserMessages = true;
        Add(message);
    }

    /// <summary>Fills the packet with gossip: claims about members first, then messages of the layer
    /// above.</summary>
    public void Fill(GossipTarget target = default)
    {
        claims.Take(target, PartHeadSize, Free, Limits.CompoundPartCountMax - writer.PartCount, this);
        if (Free > UserPartOverhead)
        {
            _isForUserMessages = true;
            node.Observer.CollectBroadcasts(target, UserPartOverhead, Free, this);
        }
    }

    /// <returns>False if the packet is empty, or if the system refused it at once, for all members.</returns>
    /// <inheritdoc cref="PacketWriter.Finish" path="/param[@name='compresses']"/>
    public bool Send(bool compresses = true)
    {
        if (PartCount == 0)
        {
            return false;
        }

        ReadOnlySpan<byte> packet = writer.Finish(_hasChecksum, compresses);
        SentSize = packet.Length;
        node.Metrics.Add(Metric.PacketSent, packet.Length);
        bool isSent = node.Effects.SendPacket(_target, packet);
        foreach (NodeAddress other in _others)
        {
            node.Metrics.Add(Metric.PacketSent, packet.Length);
            isSent |= node.Effects.SendPacket(other, packet);
        }

        return isSent;
    }

    /// <summary>Sends one message in a packet of its own.</summary>
    public void Send(SwimMember target, ReadOnlySpan<byte> message)
    {
        Begin(target);
        Add(message);
        Send();
    }

    void IBroadcastSink.Add(ReadOnlySpan<byte> message)
    {
        if (_isForUserMessages)
        {
            node.Metrics.Add(Metric.MessageSent, message.Length);
        }

        Add(message);
    }

    private static bool HasChecksum(SwimMember member) => member.Versions.ProtocolMax >= ProtocolChecksum;
}
