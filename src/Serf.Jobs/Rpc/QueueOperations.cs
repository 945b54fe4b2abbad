using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Jobs.Copies;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Jobs.Rpc;

/// <summary>
/// What clients of both ports do with queues and jobs. A change is validated, made, audited and confirmed here, and
/// the port only encodes its result.
/// </summary>
/// <param name="client">Follows the word "requested" in the audit.</param>
internal sealed class QueueOperations(IJobsHost agent, string client)
{
    // A cancel reaches a member that returns before the job's time. So a failed server need not keep an application
    // from moving tomorrow's reminders.
    private static readonly TimeSpan _returnTime = TimeSpan.FromHours(1);

    // The queues that were created for a job, and that the members have not confirmed yet.
    private readonly List<ByteString> _declaring = [];

    /// <summary>Why this node's replica may differ from the cluster's; or empty. A leaving node's is current.</summary>
    public string NotReadyReason => agent.NotReadyReason is { } reason and not RpcNames.Leaving ? reason : "";

    private string NotJoined => NotReadyReason is { Length: > 0 } reason ? RpcNames.NotJoined + reason : "";

    private IJobQueues Jobs => agent.Jobs;

    /// <returns>Null if the queue exists.</returns>
    public Refusal? FindQueue(ByteString name) => Jobs.Summarize(name, agent.Clock) is null
        ? Refuse($"there is no queue named '{name}'", isKnown: false)
        : null;

    /// <returns>Null if there is a <paramref name="job"/>, or its <paramref name="end"/>.</returns>
    public Refusal? FindJob(string text, out JobInfo? job, out JobEnd? end)
    {
        Refusal? invalid = Parse(text, out EventId id, out job);
        job = job is null ? null : Jobs.WithWaits([job], agent.Clock)[0];
        end = invalid is null && job is null && Jobs.FindEnd(id) is { } last ? JobEnd.Of(last, agent.Members()) : null;
        return invalid ?? (job is null && end is null ? Refuse($"there is no job {id}", isKnown: false) : null);
    }

    /// <param name="onRead">May run during this call.</param>
    public void ReadPayload(JobInfo job, Action<PayloadResult> onRead)
    {
        if (!job.HasLargePayload)
        {
            onRead(new(job.Event.Payload ?? []));
        }
        else if (agent.Payloads is { } payloads)
        {
            payloads.Read(job.Event, End, agent.Clock);
        }
        else
        {
            End(new(null, "this node has no event store. Ask one that has"));
        }

        void End(PayloadResult result) => onRead(
            result.Error is null ? result : new(null, $"cannot read the payload of job {job.Id}: {result.Error}"));
    }

    /// <summary>Lists delayed jobs by their time, and otherwise the oldest first.</summary>
    /// <param name="state">One that <see cref="RpcJob.PhaseOf"/> knows, or empty for all.</param>
    /// <param name="offset">The number of jobs that are left out at the beginning.</param>
    public List<JobInfo> ListJobs(
        ByteString name, string state, int countMax, EventId after = default, JobSearch? search = null, int offset = 0)
    {
        List<JobInfo> jobs = state == RpcJob.Delayed
            ? Jobs.ListDelayed(name, offset + countMax, search)
            : Jobs.List(name, RpcJob.PhaseOf(state), offset + countMax, after, search);
        return Jobs.WithWaits(jobs[Math.Min(offset, jobs.Count)..], agent.Clock);
    }

