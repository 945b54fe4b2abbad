using System.Linq;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Finds the job of a set whose state has the latest time, and among equals the oldest. The alarms ask at each scrape,
/// so the set is searched only if that job has left, and no later one has come.
/// </summary>
internal sealed class LatestJob
{
    private Job? _latest;

    // No job of the set has a later time.
    private long _at = long.MinValue;

    /// <summary>A job enters the set, or has a new state there.</summary>
    public void Add(Job job)
    {
        if (job.State.At > _at)
        {
            _latest = job;
            _at = job.State.At;
        }
        else if (job.State.At == _at && _latest is not null && Job.ById.Compare(job, _latest) <= 0)
        {
            _latest = job;
        }
        else
        {
            // The clock of the job's next worker may be behind.
            Remove(job);
        }
    }

    public void Remove(Job job)
    {
        if (job == _latest)
        {
            _latest = null;
        }
    }

    /// <returns>Null if the set is empty.</returns>
    public Job? Find(JobSet jobs)
    {
        if (_latest is null)
        {
            _latest = jobs.MaxBy(static job => job.State.At);
            _at = _latest?.State.At ?? long.MinValue;
        }

        return _latest;
    }
}
