using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;

namespace Serf.Cluster.Store;

/// <summary>The events that this node has sent before it met another one.</summary>
internal sealed partial class EventStore
{
    /// <summary>
    /// Ranges of early events with new Lamport times that the head of a store keeps. Each start of the agent
    /// adds one at most.
    /// </summary>
    private const int RetimedCountMax = 64;

    /// <inheritdoc cref="StoreHeader.Unsent"/>
    internal UnsentRange? Unsent => _head.Unsent;

    /// <summary>The node starts, and has not met a peer yet.</summary>
    internal void Isolate()
    {
        // Events at the end may have been lost with a damaged file.
        if (_head.Unsent is null || _head.Unsent?.From > End)
        {
            // A full disk must not prevent the start.
            _head.Unsent = new UnsentRange(End);
            _ = WriteHead();
        }
    }

    /// <summary>Notes how far the node has sent its events to other nodes.</summary>
    /// <param name="unsent">Null for all.</param>
    /// <returns>Null, or the reason why that was not written.</returns>
    internal string? SetUnsent(UnsentRange? unsent)
    {
        if (_head.Unsent == unsent)
        {
            return null;
        }

        UnsentRange? before = _head.Unsent;
        _head.Unsent = unsent;
        string? error = WriteHead();
        if (error is not null)
        {
            _head.Unsent = before;
        }

        return error;
    }

    /// <summary>Reads events of this node, about as many as fit into one chunk.</summary>
    /// <param name="sender">The node, as in <see cref="EventOrigin.Sender"/>.</param>
    /// <param name="position">Advanced past the last event that was read.</param>
    internal void ReadFrom(uint sender, ref ulong position, List<UserEvent> events)
    {
        uint former = _head.Unsent is { Former: > 0 } unsent ? unsent.Former : sender;
        do
        {
            Read(ref position, events);
            events.RemoveAll(
                userEvent => userEvent.Origin.Sender != sender && userEvent.Origin.Sender != former);
        }
        while (events.Count == 0 && position < End);
    }

    /// <summary>
    /// Records that other nodes receive events under different Lamport times. Those nodes must not fetch the
    /// events under the old times, and this node must not fetch them under the new times.
    /// </summary>
    /// <param name="renamed">
    /// Each event as it is in the store, and as other nodes receive it. On return, only the entries that were
    /// not already recorded remain.
    /// </param>
    /// <returns>Null, or the reason why that was not written.</returns>
    internal string? Rename(List<(UserEvent Stored, UserEvent Sent)> renamed)
    {
        if (renamed.Count > 0)
        {
            if (KeepRange(renamed[0].Sent) is { } error)
            {
                return error;
            }
        }

        _output.Clear();
        renamed.RemoveAll(pair => !_known.TryAdd(pair.Sent.Id));
        renamed.ForEach(pair => WriteRenamed(pair.Stored, pair.Sent));
        return WriteOutput();
    }

    /// <summary>Stores events that this node must not deliver, unless it has them already.</summary>
    internal void KeepForPeers(List<UserEvent> events)
    {
        _output.Clear();
        foreach (UserEvent userEvent in events)
        {
            if (IsInRange(userEvent) && _known.TryAdd(userEvent.Id))
            {
                WriteForPeers(userEvent, userEvent.AcceptedAt);
            }
        }

        // If this fails, the node fetches them again.
        _ = WriteOutput();
    }

    private void WriteRenamed(UserEvent stored, UserEvent sent)
    {
        RecordContent.Write(StoreRecord.WithdrawnKind, stored.Id, _output);
        WriteForPeers(sent, stored.AcceptedAt);
    }

    // Peers can fetch the event. It gets no position, so this node does not deliver it.
    private void WriteForPeers(UserEvent sent, long acceptedAt)
    {
        RecordContent.Write(StoreRecord.ExcludedKind, sent.Id, _output);
        EventRecord.Write(sent, acceptedAt, _output, StoreRecord.SentKind);
    }

    /// <summary>Makes sure that the head has the range that begins with this event, or contains it.</summary>
    private string? KeepRange(UserEvent sent)
    {
        if (_head.Unsent is { } place && sent.LamportTime < place.End && AsStored(sent) is null)
        {
            // The store may have the events under this node's former name.
            RetimedRange range = new(sent.Origin.Sender, sent.LamportTime, place.End, place.Shift);
            if (place.Former > 0)
            {
                _head.Retimed.Add(range with { Sender = place.Former });
            }

            _head.Retimed.Add(range);
            _head.Retimed.RemoveRange(0, Math.Max(_head.Retimed.Count - RetimedCountMax, 0));
            return WriteHead();
        }

        return _head.IsUnwritten ? WriteHead() : null;
    }

    /// <returns>The Lamport time under which other nodes know an early event; null if it is the stored one.</returns>
    public ulong? SentTimeOf(UserEvent stored)
    {
        foreach (RetimedRange range in _head.Retimed)
        {
            if (range.Covers(stored))
            {
                return stored.LamportTime + range.Shift;
            }
        }

        return null;
    }

    /// <returns>The event under the time that it would have in this store; null if that is its own.</returns>
    private UserEvent? AsStored(UserEvent sent)
    {
        foreach (RetimedRange range in _head.Retimed)
        {
            if (range.AsStored(sent) is { } stored)
            {
                return stored;
            }
        }

        return null;
    }
}