    /// <summary>Retries each job that can be retried. The result has the first refusal.</summary>
    public void Retry(IReadOnlyList<NamedJob> requests, Action<QueueResult> onCompleted)
    {
        Refusal? first = null;
        List<JobInfo> retried = [];
        foreach (NamedJob request in requests)
        {
            Refusal? refusal = Parse(request.Id, out EventId id, out JobInfo? job)
                ?? Refuse(Jobs.Retry(id, new(NextNumber(job), Signature.Read(request.Signature)), agent.Clock), id);
            first ??= refusal;
            if (refusal is null)
            {
                retried.Add(job!);
            }
        }

        if (retried.Count > 0)
        {
            HashSet<string> names = [];
            List<string> queues = retried.ConvertAll(static job => $"{job.Event.Name}").FindAll(names.Add);
            string jobs = retried is [{ } only] ? $"job {only.Id}, " : $"{retried.Count} jobs, ";
            Audit(RpcJobCommands.RetryJobs, string.Join(", ", queues), jobs);
        }

        Conclude(new(first, new(retried.Count)), onCompleted);
    }

    public void Cancel(string text, Action<QueueResult> onCompleted)
    {
        // Behind a load balancer, another node may have confirmed the job just now.
        if (EventId.TryParse(text, out EventId id) && Jobs.Find(id) is null)
        {
            Jobs.AwaitJob(id, () => CancelNow(text, onCompleted), agent.Clock);
            return;
        }

        CancelNow(text, onCompleted);
    }

    // A script may ask just after the agent has joined.
    public void Create(ByteString name, Action<QueueResult> onCompleted) =>
        Jobs.AwaitQueues(() => CreateNow(name, onCompleted), agent.Clock);

    /// <summary>
    /// Creates the queue of a job if there is none. Until a member knows that, its handler for all events would
    /// consume the job.
    /// </summary>
    /// <returns>Null, or why the job cannot be sent now.</returns>
    public string? Declare(ByteString name)
    {
        string? refusal = null;
        if (!Jobs.IsQueue(name) && !_declaring.Contains(name))
        {
            if (Jobs.HasEventHandler(name))
            {
                return $"{GoText.Quote(name.ToString())} is an event with user: handlers, and not a queue. Send it as "
                    + "an event, or give the job another name";
            }

            _declaring.Add(name);
            Create(name, result =>
            {
                _declaring.Remove(name);
                refusal = result.IsRefused ? result.Error : null;
            });
            WarnOfNoWorker(name);
        }

        return _declaring.Contains(name) ? "no room in work queue yet: it is being created" : refusal;
    }

    /// <summary>
    /// As <see cref="IClientHost.Publish"/>. Only a job can have a key, so one for a name without any handler creates
    /// the queue.
    /// </summary>
    public void Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        if (request.Key.IsEmpty)
        {
            agent.Publish(request, sent);
            return;
        }

        // The cluster may have a job with this key.
        if (NotJoined is { Length: > 0 } reason)
        {
            bool missesMembers =
                agent.MembersOfCluster().Any(static member => member.IsExpected && member.Status != MemberStatus.Alive);
            sent(default, new(EventRejectionKind.Overload, $"{reason}. {KeyedSender.Advice(missesMembers)}"));
            return;
        }

