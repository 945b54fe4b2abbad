using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>The events that <see cref="CatchUp"/> fetches from one peer.</summary>
internal sealed class StoreTransfer(StoreDigest peer, ulong token)
{
    public StoreDigest Peer { get; } = peer;

    public ulong Token { get; } = token;

    /// <summary>Earlier events are used only to repair damaged files.</summary>
    public required ulong TakenFrom { get; init; }

    /// <summary>Ranges of Lamport times whose events are still wanted.</summary>
    public List<(ulong From, ulong To)> Ranges { get; } = [];

    /// <summary>The blocks that differed at the beginning, with the peer's sums.</summary>
    public List<(ulong Block, ulong Sum)> Blocks { get; } = [];

    /// <summary>The peer has not answered the last request yet.</summary>
    public bool IsAsked { get; set; }

    public Instant AskedAt { get; set; }
}
