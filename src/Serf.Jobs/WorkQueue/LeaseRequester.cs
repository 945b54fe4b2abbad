using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Delivery;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Gets jobs for the free handlers of this node (<c>docs/protocol/queue.md</c>). It asks the sender of a
/// job. If the sender does not give the job out, it claims the job from all members.
/// </summary>
/// <param name="stored">Null without an event store.</param>
internal sealed class LeaseRequester(
    NodeContext node, UserEventState eventState, QueuePeers peers, JobTable table, JobAttempts attempts,
    WorkerRegistry registry, MinorityGuard guard, CutOffDetector cutOff, BackoffPolicy backoffPolicy,
    LeaseGrantor grantor, StoredDelivery? stored)
    : NodePart(node)
{
    /// <summary>Pairs of a sender and a name for which a free node waits.</summary>
    private const int WaitListCountMax = 16384;

    // A handler waits this long for one answer before it asks other members, too.
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(100);

    // A job that another node has is left alone for at least this long. A claim to which this node has
    // agreed is then usually over. If not, its owner objects or gives it up.
    private static readonly TimeSpan _takenDelay = LeaseRound.LifetimeMin;

    // Taken together, the nodes that wait for one sender or watch one job ask about once in this interval.
    private static readonly TimeSpan _waiterInterval = TimeSpan.FromMilliseconds(200);

    // The jobs of a sender that returns may come before this node learns of its return.
    private static readonly TimeSpan _senderTimeout = TimeSpan.FromSeconds(3);

    // Time for the members to hear of a node that has just joined, and for the node to hear of them.
    private static readonly TimeSpan _joinTime = TimeSpan.FromSeconds(2);

    // A search for exempt jobs that finds none has passed much of the queue, so it is not repeated at each change.
    private static readonly TimeSpan _exemptInterval = TimeSpan.FromMilliseconds(250);

    // Jobs that are looked at to fill one request.
    private const int ScanCountMax = 256;

    private readonly List<LeaseRound> _rounds = [];

    // The senders whose notification this node waits for, and how many nodes wait there.
    private readonly Dictionary<(uint Sender, uint Name), int> _waiting = [];
    private readonly Dictionary<JobQueue, PassedJobs> _passed = [];
    private Instant _renewAt = Instant.Never;
    private bool _isClosed;

    /// <summary>The most handlers with processes of their own that may hold jobs at the same time.</summary>
    public int ProcessCountMax { get; set; } = int.MaxValue;

    public int RoundCount => _rounds.Count;

    public override Instant Deadline =>
        Instant.Min(Instant.Min(DueAt, _renewAt), Earliest(_rounds, static round => round.SendAt));

    private bool TakesJobs => !_isClosed && (registry.Traits & HelloTraits.Draining) == 0;

    /// <summary>The agent is about to exit, and takes no more jobs.</summary>
    public void Close(Instant now)
    {
        _isClosed = true;
        OnTraitsChanged(now);
    }

    /// <summary>The node may have begun or ceased to take jobs.</summary>
    public void OnTraitsChanged(Instant now)
    {
        if (!TakesJobs)
        {
            new List<LeaseRound>(_rounds).ForEach(End);
            attempts.Consumers.ForEach(static consumer => consumer.Handler.Recall());
        }

        Reconsider(now);
    }

    /// <summary>A handler is gone.</summary>
    public void Abandon(JobConsumer consumer, Instant now)
    {
        _rounds.FindAll(round => round.Consumer == consumer).ForEach(End);
        Wake(now);
    }

    /// <summary>Looks for jobs as soon as the current call has ended.</summary>
    public void Wake(Instant now) => DueAt = Instant.Min(DueAt, now);

    /// <summary>The table has a new job.</summary>
    public void OnJobAdded(Job job, Instant now)
    {
        if (_waiting.TryGetValue((job.Sender, job.Queue.Hash), out int count))
        {
            // The sender may have restarted, or its notification may get lost.
            job.AskAt = now + _timeout + Node.Random.NextDelay(_waiterInterval * count);
            job.AwaitsNotification = true;
        }

        _passed.GetValueOrDefault(job.Queue)?.Forget(job);
        Wake(job.Queue.HasOwnHandler ? job.AskAt : Instant.Never);
    }

    /// <summary>The time of a delayed job has come. Its sender notifies nobody of that.</summary>
    public void OnJobDue(Job job, Instant now)
    {
        _passed.GetValueOrDefault(job.Queue)?.Forget(job);
        Wake(job.Queue.HasOwnHandler ? now : Instant.Never);
    }

    /// <summary>A job that this node does not hold has a new state.</summary>
    public void OnJobState(Job job, Instant now)
    {
        if (job.State.Phase == JobPhase.Running)
        {
            PutOff(job, peers.Find(job.State.Node), now);
            return;
        }

        // A claim to which this node has agreed may still be under way. Its owner objects to a second one.
        job.Round = null;
        job.Witness = null;
        job.AwaitsNotification = false;
        Contest(job, now + TimeSpan.FromSeconds(job.State.DelaySeconds), needsClaim: true);
        Wake(job.AskAt);
    }

    /// <summary>Another node has the job, or is about to.</summary>
    /// <param name="witness">Null for its sender.</param>
    public void PutOff(Job job, QueuePeer? witness, Instant now)
    {
        int waiterCount = _waiting.GetValueOrDefault((job.Sender, job.Queue.Hash), (peers.Alive.Count + 3) / 4);
        job.Round = null;
        job.Witness = witness;
        job.AwaitsNotification = false;
        Schedule(job, now + _takenDelay + Node.Random.NextDelay(_waiterInterval * waiterCount));
        Wake(now);
    }

    /// <summary>A member has come or gone.</summary>
    public void OnMembersChanged(bool isGone, Instant now)
    {
        // The answers so far may be missing a required one.
        _rounds.FindAll(static round => round.Target is not { UsesLeases: true }).ForEach(End);
        if (isGone)
        {
            // The member may have held any of the jobs.
            TimeSpan spread = TimeSpan.FromMilliseconds(10 * peers.Alive.Count);
            VisitOwn(job =>
            {
                if (job.AskAt > now && job.State.DelaySeconds == 0)
                {
                    job.AskAt = Instant.Min(job.AskAt, now + _takenDelay + Node.Random.NextDelay(spread));
                }
            });
        }

        Reconsider(now);
    }

    /// <summary>A member has sent a hello.</summary>
    public void OnHello(QueuePeer peer, Instant now)
    {
        if (peer.StoppedAt != Instant.Never)
        {
            _rounds.FindAll(round => round.Awaited.Contains(peer)).ForEach(End);
        }

        Reconsider(now);
    }

    /// <summary>A sender has jobs from a Lamport time on.</summary>
    public void HandleNotification(JobNotification notification, QueuePeer sender, Instant now)
    {
        if (!_waiting.Remove((sender.Hash, notification.Name)))
        {
            return;
        }

        foreach (JobQueue queue in table.Queues.FindAll(one => one.HasOwnHandler && one.Hash == notification.Name))
        {
            foreach (Job job in queue.Open.Between(notification.Time, ulong.MaxValue))
            {
                if (job.AwaitsNotification && job.Sender == sender.Hash)
                {
                    Schedule(job, now);
                    job.AwaitsNotification = false;
                }
            }
        }

        Wake(now);
    }

    /// <returns>Null if the answer is late, repeated or wrong.</returns>
    public LeaseRound? RoundOf(LeaseResponse response, QueuePeer from, Instant now)
    {
        if (_rounds.Find(round => round.Token == response.Token) is not { } found || now >= found.EndAt)
        {
            return null;
        }

        return found.Jobs.Count == response.Jobs.Count && found.Awaited.Contains(from) ? found : null;
    }

    /// <summary>Handles an answer whose done jobs have been closed already.</summary>
    public void HandleResponse(LeaseResponse response, QueuePeer from, Instant now)
    {
        if (RoundOf(response, from, now) is not { } round)
        {
            return;
        }

        round.Awaited.Remove(from);
        from.EndSilence();
        if (round.SendCount == 1)
        {
            Node.Requests.RecordResponse(from.Member.Address, round.BegunAt, now);
        }

        bool isToSender = round.Request.IsToSender;
        if (isToSender)
        {
            RecordWaiting(round.Request, response.WaitingCount, from, now);
        }

        List<Job> won = [];
        for (int index = 0; index < round.Jobs.Count; index++)
        {
            Job job = round.Jobs[index];
            bool isInRound = job.Round == round;
            switch (response.Jobs[index].State)
            {
                case LeaseStatus.Taken when isInRound || job is { Round: null, Holder: null }:
                    PutOff(job, isToSender ? null : from, now);
                    break;
                case LeaseStatus.Granted when isInRound && isToSender:
                    won.Add(job);
                    break;
                case LeaseStatus.Free when isInRound && round.Target is not null:
                    job.Witness = null;
                    Contest(job, now, isToSender || job.NeedsClaim);
                    break;
            }
        }

        if (round.Request.Kind == LeaseRequestKind.Credit)
        {
            AddChosen(round, response.Chosen, won, now);
        }

        FinishIfComplete(round, won, now);
    }

    // A job that is refused here is claimed when its lease has expired. That is rare: the sender knows what suits.
    private void AddChosen(LeaseRound round, List<EventId> chosen, List<Job> won, Instant now)
    {
        List<QueuePeer>? workers = null;
        foreach (EventId id in chosen)
        {
            if (won.Count >= round.Request.Count)
            {
                return;
            }

            // Only a job that nobody has had or asked for can be the sender's to give.
            Job? job = table.Find(id);
            if (job is not { Holder: null, Round: null, Witness: null, NeedsClaim: false, State.Turn: 0 })
            {
                continue;
            }

            if (job.HasDelay || job.Queue != round.Jobs[0].Queue || job.CameAt < guard.TakesFrom(now))
            {
                continue;
            }

            if (!won.Contains(job) && Suits(job, ref workers, now))
            {
                won.Add(job);
            }
        }
    }

    /// <param name="won">Jobs that their sender has given.</param>
    private void FinishIfComplete(LeaseRound round, List<Job> won, Instant now)
    {
        if (round.Awaited.Count > 0 && round.Left.Count > 0)
        {
            return;
        }

        // A claim wins the jobs to which no member has objected.
        if (round.Target is null)
        {
            won = round.Left;
        }

        End(round);
        attempts.Give(round.Consumer, won, now);
        if (attempts.Held.Count > 0)
        {
            _renewAt = Instant.Min(_renewAt, now + (LeaseGrantor.LeaseTime / 4));
        }

        Wake(now);
    }

    public override void Advance(Instant now)
    {
        if (_renewAt <= now)
        {
            RenewLeases(now);
        }

        _rounds.FindAll(round => round.EndAt <= now).ForEach(End);

        // Each claim waits briefly for a silent member, because the member may be reachable again.
        List<LeaseRound> slow = _rounds.FindAll(one => one.Target is null && one.BegunAt + _timeout <= now);
        foreach (LeaseRound round in slow)
        {
            if (guard.TakesFrom(now) != Instant.Never)
            {
                round.Awaited.RemoveWhere(peer => peer.IsSilent(now) && round.BegunAt + (2 * peer.RoundTrip) <= now);
                FinishIfComplete(round, [], now);
            }
        }

        DueAt = Instant.Never;
        SeekAll(now);
        _rounds.FindAll(round => round.SendAt <= now).ForEach(round => Send(round, now));
    }

    // The handlers of idle queues are passed over.
    private void SeekAll(Instant now)
    {
        ulong busyBits = 0;
        foreach (JobQueue queue in table.BusyQueues)
        {
            busyBits |= JobQueue.BitOf(queue.Hash);
        }

        if (busyBits == 0 || !TakesJobs)
        {
            return;
        }

        foreach (JobConsumer consumer in attempts.Consumers)
        {
            if ((consumer.NameBits & busyBits) != 0 && consumer.WantedCount > 0 && HasProcess(consumer))
            {
                DueAt = Instant.Min(DueAt, Seek(consumer, now));
            }
        }
    }

    public override void Verify()
    {
        Invariant.Holds(TakesJobs || _rounds.Count == 0, "a node that drains or stops asks for no job");
        Invariant.Holds(attempts.Held.Count == 0 || _renewAt != Instant.Never, "the lease of a held job is renewed");
        Invariant.Holds(_waiting.Count <= WaitListCountMax);
        foreach (LeaseRound round in _rounds)
        {
            Invariant.Holds(attempts.Consumers.Contains(round.Consumer), "a round ends with its handler");
            Invariant.Holds(round.SendAt <= round.EndAt);
            Invariant.Holds(
                _rounds.Find(one => one.Consumer == round.Consumer && one.Target == round.Target) == round,
                "a handler has one request to each member, and one claim");
        }

        foreach (Job job in table.Jobs)
        {
            if (job.Round is { } round)
            {
                Invariant.Holds(_rounds.Contains(round) && round.Jobs.Contains(job), "only an open round keeps a job");
            }
        }
    }

    private void Schedule(Job job, Instant askAt)
    {
        job.AskAt = askAt;
        _passed.GetValueOrDefault(job.Queue)?.Forget(job);
    }

    // Whether a job suits this node depends on the other members.
    private void Reconsider(Instant now)
    {
        _passed.Clear();
        Wake(now);
    }

    // Handlers that compete for too few processes take turns, in the order of the list.
    private bool HasProcess(JobConsumer consumer)
    {
        if (!consumer.Handler.StartsProcesses || attempts.Consumers.Count <= ProcessCountMax)
        {
            return true;
        }

        int busyCount = 0;
        foreach (JobConsumer other in attempts.Consumers)
        {
            if (other != consumer && other.Handler.StartsProcesses && IsBusy(other))
            {
                busyCount++;
            }
        }

        return busyCount < ProcessCountMax;
    }

    private bool IsBusy(JobConsumer consumer) =>
        attempts.Held.Exists(job => job.Holder == consumer) || _rounds.Exists(round => round.Consumer == consumer);

    private void VisitOwn(Action<Job> visit)
    {
        foreach (JobQueue queue in table.Queues.FindAll(static queue => queue.HasOwnHandler))
        {
            foreach (Job job in queue.Open)
            {
                visit(job);
            }
        }
    }

    /// <summary>Begins a round for the first of the handler's queues that has a job for it.</summary>
    /// <returns>When to look again.</returns>
    private Instant Seek(JobConsumer consumer, Instant now)
    {
        List<LeaseRound> rounds = _rounds.FindAll(round => round.Consumer == consumer);

        // While an answer is missing, a search mostly passes the whole queue in vain.
        if (rounds.Count > 0 && now < consumer.SearchedAt + _timeout)
        {
            return consumer.SearchedAt + _timeout;
        }

        consumer.SearchedAt = now;
        Instant next = Instant.Never;
        foreach (ByteString name in consumer.Names)
        {
            if (table.Find(name) is not { HasOwnHandler: true, Open.Count: > 0 } queue)
            {
                continue;
            }

            // The node must know the members that it has to ask, and they must know that they have to ask it.
            Instant takesFrom = guard.TakesFrom(now);
            guard.Report(delaysJobs: !eventState.IsCatchingUp && queue.Open.Min!.CameAt < takesFrom);
            bool isReady = queue.IsDeclared && !eventState.IsCatchingUp && peers.Self.IsAlive;
            if (!isReady || guard.Pause.Length > 0)
            {
                next = Instant.Min(next, now + _timeout);
            }

            if (!isReady || takesFrom == Instant.Never)
            {
                continue;
            }

            if (now < queue.Backoff.Until)
            {
                if (TryBeginExempt(consumer, queue, takesFrom, rounds, now, ref next))
                {
                    return now + _timeout;
                }

                continue;
            }

            if (FindDue(queue, takesFrom, now, ref next) is not { } first)
            {
                continue;
            }

            // A worker that backs off first tries another part of the queue.
            if (queue.Backoff.Probe is { } point
                && TryBegin(consumer, BackoffPolicy.ProbeJobs(queue, point), takesFrom, rounds, now, ref next))
            {
                return now + _timeout;
            }

            if (TryBegin(consumer, queue.Open.Between(first, ulong.MaxValue), takesFrom, rounds, now, ref next))
            {
                return now + _timeout;
            }
        }

        return next;
    }

    /// <inheritdoc cref="PassedJobs.FindDue"/>
    private ulong? FindDue(JobQueue queue, Instant takesFrom, Instant now, ref Instant next)
    {
        // A short queue has no range, so this search would only repeat the one that follows.
        if (queue.Open.Count < PassedJobs.RangeSize)
        {
            _passed.Remove(queue);
            return 0;
        }

        if (!_passed.TryGetValue(queue, out PassedJobs? passed) || passed.TakesFrom != takesFrom)
        {
            passed = new PassedJobs(takesFrom);
            _passed[queue] = passed;
        }

        List<QueuePeer>? workers = null;
        return passed.FindDue(queue.Open, job => DueAtOf(job, takesFrom, ref workers, now), now, ref next);
    }

    /// <returns>When the job may be asked for, or has to be looked at again.</returns>
    private Instant DueAtOf(Job job, Instant takesFrom, ref List<QueuePeer>? workers, Instant now)
    {
        if (job.Holder is not null || job.Round is not null || job.CameAt < takesFrom)
        {
            return Instant.Never;
        }

        if (job.AskAt > now)
        {
            return job.AskAt;
        }

        return Suits(job, ref workers, now) ? now : now + _takenDelay;
    }

    private bool TryBeginExempt(
        JobConsumer consumer, JobQueue queue, Instant takesFrom, List<LeaseRound> rounds, Instant now, ref Instant next)
    {
        WorkerBackoff backoff = queue.Backoff;
        if (backoff.SearchAt <= now)
        {
            if (TryBegin(consumer, backoffPolicy.ExemptJobs(consumer, queue, now), takesFrom, rounds, now, ref next))
            {
                return true;
            }

            backoff.SearchAt = now + _exemptInterval;
        }

        next = Instant.Min(next, Instant.Min(backoff.SearchAt, backoff.Until));
        return false;
    }

    /// <summary>Begins a round about the first job that may be asked for, and similar jobs.</summary>
    /// <param name="next">Lowered to the time at which a job may be asked for.</param>
    private bool TryBegin(
        JobConsumer consumer, IEnumerable<Job> jobs, Instant takesFrom, List<LeaseRound> rounds, Instant now,
        ref Instant next)
    {
        List<Job> batch = [];
        List<QueuePeer>? workers = null;
        (QueuePeer? Target, LeaseRequestKind Kind) way = default;
        int lookCount = 0;
        foreach (Job job in jobs)
        {
            if (batch.Count > 0)
            {
                lookCount++;
            }

            if (batch.Count == LeaseRequest.JobsPerMessageMax || lookCount > ScanCountMax)
            {
                break;
            }

            Instant dueAt = DueAtOf(job, takesFrom, ref workers, now);
            if (dueAt > now)
            {
                next = Instant.Min(next, dueAt);
                continue;
            }

            (QueuePeer? Target, LeaseRequestKind Kind) own = RouteOf(job, now, out Instant at);
            if (at > now)
            {
                next = Instant.Min(next, at);
                continue;
            }

            // The first job decides who is asked, and the others must go the same way.
            bool fits = batch.Count == 0 ? !IsAsked(rounds, own.Target) : own == way && !RunsAlone(job);
            if (!fits)
            {
                continue;
            }

            way = own;
            batch.Add(job);
            if (RunsAlone(job))
            {
                break;
            }
        }

        if (batch.Count > 0)
        {
            Begin(consumer, batch, way.Target, way.Kind, now);
        }

        return batch.Count > 0;
    }

    // If a node dies, all jobs that it holds are suspected. Taking them apart finds the one to blame.
    private static bool RunsAlone(Job job) => job.State is { CrashCount: > 0, Phase: JobPhase.Waiting };

    private static bool IsOnLastAttempt(Job job) => job.State.CrashCount >= JobAttempts.CrashCountMax - 1;

    private bool Suits(Job job, ref List<QueuePeer>? workers, Instant now)
    {
        if (job.Target?.Selects(Node.Name, Node.Tags) == false || attempts.Unsigned.IsKeptFrom(peers.Self, job))
        {
            return false;
        }

        if (job.State.OutlivesNode || JobDoubt.Exists(job, Node, now))
        {
            return false;
        }

        // A member's table can overtake the events that this node has missed. The job may be a replay of one of them.
        if (job.IsSigned && stored?.IsReceivingUpTo(job.Id.Time) == true && !job.Event.IsStored)
        {
            return false;
        }

        // The handler would wait for the payload, and all other jobs for the handler.
        if (job is { HasLargePayload: true, State.Phase: JobPhase.Waiting } && !table.JobFiles.IsWithinReach(job, now))
        {
            return false;
        }

        // A job must not be given up for a crash that its neighbour has caused.
        if (IsOnLastAttempt(job) && HasLastAttempt())
        {
            return false;
        }

        // Any worker will do for a job that has not failed, or to find out whether its holder is gone.
        if (job.State.FailedOn.Length == 0 || job.State.Phase == JobPhase.Running)
        {
            return true;
        }

        workers ??= registry.WorkersOf(job.Queue.Name);
        return attempts.IsBestWorker(job, workers, now);
    }

    private bool HasLastAttempt() =>
        attempts.Held.Exists(IsOnLastAttempt) || _rounds.Exists(static round => round.Left.Exists(IsOnLastAttempt));

    private static bool IsAsked(List<LeaseRound> rounds, QueuePeer? target)
    {
        foreach (LeaseRound round in rounds)
        {
            if (round.Target == target)
            {
                return true;
            }
        }

        return false;
    }

    /// <param name="at">When the request may be sent.</param>
    /// <returns>The member to ask about a job; none for all members.</returns>
    private (QueuePeer? Target, LeaseRequestKind Kind) RouteOf(Job job, Instant now, out Instant at)
    {
        at = now;
        if (job.Witness is { IsAlive: true } witness && !witness.IsSilent(now)
            && !witness.HasStoppedAfter(job))
        {
            return (witness, LeaseRequestKind.Claim);
        }

        if (!job.NeedsClaim)
        {
            QueuePeer? sender = peers.Find(job.Sender);
            if (sender is not null && MayGrant(sender, job, now))
            {
                return (sender, LeaseRequestKind.Take);
            }

            if (job.Sender != 0 && sender?.Member.Status != MemberStatus.Alive
                && now < job.AddedAt + _senderTimeout)
            {
                at = job.AddedAt + _senderTimeout;
                return default;
            }

            Contest(job, now, needsClaim: true);
        }

        // Such a claim cannot win. If it overtakes this node's grant, the holder gives way, and nobody runs the job.
        if (IsLeasedToOther(job, now))
        {
            at = now + _takenDelay;
            return default;
        }

        at = Instant.Max(job.AskAt, peers.MetAt == Instant.Never ? now : peers.MetAt + _joinTime);
        return (null, LeaseRequestKind.Claim);
    }

    private bool IsLeasedToOther(Job job, Instant now) =>
        grantor.HolderOf(job.Id, now) is { } holder && holder != peers.Self;

    private bool MayGrant(QueuePeer sender, Job job, Instant now)
    {
        if (!sender.UsesLeases || sender.IsSilent(now) || sender.HasStoppedAfter(job))
        {
            return false;
        }

        // A sender that was frozen does not know which of its jobs the others have claimed meanwhile.
        return sender != peers.Self || !cutOff.WasSilentAfter(job.AddedAt, now);
    }

    // Each node waits for a different time. The first claim then stops most other nodes from claiming too.
    private void Contest(Job job, Instant now, bool needsClaim)
    {
        job.NeedsClaim = needsClaim;
        Schedule(job, now + Node.Random.NextDelay(TimeSpan.FromMilliseconds(peers.Alive.Count)));
    }

    private void Begin(JobConsumer consumer, List<Job> jobs, QueuePeer? target, LeaseRequestKind kind, Instant now)
    {
        bool isStatusOnly = target is not null && kind == LeaseRequestKind.Claim;
        int count = isStatusOnly ? 0 : Math.Min(consumer.WantedCount, jobs.Count);
        LeaseRequest request = new(
            Node.Random.NextUInt64(), kind, count, jobs[0].Queue.Hash,
            jobs.ConvertAll(static job => job.Id));
        if (kind == LeaseRequestKind.Take && jobs[0].Queue.Backoff.Probe is null)
        {
            request = request with
            {
                Kind = LeaseRequestKind.Credit, Count = consumer.WantedCount, Until = NewestTimeAfter(jobs[^1]),
            };
        }

        Invariant.Holds(
            target is not null || !IsLeasedToOther(jobs[0], now), "a node claims no job that it has leased to another");
        LeaseRound round = new(consumer, request, jobs, target, now);

        // A claim lists more jobs than it claims, so that a node that was away learns sooner which jobs are
        // done.
        jobs[..(target is null ? count : jobs.Count)].ForEach(job => job.Round = round);
        List<QueuePeer> asked =
            target is null ? peers.Alive.FindAll(peer => !jobs.TrueForAll(peer.HasStoppedAfter)) : [target];
        asked.ForEach(round.Await);
        _rounds.Add(round);
    }

    // Of the jobs from the same sender.
    private static ulong NewestTimeAfter(Job last)
    {
        int lookCount = 0;
        foreach (Job job in last.Queue.Open.BackwardsFrom())
        {
            lookCount++;
            if (job.Sender == last.Sender || lookCount == ScanCountMax)
            {
                return Math.Max(job.Id.Time, last.Id.Time);
            }
        }

        return last.Id.Time;
    }

    private void Send(LeaseRound round, Instant now)
    {
        Instant repeatAt = now;
        foreach (QueuePeer peer in round.Target is { } target ? [target] : peers.Alive)
        {
            if (round.Awaited.Contains(peer))
            {
                peer.RecordAsked(round, now);
                peers.Send(peer, round.Request, now, round.SendCount);
                TimeSpan delay = Node.Requests.RetryDelay(peer.Member.Address, round.SendCount, isUrgent: true);
                repeatAt = Instant.Max(repeatAt, now + delay);
            }
        }

        round.RecordSent(repeatAt > now ? repeatAt : round.EndAt);
    }

    private void End(LeaseRound round)
    {
        _rounds.Remove(round);
        foreach (Job job in round.Left)
        {
            job.Round = null;
            _passed.GetValueOrDefault(job.Queue)?.Forget(job);
        }
    }

    private void RecordWaiting(LeaseRequest request, int count, QueuePeer sender, Instant now)
    {
        if (count == 0)
        {
            // The sender has more jobs, and will send no notification about them.
            HandleNotification(new JobNotification(request.Name, request.Ids[0].Time), sender, now);
            return;
        }

        if (_waiting.Count >= WaitListCountMax)
        {
            _waiting.Clear();
        }

        _waiting[(sender.Hash, request.Name)] = Math.Min(count, peers.Alive.Count);
    }

    // The senders answer for the jobs of this node, so that other free nodes need not ask all members.
    private void RenewLeases(Instant now)
    {
        _renewAt = attempts.Held.Count == 0 ? Instant.Never : now + (LeaseGrantor.LeaseTime / 4);
        List<Job> held = [.. attempts.Held];
        while (held is [{ } first, ..])
        {
            List<Job> same = held.FindAll(job => job.Sender == first.Sender);
            same = same[..Math.Min(same.Count, LeaseRequest.JobsPerMessageMax)];
            held.RemoveAll(same.Contains);
            List<EventId> ids = same.ConvertAll(static job => job.Id);
            LeaseRequest kept = new(Token: 0, LeaseRequestKind.Renew, Count: 0, Name: 0, ids);
            if (peers.Find(first.Sender) is { UsesLeases: true } sender)
            {
                peers.Send(sender, kept, now);
            }

            // A job that is done and still runs here may have two senders (JobCollisionResolver).
            if (ids.FindAll(id => table.Completions.Contains(id)) is { Count: > 0 } done)
            {
                peers.Alive.ForEach(peer => peers.Send(peer, kept with { Ids = done }, now));
            }
        }
    }
}
