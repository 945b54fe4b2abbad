using System;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Records;

/// <summary>What the alarms need to know of one record (<c>docs/protocol/alarms.md#answers</c>).</summary>
/// <param name="Key">See <see cref="RecordProbe.KeyOf"/>.</param>
internal sealed record RecordSummary(ByteString Key, RunMark Mark, RecordState State)
{
    private const int FilterSizeMax = 400;

    /// <summary>The start of the payload or the command; empty unless the event is a batch.</summary>
    public string Label { get; init; } = "";

    /// <summary>Why the run has failed, with the last line of its check; empty unless it has failed.</summary>
    public string Failure { get; init; } = "";

    /// <summary>The nodes that the rollout is for; 0 if that is not known.</summary>
    public int NodeCount { get; init; }

    /// <summary>The rollout's tag filters, as <see cref="EventTarget.Bytes"/>.</summary>
    public ByteString Filters { get; init; }

    /// <summary>The run is not over, or has ended so recently that the next batch may follow.</summary>
    public bool IsRecent { get; init; }

    /// <summary>The run of a kept version has no verdict after a minute. Only its own node knows that.</summary>
    public bool IsSlow { get; init; }

    public static string LabelOf(UserEvent batch) =>
        batch is { IsDeploy: true, Details: { } details } ? details.Label : ShortText.Of(batch.Payload);

    public static RecordSummary Of(ByteString key, RecordedRun run, bool isRecent)
    {
        RecordSummary summary = new(key, run.Mark with { Sender = "" }, run.State) { IsRecent = isRecent };
        if (run.State == RecordState.Failed)
        {
            string failure = ShortText.Of(ByteText.ToBytes(run.Failure ?? ""));
            string line = CauseIn(run.Output);
            summary = summary with { Failure = line.Length == 0 ? failure : $"{failure}: {line}" };
        }

        if (run.Batch is not { } batch)
        {
            return summary;
        }

        ByteString filters = EventTarget.Of([], batch.Target?.Filters ?? []).Bytes;
        return summary with
        {
            Label = LabelOf(batch),
            NodeCount = batch.Plan?.NodeCount ?? 0,
            Filters = filters.Length <= FilterSizeMax ? filters : default,
        };
    }

    public static RecordSummary Read(ref VarintReader fields) => new(
        ByteString.Copy(fields.Text()), RunMark.Read(ref fields), (RecordState)fields.Number((ulong)RecordState.Failed))
    {
        Label = ByteText.FromBytes(fields.Text()),
        Failure = ByteText.FromBytes(fields.Text()),
        NodeCount = (int)fields.Number(int.MaxValue),
        Filters = ByteString.Copy(fields.Text()),
        IsRecent = fields.Number() != 0,
    };

    /// <summary>The start of its <see cref="CauseLine"/>.</summary>
    public static string CauseIn(ReadOnlySpan<byte> output) =>
        ShortText.Of(ByteText.ToBytes(CauseLine.Of(ByteText.FromBytes(output))));

    public static string LastLineOf(ReadOnlySpan<byte> output)
    {
        output = output.TrimEnd(" \t\r\n"u8);
        return ShortText.Of(output[(output.LastIndexOf((byte)'\n') + 1)..]);
    }

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(Key.Span, output);
        Mark.Write(output);
        Varint.Write((ulong)State, output);
        Varint.WriteText(ByteText.ToBytes(Label), output);
        Varint.WriteText(ByteText.ToBytes(Failure), output);
        Varint.Write((ulong)NodeCount, output);
        Varint.WriteText(Filters.Span, output);
        Varint.Write(IsRecent ? 1UL : 0, output);
    }
}
