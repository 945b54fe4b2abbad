using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Results.Failed;

/// <summary>One node's answer to a <see cref="RepairRequest"/>.</summary>
/// <param name="Error">Why the node has done nothing, or why nobody knows what it has done; otherwise empty.</param>
internal sealed record RepairAnswer(string Error = "")
{
    public const string Down = "down";
    public const string Silent = "no answer";
    public const string TooOld = "runs a release before 3.0, or HashiCorp Serf, which keeps no failed events";
    public const string NoStore = "has no event store, so it keeps no failed events";

    /// <summary>The asking node sets it.</summary>
    public string Node { get; init; } = "";

    /// <summary>The failed events of the name. In a list with a time, the events that would run.</summary>
    public long Count { get; init; }

    public long DiscardedCount { get; init; }

    /// <summary>The last retry of the name since the agent's start; null for none.</summary>
    public RetryProgress? Retry { get; init; }

    /// <summary>The oldest first.</summary>
    public List<ListedEvent> Events { get; init; } = [];

    /// <returns>Null if the bytes are damaged.</returns>
    public static RepairAnswer? Read(ReadOnlySpan<byte> bytes)
    {
        VarintReader fields = new(bytes);
        RepairAnswer answer = new(ByteText.FromBytes(fields.Text()))
        {
            Count = (long)fields.Number(long.MaxValue),
            DiscardedCount = (long)fields.Number(long.MaxValue),
            Retry = fields.Number(1) == 1 ? RetryProgress.Read(ref fields) : null,
            Events = fields.List(ListedEvent.Read, RepairRequest.LimitMax),
        };
        return fields.IsDamaged ? null : answer;
    }

    public byte[] ToBytes()
    {
        using ByteBuffer output = new();
        Varint.WriteText(ByteText.ToBytes(Error), output);
        Varint.Write((ulong)Count, output);
        Varint.Write((ulong)DiscardedCount, output);
        Varint.Write(Retry is null ? 0UL : 1, output);
        Retry?.Write(output);
        Events.ForEach(listed => listed.Write(output));
        return output.Written.ToArray();
    }
}

/// <summary>How far one node has come with the retry of a name.</summary>
/// <param name="Token">That of its request.</param>
/// <param name="SkippedCount">Events that needed no run, such as those that a newer one replaces.</param>
/// <param name="Reason">The first failure; without one, why the last event was skipped; or empty.</param>
internal sealed record RetryProgress(
    ulong Token, bool IsRunning, long TotalCount, long SucceededCount, long FailedCount, long SkippedCount,
    string Reason)
{
    public long DoneCount => SucceededCount + FailedCount + SkippedCount;

    public static RetryProgress Read(ref VarintReader fields) => new(
        fields.Number(), fields.Number(1) == 1, (long)fields.Number(long.MaxValue), (long)fields.Number(long.MaxValue),
        (long)fields.Number(long.MaxValue), (long)fields.Number(long.MaxValue), ByteText.FromBytes(fields.Text()));

    public void Write(ByteBuffer output)
    {
        Varint.Write(Token, output);
        Varint.Write(IsRunning ? 1UL : 0, output);
        Varint.Write((ulong)TotalCount, output);
        Varint.Write((ulong)SucceededCount, output);
        Varint.Write((ulong)FailedCount, output);
        Varint.Write((ulong)SkippedCount, output);
        Varint.WriteText(ByteText.ToBytes(Reason), output);
    }
}

/// <summary>An event in a list, with its last failure, or else its last run.</summary>
/// <param name="SentAt">Milliseconds since 1970.</param>
/// <param name="Reason">Empty if that run has succeeded, or if there is none.</param>
/// <param name="Payload">Its first bytes.</param>
internal sealed record ListedEvent(
    EventId Id, long SentAt, int AttemptCount, string Command, string Reason, byte[] Payload, int PayloadSize)
{
    public const int TextSizeMax = 200;

    public static ListedEvent Read(ref VarintReader fields) => new(
        new EventId(fields.Number(), fields.Number()), (long)fields.Number(long.MaxValue),
        (int)fields.Number(int.MaxValue), ByteText.FromBytes(fields.Text()), ByteText.FromBytes(fields.Text()),
        fields.Text().ToArray(), (int)fields.Number(int.MaxValue));

    public void Write(ByteBuffer output)
    {
        Varint.Write(Id.Time, output);
        Varint.Write(Id.Hash, output);
        Varint.Write((ulong)Math.Max(SentAt, 0), output);
        Varint.Write((ulong)AttemptCount, output);
        Varint.WriteText(ByteText.ToBytes(Command), output);
        Varint.WriteText(ByteText.ToBytes(Reason), output);
        Varint.WriteText(Payload, output);
        Varint.Write((ulong)PayloadSize, output);
    }
}
