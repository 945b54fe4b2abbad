using System;
using System.Collections.Generic;
using System.Linq;
using System.Security.Cryptography;
using Serf.Cluster.Signing;

namespace Serf.Simulation.Agents;

/// <summary>The person who signs events and commands. A keyed hash takes the place of Ed25519.</summary>
internal static class SimSigner
{
    public static byte[] Key { get; } = [.. Enumerable.Repeat((byte)7, 32)];

    /// <summary>It begins like <see cref="Key"/>, and no node lists it.</summary>
    public static byte[] OtherKey { get; } = [7, 7, .. new byte[30]];

    /// <summary>The settings <c>signers</c> and <c>run_signers</c> of a machine.</summary>
    public static Signers SignersOf(Machine machine)
    {
        List<string> entries = ["anna:" + Convert.ToBase64String(Key)];
        List<string> others = ["bert:" + Convert.ToBase64String(new byte[32])];
        List<string> ofCommands = machine.ListsRunSigner ? entries : others;
        Dictionary<string, List<string>> names = [];
        machine.SignedNames.ForEach(name => names[name] = machine.ListsSigner ? entries : others);
        machine.OpenNames.ForEach(name => names[name] = [Signers.Unsigned]);
        return new(names)
        {
            OfCommands = machine is { AllowsCommands: true, Store: not null } ? ofCommands.ConvertAll(Signer.Of) : [],
        };
    }

    public static bool Verify(ReadOnlySpan<byte> key, ReadOnlySpan<byte> message, ReadOnlySpan<byte> proof) =>
        proof.SequenceEqual(HMACSHA512.HashData(key, message));

    /// <param name="wallTime">Milliseconds since 1970.</param>
    public static Signature Sign(SignedContent content, long wallTime, TimeSpan lifetime, byte[] key) =>
        Signature.Make(content, wallTime * 1000, lifetime, key, message => HMACSHA512.HashData(key, message));
}
