using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Nodes;
using Serf.Wire.Messages;

namespace Serf.Simulation.Commands;

/// <summary>A signed command, or an event for the handler of builds, and what its runs do.</summary>
/// <param name="Size">The most bytes that a run prints.</param>
/// <param name="Seconds">The longest time that it takes.</param>
internal sealed record SentCommand(int Number, int Size, double Seconds) : ISentEvent
{
    public const string Build = "build";

    public bool IsBuild { get; init; }

    /// <summary>The selected slots; empty for all.</summary>
    public int[] Nodes { get; init; } = [];

    public int[] Excluded { get; init; } = [];

    /// <summary>Null for none.</summary>
    public SentFiles? Files { get; init; }

    /// <summary>The nodes only fetch its files.</summary>
    public bool IsFetchOnly { get; init; }

    /// <summary>Probability that a run fails.</summary>
    public double FailingRuns { get; init; }

    /// <summary>The machine loses power as soon as the command has started.</summary>
    public bool Reboots { get; init; }

    /// <summary>By the signer's clock.</summary>
    public long SignedAt { get; init; }

    public int LifetimeSeconds { get; init; } = 20;

    /// <summary>The IDs under which it was sent.</summary>
    public List<EventId> Ids { get; } = [];

    /// <summary>Its signer's request to end it; null if there is none.</summary>
    public Signature? Stop { get; private set; }

    public string Name => IsBuild ? Build : RemoteCommand.EventName.ToString();

    public byte[] Payload => BitConverter.GetBytes(Number);

    public EventTarget Target
    {
        get
        {
            string excluded = string.Concat(Excluded.Select(static slot => RemoteCommand.KeyOf(SimHost.NameOf(slot))));
            EventTarget target = new(Array.ConvertAll(Nodes, SimHost.NameOf), Tags.Empty);
            target = Files is null ? target : target.With(new EventFiles(Files.Id, IsFetchOnly));
            return target.With(new RemoteCommand(3600, excluded));
        }
    }

    public ByteString WireName => IsBuild ? ByteString.FromText(Build) : Target.AddTo(SignedName(SimSigner.Key));

    public ByteString SignedName(byte[] key) =>
        Sign(new(SignedKind.Event, RemoteCommand.EventName, Target.Bytes, Payload), key).AddTo(RemoteCommand.EventName);

    public Signature Sign(SignedContent content, byte[] key) =>
        SimSigner.Sign(content, SignedAt, TimeSpan.FromSeconds(LifetimeSeconds), key);

    public Signature SignStop() => Stop ??= Sign(SignatureGate.StopOf(Ids[0]), SimSigner.Key);

    public bool IsFor(Machine machine) => Nodes.Length == 0 || Nodes.Contains(machine.Slot);

    public bool IsRefusedBy(Machine machine) =>
        !IsBuild && (!machine.AllowsCommands || Excluded.Contains(machine.Slot) || Stop is not null);

    public override string ToString() => $"{(IsBuild ? Build : "command")} {Number}";
}
