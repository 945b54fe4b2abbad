using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Decides which events are jobs, and adds them to the table (<c>docs/protocol/queue.md#queues</c>). An event
/// is a job if its name is a queue. Of an event that no handler in the cluster receives, each node with an event
/// store remembers that it may become one.
/// </summary>
/// <param name="unhandled">Null without an event store.</param>
/// <param name="onAdded">Runs for each new job.</param>
/// <param name="onEpochChanged">Runs when a queue has been declared or deleted.</param>
internal sealed class JobClassifier(
    NodeContext node, UserEventState eventState, JobTable table, WorkerRegistry registry, JobUpdater updater,
    UnhandledEvents? unhandled, EventWithdrawals withdrawals, Action<Job, Instant> onAdded,
    Action<JobQueue, Instant> onEpochChanged)
{
    private Instant _fullLoggedAt = Instant.LongAgo;
    private long _forgottenLoggedMinute;

    /// <summary>
    /// The node knows which events the cluster has handled, and may declare its own queues. Otherwise a
    /// deploy that it has missed could turn into a job.
    /// </summary>
    public bool IsInformed { get; private set; }

    /// <summary>
    /// Since when a queue has waiting events that become jobs once this node has fetched a member's table, which says
    /// whether they have ended or are withdrawn. Never if no queue has any.
    /// </summary>
    public Instant AwaitsTableSince { get; set; } = Instant.Never;

    /// <summary>This node was the first to declare a queue.</summary>
    public bool HasFounded { get; private set; }

    /// <summary>Jobs that this node has given up for lack of room.</summary>
    public ulong LostCount { get; set; }

    /// <summary>A command runs on every node that it selects, whatever queue has its name.</summary>
    public static bool CanBeJob(UserEvent userEvent) =>
        userEvent is { IsPlain: true, Origin.FirstTime: 0 };

    /// <summary>A copy from a provisional cluster waits too, for the members that lack its original.</summary>
    public static bool MayWait(UserEvent userEvent) => CanBeJob(userEvent)
        || userEvent is { IsPlain: true, Origin.Class: EventClass.Waiting };

    /// <summary>The event under the ID that it has as a job.</summary>
    public static UserEvent OriginalOf(UserEvent waiting)
    {
        if (waiting.Origin.FirstTime == 0)
        {
            return waiting;
        }

        UserEvent original = waiting.At(waiting.Origin.FirstTime);
        original.Origin = original.Origin with { FirstTime = 0 };
        return original;
    }

    /// <inheritdoc cref="IQueueDirectory.ClassOf"/>
    public EventClass ClassOf(UserEvent userEvent)
    {
        if (userEvent is not { IsPlain: true })
        {
            return EventClass.Unknown;
        }

        // What this node knows now says nothing about the time when it was down.
        if (!userEvent.IsOwn && (!IsInformed || userEvent.LamportTime < eventState.ContactedAt))
        {
            return EventClass.Unknown;
        }

        JobQueue? queue = table.Find(userEvent.Name);
        if (queue is { IsUnhandled: false })
        {
            return EventClass.Job;
        }

        return registry.LacksHandler(userEvent.Name, queue) ? EventClass.Waiting : EventClass.Handled;
    }

    /// <summary>Sets the queues for which this node has a <c>one:</c> handler.</summary>
    public void Configure(List<ByteString> names, Instant now)
    {
        table.Queues.ForEach(static queue => queue.HasOwnHandler = false);
        foreach (ByteString name in names)
        {
            JobQueue? queue = table.QueueOf(name);
            if (queue is null)
            {
                node.Log.Write(
                    LogLevel.Err, $"serf: Work queue: no room for queue '{name}': too many queues");
                continue;
            }

            queue.HasOwnHandler = true;
            queue.Backoff.Reset();
        }

        table.Queues.ForEach(SetRole);
        if (IsInformed)
        {
            Inform(now);
        }
    }

    /// <inheritdoc cref="IsInformed"/>
    public void Inform(Instant now)
    {
        IsInformed = true;
        withdrawals.KnowsQueues = true;
        withdrawals.Review(now);
        foreach (JobQueue queue in table.Queues.FindAll(static one => one.HasOwnHandler && !one.IsDeclared))
        {
            HasFounded |= !table.HasQueues;
            SetEpoch(queue, queue.Epoch + 1, now);
        }

        DeleteConverted(now);
    }

    /// <summary>
    /// Deletes the empty queues whose last <c>one:</c> handler has become a <c>user:</c> handler. Their
    /// events would otherwise pile up as jobs, although they are handled.
    /// </summary>
    public void DeleteConverted(Instant now)
    {
        foreach (JobQueue queue in table.Queues.FindAll(one => IsInformed
            && one is { Role: QueueRole.Converted, IsDeclared: true } && !registry.MayHaveWorker(one.Name)))
        {
            queue.Role = QueueRole.None;
            table.OnChanged(queue);
            if (queue.Size > 0)
            {
                node.Log.Write(
                    LogLevel.Warn,
                    $"serf: Work queue: '{queue.Name}' has jobs but no worker any more. Its events keep "
                    + "becoming jobs until you run 'serf queue -delete'");
                continue;
            }

            SetEpoch(queue, queue.Epoch + 1, now);
            withdrawals.WithdrawAll(queue, now);
            registry.Announce(queue, now);
        }
    }

    /// <summary>
    /// The store of a release before 1.18 has the end of a job, so its name is a queue from then on.
    /// </summary>
    /// <returns>Null if the name has ceased to be a queue since.</returns>
    public JobQueue? DeclareFrom(UserEvent ended, Instant now)
    {
        if (table.QueueOf(ended.Name) is not { } queue)
        {
            return null;
        }

        // The queue has been deleted.
        if (queue.Epoch > 0 && !queue.IsDeclared)
        {
            return null;
        }

        // Its handler has been changed into a user: handler.
        if (registry.HandlesByName(queue) && !queue.HasOwnHandler)
        {
            return null;
        }

        queue.HandledUntil = Math.Min(queue.HandledUntil, Math.Max(ended.LamportTime, 1) - 1);
        if (!queue.IsDeclared)
        {
            SetEpoch(queue, 1, now);
            registry.Announce(queue, now);
        }

        return queue;
    }

    /// <summary>Merges what a member knows about a name.</summary>
    public void Merge(QueueEntry entry, Instant now)
    {
        if (entry.Name.Length <= Limits.UserEventSizeMax && table.QueueOf(entry.Name) is { } queue)
        {
            table.RecordHandled(queue, entry.HandledUntil);
            if (entry.Epoch > queue.Epoch)
            {
                // A queue that has a worker cannot be deleted.
                bool isNeeded = queue is { HasOwnHandler: true, IsDeclared: true };
                SetEpoch(queue, isNeeded ? entry.Epoch | 1 : entry.Epoch, now, isFromMember: true);
            }
        }
    }

    /// <param name="isFromMember">The queue may be old, and the jobs of its waiting events may have ended.</param>
    public void SetEpoch(JobQueue queue, ulong epoch, Instant now, bool isFromMember = false)
    {
        Invariant.Holds(epoch >= queue.Epoch, "the epoch of a queue never falls");
        if (queue.Role == QueueRole.Converted)
        {
            queue.Role = QueueRole.None;
        }

        bool isNew = !queue.IsDeclared && epoch % 2 == 1;
        withdrawals.WithdrawForgotten(now);
        table.SetEpoch(queue, epoch);
        if (isNew)
        {
            unhandled?.AddUnindexed(queue);
        }

        if (isFromMember)
        {
            AwaitTable(queue, now);
        }

        if (queue is { IsDeclared: true, UnkeptCount: > 0 })
        {
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: {queue.UnkeptCount} events of '{queue.Name}' that this node has sent "
                + "may be lost, because no live member had an event store. See 'serf queue -list'");
            LostCount += queue.UnkeptCount;
            queue.UnkeptCount = 0;
        }

        onEpochChanged(queue, now);
    }

    /// <summary>See <see cref="AwaitsTableSince"/>.</summary>
    public void AwaitTable(JobQueue queue, Instant now)
    {
        if (queue is { IsDeclared: true, HasWaiting: true })
        {
            AwaitsTableSince = Instant.Min(AwaitsTableSince, now);
        }
    }

    /// <inheritdoc cref="Cluster.Signing.SignatureGate.LacksQueue"/>
    public bool LacksQueue(UserEvent userEvent) => userEvent is { IsOwn: false, Origin.Class: EventClass.Job }
        && (table.Find(userEvent.Name) is not { } queue || !IsJob(queue, userEvent.LamportTime, isOwn: false));

    /// <summary>Takes an event that the node has accepted.</summary>
    public void Accept(UserEvent userEvent, Instant now)
    {
        // Without a store, the event gets another ID at the first contact, and nobody is told.
        if (!MayWait(userEvent) || (unhandled is null && !eventState.IsContacted))
        {
            return;
        }

        JobQueue? queue = table.Find(userEvent.Name);
        if (unhandled is not null && userEvent.Origin.Class == EventClass.Waiting)
        {
            AcceptWaiting(queue, userEvent, now);
            return;
        }

        // If such an old event is a job, it comes with the table of a member.
        if (unhandled?.IsTooOld(userEvent) == true)
        {
            UnhandledEvents.Interrupt(queue);
            return;
        }

        bool isOwn = userEvent.Sender == node.Name && !userEvent.IsFetched;
        if (queue is not null && IsJob(queue, userEvent.LamportTime, isOwn))
        {
            Add(queue, userEvent, now);
            return;
        }

        if (userEvent.Origin.Class == EventClass.Handled || registry.IsHandled(userEvent.Name, queue))
        {
            RecordHandled(queue ?? table.QueueOf(userEvent.Name), userEvent, now);
            return;
        }

        if (unhandled is null)
        {
            if (isOwn && !registry.HasLiveStore)
            {
                (queue ?? table.QueueOf(userEvent.Name))?.UnkeptCount += 1;
            }

            return;
        }

        // A job comes with the table of a member. Of an event that nobody has decided for, the handlers that this node
        // knows now say nothing if it was down. Then only the sender's mark tells.
        bool wasDown = WasDownFor(userEvent);
        if (userEvent.Origin.Class == EventClass.Job || (wasDown && !WaitsByMark(userEvent)))
        {
            UnhandledEvents.Interrupt(queue);
            return;
        }

        Keep(queue, userEvent, wasDown && userEvent.IsFetched ? userEvent.AcceptedAt : node.WallTime, now);
    }

    /// <summary>Takes a stored event that the journal may lack. The members' handlers are not known yet.</summary>
    /// <param name="isDamaged">The journal may also lack the event's queue.</param>
    public void Recover(UserEvent stored, bool isDamaged, Instant now)
    {
        if (!MayWait(stored))
        {
            return;
        }

        JobQueue? queue = table.Find(stored.Name);
        if (stored.Origin.Class == EventClass.Waiting)
        {
            Keep(queue, stored, stored.AcceptedAt, now);
            return;
        }

        if (queue is not null && IsJob(queue, stored.LamportTime, isOwn: false))
        {
            Add(queue, stored, now);
            return;
        }

        if (stored.Origin.Class == EventClass.Handled)
        {
            RecordHandled(queue ?? table.QueueOf(stored.Name), stored, now);
            return;
        }

        // This node marks its events unless it knows of a handler, or cannot.
        bool isOwn = stored.Sender == node.Name;
        bool wasUnhandled = isOwn && SenderMark.IsIn(stored.WireName.Span);
        if (!wasUnhandled && (registry.IsHandled(stored.Name, queue) || stored.LamportTime <= queue?.HandledUntil))
        {
            RecordHandled(queue ?? table.QueueOf(stored.Name), stored, now);
            return;
        }

        bool mayBeUnhandled = isOwn && queue is not { HandledUntil: > 0 };
        bool mayLackQueue = isDamaged || queue is { HasOwnHandler: true };
        bool mayWait = wasUnhandled || WaitsByMark(stored) || mayBeUnhandled || mayLackQueue;
        if (queue is not { IsDeclared: true } && mayWait)
        {
            Keep(queue, stored, stored.AcceptedAt, now);
            return;
        }

        UnhandledEvents.Interrupt(queue);
    }

    /// <summary>Takes a job from another member's table.</summary>
    public void Accept(JobRecord record, Instant now)
    {
        record.Event.Position = EventStore.NoPosition;
        if (table.QueueOf(record.Event.Name) is not { } queue)
        {
            return;
        }

        // The queue has been deleted meanwhile.
        if (!queue.IsDeclared)
        {
            return;
        }

        Job? job = table.Find(record.Event.Id) ?? AddNew(queue, record.Event, now);
        if (job is not null)
        {
            updater.Merge(job, record.State, now);
        }
    }

    /// <returns>Null if the job has ended, or if there is no room.</returns>
    public Job? Add(JobQueue queue, UserEvent userEvent, Instant now)
    {
        // A state exchange does not tell when the delay has begun. The job comes with the table of a member.
        if (userEvent is { IsDelayed: true, Origin.IsKnown: false })
        {
            return null;
        }

        if (table.Find(userEvent.Id) is { } known)
        {
            // The copy from the event store has its position, and this node's decision about its signature.
            if (known.Event.Position == EventStore.NoPosition)
            {
                JobTable.SetEvent(known, userEvent);

                // The signature is recorded under that position. Without it, the next agent would see a replay.
                if (userEvent.Position != EventStore.NoPosition)
                {
                    table.Journal?.Write(known, userEvent);
                }
            }

            return known;
        }

        return AddNew(queue, userEvent, now);
    }

    private Job? AddNew(JobQueue queue, UserEvent userEvent, Instant now)
    {
        if (table.Completions.Contains(userEvent.Id))
        {
            table.RecordEnded(userEvent);
            return null;
        }

        if (!CanBeJob(userEvent))
        {
            return null;
        }

        long wallTime = node.WallTime;
        long age = userEvent.AcceptedAt == 0 ? 0 : Math.Max(wallTime - userEvent.AcceptedAt, 0);
        long acceptedAt = userEvent.AcceptedAt == 0 ? wallTime : userEvent.AcceptedAt;
        JobArrival arrival = new(acceptedAt, now + -TimeSpan.FromMilliseconds(age), now);
        Job job = new(userEvent, queue, arrival);
        if (!table.TryAdd(job, userEvent))
        {
            ReportFull(job, now);
            return null;
        }

        if (!userEvent.IsStored && table.Journal is not null)
        {
            node.Effects.Gate?.OnJobFetched(userEvent, wallTime);
            job.SetAdmission(userEvent.Admission);
        }

        onAdded(job, now);
        updater.ApplyEarlierFailure(job, now);
        return job;
    }

    /// <returns>Why this node does not send another event of that name; null if it does.</returns>
    public EventRejection? RejectionOf(ReadOnlySpan<byte> wireName)
    {
        string? error = table.Journal?.Error;
        if (table.TakenRoom < registry.SendingRoom && error is null)
        {
            return null;
        }

        UserEvent sent = new(0, ByteString.Copy(wireName), null, coalesce: false);
        ByteString name = sent.Name;
        if (!CanBeJob(sent) || table.Find(name) is not { IsDeclared: true } queue)
        {
            return null;
        }

        // Only a configured store promises that this node's own disk has each job that it sends.
        if (error is not null && (!node.HasDefaultStore || !node.Observer.HasOtherWorkingStore))
        {
            return new EventRejection(EventRejectionKind.Unwritten, error);
        }

        if (table.HasRoomFor(queue, registry.SendingRoom, sent.IsDelayed))
        {
            return null;
        }

        string delayed = queue.Delayed.Count > 0 ? $", {queue.Delayed.Count} are delayed" : "";
        return new EventRejection(
            EventRejectionKind.Overload,
            $"no room in work queue '{name}': {queue.Open.Count} jobs are open{delayed} and {queue.Failed.Count} "
            + "have failed. See 'serf queue', or raise event_store_size");
    }

    /// <summary>See <see cref="JobTable.OnForgotten"/>. It logs once a minute.</summary>
    public void ReportForgotten(JobQueue queue)
    {
        // Those in the event store are found there.
        int count = queue.Open.Count + (queue.Waiting?.Copies.Count ?? 0);
        if (count > 0 && node.WallTime / 60_000 != _forgottenLoggedMinute)
        {
            _forgottenLoggedMinute = node.WallTime / 60_000;
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: {count} events of '{queue.Name}' do not become jobs, because too many names have "
                + "no handler. Run 'serf queue -create' for those that are to be queues");
        }
    }

    /// <summary>
    /// The event has no class, but its mark shows that its sender knew of a queue or of no handler. Unlike a class, the
    /// mark also comes from a sender without a store, and in a state exchange. The library marks signed events anyway.
    /// </summary>
    private static bool WaitsByMark(UserEvent userEvent) =>
        userEvent is { Origin.Class: EventClass.Unknown, Signature: null } && SenderMark.IsIn(userEvent.WireName.Span);

    private bool WasDownFor(UserEvent userEvent) =>
        userEvent.LamportTime < eventState.ContactedAt || (userEvent.IsFetched && eventState.IsCatchingUp);

    private void AcceptWaiting(JobQueue? queue, UserEvent stored, Instant now)
    {
        queue ??= table.QueueOf(stored.Name);
        if (queue is null)
        {
            table.UnindexedEnd = stored.Position + 1;
            return;
        }

        // Its sender had not heard of the queue yet. An event that comes late may be a job that has ended long ago.
        if (queue.IsDeclared && !stored.IsFetched)
        {
            Add(queue, OriginalOf(stored), now);
            return;
        }

        // Its sender had not heard of a handler yet.
        withdrawals.WithdrawHandled(queue, stored.LamportTime, stored.Origin.SentAt, now);
        if (queue.IsUnhandled && registry.HandlesByName(queue) && queue.Withdrawn?.Contains(stored) != true)
        {
            withdrawals.RecordCaughtUp(stored, now);
        }

        // The clock that stamped an event may have been wrong, so it counts only for the time when this node was down.
        bool wasDown = stored.IsFetched && stored.LamportTime < eventState.ContactedAt;
        Keep(queue, stored, wasDown ? stored.AcceptedAt : node.WallTime, now);
    }

    /// <summary>The event was sent when its name had a <c>one:</c> handler or was a queue.</summary>
    private bool IsJob(JobQueue queue, ulong time, bool isOwn)
    {
        if (queue.IsUnhandled)
        {
            return false;
        }

        if (isOwn)
        {
            return true;
        }

        // A node that was down fetches events from before the declaration, too.
        if (queue.IsDeclared)
        {
            return time > queue.HandledUntil;
        }

        return eventState.IsContacted && time >= eventState.ContactedAt;
    }

    /// <param name="queue">Null if there are too many names.</param>
    private void RecordHandled(JobQueue? queue, UserEvent userEvent, Instant now)
    {
        if (queue is null)
        {
            return;
        }

        UnhandledEvents.Interrupt(queue);

        // While this node was away, the sender may have seen no handler for the event.
        bool isCaughtUp = userEvent.IsFetched && eventState.IsCatchingUp;
        bool waitsElsewhere =
            unhandled is not null && queue.IsUnhandled && WasDownFor(userEvent) && WaitsByMark(userEvent);
        if ((isCaughtUp || waitsElsewhere) && registry.HandlesByName(queue))
        {
            withdrawals.RecordCaughtUp(userEvent, now);
        }

        table.RecordHandled(queue, userEvent.LamportTime);
    }

    private void Keep(JobQueue? queue, UserEvent stored, long acceptedAt, Instant now)
    {
        queue ??= table.QueueOf(stored.Name);
        if (queue is not null)
        {
            unhandled!.Add(queue, stored, acceptedAt, now);
            registry.OnWaitingEvent(stored.LamportTime, now);
            AwaitTable(queue, now);
        }
    }

    private void SetRole(JobQueue queue)
    {
        QueueRole role = (queue.HasOwnHandler, registry.HandlesByName(queue)) switch
        {
            (true, false) => QueueRole.Worker,
            (false, true) when queue.Role != QueueRole.None => QueueRole.Converted,
            _ => QueueRole.None,
        };
        if (role != queue.Role)
        {
            queue.Role = role;
            table.OnChanged(queue);
        }
    }

    // A job from another member's table is still there, and is fetched again when there is room.
    private void ReportFull(Job job, Instant now)
    {
        bool isReplica = job.Event is { Position: EventStore.NoPosition, IsFetched: true };
        if (!isReplica)
        {
            LostCount++;
        }

        if (now - _fullLoggedAt >= TimeSpan.FromMinutes(1))
        {
            _fullLoggedAt = now;
            node.Log.Write(
                LogLevel.Err,
                $"serf: Work queue: no room for further jobs of '{job.Queue.Name}', such as {job.Id}. They "
                + "are lost unless another member has them. Raise event_store_size");
        }
    }
}
