using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Replication;

namespace Serf.Cluster.WorkQueue;

// Moves events without a handler into PackedJobs and back. Packed events count in all sizes and sums.
internal sealed partial class JobTable
{
    // No packed event has a later Lamport time.
    private ulong _packedUntil;

    /// <summary>Makes all open jobs of a queue part of <see cref="JobQueue.Open"/>.</summary>
    public void Unpack(JobQueue queue)
    {
        while (queue.Packed.Count > 0)
        {
            Unpack(queue, queue.Packed.Count - 1);
        }
    }

    // An event that cannot be packed holds up the later ones, so that no call has to search.
    private static bool IsDueForPacking(JobQueue queue) =>
        queue is { IsUnhandled: true, Open.Count: >= PackedJobs.CountMax } && PackedJobs.CanPack(queue.Open.Min!);

    private void PackOldest(JobQueue queue)
    {
        List<Job> jobs = new(PackedJobs.CountMax);
        foreach (Job job in queue.Open)
        {
            if (jobs.Count == PackedJobs.CountMax || !PackedJobs.CanPack(job))
            {
                break;
            }

            jobs.Add(job);
            _jobs.Remove(job.Id);
        }

        // Usually all are packed, and the tree need not be rebalanced for each.
        if (jobs.Count == queue.Open.Count)
        {
            queue.Open.Clear();
        }
        else
        {
            jobs.ForEach(job => queue.Open.Remove(job));
        }

        PackedJobs packed = new(jobs);
        int before = queue.Packed.FindLastIndex(one => EventId.Compare(one.First, packed.First) < 0);
        queue.Packed.Insert(before + 1, packed);
        _packedUntil = Math.Max(_packedUntil, packed.Last.Time);
    }

    private bool TryUnpack(EventId id)
    {
        foreach (JobQueue queue in Queues)
        {
            for (int index = 0; index < queue.Packed.Count; index++)
            {
                if (queue.Packed[index].Contains(id))
                {
                    Unpack(queue, index);
                    return true;
                }
            }
        }

        return false;
    }

    private void Unpack(JobQueue queue, int index)
    {
        foreach (Job job in queue.Packed[index].Unpack(queue))
        {
            _jobs.Add(job.Id, job);
            queue.Open.Add(job);
        }

        queue.Packed.RemoveAt(index);
    }

    // Removes the oldest packed event without a tombstone.
    private void UnlinkPacked(JobQueue queue)
    {
        List<PackedJobs> all = queue.Packed;
        EventId id = all[0].First;
        int size = all[0].RemoveFirst();
        queue.Size -= size;
        UnhandledSize -= size;
        UnhandledSums.Subtract(BlockChecksums.BlockOf(id.Time), id.Mixed ^ JobState.New.Mixed);
        if (all[0].Count == 0)
        {
            all.RemoveAt(0);
        }

        // The ranges overlap where events have arrived late.
        for (int next = 1; next < all.Count && EventId.Compare(all[next - 1].First, all[next].First) > 0; next++)
        {
            (all[next - 1], all[next]) = (all[next], all[next - 1]);
        }
    }
}
