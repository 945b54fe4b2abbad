using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results;

/// <summary>
/// Asks a node for the results of its handlers for an event (<c>docs/protocol/results.md</c>).
/// </summary>
internal readonly struct ResultRequest : IMemberMessage
{
    /// <summary>Chosen by the sender. Echoed in the answer.</summary>
    public ulong Token { get; init; }

    public EventId Id { get; init; }

    public RetryRequest Retry { get; init; }

    /// <summary>The maximum number of bytes of each output that the sender wants.</summary>
    public int OutputSizeMax { get; init; }

    /// <summary>The member that asks, in a request that was read.</summary>
    public ByteString Node { get; init; }

    public bool HasChecksum => false;

    public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.ResultRequest);
        Varint.Write(Token, output);
        Varint.Write(Id.Time, output);
        Varint.Write(Id.Hash, output);
        Varint.Write(Retry.Number, output);
        Varint.Write((ulong)OutputSizeMax, output);
        output.Write(Retry.Signature is { } signature ? signature.AddTo(ByteString.Copy(from)).Span : from);
    }

    public static bool TryRead(ReadOnlySpan<byte> source, out ResultRequest request)
    {
        VarintReader parts = new(source);
        ulong token = parts.Number();
        EventId id = new(parts.Number(), parts.Number());
        ulong retry = parts.Number();
        request = new ResultRequest
        {
            Token = token,
            Id = id,
            OutputSizeMax = (int)Math.Min(parts.Number(), Limits.RunOutputSizeMax),
            Node = Signature.TakeFrom(ByteString.Copy(parts.Rest), out Signature? signature),
            Retry = new(retry, signature),
        };
        return !parts.IsDamaged;
    }
}

/// <summary>The answer to a <see cref="ResultRequest"/>.</summary>
internal sealed class ResultResponse(ulong token, EventReport report, int outputSizeMax) : IMemberMessage
{
    private const byte KeepsEvents = 0x80;
    private const byte IsJob = 0x40;
    private const byte HasNearest = 0x20;
    private const byte HasSigner = 0x10;
    private const byte StateBits = 0x0F;

    // Prefixes of the status byte, in this order. The ID of another event follows 10, 12 and 13.
    private const byte Held = 15;
    private const byte Fetching = 14;
    private const byte Replaced = 10;
    private const byte OutOfOrder = 12;
    private const byte OutOfAnyOrder = 13;
    private const byte HasRunJob = 11;

    public bool HasChecksum => false;

    public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.ResultResponse);
        Write(token, from, report, outputSizeMax, output);
    }

    public static void Write(
        ulong token, ReadOnlySpan<byte> node, EventReport report, int outputSizeMax, ByteBuffer output)
    {
        Varint.Write(token, output);
        Varint.WriteText(node, output);
        if (report.Holder is { } holder)
        {
            output.WriteByte(Held);
            Varint.Write((ulong)holder.Process, output);
            Varint.WriteText(ByteText.ToBytes(holder.Name), output);
        }

        if (report.Fetched is { } fetched)
        {
            output.WriteByte(Fetching);
            Varint.Write((ulong)fetched, output);
        }

        WriteId(Replaced, report.ReplacedBy, output);
        WriteId(report.AllowsAnyOrder ? OutOfAnyOrder : OutOfOrder, report.OutOfOrderWith, output);
        if (report.HasRunJob)
        {
            output.WriteByte(HasRunJob);
        }

        // An empty name stands for none.
        string name = report.State == RunState.Waiting ? report.Unfinished : report.Nearest;
        bool hasNearest = name.Length > 0 || report.NeverReceives;
        int flags = (report.KeepsEvents ? KeepsEvents : 0) | (report.IsJob ? IsJob : 0)
            | (hasNearest ? HasNearest : 0) | (report.Signer.Length > 0 ? HasSigner : 0);
        output.WriteByte((byte)((byte)report.State | flags));
        if (hasNearest)
        {
            Varint.WriteText(ByteText.ToBytes(name), output);
        }

        if (report.Signer.Length > 0)
        {
            Varint.WriteText(ByteText.ToBytes(report.Signer), output);
        }

        // The reader refuses an answer with more results. Keep the newest results.
        int start = Math.Max(report.Results.Count - Limits.RunResultCountMax, 0);
        for (int index = start; index < report.Results.Count; index++)
        {
            report.Results[index].Write(output, outputSizeMax);
        }
    }

    public static EventReport? Read(
        ReadOnlySpan<byte> source, out ulong token, out ReadOnlySpan<byte> node)
    {
        VarintReader parts = new(source);
        token = parts.Number();
        node = parts.Text();
        OutputHolder? holder = null;
        if (TrySkip(Held, ref parts))
        {
            holder = new((int)parts.Number(int.MaxValue), ByteText.FromBytes(parts.Text()));
        }

        int? fetched = null;
        if (TrySkip(Fetching, ref parts))
        {
            fetched = (int)parts.Number(1000);
        }

        EventId? newer = ReadId(Replaced, ref parts);
        bool allowsAnyOrder = parts.Rest is [OutOfAnyOrder, ..];
        EventId? other = ReadId(allowsAnyOrder ? OutOfAnyOrder : OutOfOrder, ref parts);
        bool hasRunJob = TrySkip(HasRunJob, ref parts);
        byte state = (byte)parts.Fixed(sizeof(byte));
        string nearest = (state & HasNearest) != 0 ? ByteText.FromBytes(parts.Text()) : "";
        bool isWaiting = (RunState)(state & StateBits) == RunState.Waiting;
        string signer = (state & HasSigner) != 0 ? ByteText.FromBytes(parts.Text()) : "";
        List<HandlerResult> results = [];
        while (parts.HasItem(results.Count < Limits.RunResultCountMax))
        {
            results.Add(HandlerResult.Read(ref parts));
        }

        return parts.IsDamaged
            ? null
            : new EventReport((RunState)(state & StateBits), results, (state & KeepsEvents) != 0)
            {
                IsJob = (state & IsJob) != 0,
                Holder = holder,
                Fetched = fetched,
                ReplacedBy = newer,
                HasRunJob = hasRunJob,
                Nearest = isWaiting ? "" : nearest,
                Unfinished = isWaiting ? nearest : "",
                NeverReceives = (state & (HasNearest | StateBits)) == HasNearest && nearest.Length == 0,
                Signer = signer,
                OutOfOrderWith = other,
                AllowsAnyOrder = allowsAnyOrder,
            };
    }

    private static bool TrySkip(byte prefix, ref VarintReader parts)
    {
        if (!parts.Rest.StartsWith(prefix))
        {
            return false;
        }

        parts.Fixed(sizeof(byte));
        return true;
    }

    private static EventId? ReadId(byte prefix, ref VarintReader parts)
    {
        if (!TrySkip(prefix, ref parts))
        {
            return null;
        }

        return new EventId(parts.Number(), parts.Number());
    }

    private static void WriteId(byte prefix, EventId? id, ByteBuffer output)
    {
        if (id is { } other)
        {
            output.WriteByte(prefix);
            Varint.Write(other.Time, output);
            Varint.Write(other.Hash, output);
        }
    }
}
