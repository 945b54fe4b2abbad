using System;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Jobs.Results;

/// <summary>
/// The rules of a watch whose event may be a job (<c>docs/protocol/results.md#waiting-for-a-job</c>). It answers for
/// the members that have no part in the job, so that a wait neither asks them nor waits until they have heard of its
/// end.
/// </summary>
internal sealed class JobWatch : WatchRules
{
    // The hello of a new worker may be on its way for this long.
    private static readonly TimeSpan _helloTime = TimeSpan.FromMilliseconds(500);

    // After a worker has reported the last run of a job.
    private static readonly TimeSpan _otherHandlersTimeout = TimeSpan.FromSeconds(1);

    // For a node that does not know a job that has ended, if this node has no event for it either.
    private static readonly TimeSpan _forgottenJobTimeout = TimeSpan.FromSeconds(3);

    private readonly NodeContext _node;
    private readonly IMemberView _members;
    private readonly WorkQueueCoordinator _workQueue;
    private readonly JobTracker _jobs;
    private readonly PendingResults _watch;

    // The event was a failed job at the start. The table may not know yet that it was retried.
    private readonly bool _hasFailedBefore;

    // Only the run of the job counts.
    private bool _isForJob;

    // A worker has reported the last run of the job.
    private bool _isDecided;
    private bool _owesComparison;
    private FirstTurn? _turnOfRound;

    public JobWatch(NodeContext node, IMemberView members, WorkQueueCoordinator workQueue, PendingResults watch)
    {
        _node = node;
        _members = members;
        _workQueue = workQueue;
        _jobs = workQueue.Tracker;
        _watch = watch;
        _hasFailedBefore = _jobs.HasFailed(watch.Id);

        // That member is the only one that has had the job, so this node need not search its store.
        if (!watch.Only.IsEmpty && _jobs.FirstTurnOf(watch.Id) is { IsOver: true, Worker: { } worker }
            && worker.Name == watch.Only)
        {
            watch.SkipOwnReport();
        }

        Recognize();
    }

    // The client waits for an event that this node knows, and asks nothing else of the members.
    public override bool MayInfer => !_hasFailedBefore
        && _watch is { Follows: true, Name.IsEmpty: false, Only.IsEmpty: true, Retry: { Number: 0, Stop: null } };

    public override bool DefersComparison => _owesComparison;

    public override bool IsOpen => _watch.Follows && _workQueue.IsOpen(_watch.Id);

    // All nodes may have finished their other handlers, while the job waits for a worker.
    public override bool IsUndecided => _isForJob && !_isDecided && IsOpen;

    // Null if all members must be asked.
    private FirstTurn? Turn => MayInfer ? _jobs.FirstTurnOf(_watch.Id) : null;

    public override void OnOwnReport(EventReport report, Instant now)
    {
        // Nodes that have forgotten an old job would use up the whole wait.
        if (report.State is RunState.Unknown or RunState.JoinedLater && Fate() is not null)
        {
            _watch.UnknownUntil = Instant.Min(_watch.UnknownUntil, now + _forgottenJobTimeout);
        }

        // The result of the job is all that counts, so a member that this node has missed does not.
        _owesComparison = _watch.Target is null && Turn is not null && !_jobs.HasOtherHandlers(_watch.Name);
    }

    public override bool BeginRound()
    {
        _turnOfRound = Turn;
        if (_turnOfRound is not null || !_owesComparison)
        {
            return false;
        }

        // The job may have run on a member that this node has missed.
        _owesComparison = false;
        return true;
    }

    public override bool TryInfer(ClusterMember member, Instant now, out EventReport? report)
    {
        report = null;
        return _turnOfRound is { } turn && TryInfer(turn, member, now, out report);
    }

    public override EventReport? Review(ClusterMember member, EventReport report)
    {
        Recognize();

        // A new member may be about to fetch the job.
        if (report.State is RunState.Unknown or RunState.JoinedLater && IsOpen)
        {
            return null;
        }

        // A worker that has not yet heard of the job's end has nothing to add.
        if (report is { IsJob: true, State: RunState.Queued } && Turn is { IsOver: true } turn && turn.Worker != member)
        {
            return report with { State = RunState.Elsewhere };
        }

        return report;
    }

    // The client learns how other handlers have ended, unless they keep it waiting. A failure from before the wait may
    // have been retried.
    public override void OnNewReport(EventReport report, Instant now)
    {
        bool decidesJob = report.HasJobSucceeded || (report.DecidesJob && !_hasFailedBefore);
        if (_isForJob && decidesJob && !_isDecided)
        {
            _isDecided = true;
            _watch.End = Instant.Min(_watch.End, now + _otherHandlersTimeout);
        }
    }

