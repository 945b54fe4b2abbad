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

    /// <param name="node">The node of a batch; empty for the record.</param>
    public EventTarget TargetOf(ByteString node)
    {
        EventTarget target = EventTarget.Of([], [Tag]);
        target = Files is null ? target : target.With(new EventFiles(Files.Id));
        return node.IsEmpty
            ? target.With(new KeepMark(KeepStep.Record, Serial))
            : target.With(new KeepMark(KeepStep.Batch, Serial)).ForBatch([node], new(0, 1 + (Serial % 1000)));
    }

    // The signature of the record has expired before any node that joins sees it.
    public ByteString WireNameOf(EventTarget target, long wallTime)
    {
        ByteString name = ByteString.FromText(Name);
        bool isBatch = target.Keep!.Step == KeepStep.Batch;
        SignedContent content = new(isBatch ? SignedKind.Event : SignedKind.Record, name, target.Bytes, Payload);
        TimeSpan lifetime = isBatch ? TimeSpan.FromDays(1) : TimeSpan.FromSeconds(1);
        return target.AddTo(IsSigned ? SimSigner.Sign(content, wallTime, lifetime, SimSigner.Key).AddTo(name) : name);
    }

    public override string ToString() => $"{Label} with serial {Serial}";
}
