using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>What a node reports about an event that is a job. Node thread only.</summary>
internal sealed class JobReports(SerfNode node, IHostClock clock)
{
    private IJobQueues Jobs => node.Jobs.Queues;

    /// <summary>What every member knows of the last run of a job. It lacks the command and the output.</summary>
    /// <returns>Null unless the job has failed on this worker.</returns>
    public static HandlerResult? FailureInQueue(IJobQueues jobs, EventId id, ByteString worker)
    {
        uint hash = EventOrigin.HashOf(worker.Span);
        if (jobs.Find(id)?.State is { Phase: JobPhase.Failed } state && state.Node == hash)
        {
            return new("", state.RunCount, ReasonOf(state), default, state.At, [], IsOver: true);
        }

        return null;
    }

    /// <returns>Null unless the event is an open or failed job.</returns>
    public JobInfo? Find(EventId id) => Jobs.Find(id) is { } job && Jobs.IsQueue(job.Event.Name) ? job : null;

    /// <inheritdoc cref="WorkQueueCoordinator.FindHeld"/>
    public UserEvent? FindHeld(EventId id) => node.Jobs.WorkQueue.FindHeld(id);

    /// <inheritdoc cref="IJobQueues.MayBeOpen"/>
    public bool MayBeOpen(EventId id) => Jobs.MayBeOpen(id);

    /// <summary>The job waits, and no live node has a handler that could say so.</summary>
    public bool LacksWorker(UserEvent job) =>
        !node.Jobs.WorkQueue.Tracker.HasWorker(job.Name) && Find(job.Id) is { Phase: JobPhase.Waiting };

    /// <summary>Retries the event if it is a failed job. Every node that is asked does that.</summary>
    /// <returns>Null, or the reason for a refusal.</returns>
    public string? Retry(EventId id, RetryRequest retry) =>
        Find(id) is { Phase: JobPhase.Failed } ? Jobs.Retry(id, retry, clock.Now) : null;

    /// <summary>
    /// Returns this node's runs of a job if they decide its result. Another node's may be later.
    /// </summary>
    /// <param name="runs">This node's runs of the job, oldest first.</param>
    /// <param name="command">Of the handler, for a run of which no result is left.</param>
    public List<HandlerResult>? DecisiveRuns(EventId id, List<HandlerResult> runs, string command)
    {
        if (Find(id) is not { } job)
        {
            return HasEndedHere(id, runs) ? runs : null;
        }

        // The job will run again, or has failed last on another node.
        if (job.Phase != JobPhase.Failed || job.Node != node.Name.ToString())
        {
            return null;
        }

        JobState state = job.State;
        if (runs is [.., { IsOver: true } end] && end.Attempt >= state.RunCount)
        {
            return runs;
        }

        return [.. runs, new(command, state.RunCount, ReasonOf(state), default, state.At, [], IsOver: true)];
    }

    private bool HasEndedHere(EventId id, List<HandlerResult> runs)
    {
        if (runs is not [.., { IsOver: true } last])
        {
            return false;
        }

        // Without an end, the job was given up before release 1.18, and only this node retries it.
        return last.IsSuccess || Jobs.FindEnd(id) is null or { Outcome: JobOutcome.Expired };
    }

    private static string ReasonOf(JobState state) =>
        state.Reason.IsEmpty ? "failed" : state.Reason.ToString();
}