    public override EventReport Present(EventReport report) => _isForJob ? report with { IsForJob = true } : report;

    public override bool AwaitsAbsent(ByteString name) =>
        OutlastsWorker(name) || (_watch.Follows && _workQueue.Leaving.AwaitsResult(_watch.Id, name));

    public override EventReport? ReportOfUnfinished(
        ByteString name, ClusterMember? member, EventReport last, Instant now)
    {
        // A member that was not asked is not silent.
        bool isAlive = member is { Status: MemberStatus.Alive };
        if (isAlive && _watch.LastOf(name) is null && Turn is { } turn
            && TryInfer(turn, member!, now, out EventReport? inferred))
        {
            return inferred;
        }

        // A live worker's own word on the job stands.
        if (isAlive && last.IsJob)
        {
            return last;
        }

        // A worker that has left cannot be asked, but has told all members why its job has failed.
        if (last.IsJob && member is { Status: MemberStatus.Left }
            && JobReports.FailureInQueue(_workQueue.Administration, _watch.Id, name) is { } result)
        {
            return last with { State = RunState.Ended, Results = [result] };
        }

        // The worker has gone, and the job still waits.
        if (OutlastsWorker(name))
        {
            return last with { State = RunState.Queued };
        }

        // A job needs no particular node.
        bool hasOtherHandlers = !last.IsJob && last.State is not (RunState.Silent or RunState.Unknown);
        return _watch.NeedsOneNode && !hasOtherHandlers ? last with { State = RunState.Elsewhere, Results = [] } : null;
    }

    // A retry is about new runs, and a request for one node about that node's runs.
    public override EventFate? Fate() => _watch is { Follows: true, Retry.Number: 0, Only.IsEmpty: true }
        ? JobFate.Of(_watch.Id, _workQueue, _members)
        : null;

    private static RunState StateOfIdleWorker(FirstTurn turn) => turn.IsOver ? RunState.Elsewhere : RunState.Queued;

    // The reports cannot be relied on for that: a node with other handlers, or without the event, names no job.
    private void Recognize()
    {
        if (_isForJob || !_watch.Only.IsEmpty)
        {
            return;
        }

        // Once the job has ended, a list of results is about all handlers, and a retry about the other ones.
        bool hasEnded = _watch is { Follows: true, Retry.Number: 0 }
            && _workQueue.Administration.FindEnd(_watch.Id) is not null;
        bool hasFailed = _watch.Follows && _jobs.HasFailed(_watch.Id);
        if (hasEnded || hasFailed || _workQueue.IsOpen(_watch.Id))
        {
            _isForJob = true;
            _watch.NeedsOneNode = true;
        }
    }

    // The job stays in its queue, so this worker or another will still run it.
    private bool OutlastsWorker(ByteString name) =>
        _watch.Only.IsEmpty && _watch.LastOf(name) is { IsJob: true } && IsOpen;

    private bool TryInfer(FirstTurn turn, ClusterMember member, Instant now, out EventReport? report)
    {
        report = null;
        if (member == turn.Worker)
        {
            return false;
        }

        // Over a broken link, the table would learn late that the member has taken the job.
        if (!turn.IsOver && (member.Relay is not null || _node.Requests.IsSilent(member.Address, now)))
        {
            return false;
        }

        // A member that has had a part says itself how that has ended.
        if (_watch.LastOf(member.Name) is { } last)
        {
            bool isIdle = last is { IsJob: true, State: RunState.Queued, Results.Count: 0 };
            report = isIdle ? last with { State = StateOfIdleWorker(turn) } : null;
            return isIdle;
        }

        // Only the member knows its tags at the time of the job.
        if (_watch.Target is { } target
            && (member.TaggedAt > _watch.Id.Time || !target.Selects(member.Name, member.Tags)))
        {
            return false;
        }

        HandlerKind role = _jobs.RoleOf(member, _watch.Name, _watch.Id.Time);
        if (role == HandlerKind.Other)
        {
            return false;
        }

        // Any node may become the first worker of a queue.
        if (role == HandlerKind.Worker || (!turn.IsOver && !_jobs.HasWorker(_watch.Name)))
        {
            report = new EventReport(StateOfIdleWorker(turn), [], member.AnnouncesStore) { IsJob = true };
            return true;
        }

        // This report is final, so it would lose the output of a new worker.
        if (turn.Worker is not null || _watch.IsEnded || now >= _watch.BegunAt + _helloTime)
        {
            report = new EventReport(RunState.NoHandler, [], member.AnnouncesStore);
        }

        return true;
    }
}
