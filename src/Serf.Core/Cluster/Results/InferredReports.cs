using System;
using Serf.Cluster.Members;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// Answers for the members that have no part in a job, so that a wait neither asks them nor waits until they have
/// heard of its end (<c>docs/protocol/results.md#waiting-for-a-job</c>).
/// </summary>
internal sealed class InferredReports(NodeContext node, JobTracker jobs)
{
    // The hello of a new worker may be on its way for this long.
    private static readonly TimeSpan _helloTime = TimeSpan.FromMilliseconds(500);

    /// <returns>Null if all members must be asked.</returns>
    public FirstTurn? TurnOf(PendingResults pending) => pending.MayInfer ? jobs.FirstTurnOf(pending.Id) : null;

    /// <summary>The job has ended, and this member is the only one that has had it.</summary>
    public bool HasEndedOn(EventId id, ByteString member) =>
        jobs.FirstTurnOf(id) is { IsOver: true, Worker: { } worker } && worker.Name == member;

    /// <summary>The result of the job is all that counts, so a member that this node has missed does not.</summary>
    public bool NeedsOnlyWorker(PendingResults pending) =>
        pending.Target is null && TurnOf(pending) is not null && !jobs.HasOtherHandlers(pending.Name);

    /// <summary>A worker that has not yet heard of the job's end has nothing to add.</summary>
    public EventReport Update(PendingResults pending, ClusterMember member, EventReport report)
    {
        if (report is { IsJob: true, State: RunState.Queued }
            && TurnOf(pending) is { IsOver: true } turn && turn.Worker != member)
        {
            return report with { State = RunState.Elsewhere };
        }

        return report;
    }

    /// <param name="report">What the member would answer; null if it is too early to tell.</param>
    /// <returns>False if the member must be asked.</returns>
    public bool TryInfer(
        PendingResults pending, FirstTurn turn, ClusterMember member, Instant now, out EventReport? report)
    {
        report = null;
        if (member == turn.Worker)
        {
            return false;
        }

        // Over a broken link, the table would learn late that the member has taken the job.
        if (!turn.IsOver && (member.Relay is not null || node.Requests.IsSilent(member.Address, now)))
        {
            return false;
        }

        // A member that has had a part says itself how that has ended.
        if (pending.LastOf(member.Name) is { } last)
        {
            bool isIdle = last is { IsJob: true, State: RunState.Queued, Results.Count: 0 };
            report = isIdle ? last with { State = StateOfIdleWorker(turn) } : null;
            return isIdle;
        }

        // Only the member knows its tags at the time of the job.
        if (pending.Target is { } target
            && (member.TaggedAt > pending.Id.Time || !target.Selects(member.Name, member.Tags)))
        {
            return false;
        }

        HandlerKind role = jobs.RoleOf(member, pending.Name, pending.Id.Time);
        if (role == HandlerKind.Other)
        {
            return false;
        }

        // Any node may become the first worker of a queue.
        if (role == HandlerKind.Worker || (!turn.IsOver && !jobs.HasWorker(pending.Name)))
        {
            report = new EventReport(StateOfIdleWorker(turn), [], member.AnnouncesStore) { IsJob = true };
            return true;
        }

        // This report is final, so it would lose the output of a new worker.
        if (turn.Worker is not null || pending.IsEnded || now >= pending.BegunAt + _helloTime)
        {
            report = new EventReport(RunState.NoHandler, [], member.AnnouncesStore);
        }

        return true;
    }

    private static RunState StateOfIdleWorker(FirstTurn turn) => turn.IsOver ? RunState.Elsewhere : RunState.Queued;
}