        agent.Publish(request, (receipt, rejection) =>
        {
            if (rejection?.Kind == EventRejectionKind.NoQueue)
            {
                CreateAndPublish(request, sent);
            }
            else
            {
                sent(receipt, rejection);
            }
        });
    }

    public void Delete(ByteString name, Action<QueueResult> onCompleted)
    {
        // Such a node knows no worker, and its deletion would cancel the jobs of a queue in use.
        if (NotJoined is { Length: > 0 } reason)
        {
            onCompleted(new(new(RefusalKind.NotJoined, reason), new(0)));
            return;
        }

        QueueSummary? queue = Jobs.Summarize(name, agent.Clock);
        int delayedCount = queue?.DelayedCount ?? 0;
        int count = queue is null ? 0 : int.CreateSaturating(
            (long)queue.WaitingCount + delayedCount + queue.RunningCount + queue.FailedCount);
        HashSet<string> nodes = [];
        List<string> running = Jobs.List(name, JobPhase.Running, Limits.RpcJobCountMax)
            .ConvertAll(static job => job.Node)
            .FindAll(nodes.Add);
        if (Refuse(Jobs.Delete(name, agent.Clock), isKnown: queue is not null) is { } refusal)
        {
            onCompleted(new(refusal, new(0)));
            return;
        }

        Audit(RpcJobCommands.DeleteQueue, name.ToString(), count > 0 ? $"jobs cancelled: {count}, " : "");
        QueueChange change = new(count, string.Join(", ", running)) { DelayedCount = delayedCount };
        Conclude(new(null, change), onCompleted, RemovalScope.Jobs);
    }

    /// <returns>Null if <see cref="Clear"/> takes this state.</returns>
    public static string? ErrorOfClearing(string state) =>
        state.Length == 0 || RpcJob.PhaseOf(state) == JobPhase.Waiting ? null : "state must be waiting or delayed";

    /// <summary>Cancels the waiting and delayed jobs of a queue. Its workers, and all other jobs, stay.</summary>
    /// <param name="state">Only the jobs in this one of the two states; empty for both.</param>
    public void Clear(ByteString name, string state, Action<QueueResult> onCompleted)
    {
        if (ErrorOfClearing(state) is { } mistake)
        {
            onCompleted(new(new(RefusalKind.Conflict, mistake), new(0)));
            return;
        }

        if (CheckClear(name, JobPhase.Waiting) is { } refusal)
        {
            onCompleted(new(refusal, new(0)));
            return;
        }

        Jobs.AwaitAllJobs(CancelAll, agent.Clock);

        void CancelAll(string? missing)
        {
            List<EventId> waiting = state == RpcJob.Delayed ? [] : Jobs.ListWaiting(name);
            List<EventId> delayed = state == JobPhase.Waiting.Label() ? [] : Jobs.ListDelayedIds(name);
            BacklogCancellation backlog = new(agent, [.. waiting, .. delayed], JobPhase.Waiting, missing);
            backlog.Run(() => ConcludeClear(RpcJobCommands.ClearQueue, name, backlog, onCompleted));
        }
    }

    /// <param name="only">
    /// Leaves out the jobs that are not among these; null for none. A job with a <see cref="JobState.Turn"/> counts
    /// only while it has that turn, and so not after a retry.
    /// </param>
    public List<EventId> FailedIds(ByteString name, Dictionary<EventId, uint?>? only) => Jobs
        .List(name, JobPhase.Failed, int.MaxValue)
        .FindAll(job => only is null
            || (only.TryGetValue(job.Id, out uint? turn) && (turn is null || turn == job.State.Turn)))
        .ConvertAll(static job => job.Id);

    /// <summary>Cancels the jobs of a queue that have failed by now. All others stay.</summary>
    /// <inheritdoc cref="FailedIds" path="/param"/>
    public void ClearFailed(ByteString name, Action<QueueResult> onCompleted, Dictionary<EventId, uint?>? only = null)
    {
        if (CheckClear(name, JobPhase.Failed) is { } refusal)
        {
            onCompleted(new(refusal, new(0)));
            return;
        }

        BacklogCancellation backlog = new(agent, FailedIds(name, only), JobPhase.Failed, missing: null);
        backlog.Run(() => ConcludeClear(RpcJobCommands.ClearFailedJobs, name, backlog, onCompleted));
    }

    /// <summary>Concerns only this node, so it is complete even before the node has joined.</summary>
    public void SetDraining(bool isDraining, Action<QueueResult> onCompleted)
    {
        if (Jobs.IsDraining != isDraining)
        {
            Jobs.SetDraining(isDraining, agent.Clock);
            Audit(isDraining ? RpcJobCommands.Drain : RpcJobCommands.Resume, "", "");
        }

        Jobs.Confirm(missing => onCompleted(new(null, new(0, Unconfirmed: missing ?? ""))), agent.Clock);
    }

    /// <summary>Whether a list lacks events without a handler, of which an agent lists only the newest.</summary>
    public bool HasUnlisted(ByteString name, string state, int listedCount) =>
        (string.IsNullOrEmpty(state) || state == JobPhase.Waiting.Label())
        && Jobs.Summarize(name, agent.Clock) is { IsQueue: false } queue && queue.WaitingCount > listedCount;

    private void CreateNow(ByteString name, Action<QueueResult> onCompleted)
    {
        Refusal? refusal = Refuse(Jobs.Create(name, agent.Clock), isKnown: true);
        if (refusal is null)
        {
            Audit(RpcJobCommands.CreateQueue, name.ToString(), "");
        }

        Conclude(new(refusal, new(0)), onCompleted);
    }

    private void CancelNow(string text, Action<QueueResult> onCompleted)
    {
        Refusal? refusal = Parse(text, out EventId id, out JobInfo? job) ?? Refuse(Jobs.Cancel(id, agent.Clock), id);

        // Without a job, the client repeats a request that was not confirmed.
        QueueChange change = new(0);
        if (refusal is null && job is not null)
        {
            change = new(1, job.Phase == JobPhase.Running ? job.Node : "");
            Audit(RpcJobCommands.CancelJob, job.Event.Name.ToString(), $"job {id}, ");
        }

        Conclude(new(refusal, change), onCompleted, ScopeOfCancel(job));
    }

    /// <param name="job">Null if the request is a repeat.</param>
    private RemovalScope ScopeOfCancel(JobInfo? job)
    {
        if (job is { Phase: JobPhase.Failed })
        {
            return RemovalScope.None;
        }

        if (job is { IsDelayed: true } && job.DueAt - agent.WallTime > _returnTime.TotalMilliseconds)
        {
            return RemovalScope.None;
        }

        return RemovalScope.Jobs;
    }

    private Refusal? CheckClear(ByteString name, JobPhase phase)
    {
        // Such a node knows neither all jobs nor which of them are running.
        if (NotJoined is { Length: > 0 } reason)
        {
            return new(RefusalKind.NotJoined, reason);
        }

        if (FindQueue(name) is { } unknown)
        {
            return unknown;
        }

        if (!Jobs.IsQueue(name))
        {
            return new(
                RefusalKind.Conflict,
                $"'{name}' is not a queue yet. To drop the events that wait for a worker, use 'serf queue -delete'");
        }

        if (phase == JobPhase.Waiting && Jobs.HasWaitingEvents(name))
        {
            return new(RefusalKind.Conflict, $"the earlier events of '{name}' are still becoming jobs; try again");
        }

        return null;
    }

    private void ConcludeClear(
        RpcCommand command, ByteString name, BacklogCancellation backlog, Action<QueueResult> onCompleted)
    {
        QueueSummary? queue = Jobs.Summarize(name, agent.Clock);
        QueueChange change = new(backlog.CancelledCount, Unconfirmed: backlog.Missing ?? "")
        {
            DelayedCount = backlog.DelayedCount,
            KeptRunningCount = queue?.RunningCount ?? 0,
            KeptFailedCount = queue?.FailedCount ?? 0,
            KeptDelayedCount = queue?.DelayedCount ?? 0,
        };
        QueueResult result = new(Refuse(backlog.Error, isKnown: true), change);
        if (!result.IsRefused)
        {
            Audit(command, name.ToString(), $"jobs cancelled: {change.Count}, ");
        }

        Conclude(result, OnConfirmed, command == RpcJobCommands.ClearQueue ? RemovalScope.Backlog : RemovalScope.None);

        // A worker may have taken jobs that still waited by this node's table. A cancel does not stop them.
        void OnConfirmed(QueueResult confirmed)
        {
            int lateCount = backlog.CountTakenLate();
            QueueChange corrected = confirmed.Change with
            {
                Count = change.Count - lateCount,
                KeptRunningCount = change.KeptRunningCount + lateCount,
            };
            onCompleted(confirmed with { Change = corrected });
        }
    }

    // No handler can consume the job, so a member that does not confirm the queue is no obstacle.
    private void CreateAndPublish(EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        ByteString name = new UserEvent(0, request.Name, null, coalesce: false).Name;
        Create(name, result =>
        {
            if (!result.IsRefused)
            {
                string? warning = WarnOfNoWorker(name);
                agent.Publish(request, (receipt, rejection) =>
                    sent(receipt with { Warning = SendWarning.Join(warning, receipt.Warning) }, rejection));
            }
            else if (result.Error!.StartsWith(QueueAdministration.Uninformed, StringComparison.Ordinal))
            {
                sent(default, new(EventRejectionKind.Overload, result.Error!));
            }
            else
            {
                sent(default, JobRejections.OfKey(result.Error!));
            }
        });
    }

    /// <returns>The warning for the job's sender; null if the queue has a worker.</returns>
    private string? WarnOfNoWorker(ByteString name)
    {
        if (Jobs.Summarize(name, agent.Clock) is not { IsQueue: true, Workers.Count: 0 })
        {
            return null;
        }

        List<string> others = Jobs.ServedNames(agent.Clock);
        string text = $"{GoText.Quote(name.ToString())}, which has no worker yet"
            + (NearestName.Of(name.ToString(), others) is { } near ? $"; did you mean {GoText.Quote(near)}?" : "");
        agent.Log.Write(LogLevel.Warn, "agent: A job has created the queue " + text);
        return SendWarning.NewQueue + text;
    }

    // A repeated number would have no effect, and no error either.
    private ulong NextNumber(JobInfo? job)
    {
        ulong number = (ulong)Math.Max(agent.WallTime, 1);
        return number == job?.State.Retry.Number ? number + 1 : number;
    }

    private Refusal? Parse(string text, out EventId id, out JobInfo? job)
    {
        bool isValid = EventId.TryParse(text, out id);
        job = isValid ? Jobs.Find(id) : null;
        return isValid ? null : new(RefusalKind.InvalidId, $"invalid job ID: '{text}'");
    }

    private Refusal? Refuse(string? error, EventId id) =>
        error is null ? null : Refuse(error, isKnown: Jobs.Find(id) is not null || Jobs.FindEnd(id) is not null);

    /// <param name="isKnown">This node knows the job or the queue.</param>
    /// <returns>Null if the error is null.</returns>
    private Refusal? Refuse(string? error, bool isKnown) => (error, NotJoined) switch
    {
        (null, _) => null,
        (_, "") => new(isKnown ? RefusalKind.Conflict : RefusalKind.Unknown, error),
        (_, { } reason) => new(isKnown ? RefusalKind.Conflict : RefusalKind.NotJoined, $"{error}; {reason}"),
    };

    private void Audit(RpcCommand command, string name, string detail) =>
        agent.Audit(command.Name.ToString(), name, $"{detail}requested {client}");

    /// <summary>Ends a change of the whole cluster's table, when the disk and the live members have it.</summary>
    /// <param name="removal">Null unless it cancels jobs. The result then names the members that are down.</param>
    private void Conclude(QueueResult result, Action<QueueResult> onCompleted, RemovalScope? removal = null)
    {
        if (result.IsRefused)
        {
            onCompleted(result);
            return;
        }

        // A node that has not joined has no member to wait for.
        string unconfirmed = NotJoined is { Length: > 0 } reason ? reason : result.Change.Unconfirmed;
        Jobs.Confirm(
            missing => onCompleted(result with
            {
                Change = result.Change with
                {
                    Unconfirmed = missing ?? unconfirmed,
                    FailedMembers = removal is null ? null : Unreached(),
                },
            }),
            agent.Clock,
            removal ?? RemovalScope.None);
    }

    // The queue knows which failed members take part in it, but none that it has not met since the start.
    private List<ByteString> Unreached()
    {
        List<ByteString> failed = Jobs.FailedMembers;
        IEnumerable<MemberInfo> others = agent.MembersOfCluster().Where(member => member.IsExpected
            && (member.Status != MemberStatus.Failed || member.Versions == default) && !failed.Contains(member.Name));
        return [.. failed, .. others.Select(static member => member.Name)];
    }
}
