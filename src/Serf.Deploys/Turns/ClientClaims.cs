using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Deploys.Turns;

/// <summary>The claims of this node's clients. Each ends with its connection, or when it is not renewed.</summary>
internal sealed class ClientClaims(NodeContext node)
{
    private const int ClaimSizeMax = 2048;

    private readonly List<(object Client, TurnClaim Claim, Instant Until)> _held = [];

    /// <summary>Replaces or renews the claim of a client.</summary>
    /// <param name="bytes">See <see cref="TurnClaim.ToBytes"/>.</param>
    /// <param name="key">The client's public key; empty for none. It proves nothing, and only names the person.</param>
    /// <returns>Null, or the reason for a refusal.</returns>
    public string? Hold(object client, byte[] bytes, ByteString key, Instant now)
    {
        if (bytes.Length > ClaimSizeMax || TurnClaim.Read(bytes) is not { IsOfServer: false } claim)
        {
            return "the claim is not valid";
        }

        List<Signer>? signers = node.Effects.Gate?.SignersOf(claim.Name, isCommand: claim.Kind != TurnKind.KeptEvent);
        string signer = signers?.Find(one => one.Key == key)?.Name ?? "";
        Release(client);
        _held.Add((client, claim with { Signer = signer, ReturnTime = default }, now + TurnClaim.Lease));
        return null;
    }

    public void Release(object client) => _held.RemoveAll(one => one.Client == client);

    /// <returns>The active ones first, because an answer has a limited size.</returns>
    public IEnumerable<TurnClaim> At(Instant now) => _held.Where(one => now < one.Until).Select(static one => one.Claim)
        .OrderBy(static claim => (claim.Stage == TurnStage.Waiting, claim.Order.Time));
}
