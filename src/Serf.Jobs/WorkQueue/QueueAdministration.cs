using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <inheritdoc cref="IJobQueues"/>
/// <param name="scanner">Null without an event store.</param>
/// <param name="unhandled">Null without an event store.</param>
internal sealed class QueueAdministration(
    NodeContext node, UserEventState eventState, QueuePeers peers, JobTable table, JobClassifier classifier,
    JobUpdater updater, JobAttempts attempts, WorkerRegistry registry, MinorityGuard guard, LeaseRequester requester,
    JobUpdateReplicator replicator, EventWithdrawals withdrawals, JobScanner? scanner,
    UnhandledEvents? unhandled, JobObstacles obstacles, ArrivalWaits arrivals, CutOffMembers cutOff)
    : NodePart(node), IJobQueues
{
    /// <summary>The one error of <see cref="Create"/> that passes by itself.</summary>
    public const string Uninformed = "this node has not heard from its cluster yet";

    private const int UnconfirmedCountMax = 256;

    // For a member that confirms nothing at all in this time.
    private static readonly TimeSpan _confirmTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _confirmInterval = TimeSpan.FromMilliseconds(5);

    private readonly List<Confirmation> _confirmations = [];

    // The queues and jobs whose removal was reported as unconfirmed, oldest first. A client will try again.
    private readonly List<string> _unconfirmed = [];

    // What the last change has removed, until its confirmation begins.
    private string? _removed;
    private bool _hasChangedQueue;

    public bool IsDraining => (registry.Traits & HelloTraits.Draining) != 0;

    public int HeldCount => attempts.AwaitedCount;

    /// <inheritdoc cref="JobTable.VisitCount"/>
    public long VisitCount => table.VisitCount;

    public bool ReliesOnOtherStores => table.Journal is null && registry.HasLiveStore;

    public bool HasSuccessor => peers.Others.Exists(static peer => peer.Member.AnnouncesStore);

    public List<ByteString> FailedMembers => peers.All
        .FindAll(static peer => peer.Member is
        {
            Status: MemberStatus.Failed, IsErased: false, SharesWork: true, LacksStore: false,
        })
        .ConvertAll(static peer => peer.Member.Name);

    /// <inheritdoc cref="IQueueDirectory.HasFinishedJobs"/>
    public bool HasFinishedJobs => table.Completions.Count > 0;

    /// <inheritdoc cref="IQueueDirectory.FindFinishedJobs"/>
    public FinishedJobs FindFinishedJobs(List<OldFile> files) => new TombstoneSnapshot(files, table, registry);

    /// <inheritdoc cref="IQueueDirectory.QueueHashes"/>
    public IEnumerable<uint> QueueHashes() =>
        table.Queues.Where(static queue => queue.Epoch > 0).Select(static queue => queue.Hash);

    /// <inheritdoc cref="IQueueDirectory.HasEventHandlerForAny"/>
    public bool HasEventHandlerForAny(HashSet<uint> hashes) => registry.HandlesAny(hashes);

    public string PauseOf(Instant now)
    {
        if (peers.OldMemberObstacle is { } obstacle)
        {
            return obstacle;
        }

        guard.TakesFrom(now);
        return table.Queues.Exists(static queue => queue.HasOwnHandler) ? guard.Pause : "";
    }

    public List<QueueSummary> Summarize(Instant now)
    {
        unhandled?.Refresh(now);
        JobHello own = OwnHello(now);
        List<QueueSummary> all = table.Queues.FindAll(IsShown).ConvertAll(queue => Summarize(queue, own, now));
        all.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        return all;
    }

    public QueueSummary? Summarize(ByteString name, Instant now)
    {
        if (table.Find(name) is not { } queue)
        {
            return null;
        }

        unhandled?.Refresh(queue, now);
        return IsShown(queue) ? Summarize(queue, OwnHello(now), now) : null;
    }

    public List<string> ServedNames(Instant now) =>
    [
        .. peers.Others.Select(static peer => peer.Hello).OfType<JobHello>().Append(OwnHello(now))
            .SelectMany(static hello => hello.Queues).Select(static worker => worker.Queue.Name.ToString())
            .Distinct().Order(StringComparer.Ordinal),
    ];

    public int CountOpen(ByteString name) => table.Find(name) is { } queue ? OpenCountOf(queue) : 0;

    public bool IsQueue(ByteString name) =>
        table.Find(name) is { IsDeclared: true } or { HasOwnHandler: true };

    public bool HasEventHandler(ByteString name) => registry.IsHandledByName(name);

    public List<JobInfo> List(
        ByteString name, JobPhase? phase, int countMax, EventId after = default, JobSearch? search = null)
    {
        List<Job> jobs = [];
        List<JobInfo> all = [];
        foreach (JobQueue queue in table.Queues.FindAll(
            one => name.IsEmpty ? IsQueue(one.Name) : one.Name == name))
        {
            if (phase != JobPhase.Failed)
            {
                Collect(phase == JobPhase.Running ? queue.Running : queue.Open);
            }

            if (phase is null)
            {
                Collect(queue.Delayed.ById);
            }

            if (phase is null or JobPhase.Failed)
            {
                Collect(queue.Failed);
            }

            if (phase is null or JobPhase.Waiting)
            {
                all.AddRange(unhandled?.List(queue)
                    .Where(info => EventId.Compare(info.Id, after) > 0 && search?.Matches(info) != false) ?? []);
            }
        }

        jobs.Sort(Job.ById);
        all.AddRange(jobs.Take(countMax).Select(Describe));
        all.Sort(static (left, right) => EventId.Compare(left.Id, right.Id));
        return all[..Math.Min(all.Count, countMax)];

        void Collect(JobSet set)
        {
            int start = jobs.Count;
            foreach (Job job in set.Between(after.Time, ulong.MaxValue))
            {
                if (jobs.Count - start >= countMax)
                {
                    break;
                }

                if (EventId.Compare(job.Id, after) > 0 && (phase is null || peers.PhaseOf(job) == phase)
                    && search?.Matches(job) != false)
                {
                    jobs.Add(job);
                }
            }
        }
    }

    public List<JobInfo> ListDelayed(ByteString name, int countMax, JobSearch? search = null) =>
    [
        .. table.Queues.Where(queue => name.IsEmpty || queue.Name == name)
            .SelectMany(queue => queue.Delayed.ByTime.Where(job => search?.Matches(job) != false).Take(countMax))
            .OrderBy(static job => job.NextRunAt).Take(countMax).Select(Describe),
    ];

    public List<EventId> ListDelayedIds(ByteString name) =>
        [.. table.Find(name)?.Delayed.ById.Select(static job => job.Id) ?? []];

    public List<JobInfo> WithWaits(List<JobInfo> jobs, Instant now)
    {
        Dictionary<JobQueue, JobWaits> byQueue = [];
        return jobs.ConvertAll(info =>
        {
            if (table.Find(info.Id) is not { } job)
            {
                return info;
            }

            if (job.Queue.Delayed.Contains(job))
            {
                return job.State.HasBackoff ? info : info with { WaitsFor = JobDelays.WaitOf(job, Node, now) };
            }

            if (!byQueue.TryGetValue(job.Queue, out JobWaits? waits))
            {
                waits = WaitsOf(job.Queue, WorkersOf(job.Queue, OwnHello(now)), now);
                byQueue.Add(job.Queue, waits);
            }

            return info with { WaitsFor = WaitOf(job, waits) };
        });
    }

    public List<EventId> ListWaiting(ByteString name)
    {
        if (table.Find(name) is not { } queue)
        {
            return [];
        }

        IEnumerable<Job> jobs = queue.Open.Where(job => peers.PhaseOf(job) == JobPhase.Waiting);
        IEnumerable<JobInfo> events = unhandled?.List(queue) ?? [];
        return [.. jobs.Select(static job => job.Id), .. events.Select(static job => job.Id)];
    }

    public bool HasWaitingEvents(ByteString name) => table.Find(name) is { } queue && WaitingOf(queue) > 0;

    public JobInfo? Find(EventId id) => table.Find(id) is { } job ? Describe(job) : unhandled?.Find(id);

    public JobCompletion? FindEnd(EventId id) => table.Completions.Find(id);

    public bool WasTakenLate(EventId id) => table.Completions.WasTakenLate(id);

    public void AwaitAllJobs(Action<string?> onCompleted, Instant now)
    {
        // A member that is missing now may return too late for the comparison, and in time for the confirmation.
        string? doubt = cutOff.DoubtOf(RemovalScope.Backlog, now);

        // The replies have the sums of the members' tables, so only those that differ are fetched.
        registry.OnChanged(now, isForced: true);
        arrivals.AwaitAllJobs(missing => onCompleted(doubt ?? missing), now);
    }

    public void AwaitJob(EventId id, Action onCompleted, Instant now) => arrivals.AwaitJob(id, onCompleted, now);

    // Without any event store, no timer of the work queue runs, and the wait would never end.
    public void AwaitQueues(Action onCompleted, Instant now) =>
        arrivals.AwaitCatchUp(_ => table.Journal is null || classifier.IsInformed, onCompleted, now);

    public bool MayBeOpen(EventId id)
    {
        if (table.Find(id) is { } job)
        {
            return job.State.Phase != JobPhase.Failed;
        }

        // A scan may still find it in the event store.
        return scanner is { IsScanning: true } && !table.Completions.Contains(id);
    }

    public string? Retry(EventId id, RetryRequest retry, Instant now)
    {
        if (table.Find(id) is not { } job)
        {
            return Absence(id);
        }

        JobState last = job.State;
        if (last.Retry.Number == retry.Number)
        {
            return null;
        }

        if (job.Queue.Delayed.Contains(job) && !last.HasBackoff)
        {
            return $"job {id} has not failed: it is delayed";
        }

        // A long pause need not be waited out once the cause is mended.
        bool needsRenewal = last.Phase == JobPhase.Waiting && obstacles.HasExpiredSignature(job);
        if (last.Phase != JobPhase.Failed && !needsRenewal && !last.HasBackoff)
        {
            return $"job {id} has not failed: it is {peers.PhaseOf(job).Label()}";
        }

        if (obstacles.OfRetry(job, retry) is { } obstacle)
        {
            return obstacle;
        }

        // The operator has probably repaired something.
        job.Queue.Backoff.Reset();
        updater.Publish(
            job,
            last with
            {
                Turn = last.Turn + 1,
                Phase = JobPhase.Waiting,
                At = Node.WallTime,
                FailureCount = 0,
                CrashCount = 0,
                DelaySeconds = 0,
                BackoffSeconds = 0,
                Retry = retry,
            },
            now);
        return null;
    }

    public string? RefusalOfRetry(EventId id) =>
        table.Find(id) is { State: { Phase: JobPhase.Failed } or { HasBackoff: true } } job
            ? obstacles.OfRetry(job, new RetryRequest(job.State.Retry.Number + 1, null))
            : null;

    public string? Cancel(EventId id, Instant now)
    {
        // Such a worker is not told, and would run the job all the same.
        if (peers.OldMemberObstacle is { } obstacle && Find(id) is not null)
        {
            return $"no job can be cancelled {obstacle}";
        }

        string subject = $"job {id}";
        if (Find(id) is not null)
        {
            Skip(id, now);
        }
        else if (!_unconfirmed.Contains(subject))
        {
            return Absence(id);
        }

        _removed = subject;
        return null;
    }

    public string? Create(ByteString name, Instant now)
    {
        if (table.Journal is null
            && !peers.Others.Exists(static peer => peer.Hello?.Has(HelloTraits.HasStore) == true))
        {
            return "no live member has an event store";
        }

        if (!classifier.IsInformed)
        {
            return Uninformed;
        }

        if (name.IsEmpty || name.Length > (Node.Options.UserEventSizeMax ?? Limits.OriginalEventSizeMax)
            || table.QueueOf(name) is not { } queue)
        {
            return "the name is empty or too long, or there are too many queues";
        }

        classifier.SetEpoch(queue, queue.Epoch | 1, now);
        registry.Announce(queue, now);
        _hasChangedQueue = true;
        return null;
    }

    public string? Delete(ByteString name, Instant now)
    {
        string subject = $"queue {name}";
        if (table.Find(name) is not { } queue || !(IsShown(queue) || _unconfirmed.Contains(subject)))
        {
            return $"there is no queue named '{name}'";
        }

        if (WorkersOf(queue, OwnHello(now)) is [{ } worker, ..])
        {
            string state = queue.Delayed.Count > 0 ? " -state=waiting" : "";
            return $"queue '{name}' has a worker: remove the one: handler from {worker.Node} first. To cancel "
                + $"only its waiting jobs, use 'serf queue -clear{state}'";
        }

        if (peers.OldMemberObstacle is { } obstacle)
        {
            return $"no queue can be deleted {obstacle}";
        }

        // Without the queue, this node would not fetch that member's jobs, and so no repeat could cancel them.
        if (cutOff.DoubtOf(RemovalScope.Jobs, now) is { } doubt)
        {
            return $"queue '{name}' is not deleted: {doubt}";
        }

        // Events up to this time count as handled.
        ulong newest = queue.IsDeclared ? 0 : Math.Max(eventState.Clock.Time, 1) - 1;
        List(name, phase: null, int.MaxValue).ForEach(job => Skip(job.Id, now));
        withdrawals.WithdrawAll(queue, now);
        classifier.SetEpoch(queue, queue.Epoch + (queue.Epoch % 2), now);
        table.RecordHandled(queue, newest);
        registry.Announce(queue, now);
        _hasChangedQueue = true;
        _removed = subject;
        return null;
    }

    public void SetDraining(bool isDraining, Instant now)
    {
        registry.Traits &= ~HelloTraits.Draining;
        if (isDraining)
        {
            registry.Traits |= HelloTraits.Draining;
        }

        registry.OnChanged(now);
        requester.OnTraitsChanged(now);
    }

    public void Confirm(Action<string?> onCompleted, Instant now, RemovalScope scope = RemovalScope.None)
    {
        Confirmation call = new(onCompleted, replicator.End, _hasChangedQueue, _removed, scope, Until: default);
        _hasChangedQueue = false;
        _removed = null;
        if (table.Journal is { } journal)
        {
            journal.Sync(Await);
        }
        else
        {
            Await(now);
        }

        void Await(Instant at)
        {
            _confirmations.Add(call with { Until = at + _confirmTimeout });
            DueAt = at;
        }
    }

    public override void Advance(Instant now)
    {
        foreach (Confirmation call in _confirmations.ToArray())
        {
            // A long list of updates takes its time, as long as the members keep confirming.
            List<QueuePeer> behind = replicator.Lacking(call.UpdateEnd);
            bool isUnderWay = behind.Exists(peer => !peer.IsUnresponsive(now));
            behind.AddRange(registry.Uninformed().FindAll(peer => call.NeedsHello && !behind.Contains(peer)));
            behind.RemoveAll(static peer => peer.StoppedAt != Instant.Never);
            bool hasTimedOut = call.Until <= now && !isUnderWay;
            if (behind.Count == 0 || hasTimedOut)
            {
                _confirmations.Remove(call);
                string more = behind.Count > 1 ? $" and {behind.Count - 1} more" : "";
                string? error = behind.Count == 0
                    ? table.Journal?.Error ?? cutOff.DoubtOf(call.Scope, now)
                    : $"{behind[0].Member.Name}{more} did not confirm it";
                RecordOutcome(call.Removed, isConfirmed: error is null);
                Node.Later(_ => call.OnCompleted(error));
            }
        }

        DueAt = _confirmations.Count == 0 ? Instant.Never : now + _confirmInterval;
    }

    public override void Verify()
    {
        Invariant.Holds(_unconfirmed.Count <= UnconfirmedCountMax);
        Invariant.Holds(_confirmations.Count == 0 || DueAt != Instant.Never, "a client will get its answer");
    }

    private bool IsShown(JobQueue queue) => !queue.IsUnhandled || queue.Size > 0 || WaitingOf(queue) > 0;

    private int WaitingOf(JobQueue queue) => queue.Waiting?.CountAt(Node.WallTime) ?? 0;

    // While waiting events become jobs, the same jobs arrive from the members.
    private int OpenCountOf(JobQueue queue) =>
        queue.IsDeclared ? Math.Max(queue.Open.Count, WaitingOf(queue)) : queue.Open.Count + WaitingOf(queue);

    private void Skip(EventId id, Instant now) =>
        updater.Publish(new JobCompletion(id, JobOutcome.Skipped, peers.Self.Hash, Node.WallTime), now);

    private void RecordOutcome(string? removed, bool isConfirmed)
    {
        _unconfirmed.RemoveAll(subject => subject == removed);
        if (removed is not null && !isConfirmed)
        {
            if (_unconfirmed.Count >= UnconfirmedCountMax)
            {
                _unconfirmed.RemoveAt(0);
            }

            _unconfirmed.Add(removed);
        }
    }

    private string Absence(EventId id) =>
        table.Completions.Contains(id) ? $"job {id} has ended already" : $"there is no job {id}";

    private JobInfo Describe(Job job)
    {
        uint hash = job.State.Node;
        string name = hash == 0 ? "" : peers.Find(hash)?.Member.Name.ToString() ?? $"{hash:x8}";
        JobPhase phase = peers.PhaseOf(job);
        JobState state = job.State;
        bool isDelayed = job.Queue.Delayed.Contains(job);
        if (phase == JobPhase.Waiting && !isDelayed && obstacles.OfWaiting(job) is { } obstacle)
        {
            state = state with { Reason = ByteString.FromText(FailureText.WithEarlier(obstacle, $"{state.Reason}")) };
        }

        return new JobInfo(job.Id, job.Event, job.AcceptedAt, phase, name, state)
        {
            IsDelayed = isDelayed,
            DueAt = job.NextRunAt,
            IsHeldHere = job.Holder is not null,
            KeptUntil = job.Queue.IsUnhandled ? unhandled?.EndOf(job.Event, job.AcceptedAt) ?? 0 : 0,
        };
    }

    // It lists all queues, so a view builds it once.
    private JobHello OwnHello(Instant now) => registry.HelloFor(peers.Self, HelloTraits.None, now);

    private QueueSummary Summarize(JobQueue queue, JobHello own, Instant now)
    {
        int runningCount = queue.Running.Count(job => peers.PhaseOf(job) == JobPhase.Running);
        Job? oldest = queue.Open.FirstOrDefault(job => peers.PhaseOf(job) == JobPhase.Waiting);
        List<WorkerSummary> workers = WorkersOf(queue, own);
        return new QueueSummary(
            queue.Name,
            IsQueue(queue.Name),
            OpenCountOf(queue) - runningCount,
            runningCount,
            queue.Failed.Count,
            OldestAtOf(queue),
            queue.Rate.Total,
            queue.Rate.InLastMinute(now),
            workers)
        {
            WaitReason = oldest is null ? "" : obstacles.OfWaiting(oldest) ?? "",
            RetryingCount = queue.RetryingCount - queue.Delayed.Retries.Count,
            CountedSeconds = queue.Rate.CountedSeconds(now),
            Size = queue.Size,
            DelayedSize = queue.Delayed.Size,
            Room = registry.SendingRoom,
            DelayedCount = queue.Delayed.Count,
            PausedCount = queue.Delayed.Retries.Count,
            NextDueAt = queue.Delayed.NextRunAt,
            WaitsFor = (oldest ?? queue.Open.Min) is { } first ? WaitOf(first, WaitsOf(queue, workers, now)) : "",
        };
    }

    private JobWaits WaitsOf(JobQueue queue, List<WorkerSummary> workers, Instant now) =>
        new(queue, workers, peers, attempts.Unsigned, Node.WallTime, now);

    // Waiting does not end an obstacle.
    private string WaitOf(Job job, JobWaits waits) => peers.PhaseOf(job) switch
    {
        JobPhase.Running => waits.OfRunning(job),
        JobPhase.Waiting when obstacles.OfWaiting(job) is null => waits.OfWaiting(job),
        _ => "",
    };

    private long OldestAtOf(JobQueue queue)
    {
        if (queue.Waiting?.Copies.FirstOrDefault() is { } copy)
        {
            return copy.AcceptedAt;
        }

        if (queue.Waiting?.CurrentAt(Node.WallTime).FirstOrDefault() is { } range)
        {
            return range.FirstAt;
        }

        if (JobQueue.LongestOpen(queue.Open.Where(job => peers.PhaseOf(job) == JobPhase.Waiting)) is { } longest)
        {
            return longest.AgesFrom;
        }

        return List(queue.Name, JobPhase.Waiting, 1) is [{ } oldest] ? oldest.SentAt : 0;
    }

    private List<WorkerSummary> WorkersOf(JobQueue queue, JobHello own)
    {
        List<WorkerSummary> workers = [];
        foreach (QueuePeer peer in peers.Alive)
        {
            JobHello? hello = peer == peers.Self ? own : peer.Hello;
            if (hello?.Find(queue.Name) is { } entry)
            {
                workers.Add(new WorkerSummary(
                    peer.Member.Name,
                    queue.Running.Count(job => job.State.Node == peer.Hash),
                    hello.Has(HelloTraits.Draining | HelloTraits.Stopping),
                    entry.IsBackingOff,
                    entry.IsSilent)
                {
                    Trouble = entry.Trouble,
                    Failure = entry.Failure,
                });
            }
        }

        return workers;
    }

    private sealed record Confirmation(
        Action<string?> OnCompleted, long UpdateEnd, bool NeedsHello, string? Removed, RemovalScope Scope,
        Instant Until);
}
