using System;
using Serf.Primitives;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Swim.FailureDetection;

/// <summary>Sends pings, indirect pings, acks and nacks, with gossip in the rest of the packet where that is
/// allowed.</summary>
internal sealed class PingSender(SwimContext node, GossipPeerSet gossipPeers, OutgoingPacket packet)
{
    /// <summary>
    /// The number of the next ping: random, so that nobody can predict it, and never 0. If two open pings
    /// have the same number, which is very rare, one is treated as lost.
    /// </summary>
    public uint NextNumber() => Math.Max(1, (uint)node.Random.NextUInt64());

    /// <returns>The bytes of a ping, valid until the next message is encoded.</returns>
    public ReadOnlySpan<byte> Encode(ReadOnlySpan<byte> name, uint number)
    {
        Span<byte> ip = stackalloc byte[16];
        return node.Encode(new Ping
        {
            SequenceNumber = number,
            Node = name,
            SourceAddress = ip[..node.Self.Address.WriteIp(ip)],
            SourcePort = node.Self.Address.Port,
            SourceNode = node.Self.Name.Span,
        });
    }

    /// <returns>False if the system refused the packet.</returns>
    public bool SendPing(in NodeAddress target, ReadOnlySpan<byte> name, uint number)
    {
        node.Requests.RecordPing(target, number, node.Now);
        return Send(target, Encode(name, number), gossipPeers.WaitsForTicks(name, target));
    }

    /// <summary>Sends a ping together with the suspicion, so that the member can refute at once.</summary>
    public bool SendPingToSuspect(SwimMember target, uint number)
    {
        node.Requests.RecordPing(target.Address, number, node.Now);
        packet.Begin(target);
        packet.Add(Encode(target.Name.Span, number));
        packet.Add(node.Encode(node.Accuse(target.Name.Span, target.Incarnation)));
        return packet.Send();
    }

    /// <summary>Asks another member to ping the target for this node.</summary>
    /// <param name="wantsNack">The relay should send a nack if the target does not answer.</param>
    public void SendIndirectPing(
        SwimMember relay, ReadOnlySpan<byte> name, in NodeAddress target, uint number, bool wantsNack)
    {
        Span<byte> own = stackalloc byte[16];
        Span<byte> ip = stackalloc byte[16];
        IndirectPing request = new()
        {
            SequenceNumber = number,
            Target = ip[..target.WriteIp(ip)],
            Port = target.Port,
            Node = name,
            Nack = wantsNack,
            SourceAddress = own[..node.Self.Address.WriteIp(own)],
            SourcePort = node.Self.Address.Port,
            SourceNode = node.Self.Name.Span,
        };
        Send(relay.Address, node.Encode(request), !relay.IsEager);
    }

    public void SendAck(
        in NodeAddress target, uint number, bool withGossip, ReadOnlySpan<byte> payload = default,
        NodeHealth health = default)
    {
        Ack ack = new()
        {
            SequenceNumber = number,
            Payload = payload,
            Clock = health.WallTime,
            DiskError = health.DiskError,
        };
        Send(target, node.Encode(ack), withGossip);
    }

    public void SendNack(in NodeAddress target, uint number, bool withGossip, bool isRefused) =>
        Send(target, node.Encode(new Nack { SequenceNumber = number, IsRejected = isRefused }), withGossip);

    private bool Send(in NodeAddress target, ReadOnlySpan<byte> message, bool withGossip)
    {
        packet.BeginAt(target);
        packet.Add(message);
        if (withGossip)
        {
            packet.Fill();
        }

        return packet.Send();
    }
}
