using System.Collections.Generic;
using System.Linq;

namespace Serf.Cluster.WorkQueue;

/// <summary>The jobs of a queue whose time has not come, as far as this node knows.</summary>
internal sealed class DelayedJobs
{
    private static readonly Comparer<Entry> _order = Comparer<Entry>.Create(static (left, right) =>
        left.DueAt != right.DueAt ? left.DueAt.CompareTo(right.DueAt) : Job.ById.Compare(left.Job, right.Job));

    private readonly SortedSet<Entry> _byTime = new(_order);

    public JobSet ById { get; } = [];

    /// <summary>The earliest first.</summary>
    public IEnumerable<Job> ByTime => _byTime.Select(static entry => entry.Job);

    public int Count => ById.Count;

    /// <summary>Null if there is none.</summary>
    public Job? Next => _byTime.Min.Job;

    /// <summary>A run proves that the time of a job has come. A retry that somebody has asked for does not.</summary>
    public static bool MayHave(Job job, JobState state) =>
        job.HasDelay && state is { Phase: JobPhase.Waiting, RunCount: 0 };

    public bool Contains(Job job) => job.HasDelay && ById.Contains(job);

    public void Add(Job job)
    {
        ById.Add(job);
        _byTime.Add(new Entry(job.DueAt, job));
    }

    public void Remove(Job job)
    {
        ById.Remove(job);
        _byTime.Remove(new Entry(job.DueAt, job));
    }

    private readonly record struct Entry(long DueAt, Job Job);
}
