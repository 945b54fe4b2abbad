using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>A user event in a <see cref="StoreRecord"/>, borrowed from its bytes.</summary>
internal readonly ref struct EventRecord
{
    [Flags]
    private enum Marks : byte
    {
        None = 0,
        Coalesce = 1,
        HasPayload = 2,
        HasOrigin = 4,
    }

    /// <summary>When a node first accepted the event, in milliseconds since 1970.</summary>
    public long AcceptedAt { get; private init; }

    public ulong Time { get; private init; }

    public bool Coalesce { get; private init; }

    public EventOrigin Origin { get; private init; }

    public ReadOnlySpan<byte> Name { get; private init; }

    /// <summary>Nil for none.</summary>
    public ReadOnlySpan<byte> Payload { get; private init; }

    public EventId Id => EventId.Of(Time, Name, Payload);

    /// <returns>False if the record is of another kind, or damaged. That includes a Lamport time that no
    /// clock can reach.</returns>
    public static bool TryRead(
        in StoreRecord record, out EventRecord happened, byte kind = StoreRecord.EventKind)
    {
        happened = default;
        if (record.Kind != kind)
        {
            return false;
        }

        VarintReader parts = new(record.Body);
        Marks marks = (Marks)parts.Fixed(sizeof(byte));
        bool hasOrigin = (marks & Marks.HasOrigin) != 0;
        happened = new EventRecord
        {
            AcceptedAt = (long)parts.Number(long.MaxValue),
            Time = parts.Number(Limits.LamportTimeMax - 1),
            Coalesce = (marks & Marks.Coalesce) != 0,
            Origin = hasOrigin ? EventOrigin.Read(ref parts) : default,
            Name = parts.Text(),
            Payload = (marks & Marks.HasPayload) != 0 ? parts.Rest : default,
        };
        return !parts.IsDamaged && hasOrigin == happened.Origin.IsKnown;
    }

    public static void Write(
        UserEvent happened, long acceptedAt, ByteBuffer output, byte kind = StoreRecord.EventKind)
    {
        int start = StoreRecord.Begin(kind, output);
        Marks marks = (happened.Coalesce ? Marks.Coalesce : Marks.None)
            | (happened.Payload is null ? Marks.None : Marks.HasPayload)
            | (happened.Origin.IsKnown ? Marks.HasOrigin : Marks.None);
        output.WriteByte((byte)marks);
        Varint.Write((ulong)acceptedAt, output);
        Varint.Write(happened.LamportTime, output);
        if (happened.Origin.IsKnown)
        {
            happened.Origin.Write(output);
        }

        Varint.WriteText(happened.WireName.Span, output);
        output.Write(happened.Payload);
        StoreRecord.End(start, output);
    }

    /// <summary>A copy that outlives the record.</summary>
    /// <param name="position">The event's place in the store.</param>
    /// <param name="sameName">Used for the name if it is the same, to save memory.</param>
    public UserEvent ToEvent(ulong position, ByteString sameName) =>
        new(
            Time,
            sameName.Equals(Name) ? sameName : ByteString.Copy(Name),
            Payload.IsNil() ? null : Payload.ToArray(),
            Coalesce)
        {
            Origin = Origin,
            AcceptedAt = AcceptedAt,
            Position = position,
        };
}
