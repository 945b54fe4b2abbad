using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>
/// Events that a node sends before its first contact with a peer
/// (<c>docs/protocol/events.md#early-events</c>). Their Lamport times come from a clock that has never
/// synced with a cluster, so a cluster would refuse them as old. The node keeps them until it is clear which
/// side joins the other.
/// </summary>
/// <param name="unsent">Sends them from the event store; null without one.</param>
internal sealed class EarlyEvents(
    NodeContext node, UserEventState eventState, BroadcastQueues broadcasts, UnsentEvents? unsent)
{
    /// <summary>
    /// Events sent before the first contact with a peer that can still get a new Lamport time. Older ones are
    /// only replayed.
    /// </summary>
    public const int EarlyEventCountMax = 256;

    private readonly Queue<UserEvent> _held = new();
    private bool _isDropLogged;

    public int Count => _held.Count;

    /// <summary>
    /// The event clock without these events. A new node that received the clock with them would refuse them
    /// as old.
    /// </summary>
    public ulong ClockWithout => unsent is not null ? unsent.ClockWithout
        : _held.TryPeek(out UserEvent? first) ? first.LamportTime : eventState.Clock.Time;

    public void Hold(UserEvent sent)
    {
        if (_held.Count == EarlyEventCountMax)
        {
            UserEvent oldest = _held.Dequeue();
            if (unsent is null)
            {
                eventState.Offer(oldest);
            }

            if (unsent is null && !_isDropLogged)
            {
                _isDropLogged = true;
                node.Log.Write(
                    LogLevel.Warn,
                    "serf: No other node is known yet. "
                    + $"Only the last {EarlyEventCountMax} events will be sent to the first one");
            }
        }

        _held.Enqueue(sent);
    }

    /// <summary>The node is about to exchange states with its first peer.</summary>
    /// <param name="isJoined">The peer is new and joins this node. The events become part of the replay that
    /// it gets if it wants the past, and gossip does not carry them.</param>
    public void Meet(bool isJoined)
    {
        unsent?.ArePast = isJoined;
        if (!isJoined)
        {
            return;
        }

        while (_held.TryDequeue(out UserEvent? early))
        {
            eventState.Offer(early);
        }
    }

    /// <summary>The event store sends the events from now on.</summary>
    public void Forget() => _held.Clear();

    /// <summary>
    /// This node has joined a cluster. The events are sent with new times if the cluster's clock is ahead.
    /// </summary>
    /// <param name="clusterTime">The cluster's event clock, which this node's clock has reached.</param>
    public void Send(ulong clusterTime)
    {
        bool isBehind = _held.TryPeek(out UserEvent? first) && first.LamportTime < clusterTime;
        while (_held.TryDequeue(out UserEvent? early))
        {
            ulong time = isBehind ? eventState.Clock.Increment() : early.LamportTime;
            UserEvent sent = new(time, NameOf(early), early.Payload, early.Coalesce) { Sender = early.Sender };

            // The buffer gets the event under its new time, so that its echo is not delivered here again.
            eventState.Offer(sent);
            broadcasts.AddEvent(sent);
        }
    }

    // Only now does a node without a store know whether its cluster has stores, and so can have queues.
    private ByteString NameOf(UserEvent early)
    {
        ByteString marked = unsent is null ? node.Queues.MarkedName(early.WireName.Span) : default;
        UserEventMessage longest = new() { LamportTime = ulong.MaxValue, Name = marked.Span, Payload = early.Payload };
        return marked.IsEmpty || WireCodec.SizeOf(longest) > Limits.UserEventSizeMax ? early.WireName : marked;
    }
}
