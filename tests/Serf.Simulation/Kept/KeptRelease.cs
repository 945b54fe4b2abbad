using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;

namespace Serf.Simulation.Kept;

/// <summary>One rollout of a kept name. Rollouts with the same version have the same payload and files.</summary>
/// <param name="Files">Null for none.</param>
internal sealed record KeptRelease(int Version, SentFiles? Files, SentRollout Rollout, Machine Sender)
{
    public static KeyValuePair<ByteString, ByteString> Tag { get; } =
        new(ByteString.FromText("keeps"), ByteString.FromText("yes"));

    public string Label => LabelOf(Version);

    public ulong Serial => Target.Keep!.Serial;

    /// <summary>The filter and the options that all batches have.</summary>
    public EventTarget Target => Rollout.Options.Target;

    public KeptDetails Details => Target.Details!;

    public byte[] Payload => Rollout.Options.Payload!;

    /// <summary>Null until all batches have succeeded, and the client has begun to send it.</summary>
    public EventTarget? Record { get; set; }

    public bool HasSucceeded => Record is not null;

    /// <summary>That of the rollout, once it has succeeded.</summary>
    public ulong LamportTime => Record?.Details!.LamportTime ?? 0;

    /// <summary>Its client has given the files to its agent.</summary>
    public bool HasUpload { get; set; }

    public static string LabelOf(int version) => $"v{version}";

    public static bool Selects(Tags tags) => tags[Tag.Key.Span] == Tag.Value;

    /// <summary>The same version under the serial of another record.</summary>
    public KeptRelease SignedAgain(EventTarget record) => this with
    {
        Record = record,
        Rollout = new(Rollout.Options with { Target = Target.With(record.Keep! with { Step = KeepStep.Batch }) }),
    };

    public override string ToString() => $"{Rollout.Options.Name} {Label} with serial {Serial}";
}
