using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The ranges of a queue in which a worker has found no job to ask for (<c>docs/protocol/queue.md#cost</c>). A free
/// handler searches after each job of any queue, and would otherwise pass all jobs that wait for a retry or for another
/// node each time.
/// </summary>
/// <param name="takesFrom">See <see cref="MinorityGuard.TakesFrom"/>. The ranges hold only for one value.</param>
internal sealed class PassedJobs(Instant takesFrom)
{
    /// <summary>The jobs of a new range. A change of one of them makes the next search look at all.</summary>
    public const int RangeSize = 128;

    // Not each change is announced, such as that of a clock. It then delays a job by this time at most.
    private static readonly TimeSpan _lifetime = TimeSpan.FromSeconds(1);

    // The first range begins at Lamport time 0, and each other one after its predecessor.
    private readonly List<(ulong Last, Instant Until)> _ranges = [];

    public Instant TakesFrom => takesFrom;

    /// <summary>The job is new, or may be due sooner than a search has found.</summary>
    public void Forget(Job job)
    {
        int index = IndexOf(job.Id.Time);
        if (index < _ranges.Count)
        {
            _ranges[index] = (_ranges[index].Last, Instant.LongAgo);
        }
    }

    /// <param name="dueAtOf">When a job may be asked for, or has to be looked at again.</param>
    /// <param name="next">Lowered to the earliest of those times before the result.</param>
    /// <returns>The Lamport time at which the range with the first due job begins; null for none.</returns>
    public ulong? FindDue(JobSet open, Func<Job, Instant> dueAtOf, Instant now, ref Instant next)
    {
        ulong first = 0;
        for (int index = 0; ; index++)
        {
            if (index == _ranges.Count || _ranges[index].Until <= now)
            {
                (ulong last, Instant until, int count) = Pass(open.Between(first, ulong.MaxValue), dueAtOf, now);
                if (until <= now)
                {
                    return first;
                }

                // The last jobs get no range, or each new job would make a tiny one.
                if (count < RangeSize)
                {
                    _ranges.RemoveRange(index, _ranges.Count - index);
                    next = Instant.Min(next, until);
                    return null;
                }

                // What is left of a later range keeps its time.
                _ranges.RemoveRange(index, IndexOf(last + 1) - index);
                _ranges.Insert(index, (last, until));
            }

            next = Instant.Min(next, _ranges[index].Until);
            first = _ranges[index].Last + 1;
        }
    }

    // Ends at the first job that is due, or when the jobs fill a range.
    private static (ulong Last, Instant Until, int Count) Pass(
        IEnumerable<Job> jobs, Func<Job, Instant> dueAtOf, Instant now)
    {
        ulong last = 0;
        Instant until = now + _lifetime;
        int count = 0;
        foreach (Job job in jobs)
        {
            // Jobs of several senders can have one Lamport time, and must be in one range.
            if (count >= RangeSize && job.Id.Time > last)
            {
                break;
            }

            last = job.Id.Time;
            until = Instant.Min(until, dueAtOf(job));
            count++;
            if (until <= now)
            {
                break;
            }
        }

        return (last, until, count);
    }

    private int IndexOf(ulong time)
    {
        int low = 0;
        int high = _ranges.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = _ranges[middle].Last < time ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
