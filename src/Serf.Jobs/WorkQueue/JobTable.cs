using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// This node's replica of the cluster's jobs (<c>docs/protocol/queue.md#the-job-table</c>). Each change goes
/// to the journal. The table decides nothing about runs.
/// </summary>
/// <param name="room">The bytes of jobs beyond which senders are refused.</param>
internal sealed partial class JobTable(long room)
{
    // So many jobs in long pauses always keep their reasons.
    private const int ReasonCountMin = 4096;

    private readonly JobSet _jobs = [];
    private readonly Dictionary<ByteString, JobQueue> _byName = new(ByteString.Comparer);
    private KeyIndex? _keys;

    /// <summary>Null without an event store, and while the journal is being read.</summary>
    public JobJournal? Journal { get; set; }

    /// <summary>Runs when a name that is no queue must make room for another.</summary>
    public Action<JobQueue>? OnForgotten { get; set; }

    public List<JobQueue> Queues { get; } = [];

    /// <summary>Those that have <see cref="JobQueue.Open"/> jobs.</summary>
    public List<JobQueue> BusyQueues { get; } = [];

    /// <summary>The open jobs that have a time limit, the earliest first.</summary>
    public SortedSet<Job> Expiring { get; } = new(Job.ByExpiry);

    /// <summary>The delayed jobs that wait for their first run.</summary>
    public int DelayedCount { get; private set; }

    /// <summary>The other ones: the sum of <see cref="RetrySchedule.Count"/>.</summary>
    public int BackoffCount { get; private set; }

    public JobFiles JobFiles { get; } = new();

    public CompletionIndex Completions { get; } = new(room / 32);

    public EndedDelays EndedDelays { get; } = new();

    /// <summary>Built at its first use, so that a node whose senders have no keys does not pay for it.</summary>
    public KeyIndex Keys => _keys ??= new KeyIndex(_jobs, Completions, EndedDelays);

    /// <summary>Over the jobs of the declared queues, with their states.</summary>
    public BlockChecksums JobSums { get; } = new();

    public long Room => room;

    /// <summary>The bytes of all jobs.</summary>
    public long JobSize { get; private set; }

    /// <summary>What they count for when a sender adds another.</summary>
    public long TakenRoom
    {
        get
        {
            long size = JobSize;
            for (int index = 0; BackoffCount > 0 && index < Queues.Count; index++)
            {
                // Senders can be faster than workers, and the whole backlog may pause for the same cause.
                if (Queues[index].Delayed.Retries.Count is > 0 and int pausedCount)
                {
                    size += (long)(pausedCount + Queues[index].Open.Count) * Job.PauseOverhead;
                }
            }

            return size;
        }
    }

    /// <summary>
    /// Up to this Lamport time, nobody knows whether an event in the store has had a handler. Such an event
    /// does not become a job.
    /// </summary>
    public ulong UnknownUntil { get; set; }

    /// <summary>Before this position, the store may have waiting events of names that were forgotten.</summary>
    public ulong UnindexedEnd { get; set; }

    /// <summary>The bytes of all <see cref="WaitingRanges.Copies"/>.</summary>
    public long CopySize => Queues.Sum(static queue => queue.Waiting?.CopySize ?? 0);

    public bool HasQueues => Queues.Exists(static queue => queue.Epoch > 0);

    /// <summary>Equal on two nodes that have the same queues, jobs and completions.</summary>
    public ulong Sum
    {
        get
        {
            ulong sum = JobSums.Total + Completions.Sums.Total;
            foreach (JobQueue queue in Queues)
            {
                if (queue.Epoch > 0)
                {
                    sum += new EventId(queue.Epoch, queue.Hash).Mixed;
                }
            }

            return sum;
        }
    }

    /// <summary>The sum of <see cref="JobSet.VisitCount"/>.</summary>
    public long VisitCount => _jobs.VisitCount + Queues.Sum(
        static queue => queue.Open.VisitCount + queue.Delayed.ById.VisitCount + queue.Failed.VisitCount);

