using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.PushPull;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Fetches events from the stores of other members (<c>docs/protocol/extensions.md#event-stores</c>). They
/// are handled like live events: each waits for its sender's previous event, and the store keeps the events
/// that it lacks.
/// </summary>
internal sealed class EventFetcher(
    NodeContext node, UserEventState eventState, StoreWriter writer, ReorderBuffer reorderBuffer, PeerClient peers,
    BroadcastQueues broadcasts)
{
    // The maximum number of events of one piece that are gossiped to members that may lack them too. If there
    // are more, none is gossiped: they were not lost by chance, and the other stores will fetch them.
    private const int SpreadCountMax = 64;

    /// <summary>Asks a member for the events of a range of Lamport times.</summary>
    /// <param name="token">Echoed in the answer.</param>
    /// <param name="failed">Runs if the request does not reach the member.</param>
    public void Ask(
        ClusterMember member, ulong token, ulong from, ulong to, Instant now, Action<Instant> failed)
    {
        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.StoreRequest);
        new StoreRequest { Token = token, From = from, To = to, Node = node.Name.Span }.Write(message);
        StreamId stream = peers.Send(member.Address, message.Written, now, (outcome, at) =>
        {
            if (outcome.Error is not null)
            {
                failed(at);
            }
        });
        if (stream == StreamId.None)
        {
            failed(now);
        }
    }

    /// <summary>Handles a member's answer.</summary>
    /// <param name="from">Events of earlier Lamport times are used only to repair damaged files.</param>
    /// <param name="taken">Runs when the events wait for the disk, or for earlier ones.</param>
    /// <returns>False if the answer is damaged.</returns>
    public bool TryTake(
        in StoreResponse piece, ByteString member, ulong from, Instant now, Action<Instant> taken)
    {
        using ByteBuffer unpacked = new();
        if (piece.RawSize > 0 && !Lz4Block.TryUnpack(piece.Packed, piece.RawSize, unpacked))
        {
            node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing damaged events of {member}");
            return false;
        }

        List<UserEvent> events = [];
        ReadOnlySpan<byte> records = unpacked.Written;
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord)
                && node.Accepts(eventRecord, eventState.Clock.Time, now))
            {
                events.Add(eventRecord.ToEvent(EventStore.NoPosition, events.Count > 0 ? events[^1] : null));
            }
        }

        if (writer.HasDamage)
        {
            UserEvent[] all = [.. events];
            writer.Run(store => store.Repair(all));
        }

        events.RemoveAll(userEvent => userEvent.LamportTime < from);
        reorderBuffer.Recall(events, now, at =>
        {
            Add(events, at);
            taken(at);
        });
        return true;
    }

    private void Add(List<UserEvent> events, Instant now)
    {
        List<UserEvent> update = [];
        foreach (UserEvent userEvent in events)
        {
            // Gossip may bring the event again, as a duplicate.
            eventState.Clock.Witness(userEvent.LamportTime);
            eventState.FetchedUntil = Math.Max(eventState.FetchedUntil, userEvent.LamportTime + 1);
            if (eventState.Offer(userEvent) == EventVerdict.New)
            {
                update.Add(userEvent);
            }

            reorderBuffer.Add(userEvent, now);
        }

        // This node was not behind, but still lacked these events. Other members may lack them too.
        if (!eventState.IsCatchingUp && update.Count <= SpreadCountMax)
        {
            update.ForEach(broadcasts.AddEvent);
        }
    }
}
