using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Swim.FailureDetection;

/// <summary>Answers the pings of other nodes.</summary>
internal sealed class PingResponder(
    SwimContext node, GossipPeerSet gossipPeers, PingSender sender, PingRequests calls, RejoinSync rejoinSync)
{
    public void HandlePing(in Ping ping, Instant now)
    {
        // This node pings other nodes that claim its name. If one of their addresses leads back here, the
        // node must not answer itself.
        if (!IsForThisNode(ping, node.Packet.Source, now) || !node.Packet.MayReply(now)
            || (node.IsSelf(ping.SourceNode) && calls.IsOpen(ping.SequenceNumber)))
        {
            return;
        }

        // The payload goes only to the sender of the packet, or to a member at its own address.
        NodeAddress reply = node.Packet.ReplyAddress(ping.SourceAddress, ping.SourcePort);
        SwimMember? source = node.Members.Find(ping.SourceNode);
        Span<byte> payload = stackalloc byte[Limits.AckPayloadSizeMax];
        bool getsPayload = source?.Address == reply || reply.HasSameIp(node.Packet.Source);
        int size = getsPayload ? node.Observer.WriteAckPayload(payload) : 0;
        sender.SendAck(
            reply,
            ping.SequenceNumber,
            gossipPeers.WaitsForTicks(ping.SourceNode, reply),
            size == 0 ? default : payload[..size],
            getsPayload && source is not null ? node.Observer.HealthFor(source) : default);
        if (source is { IsGone: true })
        {
            rejoinSync.Readmit(source, reply, now);
        }
        else if (node.Members.Count == 1 && !ping.Node.IsEmpty)
        {
            rejoinSync.SyncWithUnknownPinger(ping.SourceNode, reply, now);
        }
    }

    /// <returns>False if the ping names another node, which is logged.</returns>
    public bool IsForThisNode(in Ping ping, in NodeAddress source, Instant now)
    {
        if (ping.Node.IsEmpty || node.IsSelf(ping.Node))
        {
            return true;
        }

        node.ThrottledLog.Write(
            now,
            LogLevel.Warn,
            $"memberlist: Got ping for unexpected node '{SwimContext.Shown(ping.Node)}' from={source}");
        return false;
    }
}
