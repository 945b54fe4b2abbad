using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;

namespace Serf.Jobs.Rpc;

/// <summary>
/// Cancels any number of jobs, in batches that the members confirm one by one. All at once would block the
/// node's thread, and exceed the updates that a node keeps for its members, which would then run the oldest jobs.
/// </summary>
/// <param name="phase">A job that has left it by its turn is left alone.</param>
/// <param name="missing">Null, or why the list may lack jobs.</param>
internal sealed class BacklogCancellation(IJobsHost agent, List<EventId> ids, JobPhase phase, string? missing)
{
    public const int BatchCountMax = 4096;

    // The cancelled jobs that a worker could have taken.
    private readonly List<EventId> _open = [];
    private int _next;

    public int CancelledCount { get; private set; }

    /// <summary>The part of <see cref="CancelledCount"/> that was delayed.</summary>
    public int DelayedCount { get; private set; }

    /// <summary>Null, or why the remaining jobs were not cancelled.</summary>
    public string? Error { get; private set; }

    /// <summary>Null, or what the first unconfirmed batch has lacked.</summary>
    public string? Missing { get; private set; } = missing;

    /// <summary>Counts the cancelled jobs that a worker has taken before it heard of that.</summary>
    public int CountTakenLate()
    {
        int count = 0;
        foreach (EventId id in _open)
        {
            count += agent.Jobs.WasTakenLate(id) ? 1 : 0;
        }

        return count;
    }

    /// <param name="onCompleted">Runs after the last batch, which the caller must confirm.</param>
    public void Run(Action onCompleted)
    {
        int end = Math.Min(_next + BatchCountMax, ids.Count);
        while (_next < end && Error is null)
        {
            Cancel(ids[_next++]);
        }

        if (_next == ids.Count || Error is not null)
        {
            onCompleted();
            return;
        }

        // A full disk or a silent member must not keep the queue from being emptied.
        agent.Jobs.Confirm(
            lack =>
            {
                Missing ??= lack;
                Run(onCompleted);
            },
            agent.Clock);
    }

    private void Cancel(EventId id)
    {
        if (agent.Jobs.Find(id) is not { } job || job.Phase != phase)
        {
            return;
        }

        Error = agent.Jobs.Cancel(id, agent.Clock);
        if (Error is null)
        {
            CancelledCount++;
            DelayedCount += job.IsDelayed ? 1 : 0;
            if (job is { IsDelayed: false, Phase: JobPhase.Waiting })
            {
                _open.Add(id);
            }
        }
        else if (CancelledCount > 0)
        {
            Error += $"; jobs cancelled before that: {CancelledCount}";
        }
    }
}
