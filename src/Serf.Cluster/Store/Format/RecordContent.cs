using System;
using Serf.Primitives;

namespace Serf.Cluster.Store.Format;

/// <summary>The entry of a record in the tables of a store.</summary>
/// <param name="Id">The event that it is about.</param>
/// <param name="IsEvent">False if the event itself is not in the record.</param>
/// <param name="IsKnown">The store is considered to have the event.</param>
/// <param name="IsWithdrawn">The store is no longer considered to have the event.</param>
/// <param name="IsTime">
/// The record is not about an event: <paramref name="AcceptedAt"/> is when the newest event arrived.
/// </param>
internal readonly record struct RecordContent(
    EventId Id,
    long AcceptedAt,
    bool IsEvent,
    bool IsKnown = true,
    bool IsWithdrawn = false,
    bool IsTime = false)
{
    /// <summary>The record's contribution to the sum of its block.</summary>
    public ulong Sum
    {
        get
        {
            if (IsWithdrawn)
            {
                return unchecked(0 - Id.Mixed);
            }

            return IsKnown ? Id.Mixed : 0;
        }
    }

    /// <returns>Null for a record that is not about an event.</returns>
    public static RecordContent? Of(in StoreRecord record)
    {
        if (EventRecord.TryRead(record, out EventRecord eventRecord))
        {
            return new RecordContent(eventRecord.Id, eventRecord.AcceptedAt, IsEvent: true);
        }

        if (EventRecord.TryRead(record, out EventRecord sent, StoreRecord.SentKind))
        {
            return new RecordContent(sent.Id, AcceptedAt: 0, IsEvent: false, IsKnown: false);
        }

        if (AuxiliaryRecords.TryRead(record, out EventId noted, out _))
        {
            return new RecordContent(noted, AcceptedAt: 0, IsEvent: false, IsKnown: false);
        }

        if (record.Kind == StoreRecord.DoneKind && AuxiliaryRecords.ReadCompletion(record, out _) is { } completion)
        {
            return new RecordContent(completion.Id, AcceptedAt: 0, IsEvent: false, IsKnown: false);
        }

        VarintReader parts = new(record.Body);
        if (record.Kind == StoreRecord.TimeKind)
        {
            long time = (long)Math.Min(parts.Number(), long.MaxValue);
            return parts.IsDamaged
                ? null
                : new RecordContent(default, time, IsEvent: false, IsKnown: false, IsTime: true);
        }

        if (record.Kind is not (StoreRecord.WithdrawnKind or StoreRecord.ExcludedKind))
        {
            return null;
        }

        EventId id = new(parts.Fixed(sizeof(ulong)), parts.Fixed(sizeof(ulong)));
        if (parts.IsDamaged || !parts.Rest.IsEmpty || id.Time >= Limits.LamportTimeMax)
        {
            return null;
        }

        bool isWithdrawn = record.Kind == StoreRecord.WithdrawnKind;
        return new RecordContent(id, AcceptedAt: 0, IsEvent: false, IsKnown: !isWithdrawn, isWithdrawn);
    }

    /// <summary>Writes when the newest event came, in milliseconds since 1970.</summary>
    public static void WriteTime(long milliseconds, ByteBuffer output)
    {
        int start = StoreRecord.Begin(StoreRecord.TimeKind, output);
        Varint.Write((ulong)Math.Max(milliseconds, 0), output);
        StoreRecord.End(start, output);
    }

    /// <param name="kind">A kind whose body is the identity of an event.</param>
    public static void Write(byte kind, EventId id, ByteBuffer output)
    {
        int start = StoreRecord.Begin(kind, output);
        Varint.WriteFixed(id.Time, sizeof(ulong), output);
        Varint.WriteFixed(id.Hash, sizeof(ulong), output);
        StoreRecord.End(start, output);
    }
}
