using System;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// The records of a store that are not events: queries, handler results, finished jobs and member changes
/// (<c>docs/protocol/event-store.md#records</c>).
/// </summary>
internal static class AuxiliaryRecords
{
    // Bytes of the name and of the detail of a history entry. Clients choose some of them, and the entry must fit
    // into a record.
    private const int TextSizeMax = StoreRecord.BodySizeMax / 4;

    /// <summary>Adds the record of a handler's run.</summary>
    public static void Write(EventId id, HandlerResult result, ByteBuffer output)
    {
        byte kind = result.IsHiddenFromEarlier ? StoreRecord.HiddenResultKind : StoreRecord.ResultKind;
        int start = StoreRecord.Begin(kind, output);
        Varint.Write(id.Time, output);
        Varint.Write(id.Hash, output);
        result.Write(output);
        StoreRecord.End(start, output);
    }

    /// <summary>Adds the record of a member's change, of a query, or of a run for a query.</summary>
    public static void Write(HistoryEntry entry, ByteBuffer output)
    {
        byte kind = entry.IsOfQuery ? StoreRecord.QueryKind : StoreRecord.MemberKind;
        int start = StoreRecord.Begin(kind, output);
        Varint.Write((ulong)entry.At, output);
        Varint.WriteText(ByteText.ToBytes(entry.Kind), output);
        Varint.WriteText(Shorten(entry.Name), output);
        Varint.WriteText(Shorten(entry.Detail), output);
        if (entry.IsOfQuery)
        {
            Varint.Write(entry.QueryTime, output);
            Varint.WriteText(ByteText.ToBytes(entry.SenderName), output);
            Varint.WriteText(ByteText.ToBytes(entry.Command), output);
            Varint.Write((ulong)entry.Duration.TotalMilliseconds, output);
            Varint.WriteText(entry.Payload, output);
            output.Write(ByteText.ToBytes(entry.Signer));
        }

        StoreRecord.End(start, output);
    }

    /// <param name="signer">Empty if the node does not know the key.</param>
    public static void WriteSigner(EventId id, string signer, ByteBuffer output)
    {
        int start = StoreRecord.Begin(StoreRecord.SignerKind, output);
        Varint.Write(id.Time, output);
        Varint.Write(id.Hash, output);
        Varint.WriteText(ByteText.ToBytes(signer), output);
        StoreRecord.End(start, output);
    }

    /// <returns>Null for a record of another kind.</returns>
    internal static string? ReadSigner(in StoreRecord record, out EventId id)
    {
        VarintReader parts = new(record.Kind == StoreRecord.SignerKind ? record.Body : default);
        id = new EventId(parts.Number(), parts.Number());
        ReadOnlySpan<byte> signer = parts.Text();
        return parts.IsDamaged ? null : ByteText.FromBytes(signer);
    }

    /// <returns>The name in the record of a member's change or of a query; otherwise empty.</returns>
    internal static ReadOnlySpan<byte> NameIn(in StoreRecord record)
    {
        bool hasName = record.Kind is StoreRecord.MemberKind or StoreRecord.QueryKind;
        VarintReader parts = new(hasName ? record.Body : default);
        _ = parts.Number();
        _ = parts.Text();
        return parts.Text();
    }

    /// <summary>Adds the record of a completion.</summary>
    /// <param name="isAgain">The job has a completion of an earlier run.</param>
    internal static void Write(JobCompletion completion, bool isAgain, ByteBuffer output)
    {
        int start = StoreRecord.Begin(StoreRecord.DoneKind, output);
        completion.Write(output);
        output.WriteByte(isAgain ? (byte)1 : (byte)0);
        StoreRecord.End(start, output);
    }

    /// <returns>Null for a record of another kind.</returns>
    internal static JobCompletion? ReadCompletion(in StoreRecord record, out bool isAgain)
    {
        VarintReader parts = new(record.Kind == StoreRecord.DoneKind ? record.Body : default);
        JobCompletion completion = JobCompletion.Read(ref parts, JobOutcome.Retimed);
        isAgain = parts.Fixed(sizeof(byte)) != 0;
        return parts.IsDamaged ? null : completion;
    }

    /// <param name="id">The event that the run was for.</param>
    /// <param name="result">The input for <see cref="HandlerResult.Read"/>.</param>
    internal static bool TryRead(in StoreRecord record, out EventId id, out VarintReader result)
    {
        result = new VarintReader(record.Body);
        id = new EventId(result.Number(Limits.LamportTimeMax - 1), result.Number());
        return record.Kind is StoreRecord.ResultKind or StoreRecord.HiddenResultKind && !result.IsDamaged;
    }

    /// <returns>Null for a record of another kind.</returns>
    internal static HistoryEntry? ReadEntry(in StoreRecord record)
    {
        if (EventRecord.TryRead(record, out EventRecord eventRecord)
            || EventRecord.TryRead(record, out eventRecord, StoreRecord.ClosingKind))
        {
            return HistoryEntry.Of(eventRecord.ToEvent(0), eventRecord.AcceptedAt);
        }

        if (TryRead(record, out EventId id, out VarintReader parts))
        {
            HandlerResult result = HandlerResult.Read(ref parts);
            return parts.IsDamaged ? null : HistoryEntry.Of(id, result);
        }

        if (ReadCompletion(record, out bool isAgain) is { Outcome: not JobOutcome.Retimed } completion)
        {
            return HistoryEntry.Of(completion, isAgain);
        }

        if (record.Kind is not (StoreRecord.MemberKind or StoreRecord.QueryKind))
        {
            return null;
        }

        parts = new VarintReader(record.Body);
        HistoryEntry entry = new(
            (long)parts.Number(long.MaxValue),
            ByteText.FromBytes(parts.Text()),
            ByteText.FromBytes(parts.Text()),
            Detail: ByteText.FromBytes(parts.Text()));
        if (record.Kind == StoreRecord.QueryKind)
        {
            entry = entry with
            {
                QueryTime = parts.Number(),
                SenderName = ByteText.FromBytes(parts.Text()),
                Command = ByteText.FromBytes(parts.Text()),
                Duration = TimeSpan.FromMilliseconds(parts.Number(uint.MaxValue)),
                Payload = parts.Text() is { IsEmpty: false } payload ? payload.ToArray() : null,
                Signer = ByteText.FromBytes(parts.Rest),
            };
        }

        return parts.IsDamaged ? null : entry;
    }

    private static ReadOnlySpan<byte> Shorten(string text)
    {
        byte[] bytes = ByteText.ToBytes(text);
        return bytes.AsSpan(0, Math.Min(bytes.Length, TextSizeMax));
    }
}
