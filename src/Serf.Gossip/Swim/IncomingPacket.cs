using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;

namespace Serf.Swim;

/// <summary>The packet that is being handled.</summary>
internal sealed class IncomingPacket(SwimContext node)
{
    /// <summary>Pings and indirect pings answered per received packet; every peer sends one.</summary>
    public const int ReplyCountMax = 8;

    private ulong? _sourceBit;
    private int _replyCount;

    /// <summary>None while no packet is being handled.</summary>
    public NodeAddress Source { get; private set; }

    /// <summary>The <see cref="SwimMember.SentBit"/> of the sender, which has the messages already; 0 for none,
    /// or in a large cluster.</summary>
    public ulong SourceBit => _sourceBit ??= node.Members.Count > MemberTable.SentBitCount ? 0
        : node.Members.FindAt(Source)?.SentBit ?? 0;

    public void Begin(in NodeAddress source)
    {
        Source = source;
        _sourceBit = null;
        _replyCount = 0;
    }

    public void End() => Begin(default);

    /// <summary>Messages that are queued from now on also go to the sender.</summary>
    public void ForgetSource() => _sourceBit = 0;

    /// <summary>The address for an answer: the one in a message, or else the source.</summary>
    public NodeAddress ReplyAddress(ReadOnlySpan<byte> ip, ushort port) =>
        port != 0 && NodeAddress.TryFromBytes(ip, port, out NodeAddress address) ? address : Source;

    /// <summary>Counts one answer. A packet may contain thousands of pings, but peers send one.</summary>
    /// <returns>False if the packet has reached its limit of answers.</returns>
    public bool MayReply(Instant now)
    {
        if (_replyCount < ReplyCountMax)
        {
            _replyCount++;
            return true;
        }

        node.ThrottledLog.Write(now, LogLevel.Warn, $"memberlist: Too many pings in one packet from={Source}");
        return false;
    }
}
