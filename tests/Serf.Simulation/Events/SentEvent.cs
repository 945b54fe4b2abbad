using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Serf.Wire.Messages;

namespace Serf.Simulation.Events;

/// <summary>A user event for ordinary handlers. Its payload is its number.</summary>
internal sealed record SentEvent(int Number, string Name) : ISentEvent
{
    public const string Plain = "notify";

    /// <summary>Events of this name are sent to be coalesced.</summary>
    public const string Coalesced = "configure";

    /// <summary>Events of this name need a signature.</summary>
    public const string Signed = "release";

    public const string RoleTag = "role";

    /// <summary>The selected slots; empty for all.</summary>
    public int[] Nodes { get; init; } = [];

    /// <summary>The value of the selected nodes' tag; null for all.</summary>
    public string? Role { get; init; }

    /// <summary>It has no signature, or that of another key, although its name needs one.</summary>
    public bool IsForged { get; init; }

    /// <summary>Milliseconds that the clock of its signer was ahead.</summary>
    public long SignerError { get; init; }

    /// <summary>Probability that a run fails.</summary>
    public double FailingRuns { get; init; }

    public byte[] Payload => BitConverter.GetBytes(Number);

    public EventTarget Target => new(Array.ConvertAll(Nodes, SimHost.NameOf), Role is null ? Tags.Empty : TagsOf(Role));

    public static Tags TagsOf(string role) =>
        Tags.From([KeyValuePair.Create(ByteString.FromText(RoleTag), ByteString.FromText(role))]);

    public bool IsFor(Machine machine) => (Nodes.Length == 0 || Nodes.Contains(machine.Slot))
        && (Role is null || machine.Tags[ByteString.FromText(RoleTag).Span].ToString() == Role);

    public bool IsRefusedBy(Machine machine) => IsForged;

    public override string ToString() => $"{Name} {Number}";
}
