using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;

namespace Serf.Cluster.Store;

/// <summary>
/// Copies of the events of a provisional cluster (<c>docs/protocol/events.md#provisional-clusters</c>). Of an
/// event and its copies, only the first to arrive gets a position.
/// </summary>
internal sealed partial class EventStore
{
    /// <summary>Null unless the node has joined its first cluster since this start.</summary>
    internal ArrivalCutoff? Cutoff { get; set; }

    /// <inheritdoc cref="StoreHeader.BegunAt"/>
    internal IReadOnlyDictionary<ulong, long> BegunAt => _head.BegunAt;

    internal void SetBegunAt(Dictionary<ulong, long> times)
    {
        _head.BegunAt = times;
        _ = WriteHead();
    }

    /// <summary>Finds this node's events before a Lamport time that have no copy from that time on.</summary>
    /// <param name="sender">The node, as in <see cref="EventOrigin.Sender"/>.</param>
    /// <param name="countMax">Only the last so many events are considered.</param>
    /// <param name="isCut">There were more.</param>
    /// <returns>The events in their order, under the times by which other nodes know them.</returns>
    internal List<UserEvent> FindUncopied(uint sender, ulong until, int countMax, out bool isCut)
    {
        List<UserEvent> own = [];
        List<UserEvent> events = [];
        isCut = false;

        // After an event of a later time, the node's clock was too far ahead for any of these events.
        for (ulong position = Start; position < End && events.TrueForAll(one => one.LamportTime < until);)
        {
            Read(ref position, events);
            foreach (UserEvent stored in events)
            {
                ulong time = SentTimeOf(stored) ?? stored.LamportTime;
                if (stored.Origin.Sender == sender && time < until && !stored.Marks.IsNowOrNever)
                {
                    own.Add(stored.At(time));
                }
            }

            isCut |= own.Count > countMax;
            own.RemoveRange(0, Math.Max(own.Count - countMax, 0));
        }

        HashSet<ulong> copied = own.Count > 0 ? CopiedTimes(sender, until) : [];
        return own.FindAll(one => !copied.Contains(one.LamportTime));
    }

    private static EventId OriginalOf(UserEvent copy) => new(copy.Origin.FirstTime, copy.Id.Hash);

    private static ulong KeyOf(EventId id, uint sender) => id.Mixed ^ sender;

    private void RememberKeys(ReadOnlySpan<UserEvent> appended)
    {
        foreach (UserEvent one in appended)
        {
            if (one.IsStored)
            {
                _lastKeys[one.Position % (ulong)_lastKeys.Length] = KeyOf(one.Id, one.Origin.Sender);
            }
        }
    }

    private HashSet<ulong> CopiedTimes(uint sender, ulong from)
    {
        HashSet<ulong> times = [];
        _chunks.Visit(BlockChecksums.BlockOf(from), ulong.MaxValue, (in StoreRecord record, ulong _) =>
        {
            if (EventRecord.TryRead(record, out EventRecord copy, StoreRecord.SentKind)
                && copy.Time >= from && copy.Origin.Sender == sender)
            {
                times.Add(copy.Origin.FirstTime);
            }
        });
        return times;
    }

    private bool IsNeedlessCopy(UserEvent userEvent)
    {
        EventOrigin origin = userEvent.Origin;
        if (origin.FirstTime == 0)
        {
            // The event is not a copy.
            return false;
        }

        if (userEvent.IsOwn)
        {
            return true;
        }

        if (Cutoff?.Excludes(origin) == true)
        {
            return true;
        }

        EventId original = OriginalOf(userEvent);
        if (origin.FirstTime < Floor)
        {
            // A member of the provisional cluster has dropped the original, and another member may have. An event from
            // a state exchange has no sender.
            return IsFromProvisional(origin)
                || _lastKeys.AsSpan().ContainsAny(KeyOf(original, origin.Sender), KeyOf(original, 0));
        }

        if (!_known.Has(original))
        {
            return false;
        }

        // Both clusters have used the same Lamport times, perhaps for equal events.
        return Find(original, [])?.Origin is not { IsKnown: true } found || found.Sender == origin.Sender;
    }

    // A method of its own, so that the other events allocate no closure.
    private bool IsFromProvisional(EventOrigin origin) =>
        _head.Lineages.Exists(one => one.Since <= origin.FirstTime && one.IsProvisionalAt(origin.SentAt));

    private void ExcludeOriginal(UserEvent userEvent)
    {
        if (userEvent.Origin.FirstTime < Math.Max(Floor, 1))
        {
            return;
        }

        if (_known.TryAdd(OriginalOf(userEvent)))
        {
            RecordContent.Write(StoreRecord.ExcludedKind, OriginalOf(userEvent), _output);
        }
    }
}
