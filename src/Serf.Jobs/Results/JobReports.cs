using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Jobs.Results;

/// <summary>What a node reports about an event that is a job. Node thread only.</summary>
internal sealed class JobReports(NodeContext node, IMemberView members, WorkQueueCoordinator workQueue) : IQueueResults
{
    private QueueAdministration Jobs => workQueue.Administration;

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

    public bool Contains(EventId id) => Find(id) is not null;

    public UserEvent? FindEvent(EventId id) => Find(id)?.Event ?? workQueue.FindHeld(id);

    public UserEvent? FindFirstAttempt(EventId id) =>
        Find(id) is { IsHeldHere: true, AttemptCount: 1 } job ? job.Event : null;

    public bool Owns(HandlerResult result, EventHandling handling) =>
        handling.JobCommands?.Exists(command => RunResults.NameOf(command) == result.Command) == true;

    public EventReport Describe(HandlerResultStore store, EventRuns entry, EventHandling handling)
    {
        EventId id = entry.Event.Id;
        bool isWaiting = handling.JobCount > 0
            ? entry.RepeatCount > 0 || Jobs.MayBeOpen(id) || handling.IsPending
            : entry.IsWaiting(handling);
        List<HandlerResult>? jobRuns = handling.JobCommands is [{ } command, ..]
            ? DecisiveRuns(id, entry.Results.FindAll(result => Owns(result, handling)), RunResults.NameOf(command))
            : null;
        if (IsOnlyJob(entry.Event, handling))
        {
            RunState job = StateOfJob(entry, isWaiting || handling.Count == 0, hasRun: jobRuns is not null);
            return new EventReport(job, jobRuns ?? [.. entry.Results]) { IsJob = true };
        }

        EventReport report = store.DescribeHandlers(entry, handling, isWaiting);
        if (jobRuns is not null)
        {
            report = report with { Results = [.. report.Results, .. jobRuns], HasRunJob = true };
        }
        else if (workQueue.FindHeld(id) is not null)
        {
            return report with { State = RunState.Taken };
        }

        if (report.State != RunState.Merged || handling.JobCount == 0)
        {
            return report;
        }

        // The job of a replaced event is waited for, and its failure stands.
        if (isWaiting)
        {
            return report with { State = RunState.Waiting };
        }

        return report.LastResults.Exists(static run => !run.IsSuccess)
            ? report with { State = RunState.Ended }
            : report;
    }

    public string? Retry(EventId id, RetryRequest retry, Instant now) =>
        Find(id) is { Phase: JobPhase.Failed } ? Jobs.Retry(id, retry, now) : null;

    public WatchRules RulesFor(PendingResults watch) => new JobWatch(node, members, workQueue, watch);

    private static string ReasonOf(JobState state) =>
        state.Reason.IsEmpty ? "failed" : state.Reason.ToString();

    /// <returns>Null unless the event is an open or failed job.</returns>
    private JobInfo? Find(EventId id) => Jobs.Find(id) is { } job && Jobs.IsQueue(job.Event.Name) ? job : null;

    private bool IsOnlyJob(UserEvent userEvent, EventHandling handling)
    {
        if (handling.JobCount != handling.Count)
        {
            return false;
        }

        // A node without any handler speaks for a job that has no worker.
        return handling.Count > 0
            || (!workQueue.Tracker.HasWorker(userEvent.Name) && Find(userEvent.Id) is { Phase: JobPhase.Waiting });
    }

    private RunState StateOfJob(EventRuns entry, bool isOpen, bool hasRun)
    {
        if (workQueue.FindHeld(entry.Event.Id) is not null || entry.RepeatCount > 0)
        {
            return RunState.Taken;
        }

        if (isOpen)
        {
            return RunState.Queued;
        }

        return hasRun ? RunState.Ended : RunState.Elsewhere;
    }

    /// <summary>
    /// Returns this node's runs of a job if they decide its result. Another node's may be later.
    /// </summary>
    /// <param name="runs">This node's runs of the job, oldest first.</param>
    /// <param name="command">Of the handler, for a run of which no result is left.</param>
    private List<HandlerResult>? DecisiveRuns(EventId id, List<HandlerResult> runs, string command)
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
}
