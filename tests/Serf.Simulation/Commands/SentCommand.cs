using System;
using System.Collections.Generic;
using System.Linq;
using System.Security.Cryptography;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Simulation.Commands;

/// <summary>A signed command, or an event for the handler of deploys, and what its runs do.</summary>
/// <param name="Size">The most bytes that a run prints.</param>
/// <param name="Seconds">The longest time that it takes.</param>
internal sealed record SentCommand(int Number, int Size, double Seconds)
{
    public const string Deploy = "deploy";

    public static byte[] Key { get; } = [.. Enumerable.Repeat((byte)7, 32)];

    /// <summary>It begins like <see cref="Key"/>, and is in nobody's <c>run_signers</c>.</summary>
    public static byte[] OtherKey { get; } = [7, 7, .. new byte[30]];

    public bool IsDeploy { get; init; }

    /// <summary>The selected slots; empty for all.</summary>
    public int[] Nodes { get; init; } = [];

    public int[] Excluded { get; init; } = [];

    /// <summary>The machine loses power as soon as the command has started.</summary>
    public bool Reboots { get; init; }

    /// <summary>By the signer's clock.</summary>
    public long SignedAt { get; init; }

    public int LifetimeSeconds { get; init; } = 20;

    /// <summary>The IDs under which it was sent.</summary>
    public List<EventId> Ids { get; } = [];

    /// <summary>Its signer has asked for its end.</summary>
    public bool IsStopSigned { get; set; }

    public byte[] Payload => BitConverter.GetBytes(Number);

    public EventTarget Target => new EventTarget(Array.ConvertAll(Nodes, SimHost.NameOf), Tags.Empty)
        .With(new RemoteCommand(3600, string.Concat(Excluded.Select(static slot => RemoteCommand.KeyOf(SimHost.NameOf(slot))))));

    public ByteString WireName => IsDeploy ? ByteString.FromText(Deploy) : Target.AddTo(SignedName(Key));

    /// <summary>A keyed hash takes the place of Ed25519.</summary>
    public static bool Verify(ReadOnlySpan<byte> key, ReadOnlySpan<byte> message, ReadOnlySpan<byte> proof) =>
        proof.SequenceEqual(HMACSHA512.HashData(key, message));

    public ByteString SignedName(byte[] key) =>
        Sign(new(SignedKind.Event, RemoteCommand.EventName, Target.Bytes, Payload), key).AddTo(RemoteCommand.EventName);

    public Signature Sign(SignedContent content, byte[] key) => Signature.Make(
        content, SignedAt * 1000, TimeSpan.FromSeconds(LifetimeSeconds), key, message => HMACSHA512.HashData(key, message));

    public bool Selects(int slot) => Nodes.Length == 0 || Nodes.Contains(slot);

    public override string ToString() => $"{(IsDeploy ? Deploy : "command")} {Number}";
}
