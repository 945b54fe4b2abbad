using System.Collections.Generic;
using Serf.Wire.Crypto;

namespace Serf.Cluster.Keys;

/// <summary>How far a node encrypts its gossip (<c>docs/protocol/agent.md#statistics</c>).</summary>
internal static class EncryptionState
{
    /// <returns>Statistics ordered by key. Only a partial state differs from the original's.</returns>
    public static KeyValuePair<string, string>[] Stats(Encryption? encryption) =>
        encryption is not { IsPartial: true } ? [new("encrypted", Text(encryption is not null))] :
        [
            new("encrypt_verify_incoming", Text(encryption.VerifyIncoming)),
            new("encrypt_verify_outgoing", Text(encryption.VerifyOutgoing)),
            new("encrypted", "partial"),
        ];

    private static string Text(bool value) => value ? "true" : "false";
}
