using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>A request of <see cref="EventFetcher"/> for the first piece of a range of Lamport times.</summary>
internal sealed class RangeRequest(ClusterMember member, ulong from, ulong to)
{
    public ClusterMember Member => member;

    public ulong From => from;

    /// <summary>Exclusive.</summary>
    public ulong To => to;

    /// <summary>Earlier events are used only to repair damaged files.</summary>
    public required ulong TakenFrom { get; init; }

    /// <summary>Runs when the events wait for the disk, or for earlier ones. <see cref="Next"/> is set then.</summary>
    public required Action<RangeRequest, Instant> OnTaken { get; init; }

    /// <inheritdoc cref="PieceFetch.OnFailed"/>
    public required Action<Instant> OnFailed { get; init; }

    /// <inheritdoc cref="PieceFetch.WorkTime"/>
    public TimeSpan WorkTime { get; init; }

    /// <summary>The node may have earlier events that the request does not name as known.</summary>
    public ulong LackedFrom { get; set; }

    /// <summary>The first time that the piece does not cover.</summary>
    public ulong Next { get; set; }

    /// <summary>The piece had events.</summary>
    public bool HasEvents { get; set; }

    public ulong Token { get; set; }

    /// <summary>Null until it is sent.</summary>
    public PieceFetch? Fetch { get; set; }

    /// <summary>If no byte has come by then, other requests no longer wait for this one.</summary>
    public Instant OverdueAt { get; set; } = Instant.Never;
}
