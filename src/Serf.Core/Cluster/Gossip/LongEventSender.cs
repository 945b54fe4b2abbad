using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Sends user events that no packet can carry (<c>docs/protocol/extensions.md#long-events</c>). They travel
/// over connections: from the sender to all members, or to some at random where there are many, and then from
/// each receiver to as many members as gossip would reach.
/// </summary>
internal sealed class LongEventSender(NodeContext node, PeerClient peers, IMemberView members) : NodePart(node)
{
    /// <summary>Events too long for a packet that wait for their turn: two megabytes at most.</summary>
    public const int WaitingCountMax = 256;

    /// <summary>
    /// Members to which a node sends its own event that is too long for a packet: all in a cluster of this
    /// size, and at least this many at random in a larger one.
    /// </summary>
    private const int TargetCount = 16;

    private readonly LongEventPushPull _states = new(node, peers);
    private readonly Queue<LongEvent> _waiting = new();
    private int _streamCount;

    // Connections are opened by Advance only, because a long event may arrive in the middle of the gossip
    // layer's work.
    public override Instant Deadline => IsReady ? default : _states.Deadline;

    public bool IsFull => _waiting.Count >= WaitingCountMax;

    private bool IsReady => _waiting.Count > 0 && _streamCount < LongEventPushPull.StreamCountMax;

    /// <summary>Long events that were dropped for lack of room or of a connection.</summary>
    public long DroppedCount { get; private set; }

    /// <param name="isOwn">This node is the sender of the event.</param>
    public void Add(ReadOnlySpan<byte> message, bool isOwn)
    {
        if (IsFull)
        {
            DroppedCount++;
            return;
        }

        int count = BroadcastQueue.RetransmitLimit(Node.Swim.Options.RetransmitMultiplier, members.Count);
        LongEvent added = new(message.ToArray())
        {
            // In a small cluster the sender reaches all members. Other nodes need not repeat its state
            // exchanges.
            SendsStates = isOwn || members.Count > TargetCount,
        };
        Draw(added, isOwn ? Math.Max(count, TargetCount) : count);
        if (added.Targets.Count > 0)
        {
            _waiting.Enqueue(added);
        }
    }

    public override void Advance(Instant now)
    {
        _states.Advance(now);
        while (IsReady)
        {
            LongEvent next = _waiting.Peek();
            Target target = next.Targets.Dequeue();
            if (next.Targets.Count == 0)
            {
                _waiting.Dequeue();
            }

            StreamId stream = peers.Send(
                target.Address, next.Message, now, (outcome, at) => End(next, target, outcome.Error, at));
            if (stream == StreamId.None)
            {
                DroppedCount++;
            }
            else
            {
                _streamCount++;
            }
        }
    }

    private void End(LongEvent sent, Target target, string? error, Instant now)
    {
        _streamCount--;
        if (error is null)
        {
            return;
        }

        Node.ThrottledLog.Write(
            now, LogLevel.Warn, $"serf: failed to send a long user event to {target.Address}: {error}");
        if (target.IsSecondTry)
        {
            return;
        }

        // Retry once, with another member if there is one: each receiver passes the event on.
        bool isWaiting = sent.Targets.Count > 0;
        if (!Draw(sent, 1, isSecondTry: true))
        {
            sent.Targets.Enqueue(target with { IsSecondTry = true });
        }

        if (!isWaiting && sent.Targets.Count > 0)
        {
            _waiting.Enqueue(sent);
        }
    }

    /// <summary>Picks random alive members that have not been picked for this event yet.</summary>
    /// <returns>Whether there was one.</returns>
    private bool Draw(LongEvent next, int count, bool isSecondTry = false)
    {
        List<SwimMember> others = [.. Node.Swim.Members];
        others.RemoveAll(member => member.State != MemberState.Alive || member.Name == Node.Name
            || next.Drawn.Contains(member.Address));
        Node.Random.Shuffle(CollectionsMarshal.AsSpan(others));
        foreach (SwimMember member in others[..Math.Min(count, others.Count)])
        {
            next.Drawn.Add(member.Address);
            if (members.Find(member.Name.Span) is { MayKeepEvents: true })
            {
                next.Targets.Enqueue(new Target(member.Address, isSecondTry));
            }
            else if (next.SendsStates)
            {
                _states.Add(member.Address);
            }
        }

        return others.Count > 0;
    }

    private readonly record struct Target(NodeAddress Address, bool IsSecondTry);

    private sealed class LongEvent(byte[] message)
    {
        public byte[] Message { get; } = message;

        /// <summary>Whether this node starts a state exchange with members that need one.</summary>
        public required bool SendsStates { get; init; }

        /// <summary>All addresses that were ever picked: a few dozen at most.</summary>
        public List<NodeAddress> Drawn { get; } = [];

        /// <summary>Addresses that the event still has to be sent to.</summary>
        public Queue<Target> Targets { get; } = new();
    }
}

/// <summary>
/// Delivers long user events to members that run HashiCorp Serf, in state exchanges. Those members would
/// queue a long message for forwarding, but never send or drop it, because it does not fit into a packet. One
/// exchange carries all recent events.
/// </summary>
internal sealed class LongEventPushPull(NodeContext node, PeerClient peers) : NodePart(node)
{
    /// <summary>Connections over which long events are sent at the same time.</summary>
    public const int StreamCountMax = 16;

    // A state may have megabytes of events. While long events keep arriving, they are sent to a member in
    // batches.
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    // At most one for each member.
    private readonly List<Call> _calls = [];
    private int _streamCount;

    public override Instant Deadline => _streamCount < StreamCountMax
        ? Earliest(_calls, static call => call.DueAt)
        : Instant.Never;

    /// <summary>The member lacks an event that this node has accepted.</summary>
    public void Add(in NodeAddress address, bool isSecondTry = false)
    {
        NodeAddress target = address;
        int index = _calls.FindIndex(call => call.Address == target);
        if (index < 0)
        {
            _calls.Add(new Call(target, default, IsWanted: true, isSecondTry));
        }
        else
        {
            _calls[index] = _calls[index] with { IsWanted = true, IsSecondTry = isSecondTry };
        }
    }

    public override void Advance(Instant now)
    {
        for (int index = _calls.Count - 1; index >= 0; index--)
        {
            Call call = _calls[index];
            if (call.DueAt > now || _streamCount >= StreamCountMax)
            {
                continue;
            }

            if (!call.IsWanted || Begin(call, now) == StreamId.None)
            {
                _calls.RemoveAt(index);
                continue;
            }

            _streamCount++;
            _calls[index] = call with { DueAt = now + _interval, IsWanted = false };
        }
    }

    private StreamId Begin(Call call, Instant now) => peers.Exchange(call.Address, now, (outcome, _) =>
    {
        _streamCount--;
        if (outcome.Error is not null && !call.IsSecondTry)
        {
            Add(call.Address, isSecondTry: true);
        }
    });

    private readonly record struct Call(NodeAddress Address, Instant DueAt, bool IsWanted, bool IsSecondTry);
}
