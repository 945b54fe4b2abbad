using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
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

    /// <summary>All batches have succeeded, and the client has begun to send the record.</summary>
    public bool HasSucceeded { get; set; }

    /// <summary>That of the rollout, once it has succeeded.</summary>
    public ulong LamportTime { get; set; }

    /// <summary>The machines that have confirmed the record.</summary>
    public List<Machine> Confirmed { get; } = [];

    public EventTarget Attempt => Target.With(new KeepMark(KeepStep.Attempt, Serial));

    public EventTarget Record => Target.With(new KeepMark(KeepStep.Record, Serial))
        .With(Details with { IsForced = false, LamportTime = LamportTime });

    public static string LabelOf(int version) => $"v{version}";

    public static bool Selects(Tags tags) => tags[Tag.Key.Span] == Tag.Value;

    /// <summary>An attempt or a record in wire format. Its signature has expired before a new node sees it.</summary>
    /// <param name="node">The only node that is to run a record; empty for the record itself.</param>
    public ByteString WireNameOf(EventTarget step, long wallTime, byte[] key, ByteString node = default)
    {
        ByteString name = Rollout.Options.Name;
        if (Rollout.IsSigned)
        {
            SignedContent content = new(SignedKind.Record, name, step.Bytes, Payload);
            name = SimSigner.Sign(content, wallTime, TimeSpan.FromSeconds(1), key).AddTo(name);
        }

        return new EventTarget(node.IsEmpty ? [] : [node], step.WireTags).AddTo(name);
    }

    public override string ToString() => $"{Rollout.Options.Name} {Label} with serial {Serial}";
}