    /// <summary>The events of the signed jobs, open or failed, and the copies of waiting events.</summary>
    public IEnumerable<UserEvent> SignedEvents() => Queues.SelectMany(static queue => SignedJobsOf(queue)
        .Select(static job => job.Event)
        .Concat(queue.Waiting?.Copies.Select(static copy => copy.Event) ?? []));

    public Job? Find(EventId id) => _jobs.Find(id);

    public JobQueue? Find(ByteString name) => _byName.GetValueOrDefault(name);

    public JobQueue? Find(ReadOnlySpan<byte> name) =>
        _byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out JobQueue? queue) ? queue : null;

    /// <returns>Null if there are too many queues.</returns>
    public JobQueue? QueueOf(ByteString name)
    {
        if (_byName.TryGetValue(name, out JobQueue? queue))
        {
            return queue;
        }

        if (Queues.Count >= JobHello.JobNameCountMax)
        {
            // Clients can invent any number of names. The shortest one goes, and the oldest among equals.
            if (Queues.Where(static one => one.IsUnhandled).MinBy(CountOf) is not { } shortest)
            {
                return null;
            }

            Forget(shortest);
        }

        queue = new JobQueue(name);
        _byName.Add(name, queue);
        Queues.Add(queue);
        return queue;
    }

    /// <summary>Whether a sender may add a job (<c>docs/protocol/queue.md#the-job-table</c>).</summary>
    /// <param name="limit">The <see cref="Room"/> of the node that has to store it.</param>
    public bool HasRoomFor(JobQueue queue, long limit, bool isDelayed)
    {
        long size = TakenRoom;
        if (size < limit)
        {
            return true;
        }

        // Delayed jobs may stay for months, so they never take the room beyond the limit.
        long delayedSize = Queues.Sum(static one => one.Delayed.Size);
        if (isDelayed && delayedSize >= limit)
        {
            return false;
        }

        // A long queue leaves some room to the short ones.
        long ownSize = isDelayed ? queue.Size : queue.Size - queue.Delayed.Size;
        if (ownSize < limit / 16)
        {
            return size < limit * 3 / 2;
        }

        // And delayed jobs leave some to a backlog.
        return !isDelayed && size - Math.Min(delayedSize, limit / 4) < limit;
    }

    /// <returns>False if the table is full. Other nodes may have a larger one.</returns>
    public bool TryAdd(Job job, UserEvent userEvent)
    {
        if (JobSize >= 2 * room)
        {
            return false;
        }

        Link(job);
        Journal?.Write(job, userEvent);
        return true;
    }

    public void SetState(Job job, JobState state)
    {
        // A backlog that was accepted before it paused is larger than any that senders would fill with paused jobs.
        if (state.HasBackoff && BackoffCount >= ReasonCountMin && TakenRoom > room * 3 / 2)
        {
            state = job.Queue.Failures.WithoutOwnReason(state);
        }

        bool moves = (state.Phase == JobPhase.Failed) != (job.State.Phase == JobPhase.Failed);
        moves |= state.HasBackoff || (job.Queue.Delayed.Contains(job) && !DelayedJobs.MayHave(job, state));
        Count(job, isAdded: false, moves);
        job.State = state;
        Count(job, isAdded: true, moves);
        Journal?.WriteState(job);
    }

    /// <summary>The time of a delayed job has come. The journal need not know, because the time stays.</summary>
    public void Open(Job job)
    {
        Move(job, isAdded: false, isDelayed: true);
        Move(job, isAdded: true, isDelayed: false);
    }

    /// <summary>Replaces the event of a job with another copy of it.</summary>
    public static void SetEvent(Job job, UserEvent userEvent)
    {
        PackedEvent old = job.Packed;
        job.Event = userEvent;
        job.Queue.Pages.Keep(job.Packed);
        job.Queue.Pages.Release(old);
    }

    /// <summary>Records a final completion.</summary>
    /// <returns>The job, if it was open.</returns>
    public Job? End(JobCompletion completion)
    {
        Job? job = Find(completion.Id);
        bool isNew = Completions.Add(completion.Id);
        bool isNewSuccess = completion.Outcome == JobOutcome.Ok && Completions.MarkSucceeded(completion.Id);
        if (isNew || isNewSuccess)
        {
            Journal?.Write(completion);
        }

        if (isNew)
        {
            _keys?.AddEnded(completion.Id, job);
        }

        if (job is not null && completion.IsDrop && KeyMark.IsIn(job.Packed.WireName))
        {
            FreeKey(job.Id);
        }

        if (job is not null)
        {
            UnlinkEnded(job);
        }

        return job;
    }

    /// <summary>Records that an ended job no longer holds its key.</summary>
    public void FreeKey(EventId id)
    {
        EventId mark = CompletionIndex.FreeMarkOf(id);
        if (Completions.Contains(id) && Completions.Add(mark))
        {
            Journal?.Write(
                new Tombstones(BlockChecksums.BlockOf(mark.Time), [CompletionIndex.KeyOf(mark)], haveSucceeded: false));
        }

        _keys?.AddFreed(id);
    }

    /// <summary>A failure has come before its job. No state has it, and the job must not run when it comes.</summary>
    public bool AwaitsJob(JobCompletion completion) => completion.Outcome == JobOutcome.Failed
        && !Completions.Contains(completion.Id) && Find(completion.Id) is null;

    /// <summary>Records tombstones of one block.</summary>
    /// <returns>The jobs that were open.</returns>
    public List<Job> End(Tombstones tombstones)
    {
        ulong block = tombstones.Block;
        ulong[] added = Array.FindAll(tombstones.Keys, key => Completions.Add(block, key));
        ulong[] changed = tombstones.HaveSucceeded
            ? Array.FindAll(tombstones.Keys, key => Completions.MarkSucceeded(block, key))
            : added;
        List<Job> ended = added.Length == 0 ? [] : JobsOf(block, static _ => true);
        ended.RemoveAll(job => !Completions.Contains(job.Id));
        ended.ForEach(UnlinkEnded);
        _keys?.AddEnded(block, added);
        Journal?.Write(new Tombstones(block, changed, tombstones.HaveSucceeded));
        return ended;
    }

    /// <summary>The event of a job has come after its tombstone.</summary>
    public void RecordEnded(UserEvent job)
    {
        if (!job.IsDelayed || !KeyMark.IsIn(job.WireName.Span))
        {
            return;
        }

        ulong digest = KeyMark.DigestIn(job.WireName.Span);
        if (EndedDelays.Add(BlockChecksums.BlockOf(job.Id.Time), job.Id.Hash, digest))
        {
            _keys?.AddEndedDelay(digest, job.Id.Hash);
            Journal?.WriteEndedDelay(job.Id, digest);
        }
    }

    /// <summary>Adds a record of <see cref="EndedDelays"/>.</summary>
    public void AddEndedDelays(in StoreRecord record)
    {
        if (EndedDelays.Read(record.Body, _keys))
        {
            Journal?.Write(record);
        }
    }

    /// <summary>Other nodes receive an early event of this node under another Lamport time.</summary>
    public void Retime(EventId stored, ulong time)
    {
        EventId sent = stored with { Time = time };
        Journal?.WriteRetime(stored, time);
        if (Completions.Contains(stored) && sent != stored)
        {
            Completions.Add(sent);
            if (Completions.HasSucceeded(stored))
            {
                Completions.MarkSucceeded(sent);
            }

            Completions.Remove(stored);
            _keys?.RetimeEnded(stored, time);
        }

        if (Completions.Contains(CompletionIndex.FreeMarkOf(stored)))
        {
            Completions.Remove(CompletionIndex.FreeMarkOf(stored));
            FreeKey(sent);
        }

        if (Find(stored) is { } job)
        {
            Unlink(job);
            job.Event = job.Event.At(time);
            job.Round = null;
            if (Find(sent) is null && !Completions.Contains(sent))
            {
                Link(job);
            }
        }
    }

    public void SetEpoch(JobQueue queue, ulong epoch)
    {
        List<Job> jobs = epoch == queue.Epoch ? [] : [.. queue.All];
        jobs.ForEach(job => Count(job, isAdded: false, moves: false));
        queue.Epoch = epoch;
        jobs.ForEach(job => Count(job, isAdded: true, moves: false));
        Journal?.Write(queue);
    }

    /// <summary>Forgets all that earlier agents knew, once their jobs are unlinked.</summary>
    /// <param name="queues">The names that they knew.</param>
    /// <param name="position">The end of the event store at this start.</param>
    /// <param name="time">The event clock at this start.</param>
    public void ForgetPast(List<JobQueue> queues, ulong position, ulong time)
    {
        foreach (JobQueue queue in queues)
        {
            queue.Waiting?.Remove(range => range.First < position);
            queue.Waiting?.RemoveCopies(static _ => true);
            queue.Withdrawn = null;
            queue.HandledUntil = 0;

            // A high epoch would undo a deletion in the new cluster, or delete one of its queues.
            bool isNeeded = queue.IsDeclared && (queue.HasOwnHandler || queue.Count > 0);
            SetEpoch(queue, isNeeded ? 1UL : 0);
        }

        Completions.RemoveBefore(time);
        _keys = null;
        UnindexedEnd = 0;
        Journal!.Progress.Workers = [];
        Journal.FileSize = null;
        Journal.Sync();
    }

    /// <summary>A handler has received an event of this name. No earlier one is a job if it arrives late.</summary>
    public void RecordHandled(JobQueue queue, ulong time)
    {
        // A member that learns of a queue late may take its first jobs for handled events.
        if (time <= queue.HandledUntil || queue.IsDeclared)
        {
            return;
        }

        queue.HandledUntil = time;
        OnChanged(queue);
    }

    /// <summary>A property of the queue has changed, and is written soon.</summary>
    public void OnChanged(JobQueue queue)
    {
        queue.IsUnsaved = true;
        Journal?.OnChanged();
    }

    /// <returns>The jobs of a block of Lamport times, ordered by ID.</returns>
    public List<Job> JobsOf(ulong block, Predicate<JobQueue> isWanted)
    {
        List<Job> jobs = [];
        ulong first = block * BlockChecksums.BlockSize;
        Queues.FindAll(isWanted).ForEach(
            queue => queue.Collect(first, first + BlockChecksums.BlockSize - 1, jobs));
        jobs.Sort(Job.ById);
        return jobs;
    }

    /// <summary>Adds a job that this node has accepted before, even if its room has shrunk since.</summary>
    public void Link(Job job)
    {
        bool isNew = _jobs.Add(job);
        Invariant.Holds(isNew, "each job has its own ID");
        Count(job, isAdded: true, moves: true);
        job.Queue.Pages.Keep(job.Packed);
        _keys?.AddOpen(job);
    }

    /// <summary>Removes a job without a tombstone.</summary>
    public void Unlink(Job job)
    {
        bool wasLinked = _jobs.Remove(job);
        Invariant.Holds(wasLinked, "only a job of the table leaves it");
        Count(job, isAdded: false, moves: true);
        _keys?.RemoveOpen(job);
        job.Queue.Streak.Forget(job);
        job.Queue.Pages.Release(job.Packed);
    }

    // The journal has the job and its end, so a start comes here again.
    private void UnlinkEnded(Job job)
    {
        if (job.HasDelay && KeyMark.IsIn(job.Packed.WireName))
        {
            EndedDelays.Add(BlockChecksums.BlockOf(job.Id.Time), job.Id.Hash, KeyMark.DigestIn(job.Packed.WireName));
        }

        Unlink(job);
    }

    /// <param name="moves">The job also enters or leaves its sorted set.</param>
    private void Count(Job job, bool isAdded, bool moves)
    {
        JobQueue queue = job.Queue;
        int size = isAdded ? job.Size : -job.Size;
        queue.Size += size;
        JobSize += size;
        ulong block = BlockChecksums.BlockOf(job.Id.Time);
        ulong sum = job.Id.Mixed ^ job.State.Mixed;
        ulong subtracted = isAdded ? unchecked(0 - sum) : sum;
        if (queue.IsDeclared)
        {
            JobSums.Subtract(block, subtracted);
        }

        if (moves)
        {
            Move(job, isAdded, isDelayed: isAdded ? DelayedJobs.MayHave(job, job.State) : queue.Delayed.Contains(job));
        }

        if (job.State.Phase == JobPhase.Running)
        {
            Place(queue.Running, job, isAdded);
        }

        if (job.State.AwaitsRetry)
        {
            queue.RetryingCount += isAdded ? 1 : -1;
        }

        Index(job, isAdded, moves);
    }

    private void Move(Job job, bool isAdded, bool isDelayed)
    {
        JobQueue queue = job.Queue;
        if (isDelayed && isAdded)
        {
            queue.Delayed.Add(job);
            CountDelayed(job, 1);
        }
        else if (isDelayed)
        {
            queue.Delayed.Remove(job);
            CountDelayed(job, -1);
        }
        else if (job.State.Phase == JobPhase.Failed)
        {
            Place(queue.Failed, job, isAdded);
        }
        else
        {
            Place(queue.Open, job, isAdded);
            if (queue.Open.Count == 0)
            {
                BusyQueues.Remove(queue);
            }
            else if (isAdded && queue.Open.Count == 1)
            {
                BusyQueues.Add(queue);
            }

            // A delayed job is not among these, so a fast clock cannot end it before its time.
            if (job.ExpiresAt < long.MaxValue)
            {
                _ = isAdded ? Expiring.Add(job) : Expiring.Remove(job);
            }
        }
    }

    private void CountDelayed(Job job, int change)
    {
        if (job.State.HasBackoff)
        {
            BackoffCount += change;
        }
        else
        {
            DelayedCount += change;
        }
    }

    // What saves other parts a search through all jobs.
    private void Index(Job job, bool isAdded, bool moves)
    {
        JobQueue queue = job.Queue;
        bool isFailed = job.State.Phase == JobPhase.Failed;
        if (moves && job.IsSigned)
        {
            queue.SignedCount += isAdded ? 1 : -1;
        }

        if (moves && job.Files is not null)
        {
            if (isAdded)
            {
                JobFiles.Add(job);
            }
            else
            {
                JobFiles.Remove(job);
            }
        }

        if (isFailed && isAdded)
        {
            queue.LatestFailed.Add(job);
        }
        else if (isFailed)
        {
            queue.LatestFailed.Remove(job);
        }
    }

    private static IEnumerable<Job> SignedJobsOf(JobQueue queue) =>
        queue.SignedCount == 0 ? [] : queue.All.Where(static job => job.IsSigned);

    private static void Place(JobSet set, Job job, bool isAdded)
    {
        if (isAdded)
        {
            set.Add(job);
        }
        else
        {
            set.Remove(job);
        }
    }

    private static int CountOf(JobQueue queue) =>
        queue.Open.Count + queue.Delayed.Count + (queue.Waiting?.CountAt(wallTime: 0) ?? 0);

    private void Forget(JobQueue queue)
    {
        OnForgotten?.Invoke(queue);
        queue.Waiting?.Ranges.ForEach(range => UnindexedEnd = Math.Max(UnindexedEnd, range.Last + 1));
        List<Job> jobs = [.. queue.All];
        jobs.ForEach(Unlink);
        _byName.Remove(queue.Name);
        Queues.Remove(queue);
    }
}
