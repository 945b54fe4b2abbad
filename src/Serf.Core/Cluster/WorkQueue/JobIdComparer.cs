using System.Collections.Generic;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Puts jobs with nearby Lamport times into nearby buckets of a dictionary. Jobs begin and end roughly in that order,
/// so a large table then misses the processor's cache less often.
/// </summary>
internal sealed class JobIdComparer : IEqualityComparer<EventId>
{
    // Senders that do not hear each other use the same times, but few do so at once.
    private const uint BucketsPerTime = 8;

    public static JobIdComparer Instance { get; } = new();

    public bool Equals(EventId x, EventId y) => x == y;

    public int GetHashCode(EventId obj) => unchecked((int)((obj.Time * BucketsPerTime) + (obj.Hash % BucketsPerTime)));
}
