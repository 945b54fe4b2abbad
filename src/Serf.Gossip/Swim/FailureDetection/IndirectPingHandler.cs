using System;
using System.Collections.Generic;
using Microsoft.Extensions.ObjectPool;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Swim.FailureDetection;

/// <summary>Pings members for other nodes (<c>docs/protocol/membership.md#relayed-pings</c>).</summary>
internal sealed class IndirectPingHandler(SwimContext node, GossipPeerSet gossipPeers, PingSender sender)
    : SwimPart(node)
{
    /// <summary>
    /// Pings in flight on behalf of other nodes: a forged flood of requests is capped here.
    /// </summary>
    private const int RelayCountMax = 1024;

    private readonly Dictionary<uint, RelayedPing> _pings = [];
    private readonly DeadlineIndex<RelayedPing> _deadlines = new();
    private readonly List<RelayedPing> _refused = [];
    private readonly DefaultObjectPool<RelayedPing> _pool =
        new(new DefaultPooledObjectPolicy<RelayedPing>(), RelayCountMax);

    public override Instant Deadline => _deadlines.Earliest;

    public ReadStatus HandleIndirectPing(in IndirectPing request, Instant now)
    {
        if (!NodeAddress.TryFromBytes(request.Target, Node.PortOrOwn(request.Port), out NodeAddress target))
        {
            return ReadStatus.Mismatch;
        }

        // The name goes into this node's own ping, which must fit a packet.
        if (request.Node.Length > Limits.NameSizeMax || !Node.Packet.MayReply(now))
        {
            return request.Node.Length > Limits.NameSizeMax ? ReadStatus.TooLarge : ReadStatus.Ok;
        }

        if (_pings.Count >= RelayCountMax)
        {
            Node.ThrottledLog.Write(
                now,
                LogLevel.Warn,
                $"memberlist: Too many indirect pings in flight from={Node.Packet.Source}");
            return ReadStatus.Ok;
        }

        RelayedPing ping = _pool.Get();
        ping.Number = sender.NextNumber();
        ping.RequestNumber = request.SequenceNumber;
        ping.Target = target;
        ping.ReplyAddress = Node.Packet.ReplyAddress(request.SourceAddress, request.SourcePort);
        ping.IsReplyWithGossip = gossipPeers.WaitsForTicks(request.SourceNode, ping.ReplyAddress);
        ping.OwesNack = request.Nack;
        ping.Expiry = now + Node.Options.ProbeTimeout;
        if (_pings.TryAdd(ping.Number, ping))
        {
            _deadlines.Set(ping, ping.OwesNack ? Instant.Min(now + NackDelay(), ping.Expiry) : ping.Expiry);
        }

        sender.SendPing(target, request.Node, ping.Number);
        return ReadStatus.Ok;
    }

    /// <summary>Passes the ack on if it answers one of these pings.</summary>
    public void HandleAck(uint number)
    {
        if (_pings.TryGetValue(number, out RelayedPing? ping))
        {
            sender.SendAck(ping.ReplyAddress, ping.RequestNumber, ping.IsReplyWithGossip);
            End(ping);
        }
    }

    /// <summary>
    /// The host at the address has refused a packet. The members that asked for pings to it are notified at
    /// once.
    /// </summary>
    public void HandleRefusal(in NodeAddress address)
    {
        foreach (RelayedPing ping in _pings.Values)
        {
            if (ping.Target == address && ping.OwesNack)
            {
                _refused.Add(ping);
            }
        }

        _refused.Sort(static (left, right) => left.Number.CompareTo(right.Number));
        foreach (RelayedPing ping in _refused)
        {
            sender.SendNack(ping.ReplyAddress, ping.RequestNumber, ping.IsReplyWithGossip, isRefused: true);
            End(ping);
        }

        _refused.Clear();
    }

    public override void Advance(Instant now)
    {
        while (_deadlines.First is { } ping && ping.Deadline <= now)
        {
            bool sendsNack = ping.OwesNack;
            ping.OwesNack = false;
            if (sendsNack)
            {
                sender.SendNack(
                    ping.ReplyAddress, ping.RequestNumber, ping.IsReplyWithGossip, isRefused: false);
            }

            if (sendsNack && ping.Deadline < ping.Expiry)
            {
                _deadlines.Set(ping, ping.Expiry);
            }
            else
            {
                End(ping);
            }
        }
    }

    // The requester must still be waiting (docs/protocol/membership.md#relayed-pings). The original's nacks arrive
    // when the probe is already over.
    private TimeSpan NackDelay()
    {
        TimeSpan timeout = Node.Options.ProbeTimeout;
        TimeSpan left = Node.Options.ProbeInterval - timeout;
        return (left > TimeSpan.Zero && left < timeout ? left : timeout) * 0.8;
    }

    private void End(RelayedPing ping)
    {
        _pings.Remove(ping.Number);
        _deadlines.Remove(ping);
        _pool.Return(ping);
    }

    private sealed class RelayedPing : DeadlineEntry
    {
        public uint Number { get; set; }

        public uint RequestNumber { get; set; }

        public NodeAddress Target { get; set; }

        public NodeAddress ReplyAddress { get; set; }

        public bool IsReplyWithGossip { get; set; }

        public bool OwesNack { get; set; }

        public Instant Expiry { get; set; }
    }
}
