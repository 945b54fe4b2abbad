using System.Collections.Generic;
using System.Linq;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The jobs of a queue whose time has not come, as far as this node knows: that of their first run, or of a retry with
/// <see cref="JobState.BackoffSeconds"/>.
/// </summary>
internal sealed class DelayedJobs
{
    private static readonly Comparer<Entry> _order = Comparer<Entry>.Create(static (left, right) =>
        left.DueAt != right.DueAt ? left.DueAt.CompareTo(right.DueAt) : Job.ById.Compare(left.Job, right.Job));

    private readonly SortedSet<Entry> _byTime = new(_order);

    public JobSet ById { get; } = [];

    public RetrySchedule Retries => field ??= new(ById);

    /// <summary>The earliest first.</summary>
    public IEnumerable<Job> ByTime => Retries.Count == 0
        ? _byTime.Select(static entry => entry.Job)
        : ById.OrderBy(static job => job.NextRunAt);

    /// <summary>The sum of <see cref="Job.Size"/>.</summary>
    public long Size { get; private set; }

    public int Count => ById.Count;

    /// <summary>The next that waits for its first run; null if there is none.</summary>
    public Job? Next => _byTime.Min.Job;

    /// <summary>The earliest <see cref="Job.NextRunAt"/>; 0 for none.</summary>
    public long NextRunAt => ((long?[])[Next?.NextRunAt, Retries.Next?.NextRunAt]).Min() ?? 0;

    /// <summary>A run proves that the time of a job has come. A retry that somebody has asked for does not.</summary>
    public static bool AwaitsFirstRun(Job job, JobState state) =>
        job.HasDelay && state is { Phase: JobPhase.Waiting, RunCount: 0 };

    public static bool MayHave(Job job, JobState state) => state.HasBackoff || AwaitsFirstRun(job, state);

    public bool Contains(Job job) => (job.HasDelay || job.State.HasBackoff) && ById.Contains(job);

    public void Add(Job job)
    {
        Size += job.Size;
        ById.Add(job);
        if (job.State.HasBackoff)
        {
            Retries.Add(job);
        }
        else
        {
            _byTime.Add(new Entry(job.DueAt, job));
        }
    }

    public void Remove(Job job)
    {
        Size -= job.Size;
        ById.Remove(job);
        if (job.State.HasBackoff)
        {
            Retries.Remove();
        }
        else
        {
            _byTime.Remove(new Entry(job.DueAt, job));
        }
    }

    private readonly record struct Entry(long DueAt, Job Job);
}
