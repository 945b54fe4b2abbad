using Serf.Cluster.Store.Replication;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>The facts about a store that the node's thread needs after work on another thread.</summary>
/// <param name="Changes">The sums that the blocks have gained since the last status.</param>
/// <param name="Total">The sum over the blocks from the floor on, with which a copy of the sums is verified.</param>
/// <param name="Floor">The store accepts no event of an earlier Lamport time.</param>
/// <param name="HasDamage">Files of the store lack events that other members may have.</param>
/// <param name="MissingCount">The number of missing events.</param>
/// <param name="FirstPosition">The position of the oldest event.</param>
/// <param name="LastFilePosition">The position at which the last file begins.</param>
/// <param name="SafeFrom">A handler that needs earlier events is in danger of losing them.</param>
/// <param name="ExpiredBefore">See <see cref="EventStore.ExpiredBefore"/>.</param>
/// <param name="DiskError">Why a default store has its last changes only in memory; null if it has not.</param>
internal sealed record StoreStatus(
    BlockChecksums Changes, ulong Total, ulong Floor, bool HasDamage, int MissingCount, ulong FirstPosition,
    ulong LastFilePosition, ulong SafeFrom, ulong ExpiredBefore, string? DiskError);
