using System.Collections.Generic;

namespace Serf.Cluster.Events;

/// <summary>The Lamport times that were counted as lost. A member that was down may still bring their events.</summary>
internal sealed class MissedTimes
{
    // Bounds the memory. Further times stay lost, even if their events arrive.
    private const int CountMax = 16384;

    private readonly HashSet<ulong> _times = [];

    /// <summary>The times whose events have arrived after all.</summary>
    public ulong RecoveredCount { get; private set; }

    /// <summary>The times that <see cref="Store.Replication.GapRecovery"/> has counted as lost.</summary>
    public ulong UnfoundCount { get; private set; }

    public bool Contains(ulong time) => _times.Contains(time);

    /// <inheritdoc cref="Add"/>
    public void AddUnfound(ulong from, ulong end)
    {
        UnfoundCount += end - from;
        Add(from, end);
    }

    /// <param name="end">Exclusive.</param>
    public void Add(ulong from, ulong end)
    {
        for (ulong time = from; time < end && _times.Count < CountMax; time++)
        {
            _times.Add(time);
        }
    }

    public void RecordArrival(ulong time)
    {
        if (_times.Remove(time))
        {
            RecoveredCount++;
        }
    }
}
