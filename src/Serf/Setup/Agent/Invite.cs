using System.Collections.Generic;
using Serf.Rpc.Protocol;
using Serf.Setup.Formats;

namespace Serf.Setup.Agent;

/// <summary>What the inviter keeps about a token. It cannot rebuild the token from that.</summary>
/// <param name="key">The public half of the invite key.</param>
/// <param name="inviterSeed">The seed of the key with which this node answers.</param>
/// <param name="expiresAt">Milliseconds since 1970.</param>
internal sealed class Invite(byte[] key, byte[] inviterSeed, long expiresAt, int uses)
{
    public byte[] Key => key;

    public byte[] InviterSeed => inviterSeed;

    public long ExpiresAt => expiresAt;

    public int Uses => uses;

    /// <summary>The nodes that it admits are ephemeral.</summary>
    public bool IsEphemeral { get; init; }

    public bool IsCanceled { get; set; }

    public List<InviteUse> Admitted { get; } = [];

    public string Id => InviteToken.IdOf(key);

    public BoxKey InviterKey => field ??= new(inviterSeed);

    public InviteState Describe(long now) => new(
        Id,
        IsCanceled ? "canceled" : Admitted.Count >= uses ? "used" : now >= expiresAt ? "expired" : "open",
        expiresAt,
        uses,
        Admitted.ConvertAll(static use => use.Request.Name))
    {
        IsEphemeral = IsEphemeral,
    };
}

/// <summary>A node that an invite has admitted.</summary>
/// <param name="at">Milliseconds since 1970.</param>
internal sealed class InviteUse(AdmissionRequest request, long at)
{
    public AdmissionRequest Request => request;

    public long At => at;

    /// <summary>The node has been a member since, so it gets no further response.</summary>
    public bool HasJoined { get; set; }
}
