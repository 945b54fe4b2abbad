using System;

namespace Serf.Jobs.WorkQueue;

/// <summary>What a node tells of its waiting events, so that a newer store can see whether it lacks some.</summary>
/// <param name="FirstTime">The Lamport time of the oldest; without meaning if there are none.</param>
internal readonly record struct WaitingSummary(ulong Count, ulong FirstTime)
{
    public static WaitingSummary Of(JobTable table, long wallTime)
    {
        ulong count = 0;
        ulong firstTime = ulong.MaxValue;
        foreach (JobQueue queue in table.Queues)
        {
            // Those of a queue are about to become jobs, which come with the table.
            if (queue is { IsDeclared: false, Waiting: { IsEmpty: false } waiting })
            {
                count += (ulong)waiting.CountAt(wallTime);
                firstTime = Math.Min(firstTime, waiting.FirstTimeAt(wallTime));
            }
        }

        return new WaitingSummary(count, firstTime);
    }
}
