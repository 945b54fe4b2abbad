using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// When the jobs of a queue end their <see cref="JobState.BackoffSeconds"/>. It goes by the monotonic clock, so that no
/// wrong clock can make a job wait for longer than its pause. A heap has no removal, so the entries of jobs that have
/// left are dropped when they are met, or when they have become most.
/// </summary>
/// <param name="delayed">It has the jobs that still wait.</param>
internal sealed class RetrySchedule(JobSet delayed)
{
    private PriorityQueue<Entry, Instant> _scheduled = new();

    // The table has no clock, so they wait here for the next call of Schedule.
    private List<Entry> _added = [];

    public int Count { get; private set; }

    /// <summary>The first that is due; null for none.</summary>
    public Job? Next => Peek(out _) ?? _added.Where(IsCurrent).Select(static entry => entry.Job).FirstOrDefault();

    public void Add(Job job)
    {
        Count++;
        _added.Add(new Entry(job, job.State.Turn));
    }

    /// <summary>A job has left.</summary>
    public void Remove()
    {
        Count--;
        if (Count == 0)
        {
            _scheduled = new();
            _added = [];
        }
    }

    /// <summary>Gives each new job its time.</summary>
    public void Schedule(long wallTime, Instant now)
    {
        foreach (Entry entry in _added.Where(IsCurrent))
        {
            entry.Job.ShrinkIfPaused();
            JobState state = entry.Job.State;
            long rest = Math.Clamp(state.RetryAt - wallTime, 0, state.BackoffSeconds * 1000L);
            _scheduled.Enqueue(entry, now + TimeSpan.FromMilliseconds(rest));
        }

        _added.Clear();
        _added.TrimExcess();
        if (_scheduled.Count > 2 * Count)
        {
            _scheduled = new(_scheduled.UnorderedItems.Where(item => IsCurrent(item.Element)));
        }
    }

    /// <returns>The first of the scheduled jobs; null for none.</returns>
    public Job? Peek(out Instant dueAt)
    {
        while (_scheduled.TryPeek(out Entry first, out dueAt))
        {
            if (IsCurrent(first))
            {
                return first.Job;
            }

            _scheduled.Dequeue();
        }

        return null;
    }

    /// <summary>Changes nothing.</summary>
    public void Verify()
    {
        List<Job> waiting = [.. delayed.Where(static job => job.State.HasBackoff)];
        IEnumerable<Entry> entries = _scheduled.UnorderedItems.Select(static item => item.Element).Concat(_added);
        Invariant.Holds(
            waiting.Count == Count && !waiting.Except(entries.Where(IsCurrent).Select(static one => one.Job)).Any(),
            "each pause will end");
    }

    private bool IsCurrent(Entry entry) =>
        entry.Job.State is { HasBackoff: true } state && state.Turn == entry.Turn && delayed.Contains(entry.Job);

    private readonly record struct Entry(Job Job, uint Turn);
}
