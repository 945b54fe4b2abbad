using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cluster.History;

/// <summary>
/// The payload of the event with which a client ends a rollout (<c>docs/protocol/rollouts.md#the-closing-event</c>).
/// Only the history reads it.
/// </summary>
/// <param name="Name">That of the rollout's batches.</param>
/// <param name="Payload">The start of their payload.</param>
/// <param name="Reason">Why the rollout or its first failed node has not succeeded; empty for none.</param>
internal sealed record ClosingEvent(
    EventId Rollout, ByteString Name, bool IsCommand, byte[] Payload, string Reason, RolloutVerdict Verdict)
{
    /// <summary>The reason of a trial that has passed. Stored histories have no other mark of a trial.</summary>
    public const string TrialNote = "a trial, so the version is not kept";

    private const byte Version = 1;

    // Together with a signature, these fit into one packet.
    private const int PayloadSizeMax = 128;
    private const int ReasonSizeMax = 200;
    private const int NodesSizeMax = 200;
    private const int OutputSizeMax = 300;

    public static ByteString EventName { get; } = ByteString.FromText("serf-rollout");

    /// <summary>A filter on a tag that no node has, so it selects no node in any release.</summary>
    public static EventTarget Target { get; } =
        new([], Tags.From([KeyValuePair.Create(ByteString.FromText("\0end"), ByteString.FromText("x"))]));

    /// <summary>The <see cref="UserEvent.MergeName"/> of such events.</summary>
    public static ByteString MergeName { get; } = Target.AddTo(EventName);

    /// <summary>The version of a deploy; empty for other rollouts.</summary>
    public string Label { get; init; } = "";

    /// <returns>Null if the payload is damaged, or has a later version.</returns>
    public static ClosingEvent? Parse(ReadOnlySpan<byte> payload)
    {
        VarintReader parts = new(payload);
        if (parts.Number() != Version)
        {
            return null;
        }

        EventId rollout = new(parts.Number(), parts.Number());
        ByteString name = ByteString.Copy(parts.Text());
        bool isCommand = parts.Number(1) == 1;
        byte[] subject = parts.Text().ToArray();
        string state = ByteText.FromBytes(parts.Text());
        string reason = ByteText.FromBytes(parts.Text());
        int succeeded = (int)parts.Number(int.MaxValue);
        int counted = (int)parts.Number(int.MaxValue);
        int unbegun = (int)parts.Number(int.MaxValue);
        byte[] output = parts.Text().ToArray();
        List<ByteString> nodes = [];
        for (ulong count = parts.Number(NodesSizeMax); count > 0 && !parts.IsDamaged; count--)
        {
            nodes.Add(ByteString.Copy(parts.Text()));
        }

        // Release 1.20 neither writes nor reads these fields.
        RolloutVerdict verdict = new(state, succeeded, counted, unbegun, nodes, output);
        string label = "";
        if (!parts.Rest.IsEmpty)
        {
            verdict = verdict with { FailureCount = (int)parts.Number(int.MaxValue) };
            label = ByteText.FromBytes(parts.Text());
        }

        bool isKnown = state is RolloutVerdict.Ok or RolloutVerdict.Failed or RolloutVerdict.Stopped;
        return parts.IsDamaged || !isKnown || rollout.Time == 0
            ? null
            : new(rollout, name, isCommand, subject, reason, verdict) { Label = label };
    }

    /// <summary>Texts and the list of nodes are cut.</summary>
    public byte[] ToBytes()
    {
        using ByteBuffer output = new();
        Varint.Write(Version, output);
        Varint.Write(Rollout.Time, output);
        Varint.Write(Rollout.Hash, output);
        Varint.WriteText(Name.Span, output);
        Varint.Write(IsCommand ? 1UL : 0UL, output);
        Varint.WriteText(StartOf(Payload, PayloadSizeMax), output);
        Varint.WriteText(ByteText.ToBytes(Verdict.State), output);
        Varint.WriteText(StartOf(ByteText.ToBytes(Reason), ReasonSizeMax), output);
        Varint.Write((ulong)Verdict.SucceededCount, output);
        Varint.Write((ulong)Verdict.CountedCount, output);
        Varint.Write((ulong)Verdict.UnbegunCount, output);
        Varint.WriteText(Verdict.Output.AsSpan(Math.Max(Verdict.Output.Length - OutputSizeMax, 0)), output);
        List<ByteString> nodes = [];
        int size = 0;
        foreach (ByteString node in Verdict.FailedNodes)
        {
            size += node.Length + 1;
            if (size <= NodesSizeMax || nodes.Count == 0)
            {
                nodes.Add(node);
            }
        }

        Varint.Write((ulong)nodes.Count, output);
        nodes.ForEach(node => Varint.WriteText(node.Span, output));
        Varint.Write((ulong)Verdict.FailureCount, output);
        Varint.WriteText(ByteText.ToBytes(Label), output);
        return output.Written.ToArray();
    }

    private static ReadOnlySpan<byte> StartOf(byte[] text, int size) => text.AsSpan(0, Math.Min(text.Length, size));
}
