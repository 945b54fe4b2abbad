using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Records;

/// <summary>A node's answer to a <see cref="RecordProbe"/>. It travels as the output of a result.</summary>
/// <param name="Last">Null if the node has recorded no run for the name.</param>
internal sealed record RecordAnswer(RunRecord? Last)
{
    private const string ResultName = "-record";

    private const ulong LastFlag = 1;
    private const ulong AcceptedFlag = 2;
    private const ulong SeenFlag = 4;
    private const ulong UnrecordedPastFlag = 8;
    private const ulong DurableFlag = 16;
    private const ulong VersionFlag = 32;
    private const ulong CheckFlag = 64;
    private const ulong StoppingFlag = 128;

    /// <summary>The newest event that selects the node, begun or not; null if it remembers none.</summary>
    public RunMark? Accepted { get; init; }

    /// <summary>The newest event for other nodes; null if it remembers none.</summary>
    public RunMark? Seen { get; init; }

    /// <summary>The boot ID of its machine; empty if it is not known, or if the node has no event store.</summary>
    public string Boot { get; init; } = "";

    /// <summary>The highest serial of a kept rollout that its handlers have met.</summary>
    public ulong KeptSerial { get; init; }

    /// <summary>The <see cref="ContentHash.OfVersion"/> of the last run; 0 unless the node tells it.</summary>
    public ulong Version { get; init; }

    /// <summary>It may have run events that no record shows, as under an earlier release.</summary>
    public bool HasUnrecordedPast { get; init; }

    /// <summary>Its records outlive its agent.</summary>
    public bool IsDurable { get; init; }

    /// <summary>Its deploy is in service, and has a check that it would run for a <see cref="CheckRequest"/>.</summary>
    public bool OffersCheck { get; init; }

    /// <summary>Its agent is ending, starts no batch any more, and owes no result for the name.</summary>
    public bool IsStopping { get; init; }

    /// <returns>Null if the node keeps no records.</returns>
    public static RecordAnswer? In(IReadOnlyList<HandlerResult> results)
    {
        if (results is not [{ Command: ResultName, IsShortened: false } result])
        {
            return null;
        }

        VarintReader fields = new(result.Output);
        ulong flags = fields.Number();
        RecordAnswer record = new((flags & LastFlag) == 0 ? null : RunRecord.Read(ref fields))
        {
            Accepted = (flags & AcceptedFlag) == 0 ? null : RunMark.Read(ref fields),
            Seen = (flags & SeenFlag) == 0 ? null : RunMark.Read(ref fields),
            Boot = ByteText.FromBytes(fields.Text()),
            KeptSerial = fields.Number(),
            Version = (flags & VersionFlag) == 0 ? 0 : fields.Number(),
            HasUnrecordedPast = (flags & UnrecordedPastFlag) != 0,
            IsDurable = (flags & DurableFlag) != 0,
            OffersCheck = (flags & CheckFlag) != 0,
            IsStopping = (flags & StoppingFlag) != 0,
        };
        return fields.IsDamaged ? null : record;
    }

    public HandlerResult ToResult()
    {
        using ByteBuffer output = new();
        Varint.Write(
            (Last is null ? 0 : LastFlag) | (Accepted is null ? 0 : AcceptedFlag) | (Seen is null ? 0 : SeenFlag)
            | (HasUnrecordedPast ? UnrecordedPastFlag : 0) | (IsDurable ? DurableFlag : 0)
            | (Version == 0 ? 0 : VersionFlag) | (OffersCheck ? CheckFlag : 0) | (IsStopping ? StoppingFlag : 0),
            output);
        Last?.Write(output);
        Accepted?.Write(output);
        Seen?.Write(output);
        Varint.WriteText(ByteText.ToBytes(Boot), output);
        Varint.Write(KeptSerial, output);
        if (Version != 0)
        {
            Varint.Write(Version, output);
        }

        return new HandlerResult(ResultName, 1, "", default, 0, output.Written.ToArray(), IsOver: true);
    }
}
