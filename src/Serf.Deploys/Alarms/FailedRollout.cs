using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Alarms;

/// <summary>A rollout that its client has closed as failed (<c>docs/protocol/alarms.md#answers</c>).</summary>
/// <param name="Key">See <see cref="RecordProbe.KeyOf"/>.</param>
/// <param name="Event">Its last batch, or the transfer of its files if it has none.</param>
/// <param name="Nodes">The first of those that have not succeeded.</param>
internal sealed record FailedRollout(
    ByteString Key, EventId Rollout, EventId Event, bool IsKept, string Label, string Reason, List<string> Nodes)
{
    private const int NodeCountMax = 200;

    public static FailedRollout Of(UserEvent last, ClosingEvent end) => new(
        RecordProbe.KeyOf(last), end.Rollout, last.Id, last.Keep is not null, RecordSummary.LabelOf(last),
        ReasonOf(end), [.. end.Verdict.FailedNodes.Select(static node => node.ToString())]);

    public static FailedRollout Read(ref VarintReader fields)
    {
        FailedRollout rollout = new(
            ByteString.Copy(fields.Text()), new(fields.Number(), fields.Number()),
            new(fields.Number(), fields.Number()), fields.Number() != 0, ByteText.FromBytes(fields.Text()),
            ByteText.FromBytes(fields.Text()), []);
        for (ulong count = fields.Number(NodeCountMax); count > 0 && !fields.IsDamaged; count--)
        {
            rollout.Nodes.Add(ByteText.FromBytes(fields.Text()));
        }

        return rollout;
    }

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(Key.Span, output);
        Varint.Write(Rollout.Time, output);
        Varint.Write(Rollout.Hash, output);
        Varint.Write(Event.Time, output);
        Varint.Write(Event.Hash, output);
        Varint.Write(IsKept ? 1UL : 0, output);
        Varint.WriteText(ByteText.ToBytes(Label), output);
        Varint.WriteText(ByteText.ToBytes(Reason), output);
        Varint.Write((ulong)Nodes.Count, output);
        Nodes.ForEach(node => Varint.WriteText(ByteText.ToBytes(node), output));
    }

    // In the words of the node's record, so that the alarm does not change when the node dies.
    private static string ReasonOf(ClosingEvent end)
    {
        string line = RecordSummary.CauseIn(end.Verdict.Output);
        if (line.Length == 0)
        {
            return end.Reason;
        }

        return $"{end.Verdict.FirstFailureIn(end.Reason) ?? end.Reason}: {line}";
    }
}
