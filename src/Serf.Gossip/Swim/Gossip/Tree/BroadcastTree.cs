using System;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Messages;

namespace Serf.Swim.Gossip.Tree;

/// <summary>
/// Spreads user messages down a tree where that works, and by gossip otherwise (<c>docs/protocol/tree.md</c>).
/// </summary>
internal sealed class BroadcastTree(
    SwimContext node, GossipPeerSet gossipPeers, GossipRateLimiter rates, OutgoingPacket packet, GossipQueue gossip)
    : SwimPart(node)
{
    private readonly TreeSender _sender = new(node, gossipPeers, rates, gossip);
    private readonly TreeReceiver _receiver = new(node, rates, packet, gossip);

    public GossipQueue Gossip => gossip;

    /// <summary>Messages that wait for either way.</summary>
    public int Count => _sender.Count + gossip.Count;

    /// <inheritdoc cref="GossipQueue.IsFullOfUnsent"/>
    public bool IsFullOfUnsent => _sender.Count >= gossip.CountMax || gossip.IsFullOfUnsent;

    /// <inheritdoc cref="TreeSender.IsSettled"/>
    public bool IsSettled => _sender.IsSettled;

    /// <inheritdoc cref="TreeSender.HandedOverAt"/>
    public Instant HandedOverAt => _sender.HandedOverAt;

    /// <inheritdoc cref="TreeBranch.SumOf"/>
    public uint MemberSum => TreeBranch.SumOf(Node.Members);

    public override Instant Deadline => Instant.Min(_sender.Deadline, _receiver.Deadline);

    /// <summary>Sends a message of this node.</summary>
    public void Add(ReadOnlySpan<byte> message)
    {
        if (!_sender.TryAdd(message, Node.Now))
        {
            gossip.Add(message);
        }
    }

    /// <inheritdoc cref="TreeSender.SendConfirmed"/>
    public void SendConfirmed(ReadOnlySpan<byte> message, Instant now, Action onStable) =>
        _sender.SendConfirmed(message, now, onStable);

    /// <summary>Forwards a message of another node, unless the tree takes care of that.</summary>
    /// <param name="isNew">This node has not had it before.</param>
    /// <returns>Whether it was queued.</returns>
    public bool PassOn(ReadOnlySpan<byte> message, bool isNew)
    {
        if (_receiver.IsDelivering)
        {
            if (isNew)
            {
                _receiver.Withhold(message);
            }

            return false;
        }

        if (isNew || _receiver.Release(message))
        {
            gossip.Add(message);
            return true;
        }

        gossip.RecordEcho(message);
        return false;
    }

    /// <returns>False if the message cannot be decoded.</returns>
    public bool Handle(MessageType type, ReadOnlySpan<byte> body, Instant now)
    {
        if (type == MessageType.TreeBatch && TreeBatch.TryRead(body, out TreeBatch batch))
        {
            _receiver.HandleBatch(batch, now);
            return true;
        }

        if (type != MessageType.TreeAck || !TreeAck.TryRead(body, out TreeAck ack))
        {
            return false;
        }

        if (!_sender.HandleAck(ack, now))
        {
            _receiver.HandleAck(ack);
        }

        return true;
    }

    public override void Advance(Instant now)
    {
        if (_sender.Deadline <= now)
        {
            _sender.Advance(now);
        }

        if (_receiver.Deadline <= now)
        {
            _receiver.Advance(now);
        }
    }

    /// <summary>The node is shutting down, and cannot wait for acks.</summary>
    public void Finish() => _sender.HandOver();
}
