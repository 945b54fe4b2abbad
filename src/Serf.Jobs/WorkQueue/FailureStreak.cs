using System;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The failures of a queue's open jobs on all workers, since the last success of which this node has heard
/// (<c>docs/protocol/alarms.md#queues</c>). It follows the replicated states, so it needs no message and no timer.
/// </summary>
internal sealed class FailureStreak
{
    // Fewer failures in a row are occasional retries.
    private const int FailureCountMin = 3;

    // The delays between so many failures of one job add up to more than the duration below.
    private const int SlowFailureCount = 5;

    // A handler that gets SIGTERM more often without a success is killed by something else, such as earlyoom.
    private const int RestartCountMax = 3;

    // Failures that are over sooner were a short outage, although the next success may be a long job away.
    private static readonly TimeSpan _durationMin = TimeSpan.FromSeconds(10);

    // The same for a handler with backoff, whose jobs may fail because of one customer, while others are just rare.
    private static readonly TimeSpan _backoffDurationMin = TimeSpan.FromMinutes(5);

    // The processes of one restart end within this time.
    private static readonly TimeSpan _restartDuration = TimeSpan.FromSeconds(2);

    private static readonly ByteString _cannotStart = ByteString.FromText(FailureText.CannotStart);

    private JobSet _jobs = [];
    private LatestJob _latest = new();
    private long _failureCount;
    private Instant _since;
    private int _restartCount;
    private Instant _restartedAt;

    // The job of the last failure, if that was a handler which cannot start. It may have ended since.
    private Job? _unstarted;

    /// <summary>
    /// The jobs keep failing. That holds until one succeeds or the failing ones are gone, however long they wait for
    /// their retries.
    /// </summary>
    public bool IsLasting { get; private set; }

    /// <summary>The job whose state has changed last, or the last that could not start; null if none fails.</summary>
    public Job? Last => _latest.Find(_jobs) ?? _unstarted;

    /// <summary>A job has a new state.</summary>
    /// <param name="before">The state that this node has known until now.</param>
    public void Record(Job job, JobState before, Instant now)
    {
        // Such a job has an alarm of its own.
        if (job.State.Phase == JobPhase.Failed)
        {
            Forget(job);
            return;
        }

        if (_jobs.Contains(job))
        {
            _latest.Add(job);
        }

        long count = FailuresBetween(before, job.State);
        if (count <= 0)
        {
            return;
        }

        // With backoff, retries are expected to fail for hours. Only the first failure of a job counts.
        bool hasBackoff = job.State.HasBackoff;
        if (hasBackoff)
        {
            count = job.State.FailureCount == 1 ? 1 : 0;
        }

        if (count + _failureCount == 0)
        {
            return;
        }

        if (count < SlowFailureCount && TryCountAsRestart(job.State, now))
        {
            return;
        }

        if (_failureCount == 0)
        {
            _since = now;
        }

        _unstarted = CannotStart(job.State) ? job : null;
        _jobs.Add(job);
        _latest.Add(job);
        _failureCount += count;

        // A node that has just started or joined would otherwise be green until several more retries have failed.
        if (count >= SlowFailureCount)
        {
            IsLasting = true;
        }

        // Among many long jobs, some fail before the first one succeeds. So each running job makes up for a failure.
        TimeSpan duration = hasBackoff ? _backoffDurationMin : _durationMin;
        if (_failureCount >= FailureCountMin + job.Queue.Running.Count && _since + duration <= now)
        {
            IsLasting = true;
        }
    }

    /// <summary>The job is no longer open.</summary>
    public void Forget(Job job)
    {
        bool hasFailed = _jobs.Remove(job);
        _latest.Remove(job);

        // A handler that cannot start is no fault of this job, and runs none of the others either.
        if (_unstarted is not null)
        {
            if (job.Queue.Open.Count == 0)
            {
                End();
            }

            return;
        }

        if (hasFailed && _jobs.Count == 0)
        {
            End();
        }
    }

    /// <summary>A job has succeeded, or no failing one is left.</summary>
    public void End()
    {
        // Otherwise each success would allocate.
        if (_jobs.Count > 0)
        {
            _jobs = [];
            _latest = new();
        }

        _failureCount = 0;
        _restartCount = 0;
        _unstarted = null;
        IsLasting = false;
    }

    private static bool CannotStart(JobState state) =>
        state.Phase == JobPhase.Waiting && state.Reason.Span.StartsWith(_cannotStart.Span);

    // Runs that an agent's end has interrupted do not count, or a restart of the workers would look like a fault.
    private static long FailuresBetween(JobState before, JobState after)
    {
        // A handler that cannot start uses a turn, but no attempt.
        if (CannotStart(after))
        {
            return Math.Max((long)after.Turn - before.Turn, 1);
        }

        // The count of failures alone jumps for a job that has called serf leave.
        return Math.Min(after.FailureCount - before.FailureCount, after.RunCount - before.RunCount);
    }

    // Users update a persistent handler by ending its processes, which fails all jobs that run there.
    private bool TryCountAsRestart(JobState state, Instant now)
    {
        if (!FailureText.IsTermination(state.Reason.ToString()))
        {
            return false;
        }

        if (_restartCount > 0 && now <= _restartedAt + _restartDuration)
        {
            return true;
        }

        if (_restartCount == RestartCountMax)
        {
            return false;
        }

        _restartCount++;
        _restartedAt = now;
        return true;
    }
}
