using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Wire.Messages;

namespace Serf.Simulation.Kept;

/// <summary>One rollout of the kept name. Rollouts with the same version have the same payload and files.</summary>
/// <param name="Files">Null for none.</param>
internal sealed record KeptRelease(int Version, SentFiles? Files, ulong Serial, bool IsSigned, Machine Sender)
{
    public const string Name = "site";

    public static KeyValuePair<ByteString, ByteString> Tag { get; } =
        new(ByteString.FromText("keeps"), ByteString.FromText("yes"));

    public string Label => $"v{Version}";

    /// <summary>All batches have succeeded, and the client has begun to send the record.</summary>
    public bool HasSucceeded { get; set; }

    /// <summary>The machines that have confirmed the record.</summary>
    public List<Machine> Confirmed { get; } = [];

    public byte[] Payload => ByteString.FromText(Label).Span.ToArray();

    public static bool Selects(Tags tags) => tags[Tag.Key.Span] == Tag.Value;

    /// <summary>The filter and the options that all batches have.</summary>
    public EventTarget BatchTarget
    {
        get
        {
            EventTarget target = EventTarget.Of([], [Tag]);
            target = Files is null ? target : target.With(new EventFiles(Files.Id));
            return target.With(new KeepMark(KeepStep.Batch, Serial));
        }
    }

    /// <summary>The target of the record.</summary>
    /// <param name="node">The only node that is to run it; empty for the record itself.</param>
    public EventTarget TargetOf(ByteString node) =>
        new(node.IsEmpty ? [] : [node], BatchTarget.With(new KeepMark(KeepStep.Record, Serial)).WireTags);

    /// <summary>The name of the record, without its target. Its signature has expired before a new node sees it.</summary>
    public ByteString RecordName(long wallTime)
    {
        ByteString name = ByteString.FromText(Name);
        SignedContent content = new(SignedKind.Record, name, TargetOf(default).Bytes, Payload);
        return IsSigned ? SimSigner.Sign(content, wallTime, TimeSpan.FromSeconds(1), SimSigner.Key).AddTo(name) : name;
    }

    public override string ToString() => $"{Label} with serial {Serial}";
}
