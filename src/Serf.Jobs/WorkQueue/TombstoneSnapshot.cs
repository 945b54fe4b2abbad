using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Replication;

namespace Serf.Jobs.WorkQueue;

/// <summary>Tells a full event store which of its jobs have finished.</summary>
internal sealed class TombstoneSnapshot : FinishedJobs
{
    private readonly Dictionary<ulong, ulong[]> _keys = [];

    public TombstoneSnapshot(List<OldFile> files, JobTable table, WorkerRegistry registry)
    {
        foreach (OldFile file in files)
        {
            AddIfChanged(file, table.Completions);
        }

        foreach (JobQueue queue in table.Queues)
        {
            if (registry.IsHandledByName(queue.Name))
            {
                HandledNames.Add(queue.Name);
            }
        }
    }

    protected override bool HasFinished(EventId id) =>
        _keys.TryGetValue(BlockChecksums.BlockOf(id.Time), out ulong[]? keys)
        && Array.BinarySearch(keys, CompletionIndex.KeyOf(id)) >= 0;

    private void AddIfChanged(OldFile file, CompletionIndex tombstones)
    {
        ulong sum = 0;
        foreach (ulong block in file.Blocks)
        {
            sum = unchecked(sum + tombstones.Sums.SumOf(block));
        }

        // Otherwise the store would read half of its files again for each new one.
        if (sum == file.TombstoneSum)
        {
            return;
        }

        Files.Add(file with { TombstoneSum = sum });
        foreach (ulong block in file.Blocks)
        {
            if (!_keys.ContainsKey(block))
            {
                _keys.Add(block, tombstones.KeysOf(block));
            }
        }
    }
}
