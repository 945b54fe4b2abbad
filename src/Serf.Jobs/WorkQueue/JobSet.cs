using System.Collections;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using Serf.Cluster;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Jobs in the order of their IDs, as a B+ tree of two levels. A job costs one reference, where a hash table or a
/// binary tree needs five times as much, and the memory returns as the jobs leave. It must not change while it is
/// enumerated.
/// </summary>
internal sealed class JobSet : IReadOnlyCollection<Job>
{
    private const int PageSize = 128;

    // A smaller page would shrink and grow with each job of a short queue.
    private const int CapacityMin = 8;

    // None is empty.
    private readonly List<List<Job>> _pages = [];

    public int Count { get; private set; }

    /// <summary>The jobs that all enumerations have returned. With it, tests bound the cost of a step.</summary>
    public long VisitCount { get; private set; }

    public Job? Min => Count == 0 ? null : _pages[0][0];

    public Job? Max => Count == 0 ? null : _pages[^1][^1];

    public Job? Find(EventId id) => TryLocate(id, out int page, out int index) ? _pages[page][index] : null;

    public bool Contains(Job job) => Find(job.Id) == job;

    /// <returns>False if it has a job with this ID.</returns>
    public bool Add(Job job)
    {
        if (TryLocate(job.Id, out int page, out int index))
        {
            return false;
        }

        if (page < _pages.Count)
        {
            Insert(job, page, index);
        }
        else if (_pages is [.., { Count: < PageSize } last])
        {
            last.Add(job);
        }
        else
        {
            _pages.Add(new List<Job>(Count == 0 ? 1 : PageSize) { job });
        }

        Count++;
        return true;
    }

    /// <returns>False if it lacks the job.</returns>
    public bool Remove(Job job)
    {
        if (!TryLocate(job.Id, out int page, out int index) || _pages[page][index] != job)
        {
            return false;
        }

        List<Job> jobs = _pages[page];
        jobs.RemoveAt(index);
        if (jobs.Count == 0)
        {
            _pages.RemoveAt(page);
        }
        else if (jobs.Capacity > CapacityMin && jobs.Count <= jobs.Capacity / 4)
        {
            // Otherwise a job that stays behind would keep the room of all its neighbors.
            jobs.Capacity /= 2;
        }

        Count--;
        return true;
    }

    /// <summary>The jobs in a range of Lamport times, oldest first. Both ends are included.</summary>
    public IEnumerable<Job> Between(ulong first, ulong last)
    {
        _ = TryLocate(new EventId(first, 0), out int page, out int index);
        for (; page < _pages.Count; page++, index = 0)
        {
            for (List<Job> jobs = _pages[page]; index < jobs.Count; index++)
            {
                if (jobs[index].Id.Time > last)
                {
                    yield break;
                }

                VisitCount++;
                yield return jobs[index];
            }
        }
    }

    /// <summary>The jobs up to a Lamport time, newest first.</summary>
    public IEnumerable<Job> BackwardsFrom(ulong last = ulong.MaxValue)
    {
        _ = TryLocate(new EventId(last, ulong.MaxValue), out int start, out _);
        for (int page = int.Min(start, _pages.Count - 1); page >= 0; page--)
        {
            for (int index = _pages[page].Count - 1; index >= 0; index--)
            {
                if (_pages[page][index].Id.Time <= last)
                {
                    VisitCount++;
                    yield return _pages[page][index];
                }
            }
        }
    }

    public IEnumerator<Job> GetEnumerator() => Between(0, ulong.MaxValue).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsBefore(Job job, EventId id) =>
        job.Id.Time < id.Time || (job.Id.Time == id.Time && job.Id.Hash < id.Hash);

    private static int IndexIn(List<Job> jobs, EventId id)
    {
        int low = 0;
        int high = jobs.Count - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = IsBefore(jobs[middle], id) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private void Insert(Job job, int page, int index)
    {
        const int Half = PageSize / 2;
        List<Job> jobs = _pages[page];
        if (jobs.Count == PageSize)
        {
            _pages.Insert(page + 1, jobs[Half..]);
            jobs.RemoveRange(Half, Half);
        }

        if (index > jobs.Count)
        {
            _pages[page + 1].Insert(index - Half, job);
        }
        else
        {
            jobs.Insert(index, job);
        }
    }

    // Finds the first job that is not before the ID. Without one, the page is that after the last.
    private bool TryLocate(EventId id, out int page, out int index)
    {
        page = PageOf(id);
        index = page < _pages.Count ? IndexIn(_pages[page], id) : 0;
        return page < _pages.Count && _pages[page][index].Id == id;
    }

    private int PageOf(EventId id)
    {
        // Jobs arrive at the end, and leave at the beginning.
        if (Max is not { } newest || IsBefore(newest, id))
        {
            return _pages.Count;
        }

        if (!IsBefore(_pages[0][^1], id))
        {
            return 0;
        }

        int low = 1;
        int high = _pages.Count - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = IsBefore(_pages[middle][^1], id) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
