using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Jobs.WorkQueue;

/// <summary>The state of one <c>one:</c> handler on the node's thread.</summary>
internal sealed class JobConsumer(IJobHandler handler)
{
    public IJobHandler Handler { get; } = handler;

    /// <summary>The names of its queues. The one that has waited longest for its turn is first.</summary>
    public List<ByteString> Names { get; } = [];

    /// <summary>The <see cref="JobQueue.BitOf"/> each of its names.</summary>
    public ulong NameBits { get; set; }

    /// <summary>How many jobs the handler wants now.</summary>
    public int WantedCount { get; set; }

    /// <summary>When its queues were last searched for a job.</summary>
    public Instant SearchedAt { get; set; }

    public HandlerTrouble Trouble { get; set; }

    /// <inheritdoc cref="WorkerEntry.Failure"/>
    public ByteString Failure { get; set; }
}

/// <summary>
/// The jobs that this node's handlers hold, and what follows from their runs: a completion, a retry, or the
/// end as a failed job (<c>docs/protocol/queue.md#attempts</c>).
/// </summary>
internal sealed class JobAttempts(NodeContext node, QueuePeers peers, JobTable table, JobUpdater updater)
    : NodePart(node)
{
    /// <summary>A job is given up when this many nodes have died while they held it.</summary>
    public const int CrashCountMax = 3;

    // The delay of a job that has failed or was given back. Its state has one byte for the seconds.
    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(60));

    // The updates that fit into one packet.
    private const int WitnessCountMax = 32;

    // Most jobs end sooner, and need no message about their start.
    private static readonly TimeSpan _announceDelay = TimeSpan.FromMilliseconds(100);

    private readonly List<(Job Job, JobState State)> _unannounced = [];
    private readonly List<JobUpdate> _unsentToWitness = [];
    private bool _hasSynced;

    /// <summary>The one that has waited longest for a job is first.</summary>
    public List<JobConsumer> Consumers { get; } = [];

    public List<Job> Held { get; } = [];

    /// <summary>The held jobs for which a stop waits. Those of a handler that leaves wait for the stop.</summary>
    public int AwaitedCount => Held.Count(static job => !job.State.OutlivesNode);

    public UnsignedJobs Unsigned { get; } = new(node, peers);

    private uint Self => peers.Self.Hash;

    public JobConsumer ConsumerOf(IJobHandler handler)
    {
        if (Consumers.Find(known => known.Handler == handler) is not { } consumer)
        {
            consumer = new JobConsumer(handler);
            Consumers.Insert(0, consumer);
        }

        return consumer;
    }

    /// <summary>This node has won the jobs.</summary>
    public void Give(JobConsumer consumer, List<Job> won, Instant now)
    {
        // Winning a running job proves that its holder is gone. It is taken in a later round, alone.
        List<Job> taken = won.FindAll(static job => job.State.Phase == JobPhase.Waiting);
        won.FindAll(static job => job.State.Phase == JobPhase.Running).ForEach(job => RecordCrash(job, now));
        if (taken is not [{ } first, ..])
        {
            return;
        }

        List<HandlerInvocation> runs = taken.ConvertAll(job => BeginAttempt(job, consumer, now));
        consumer.WantedCount = 0;
        consumer.Names.Remove(first.Queue.Name);
        consumer.Names.Add(first.Queue.Name);
        Consumers.Remove(consumer);
        Consumers.Add(consumer);
        DueAt = Instant.Min(DueAt, now + _announceDelay);

        // The job may take the machine down, and must still be counted.
        bool needsSync = !_hasSynced || first.State.CrashCount > 0;
        if (needsSync && table.Journal is { } journal)
        {
            _hasSynced = true;
            journal.Sync(_ => consumer.Handler.Give(runs));
        }
        else
        {
            Flush(() => consumer.Handler.Give(runs));
        }
    }

    /// <summary>Calls back after the message that <see cref="NotifyWitness"/> has scheduled.</summary>
    public void Flush(Action onSent) => Node.Later(_ => onSent());

    /// <summary>The node that held the job has died. That may be this node, before its restart.</summary>
    /// <param name="reason">Null unless only a client has died.</param>
    public void RecordCrash(Job job, Instant now, string? reason = null)
    {
        JobState last = job.State;
        bool isOver = last.CrashCount + 1 >= CrashCountMax;
        reason ??= isOver ? $"{CrashCountMax} agents have ended during its runs" : RunOutcome.Interrupted.Failure!;
        updater.Publish(
            job,
            last with
            {
                Phase = isOver ? JobPhase.Failed : JobPhase.Waiting,
                At = Node.WallTime,
                RunCount = Increment(last.RunCount),
                CrashCount = (byte)Math.Min(last.CrashCount + 1, CrashCountMax),
                Reason = ByteString.FromText(reason),
            },
            now);
        ReportIfFailed(job);
    }

    /// <summary>Fails a job for good whose node has gone without a result.</summary>
    public void GiveUp(Job job, string reason, Instant now)
    {
        // The state keeps its time, so all members make the same one, and the history shows one run.
        JobState last = job.State;
        updater.Publish(
            job,
            last with
            {
                Phase = JobPhase.Failed,
                RunCount = Increment(last.RunCount),
                FailureCount = JobState.LastAttemptFailureCount,
                Reason = ByteString.FromText(reason),
            },
            now);
        ReportIfFailed(job);
    }

    /// <inheritdoc cref="IWorkQueue.Release"/>
    public void Release(Job job, Instant now, string? startFailure = null)
    {
        if (!TryEndLease(job))
        {
            return;
        }

        // Otherwise the next run would seem to have called serf leave too.
        ByteString reason = job.State.OutlivesNode ? default : job.State.Reason;
        if (startFailure is not null)
        {
            reason = JobState.Shorten(ByteText.ToBytes(startFailure));
        }

        updater.Publish(job, job.State with { Phase = JobPhase.Waiting, At = Node.WallTime, Reason = reason }, now);
    }

    /// <inheritdoc cref="IWorkQueue.Finish"/>
    /// <param name="backoff">See <see cref="JobLease.Backoff"/>.</param>
    public void Finish(Job job, RunOutcome outcome, bool isOver, Instant now, RetryBackoff? backoff = null)
    {
        bool isOwn = TryEndLease(job);
        JobState last = job.State;
        bool endsAsExpired = outcome.IsExpired && !table.Completions.Contains(job.Id);
        if (outcome.IsSuccess || endsAsExpired)
        {
            JobOutcome end = outcome.IsSuccess ? JobOutcome.Ok : JobOutcome.Expired;
            JobCompletion completion = new(job.Id, end, Self, Node.WallTime);
            updater.Publish(completion, now);
            NotifyWitness(job, new JobUpdate(job.Id, completion, null));
        }
        else if (isOwn && outcome.IsDisconnected)
        {
            RecordCrash(job, now, outcome.Failure);
        }
        else if (isOwn && outcome.IsGivenBack)
        {
            Postpone(job, now);
        }
        else if (isOwn)
        {
            updater.Publish(job, StateAfterFailure(last, outcome, isOver, isOver ? null : backoff), now);
            ReportIfFailed(job);

            // A client may be waiting at the sender.
            if (isOver)
            {
                NotifyWitness(job, new JobUpdate(job.Id, null, job.State));
            }
        }
    }

    /// <summary>
    /// Whether no other worker suits the job better. A worker that has not failed the job is best, and one
    /// that fails all jobs is worst.
    /// </summary>
    public bool IsBestWorker(Job job, List<QueuePeer> others, Instant now)
    {
        int own = RankOf(job, Self, job.Queue.Backoff.IsActive(now));
        if (own == 0)
        {
            return true;
        }

        foreach (QueuePeer peer in others)
        {
            if (peer.Hello!.Has(HelloTraits.Draining | HelloTraits.Stopping) || peer.IsUnresponsive(now))
            {
                continue;
            }

            if (!job.Selects(peer.Member) || Unsigned.IsKeptFrom(peer, job))
            {
                continue;
            }

            // A job that was given back has had no run, and a wrong clock gives no delayed job its first.
            if (DelayedJobs.AwaitsFirstRun(job, job.State) && Node.Observer.Clocks.IsOutvoted(peer.Member.Name, now))
            {
                continue;
            }

            // One whose handler cannot start has failed no job, and would keep this one waiting for ever.
            WorkerEntry worker = peer.Hello.Find(job.Queue.Name)!.Value;
            if (worker.Trouble != HandlerTrouble.Restarting && RankOf(job, peer.Hash, worker.IsBackingOff) < own)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Tells a member that has cancelled a job which runs here. The start may not be announced yet, and the member
    /// would report the job as cancelled once this node has confirmed the update.
    /// </summary>
    public void ReportCancelledRun(JobUpdate update, Instant now)
    {
        if (update.Completion is { Outcome: JobOutcome.Skipped } cancel
            && table.Find(update.Id) is { Holder: not null } job && peers.Find(cancel.Node) is { } peer)
        {
            peers.Send(peer, new JobUpdates(Token: 0, [new JobUpdate(job.Id, null, job.State)]), now);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        _unannounced.FindAll(static one => one.Job.Holder is not null && one.Job.State == one.State)
            .ForEach(one => updater.Send(new JobUpdate(one.Job.Id, null, one.State), now));
        _unannounced.Clear();
    }

    public override void Verify()
    {
        foreach (Job job in Held)
        {
            Invariant.Holds(job is { Holder: not null, Round: null }, "nobody asks for a job that a handler holds");
            Invariant.Holds(Held.IndexOf(job) == Held.LastIndexOf(job), "one handler at a time holds a job");
        }

        // Self could add a peer.
        uint self = EventOrigin.HashOf(Node.Name.Span);
        foreach (Job job in table.Jobs)
        {
            if (job.Holder is not null)
            {
                Invariant.Holds(Held.Contains(job), "the lease of a held job is renewed");
                Invariant.Holds(job.State.Turn > 0, "a run begins a turn");
            }
            else if (job.State.Phase == JobPhase.Running)
            {
                Invariant.Holds(job.State.Node != self, "a handler holds each job that runs on this node");
            }
        }

        Invariant.Holds(_unannounced.Count == 0 || DueAt != Instant.Never, "a long run will be announced");
    }

    /// <summary>Of the workers, those with the lowest rank take the job.</summary>
    public static int RankOf(Job job, uint worker, bool isBackingOff) =>
        (isBackingOff ? 4 : 0)
            + (Array.IndexOf(job.State.FailedOn, worker) switch { < 0 => 0, 0 => 3, _ => 2 });

    private static ushort Increment(ushort count) => (ushort)Math.Min(count + 1, ushort.MaxValue);

    private static ushort FailureCountAfter(JobState run)
    {
        // Each further attempt may retire another worker.
        if (run.IsLeaving)
        {
            return JobState.LastAttemptFailureCount;
        }

        // A job with still more retries goes on.
        return (ushort)Math.Min(run.FailureCount + 1, JobState.LastAttemptFailureCount - 1);
    }

    private static ByteString ReasonOf(RunOutcome outcome, ByteString earlier)
    {
        // No program has run, so the earlier failure still says what is to be repaired.
        if (outcome.Kind == FailureKind.Refused)
        {
            return JobState.Shorten(ByteText.ToBytes(FailureText.WithEarlier(outcome.Failure!, earlier.ToString())));
        }

        return JobState.Shorten(ByteText.ToBytes(outcome.Summary));
    }

    private JobState StateAfterFailure(JobState last, RunOutcome outcome, bool isOver, RetryBackoff? backoff) =>
        last with
        {
            Phase = isOver ? JobPhase.Failed : JobPhase.Waiting,
            At = backoff is null ? Node.WallTime : Node.Observer.Clocks.AgreedTime(Node.Swim.Now),
            RunCount = Increment(last.RunCount),
            FailureCount = FailureCountAfter(last),
            DelaySeconds = backoff is null ? (byte)_backoff.DelayAfter(last.FailureCount).TotalSeconds : default,
            BackoffSeconds = backoff?.SecondsAfter(last.FailureCount) ?? 0,
            FailedOn = WithSelf(last.FailedOn, JobState.FailedOnCountMax - (backoff is null ? 0 : 1)),
            Reason = ReasonOf(outcome, last.Reason),
        };

    private uint[] WithSelf(uint[] failedOn, int countMax = JobState.FailedOnCountMax)
    {
        uint[] all = [Self, .. Array.FindAll(failedOn, other => other != Self)];
        return all[..Math.Min(all.Length, countMax)];
    }

    // Other workers come first, or one that gives back every job would keep all jobs from them.
    private void Postpone(Job job, Instant now) => updater.Publish(
        job,
        job.State with
        {
            Phase = JobPhase.Waiting,
            At = Node.WallTime,
            DelaySeconds = (byte)_backoff.DelayAfter((int)(job.State.Turn - 1)).TotalSeconds,
            FailedOn = WithSelf(job.State.FailedOn),
        },
        now);

    private HandlerInvocation BeginAttempt(Job job, JobConsumer consumer, Instant now)
    {
        JobState last = job.State;
        Invariant.Holds(job.Holder is null, "one handler at a time holds a job");
        job.Holder = consumer;
        Held.Add(job);
        JobState running = last with
        {
            Turn = last.Turn + 1,
            Phase = JobPhase.Running,
            Node = Self,
            At = Node.WallTime,
            DelaySeconds = 0,
            BackoffSeconds = 0,
            Reason = last.Reason == JobState.LeavingReason ? default : last.Reason,
        };
        updater.Merge(job, running, now);
        _unannounced.Add((job, job.State));
        NotifyWitness(job, new JobUpdate(job.Id, null, job.State));
        UserEvent admitted = job.Admit(Node, last.Retry);
        return new HandlerInvocation(admitted, Node.Name, Node.Tags)
        {
            Attempt = last.RunCount + 1,
            Grant = new HeldLease(job, last.FailureCount) { Age = JobDoubt.AgeOf(job, Node, now) },
            Retry = Node.Effects.Gate?.IdentifyRetry(admitted, last.Retry),
        };
    }

    // Updates for all members are batched. If the next job ends this agent at once, one member must already
    // know what it has begun and finished: whoever takes these jobs next asks all members.
    private void NotifyWitness(Job job, JobUpdate update)
    {
        _unsentToWitness.Add(update);
        if (_unsentToWitness.Count == 1)
        {
            SendToWitnessLater(job);
        }
    }

    // A method of its own, so that further updates allocate no closure.
    private void SendToWitnessLater(Job job)
    {
        Node.Later(now =>
        {
            QueuePeer? witness = peers.Find(job.Sender) is { IsAlive: true } sender && sender.Hash != Self
                ? sender
                : peers.Others.FirstOrDefault();
            for (int start = 0; witness is not null && start < _unsentToWitness.Count; start += WitnessCountMax)
            {
                int count = Math.Min(WitnessCountMax, _unsentToWitness.Count - start);
                peers.Send(witness, new JobUpdates(Token: 0, _unsentToWitness.GetRange(start, count)), now);
            }

            _unsentToWitness.Clear();
        });
    }

    /// <returns>False if the job has ended, or if another node has taken it over.</returns>
    private bool TryEndLease(Job job)
    {
        job.Holder = null;
        if (!Held.Remove(job))
        {
            return false;
        }

        return table.Find(job.Id) == job && job.State.Phase == JobPhase.Running && job.State.Node == Self;
    }

    private void ReportIfFailed(Job job)
    {
        if (job.State.Phase != JobPhase.Failed)
        {
            return;
        }

        Node.Log.Write(
            LogLevel.Err,
            $"serf: Work queue: job {job.Queue.Name} {job.Id} is kept as failed: "
            + GoText.Quote(job.State.Reason.Span));
    }
}

/// <summary>The lease that a handler gets with a job. Only the node's thread uses <see cref="Job"/>.</summary>
internal sealed class HeldLease(Job job, int failureCount) : JobLease(failureCount)
{
    public Job Job { get; } = job;

    public override bool IsLastAttempt => FailureCount == JobState.LastAttemptFailureCount;

    public override bool HasEnded => Job.HasEnded;
}
