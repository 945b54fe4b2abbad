using System;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Wire.Codec;

/// <summary>Reads and writes messages of both layers, and the records of RPC.</summary>
internal static class WireCodec
{
    /// <summary>First byte of a filter that contains a list of node names.</summary>
    public const byte NodeFilterKind = 0;

    /// <summary>First byte of a filter that contains a tag and an expression.</summary>
    public const byte TagFilterKind = 1;

    /// <summary>
    /// Reads every form that the original reads. Missing fields are zero, and bytes after the record are
    /// ignored.
    /// </summary>
    /// <param name="body">Begins after the type byte.</param>
    /// <param name="message">Contains what was read before an error.</param>
    /// <param name="reals">Receives a list of real numbers. A longer list is refused.</param>
    public static ReadStatus Read<TRecord>(
        ReadOnlySpan<byte> body, out TRecord message, Span<double> reals = default)
        where TRecord : IRecord, allows ref struct => FieldReader.Read(body, out message, out _, reals);

    /// <summary>On success moves <paramref name="reader"/> past the record.</summary>
    public static ReadStatus Read<TRecord>(scoped ref MsgpackReader reader, out TRecord record)
        where TRecord : IRecord, allows ref struct => FieldReader.Read(ref reader, out record);

    /// <summary>Reads the state of the cluster in a state exchange, its type byte first.</summary>
    /// <returns>False if there is none, or if it cannot be decoded.</returns>
    public static bool TryReadState(ReadOnlySpan<byte> state, out SerfPushPullView view)
    {
        view = default;
        return state is [(byte)SerfMessageType.PushPull, ..]
            && Read(state[1..], out view) == ReadStatus.Ok;
    }

    /// <param name="inner">The whole Serf message after the header, its type byte first.</param>
    public static ReadStatus Read(
        ReadOnlySpan<byte> body,
        out RelayHeader header,
        out ReadOnlySpan<byte> inner)
    {
        MsgpackReader reader = new(body);
        ReadStatus status = WireCodec.Read(ref reader, out header);
        inner = status == ReadStatus.Ok ? reader.Remaining : default;
        return status;
    }

    /// <summary>Bytes that <see cref="Write"/> will write, the type byte included.</summary>
    public static int SizeOf<TRecord>(in TRecord message)
        where TRecord : IRecord, allows ref struct =>
        FieldWriter.Write(message, MsgpackWriter.Measuring()).Written;

    /// <returns>Bytes written.</returns>
    public static int Write<TRecord>(in TRecord message, Span<byte> destination)
        where TRecord : IRecord, allows ref struct =>
        FieldWriter.Write(message, new MsgpackWriter(destination)).Written;

    public static int SizeOf(in SerfPushPull message) => Put(message, MsgpackWriter.Measuring());

    public static int Write(in SerfPushPull message, Span<byte> destination) =>
        Put(message, new MsgpackWriter(destination));

    /// <summary>Kind byte and list of names: one element of a query's filters.</summary>
    /// <param name="names">Null for a nil in place of the list.</param>
    public static byte[] NodeFilter(ByteString[]? names) => MsgpackWriter.ToBytes(
        (ref MsgpackWriter writer) =>
        {
            writer.WriteByte(NodeFilterKind);
            PutTexts(names, ref writer);
        });

    private static int Put(in SerfPushPull message, MsgpackWriter writer)
    {
        writer.WriteByte((byte)SerfMessageType.PushPull);
        writer.WriteMapHeader(
            6 + (message.Store.IsEmpty ? 0 : 1) + (message.Gone.IsEmpty ? 0 : 1) + (message.GoneFor.IsEmpty ? 0 : 1)
            + (message.Removed.IsEmpty ? 0 : 1) + (message.RemovedSums.IsEmpty ? 0 : 1)
            + (message.GoneFrom.IsEmpty ? 0 : 1) + (message.Uptime == 0 ? 0 : 1));
        writer.WriteText("EventLTime"u8);
        writer.WriteUnsigned(message.EventTime);
        writer.WriteText("Events"u8);
        PutEvents(message.Events, ref writer);
        if (!message.Gone.IsEmpty)
        {
            writer.WriteText("Gone"u8);
            writer.WriteBytes(message.Gone);
        }

        if (!message.GoneFor.IsEmpty)
        {
            writer.WriteText("GoneFor"u8);
            writer.WriteBytes(message.GoneFor);
        }

        if (!message.GoneFrom.IsEmpty)
        {
            writer.WriteText("GoneFrom"u8);
            writer.WriteBytes(message.GoneFrom);
        }

        writer.WriteText("LTime"u8);
        writer.WriteUnsigned(message.LamportTime);
        writer.WriteText("LeftMembers"u8);
        PutTexts(message.LeftMembers, ref writer);
        writer.WriteText("QueryLTime"u8);
        writer.WriteUnsigned(message.QueryTime);
        if (!message.Removed.IsEmpty)
        {
            writer.WriteText("Removed"u8);
            writer.WriteBytes(message.Removed);
        }

        if (!message.RemovedSums.IsEmpty)
        {
            writer.WriteText("RemovedSums"u8);
            writer.WriteBytes(message.RemovedSums);
        }

        writer.WriteText("StatusLTimes"u8);
        PutStatuses(message.Statuses, ref writer);
        if (!message.Store.IsEmpty)
        {
            writer.WriteText("Store"u8);
            writer.WriteBytes(message.Store);
        }

        if (message.Uptime != 0)
        {
            writer.WriteText("Uptime"u8);
            writer.WriteUnsigned(message.Uptime);
        }

        return writer.Written;
    }

    // The default span of a list is nil; an empty one that points somewhere is an empty list.

    private static void PutTexts(ReadOnlySpan<ByteString> texts, ref MsgpackWriter writer)
    {
        writer.WriteArrayHeader(texts.IsNil() ? null : texts.Length);
        foreach (ref readonly ByteString text in texts)
        {
            writer.WriteText(text.Span);
        }
    }

    private static void PutStatuses(ReadOnlySpan<StatusTime> statuses, ref MsgpackWriter writer)
    {
        writer.WriteMapHeader(statuses.IsNil() ? null : statuses.Length);
        foreach (ref readonly StatusTime status in statuses)
        {
            writer.WriteText(status.Name.Span);
            writer.WriteUnsigned(status.Time);
        }
    }

    private static void PutEvents(ReadOnlySpan<EventBucket?> buckets, ref MsgpackWriter writer)
    {
        writer.WriteArrayHeader(buckets.IsNil() ? null : buckets.Length);
        foreach (EventBucket? bucket in buckets)
        {
            if (bucket is null)
            {
                writer.WriteNil();
                continue;
            }

            writer.WriteMapHeader(2);
            writer.WriteText("Events"u8);
            writer.WriteArrayHeader(bucket.Entries.Count);
            foreach (EventEntry entry in bucket.Entries)
            {
                writer = FieldWriter.Write(
                    new EventEntryElement { Name = entry.Name.Span, Payload = entry.Payload }, writer);
            }

            writer.WriteText("LTime"u8);
            writer.WriteUnsigned(bucket.Time);
        }
    }
}
