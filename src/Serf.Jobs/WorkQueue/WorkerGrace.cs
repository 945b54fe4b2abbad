using System;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// How long the jobs of a queue may wait without a worker before that is a fault, and not a restart
/// (<c>docs/protocol/alarms.md#queues</c>).
/// </summary>
internal sealed class WorkerGrace
{
    // For a drained worker to be restarted or resumed, and for a worker that starts on demand.
    private static readonly TimeSpan _idleTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _restartTime = TimeSpan.FromMinutes(1);

    private Instant _until = Instant.LongAgo;

    // The runs that have failed since a job last ended.
    private long _failureCount;

    /// <summary>The node that was the last to stop being a worker; empty if this agent has seen none.</summary>
    public ByteString LastWorker { get; private set; }

    /// <summary>
    /// When a job last ended, or a run began or failed that may still lead there, as far as this agent knows. A
    /// cancellation is no work.
    /// </summary>
    public Instant WorkedAt { get; private set; } = Instant.LongAgo;

    /// <summary>A job has succeeded, or is given up.</summary>
    public void RecordEnd(Instant now)
    {
        _failureCount = 0;
        RecordWork(now);
    }

    public void RecordState(JobState before, JobState after, Instant now)
    {
        if (after.Phase == JobPhase.Failed)
        {
            RecordEnd(now);
            return;
        }

        if (after.FailureCount > before.FailureCount)
        {
            _failureCount++;
        }

        RecordWork(now);
    }

    /// <summary>A worker has gone, or has removed its handler.</summary>
    public void RecordLoss(ByteString worker, Instant now)
    {
        LastWorker = worker;
        _until = now + _restartTime;
    }

    /// <summary>This agent starts, perhaps together with the workers, and knows none of them yet.</summary>
    public void RecordStart(Instant now)
    {
        WorkedAt = now;
        _until = now + _restartTime;
    }

    /// <param name="openSince">Since when the oldest open job could run.</param>
    public bool IsOver(Instant openSince, Instant now) => _until <= now && openSince + _idleTime <= now;

    private void RecordWork(Instant now)
    {
        _until = Instant.Max(_until, now + _idleTime);

        // One failure may be chance, so its retry gets the full time. A worker that always hangs until its timeout
        // would otherwise seem to make progress.
        if (_failureCount <= 1)
        {
            WorkedAt = now;
        }
    }
}
