using System;
using Serf.Primitives;

namespace Serf.Cluster.Store.Format;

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
        IsCopy = 8,
    }

    // The two bits above the marks are the event's class.
    private const int ClassShift = 4;

    /// <summary>When a node first accepted the event, in milliseconds since 1970.</summary>
    public long AcceptedAt { get; private init; }

    public ulong Time { get; private init; }

    public bool Coalesce { get; private init; }

    public EventOrigin Origin { get; private init; }

    public ReadOnlySpan<byte> Name { get; private init; }

    /// <summary>Nil for none.</summary>
    public ReadOnlySpan<byte> Payload { get; private init; }

    public EventId Id => EventId.Of(Time, Name, Payload);

    /// <summary>
    /// The name of the sender; empty if it is not known. It has a record of its own, which earlier releases
    /// skip: they treat everything after the name in an event's record as the payload.
    /// </summary>
    public ReadOnlySpan<byte> Sender
    {
        get
        {
            ReadOnlySpan<byte> rest = Rest;
            if (rest.Length <= StoreRecord.HeaderSize
                || rest[StoreRecord.HeaderSize] != StoreRecord.SenderKind
                || !StoreRecord.TryRead(ref rest, out StoreRecord next))
            {
                return default;
            }

            VarintReader parts = new(next.Body);
            return parts.Number() == Time && parts.Rest.Length <= Limits.NameSizeMax ? parts.Rest : default;
        }
    }

    // The records that follow.
    private ReadOnlySpan<byte> Rest { get; init; }

    /// <returns>False if the record is of another kind, or damaged. That includes a Lamport time that no
    /// clock can reach.</returns>
    public static bool TryRead(
        in StoreRecord record, out EventRecord eventRecord, byte kind = StoreRecord.EventKind)
    {
        eventRecord = default;
        if (record.Kind != kind)
        {
            return false;
        }

        VarintReader parts = new(record.Body);
        Marks marks = (Marks)parts.Fixed(sizeof(byte));
        bool hasOrigin = (marks & Marks.HasOrigin) != 0;
        long acceptedAt = (long)parts.Number(long.MaxValue);
        ulong time = parts.Number(Limits.LamportTimeMax - 1);
        ulong firstTime = (marks & Marks.IsCopy) != 0 ? FirstTimeIn(record.Rest, time) : 0;
        EventOrigin origin = hasOrigin ? EventOrigin.Read(ref parts) with { FirstTime = firstTime } : default;
        eventRecord = new EventRecord
        {
            AcceptedAt = acceptedAt,
            Time = time,
            Coalesce = (marks & Marks.Coalesce) != 0,
            Origin = origin with { Class = (EventClass)(((int)marks >> ClassShift) & 3) },
            Name = parts.Text(),
            Payload = (marks & Marks.HasPayload) != 0 ? parts.Rest : default,
            Rest = record.Rest,
        };
        return !parts.IsDamaged && hasOrigin == eventRecord.Origin.IsKnown;
    }

    public static void Write(
        UserEvent userEvent, long acceptedAt, ByteBuffer output, byte kind = StoreRecord.EventKind)
    {
        int start = StoreRecord.Begin(kind, output);
        Marks marks = (userEvent.Coalesce ? Marks.Coalesce : Marks.None)
            | (userEvent.Payload is null ? Marks.None : Marks.HasPayload)
            | (userEvent.Origin.IsKnown ? Marks.HasOrigin : Marks.None)
            | (userEvent.Origin.FirstTime > 0 ? Marks.IsCopy : Marks.None);
        output.WriteByte((byte)((int)marks | ((int)userEvent.Origin.Class << ClassShift)));
        Varint.Write((ulong)acceptedAt, output);
        Varint.Write(userEvent.LamportTime, output);
        if (userEvent.Origin.IsKnown)
        {
            userEvent.Origin.Write(output);
        }

        Varint.WriteText(userEvent.WireName.Span, output);
        output.Write(userEvent.Payload);
        StoreRecord.End(start, output);
        WriteDetails(userEvent.LamportTime, userEvent.Sender.Span, userEvent.Origin.FirstTime, output);
    }

    /// <summary>Writes the records that follow an event whose sender is known, or which is a copy.</summary>
    public static void WriteDetails(ulong time, ReadOnlySpan<byte> sender, ulong firstTime, ByteBuffer output)
    {
        if (!sender.IsEmpty)
        {
            int start = StoreRecord.Begin(StoreRecord.SenderKind, output);
            Varint.Write(time, output);
            output.Write(sender);
            StoreRecord.End(start, output);
        }

        if (firstTime > 0)
        {
            int start = StoreRecord.Begin(StoreRecord.CopyKind, output);
            Varint.Write(time, output);
            Varint.Write(firstTime, output);
            StoreRecord.End(start, output);
        }
    }

    /// <summary>A copy that outlives the record.</summary>
    /// <param name="position">The event's position in the store.</param>
    /// <param name="before">
    /// The previous event. Its name and sender are reused if they are equal, to save memory.
    /// </param>
    public UserEvent ToEvent(ulong position, UserEvent? before = null)
    {
        ByteString name = Shared(Name, before?.WireName ?? default);
        return new(Time, name, Payload.IsNil() ? null : Payload.ToArray(), Coalesce)
        {
            Origin = Origin,
            Sender = Shared(Sender, before?.Sender ?? default),
            AcceptedAt = AcceptedAt,
            Position = position,
        };
    }

    /// <summary>A copy of the text, or an equal one that exists already.</summary>
    public static ByteString Shared(ReadOnlySpan<byte> text, ByteString known) =>
        known.Equals(text) ? known : ByteString.Copy(text);

    // An earlier release that serves the event to a peer keeps its flag, and omits the record.
    private static ulong FirstTimeIn(ReadOnlySpan<byte> rest, ulong time)
    {
        if (!StoreRecord.TryRead(ref rest, out StoreRecord next))
        {
            return 0;
        }

        if (next.Kind == StoreRecord.SenderKind)
        {
            if (!StoreRecord.TryRead(ref rest, out next))
            {
                return 0;
            }
        }

        if (next.Kind != StoreRecord.CopyKind)
        {
            return 0;
        }

        VarintReader parts = new(next.Body);
        ulong named = parts.Number();
        ulong first = parts.Number(time);
        return !parts.IsDamaged && named == time ? first : 0;
    }
}
