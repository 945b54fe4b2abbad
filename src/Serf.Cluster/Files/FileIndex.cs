using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>The sets of a <see cref="FileStore"/>, with sums and orders that save it a search through all.</summary>
internal sealed class FileIndex
{
    private static readonly Comparer<FileSet> _byUse = Comparer<FileSet>.Create(static (left, right) =>
        left.UsedAt != right.UsedAt ? left.UsedAt.CompareTo(right.UsedAt) : left.Id.CompareTo(right.Id));

    private readonly Dictionary<ByteString, FileSet> _sets = new(ByteString.Comparer);
    private readonly SortedSet<FileSet> _unneeded = new(_byUse);
    private readonly SortedSet<FileSet> _ofCommands = new(_byUse);

    public IReadOnlyCollection<FileSet> All => _sets.Values;

    /// <summary>Those that no job needs, the oldest first.</summary>
    public IReadOnlyCollection<FileSet> Unneeded => _unneeded;

    /// <summary>Those with <see cref="FilePurpose.Commands"/> that no job has, the oldest first.</summary>
    public IReadOnlyCollection<FileSet> OfCommands => _ofCommands;

    /// <summary>The sum of <see cref="FileSet.Room"/>.</summary>
    public long Room { get; private set; }

    /// <summary>The part of it with <see cref="FileSet.CountsForJobs"/>.</summary>
    public long JobRoom { get; private set; }

    /// <summary>The part of it with <see cref="FileSet.IsJobCopy"/>.</summary>
    public long JobCopyRoom { get; private set; }

    public FileSet? Find(ByteString id) => _sets.GetValueOrDefault(id);

    public void Add(FileSet set)
    {
        _sets.Add(set.Id, set);
        Count(set, isAdded: true);
    }

    public void Remove(FileSet set)
    {
        _sets.Remove(set.Id);
        Count(set, isAdded: false);
    }

    /// <summary>The only way to change the size, last use, purpose, jobs or senders of a set.</summary>
    /// <param name="set">It may have been removed.</param>
    public void Change(FileSet set, Action change)
    {
        if (Find(set.Id) != set)
        {
            change();
            return;
        }

        Count(set, isAdded: false);
        change();
        Count(set, isAdded: true);
    }

    public void Verify()
    {
        FileIndex fresh = new();
        foreach (FileSet set in All)
        {
            fresh.Add(set);
        }

        Invariant.Holds(Room == fresh.Room && JobRoom == fresh.JobRoom && JobCopyRoom == fresh.JobCopyRoom);
        Invariant.Holds(_unneeded.SequenceEqual(fresh._unneeded) && _ofCommands.SequenceEqual(fresh._ofCommands));
    }

    private static void Place(SortedSet<FileSet> order, FileSet set, bool isAdded) =>
        _ = isAdded ? order.Add(set) : order.Remove(set);

    private void Count(FileSet set, bool isAdded)
    {
        long room = isAdded ? set.Room : -set.Room;
        Room += room;
        JobRoom += set.CountsForJobs ? room : 0;
        JobCopyRoom += set.IsJobCopy ? room : 0;
        if (set.JobUse != JobUse.Needed)
        {
            Place(_unneeded, set, isAdded);
        }

        if (set is { Purpose: FilePurpose.Commands, JobUse: JobUse.None })
        {
            Place(_ofCommands, set, isAdded);
        }
    }
}
