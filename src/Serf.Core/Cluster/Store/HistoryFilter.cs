using System;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>
/// Tells which records one reader of the history may want, without copying them. It may admit more than the reader
/// shows. One thread at a time uses it, for the records in their order.
/// </summary>
/// <param name="since">Milliseconds since 1970.</param>
/// <param name="name">Empty for all.</param>
/// <param name="time">Unless it is 0, only the events with this Lamport time are wanted, however old.</param>
internal sealed class HistoryFilter(long since, ByteString name = default, ulong time = 0)
{
    // Runs and completions name their event by its ID only.
    private readonly RecentSet<EventId> _named = new(Limits.HistoryKeyCountMax);

    public long Since => since;

    public ulong Time => time;

    public bool Admits(in StoreRecord record)
    {
        if (EventRecord.TryRead(record, out EventRecord eventRecord))
        {
            return AdmitsEvent(eventRecord);
        }

        if (name.IsEmpty || record.Kind == StoreRecord.ClosingKind)
        {
            return true;
        }

        if (AuxiliaryRecords.TryRead(record, out EventId id, out _))
        {
            return _named.Contains(id);
        }

        if (record.Kind == StoreRecord.DoneKind)
        {
            return AuxiliaryRecords.ReadCompletion(record, out _) is { } completion && _named.Contains(completion.Id);
        }

        return AuxiliaryRecords.NameIn(record).StartsWith(name.Span);
    }

    private bool AdmitsEvent(in EventRecord record)
    {
        if (record.AcceptedAt < since)
        {
            return false;
        }

        if (name.IsEmpty)
        {
            return true;
        }

        // A signature, a target and a sender's mark each begin with a NUL byte.
        if (record.Name.StartsWith(name.Span) && record.Name[name.Length..] is [] or [0, ..])
        {
            _named.Add(record.Id);
            return true;
        }

        return record.Name.StartsWith(ClosingEvent.EventName.Span);
    }
}
