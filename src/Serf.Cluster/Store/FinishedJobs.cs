using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>
/// What the work queue knows about the jobs in some files of the store. It is a copy, so that the thread of the store
/// can read it.
/// </summary>
internal abstract class FinishedJobs
{
    /// <summary>The files in which jobs have finished since they were last examined, oldest first.</summary>
    public List<OldFile> Files { get; } = [];

    /// <summary>The names whose finished jobs a <c>user:NAME</c> handler may still need.</summary>
    public HashSet<ByteString> HandledNames { get; } = new(ByteString.Comparer);

    /// <summary>Whether the store needs to keep only the ID of this event.</summary>
    public bool MayCompact(EventId id, in EventRecord record)
    {
        if (!HasFinished(id))
        {
            return false;
        }

        return HandledNames.Count == 0 || !HandledNames.Contains(record.ToEvent(EventStore.NoPosition).Name);
    }

    protected abstract bool HasFinished(EventId id);
}

/// <summary>A file that a full store may compact.</summary>
/// <param name="First">The position of its first event.</param>
/// <param name="Blocks">The blocks of Lamport times that its records are about.</param>
/// <param name="TombstoneSum">See <see cref="StoreSegment.TombstoneSum"/>.</param>
internal sealed record OldFile(ulong First, SortedSet<ulong> Blocks, ulong TombstoneSum);
