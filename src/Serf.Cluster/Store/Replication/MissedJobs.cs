using System;
using System.Linq;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Replication;

/// <summary>Reports the compacted jobs that this node does not get, if one of its handlers may want them.</summary>
/// <param name="storedUntil">The latest Lamport time in the store when the node started.</param>
internal sealed class MissedJobs(NodeContext node, ulong storedUntil)
{
    private const int BlockCountMax = 8192;

    // Each member that is asked names the same jobs.
    private readonly CompactedJobs _counted = new();

    // Earlier jobs are not counted. Otherwise each restart would report the same loss again.
    private ulong _from = storedUntil + 1;

    /// <summary>The number of their Lamport times.</summary>
    public ulong Count { get; private set; }

    /// <summary>Takes what a member's answer leaves out.</summary>
    public void Record(CompactedJobs jobs, RangeRequest request)
    {
        if (jobs.Blocks.Count == 0 || !node.Queues.HasEventHandlerForAny(jobs.Queues))
        {
            return;
        }

        ulong from = Math.Max(Math.Max(_from, request.From), Math.Max(request.TakenFrom, request.LackedFrom));
        ulong count = 0;
        ulong first = ulong.MaxValue;
        ulong last = 0;
        foreach (ulong time in jobs.Times())
        {
            if (time >= from && time < request.To && _counted.Add(time))
            {
                count++;
                first = Math.Min(first, time);
                last = time;
            }
        }

        ForgetOldest();
        if (count > 0)
        {
            Count += count;
            node.Log.Write(
                LogLevel.Warn,
                $"serf: user events were missed: {request.Member.Name} has dropped {count} finished jobs from time "
                + $"{first} to {last}, which a handler of this node may have wanted");
        }
    }

    private void ForgetOldest()
    {
        while (_counted.Blocks.Count > BlockCountMax)
        {
            ulong oldest = _counted.Blocks.Keys.First();
            _counted.Blocks.Remove(oldest);
            _from = Math.Max(_from, (oldest + 1) * BlockChecksums.BlockSize);
        }
    }
}
