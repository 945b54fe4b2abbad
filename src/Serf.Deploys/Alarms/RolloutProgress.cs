using System;
using Serf.Cluster;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Deploys.Alarms;

/// <summary>How far a rollout that is not kept has come, as its batches tell a node.</summary>
/// <param name="Key">See <see cref="RecordProbe.KeyOf"/>.</param>
/// <param name="Content">See <see cref="RunMark.Content"/>.</param>
/// <param name="Filters">Its tag filters, as <see cref="EventTarget.Bytes"/>.</param>
/// <param name="NodeCount">The nodes that it is for; 0 if its batches do not tell.</param>
internal sealed record RolloutProgress(
    ByteString Key, EventId Rollout, ulong Content, ByteString Filters, int NodeCount)
{
    /// <summary>The nodes that the batches have named.</summary>
    public int SentCount { get; init; }

    /// <summary>A batch was for this node.</summary>
    public bool WasSelected { get; init; }

    /// <summary>Its client has closed it as a success.</summary>
    public bool HasSucceeded { get; init; }

    /// <param name="before">Null unless an earlier batch of the same rollout is known.</param>
    public static RolloutProgress After(RolloutProgress? before, UserEvent batch) => new(
        RecordProbe.KeyOf(batch), batch.Rollout, RunMark.Of(batch).Content,
        EventTarget.Of([], batch.Target?.Filters ?? []).Bytes, batch.Plan?.NodeCount ?? 0)
    {
        SentCount = (before?.SentCount ?? 0) + (batch.Target?.Nodes.Count ?? 0),
        WasSelected = before is { WasSelected: true } || batch.Delivery != DeliveryKind.NotSelected,
    };

    public static RolloutProgress Read(ByteString key, ref VarintReader fields) => new(
        key, new(fields.Number(), fields.Number()), fields.Number(), ByteString.Copy(fields.Text()),
        (int)fields.Number(int.MaxValue))
    {
        SentCount = (int)fields.Number(int.MaxValue),
        WasSelected = fields.Number(1) == 1,
    };

    /// <summary>A batch was for the node with these tags, or one that was never sent may have been.</summary>
    public bool IsFor(Tags tags)
    {
        if (WasSelected)
        {
            return true;
        }

        if (HasSucceeded || SentCount >= NodeCount)
        {
            return false;
        }

        return !Filters.Span.StartsWith(EventTarget.Separator) || EventTarget.In(Filters).FiltersMatch(tags);
    }

    /// <summary>Only for a rollout that has not succeeded.</summary>
    public void Write(ByteBuffer output)
    {
        Varint.Write(Rollout.Time, output);
        Varint.Write(Rollout.Hash, output);
        Varint.Write(Content, output);
        Varint.WriteText(Filters.Span, output);
        Varint.Write((ulong)NodeCount, output);
        Varint.Write((ulong)SentCount, output);
        Varint.Write(WasSelected ? 1UL : 0, output);
    }
}
