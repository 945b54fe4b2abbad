using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Decides which handler runs for which event. After a run, <see cref="HandlerSource.End"/> decides whether
/// to retry. The runs of one command keep the order of the events and never overlap. One thread owns this;
/// <see cref="IHandlerHost"/> starts the programs.
/// </summary>
internal sealed partial class HandlerScheduler(IHandlerObserver observer, IHandlerHost host, int queueDepthMax)
{
    // Runs that begin as soon as a file is synced.
    private readonly List<(HandlerQueue Queue, HandlerInvocation Invocation)> _syncing = [];
    private readonly List<HandlerQueue> _slots = [];
    private int _processCount;

    public HandlerTable Table { get; } = new(observer, host, queueDepthMax);

    /// <summary>The queues of commands that may run now, in the order of their turns.</summary>
    public Queue<HandlerQueue> Ready { get; } = [];

    public HandlerRetryPolicy Retries { get; set; } = new(0, KeepsOrder: true, TimeSpan.Zero);

    /// <summary>Null if no signatures are checked.</summary>
    public SignatureGate? Gate { get; set; }

    /// <summary>
    /// The agent is shutting down, and the next agent continues with the events in the store.
    /// </summary>
    public bool LeavesStored
    {
        get;
        set
        {
            field = value;
            if (value)
            {
                StopCommands();
            }
        }
    }

    /// <summary>
    /// The agent ends the runs of jobs. They have not failed: other nodes begin them again.
    /// </summary>
    public bool EndsJobs { get; set; }

    /// <summary>The position after the last stored event that was taken here.</summary>
    public ulong StoredEnd { get; set; }

    /// <summary>Events that full queues have dropped.</summary>
    public long DroppedCount { get; private set; }

    /// <summary>The maximum number of commands that run at the same time, not counting workers.</summary>
    public int ProcessCountMax { get; set; }

    /// <summary>Runs in progress, those of workers included.</summary>
    public int Count { get; private set; }

    /// <summary>A run waits for the disk, and no event store would keep it for the next start.</summary>
    public bool IsSyncing => _syncing.Exists(static run => run.Invocation.Source is null);

    /// <summary>Changes with the beginning and the end of each run.</summary>
    public long ChangeCount { get; private set; }

    /// <inheritdoc cref="HandlerTable.Configure"/>
    public void Configure(IReadOnlyList<HandlerRule> handlers, ulong end)
    {
        Table.Configure(handlers, end);
        foreach (HandlerQueue queue in Table.Queues)
        {
            ReadStored(queue);
            Activate(queue);
        }
    }

    /// <summary>Adds an event to the queues of all handlers that match.</summary>
    public void Accept(HandlerInvocation invocation)
    {
        RecordPosition(invocation.Event);
        foreach (HandlerQueue queue in Table.Queues)
        {
            int lost = queue.Accept(invocation).Lost;
            DroppedCount += lost;
            for (int run = 0; run < lost; run++)
            {
                observer.Dropped(invocation, queue.Command, "dropped: too many events wait");
            }

            Activate(queue);
        }
    }

    /// <summary>
    /// An event of the store is merged with other events of the same name before it is passed to handlers.
    /// </summary>
    public void Merging(HandlerInvocation invocation)
    {
        RecordPosition(invocation.Event);
        foreach (HandlerQueue queue in Table.Queues)
        {
            queue.Stored?.Merging((UserEvent)invocation.Event);
        }
    }

    /// <summary>Makes handlers read events from the store, starting at a position.</summary>
    /// <param name="end">The position after the last of them.</param>
    public void FallBehind(ulong position, ulong end)
    {
        StoredEnd = Math.Max(StoredEnd, end);
        foreach (HandlerQueue queue in Table.Queues)
        {
            queue.Stored?.Miss(position);
            ReadStored(queue);
        }
    }

    /// <summary>Accepts events that were read for a handler.</summary>
    /// <param name="next">The position up to which the store was read.</param>
    /// <param name="lostCount">Events that the store had dropped before the handler received them.</param>
    public void Fill(
        StoredEventQueue stored, IReadOnlyList<HandlerInvocation> invocations, ulong next, ulong lostCount)
    {
        stored.Fill(invocations, next, StoredEnd, Retries.KeepsOrder);
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue.Stored != stored)
            {
                continue;
            }

            Activate(queue);
            ReadStored(queue);
            if (lostCount > 0)
            {
                observer.Report(
                    LogLevel.Err,
                    $"agent: Script '{queue.Command}' fell too far behind: the event store dropped up to "
                    + $"{lostCount} events that it had not handled");
            }
        }
    }

    /// <summary>Skips all events that are waiting for a command. A run in progress continues.</summary>
    /// <param name="queues">Receives the names of its work queues, whose jobs the caller must cancel.</param>
    /// <returns>Their number; null if no handler has this command.</returns>
    public long? Skip(string command, List<ByteString>? queues = null)
    {
        long? count = null;
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue.Command == command && queue.Filters.Count > 0)
            {
                count = (count ?? 0) + (TrySkipFetch(queue, "skipped") ? 1 : 0);
                queues?.AddRange(queue.Slot?.Names ?? []);
                List<HandlerInvocation> dropped = [];
                count += queue.Skip(StoredEnd, dropped);
                dropped.ForEach(run => observer.Dropped(run, command, "skipped"));
            }
        }

        Table.SaveCheckpoints();
        return count;
    }

    /// <summary>Runs a handler again for an event.</summary>
    /// <inheritdoc cref="HandlerTable.Find"/>
    /// <returns>False if there is no such handler.</returns>
    public bool Repeat(HandlerInvocation invocation, Func<string, bool> isWanted)
    {
        if (Table.Find(isWanted, invocation.Event) is not { } queue)
        {
            return false;
        }

        queue.Repeat(invocation);
        Activate(queue);
        return true;
    }

    /// <summary>Starts commands whose turn it is.</summary>
    /// <returns>Whether more could start in the next turn.</returns>
    public bool StartReady()
    {
        StartFetched();
        for (int turn = 0; turn < Limits.HandlerCountMax; turn++)
        {
            if (host.IsEnding || Ready.Count == 0 || _processCount >= ProcessCountMax)
            {
                return false;
            }

            HandlerQueue queue = Ready.Dequeue();
            if (queue.IsReady(host.Now, !LeavesStored))
            {
                Begin(queue);
            }
            else
            {
                queue.IsActive = false;
            }
        }

        return true;
    }

    /// <summary>Begins a run for the next event of a handler.</summary>
    public void Begin(HandlerQueue queue)
    {
        Count++;
        ChangeCount++;
        _processCount += queue.ProcessCount;
        queue.BegunAt = host.Now;
        HandlerInvocation invocation = queue.Take();
        ReadStored(queue);
        if (invocation.Retry is { Signer: { } signer, Rejection: null })
        {
            observer.Report(
                LogLevel.Info,
                $"agent: Retry of script '{queue.Command}' for {Describe(invocation)} is signed by "
                + signer.Name);
        }

        if (invocation.Event is UserEvent { Files: not null } withFiles)
        {
            AwaitFiles(queue, invocation, withFiles);
        }
        else
        {
            Launch(queue, invocation);
        }
    }

    private void Launch(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (queue.IsCommand && invocation.Directory is null)
        {
            PrepareCommand(queue, invocation);
            return;
        }

        if (invocation.Source is StoredEventQueue source)
        {
            // If the agent is killed, the next one knows of this run.
            Table.Save(source.Checkpoint);
        }

        HandlerCheckpoint? synced =
            invocation.Source is StoredEventQueue { MustSync: true } ? invocation.Source.Checkpoint : null;

        // A node that has lost a command's event would fetch it again, and report that it has refused to run it.
        if (synced is not null || queue.IsCommand || Gate?.IsUnsaved(invocation) == true)
        {
            StartSynced(queue, invocation, synced);
        }
        else
        {
            Start(queue, invocation);
        }
    }

    /// <summary>Notes the process of a run for a stored event. A restarted agent waits for its end.</summary>
    /// <param name="start">When it started, in the kernel's unit.</param>
    public void RecordProcess(HandlerSource source, int process, ulong start)
    {
        source.RecordProcess(process, start);
        Table.Save(source.Checkpoint);
    }

    /// <summary>A run has ended.</summary>
    public void Complete(HandlerQueue queue, HandlerInvocation invocation, RunOutcome outcome)
    {
        bool isOver = EndStored(queue, invocation, ref outcome);
        if (queue.IsCommand)
        {
            LogCommand(queue, invocation, outcome.IsSuccess ? LogLevel.Info : LogLevel.Warn, outcome.Failure ?? "ok");
        }

        observer.Ended(invocation, queue.Command, outcome, isOver);
        queue.LastStatus = outcome.Failure ?? (invocation.IsFetchOnly ? queue.LastStatus : "ok");
        Free(queue);
        ActivateNext(queue, invocation);
    }

    private void ActivateNext(HandlerQueue queue, HandlerInvocation invocation)
    {
        // Go to the back of the line, so that a busy handler does not starve other handlers.
        Activate(queue);
        if (invocation.Source is { } source)
        {
            foreach (HandlerQueue other in Table.Queues)
            {
                // A reload has given the events to another command, which has waited for the end of this run.
                if (other != queue && other.Source == source)
                {
                    Activate(other);
                }
            }
        }

        if (!queue.IsActive && !queue.IsWorker && queue.Filters.Count == 0)
        {
            Table.Remove(queue);
        }
    }

    /// <summary>
    /// Queues the handlers whose delayed run is now due, and lets idle handlers ask for jobs. Call this
    /// after each turn.
    /// </summary>
    /// <returns>When the next one is ready; <see cref="long.MaxValue"/> for never.</returns>
    public long ActivateDue()
    {
        if (LeavesStored || EndsJobs)
        {
            GiveBackFetches();
        }

        GiveBackRemovedFetches();
        long next = ShareJobs();
        if (LeavesStored || host.IsEnding)
        {
            return next;
        }

        long now = host.Now;
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (!queue.IsActive && queue.Source is { ReadyAt: not long.MaxValue } stored)
            {
                Activate(queue);
                next = queue.IsActive ? now
                    : stored.ReadyAt > now ? Math.Min(next, stored.ReadyAt)
                    : next;
            }
        }

        return next;
    }

    /// <summary>The agent is shutting down. Runs that have not begun are left to the next agent.</summary>
    public void End()
    {
        foreach ((HandlerQueue queue, HandlerInvocation invocation) in _syncing)
        {
            GiveBack(queue, invocation);
        }

        _syncing.Clear();
        GiveBackFetches();
    }

    /// <summary>Reads the next events of a handler that is behind.</summary>
    public void ReadStored(HandlerQueue queue)
    {
        if (queue.Stored is { WantsEvents: true } stored)
        {
            stored.IsReading = true;
            observer.ReadStored(stored, stored.Cursor);
        }
    }

    /// <summary>Queues a command if it has work to do. Workers fetch their events themselves.</summary>
    public void Activate(HandlerQueue queue)
    {
        if (!queue.IsActive && !queue.IsWorker && queue.IsReady(host.Now, !LeavesStored))
        {
            queue.IsActive = true;
            Ready.Enqueue(queue);
        }
    }

    // The handler that has waited longest asks first, in case there are too few processes for all.
    private long ShareJobs()
    {
        _slots.Clear();
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue.Slot is not null)
            {
                int index = _slots.Count;
                while (index > 0 && _slots[index - 1].BegunAt > queue.BegunAt)
                {
                    index--;
                }

                _slots.Insert(index, queue);
            }
        }

        long next = long.MaxValue;
        foreach (HandlerQueue queue in _slots)
        {
            bool canStart = !queue.IsActive && (queue.IsWorker || _processCount < ProcessCountMax);
            next = Math.Min(next, queue.Slot!.Share(canStart, LeavesStored || EndsJobs || host.IsEnding));
        }

        return next;
    }

    private void RecordPosition(SerfEvent serfEvent)
    {
        if (serfEvent is UserEvent { Position: not EventStore.NoPosition } stored)
        {
            StoredEnd = Math.Max(StoredEnd, stored.Position + 1);
        }
    }

    private void Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (OutcomeWithoutRun(queue, invocation) is { } known)
        {
            Complete(queue, invocation, known);
        }
        else
        {
            if (queue.IsCommand)
            {
                LogCommand(queue, invocation, LogLevel.Info, "starting");
            }

            host.Start(queue, invocation);
        }
    }

    // A handler may crash or power off the machine.
    private void StartSynced(HandlerQueue queue, HandlerInvocation invocation, HandlerCheckpoint? checkpoint)
    {
        _syncing.Add((queue, invocation));
        observer.RunOnDisk(() =>
        {
            string? error = Gate?.IsUnsaved(invocation) == true ? Gate.Save() : null;
            if (checkpoint is not null)
            {
                Table.Sync(checkpoint);
            }

            host.Post(() =>
            {
                _syncing.Remove((queue, invocation));
                if (host.IsEnding)
                {
                    GiveBack(queue, invocation);
                }
                else if (error is not null && !invocation.IsInterrupted)
                {
                    string failure =
                        queue.IsCommand ? FailureText.Refusal("cannot save the signature: " + error) : error;
                    Complete(queue, invocation, new RunOutcome(failure, IsAttempt: false));
                }
                else
                {
                    Start(queue, invocation);
                }
            });
        });
    }

    // The run will not start before the agent exits.
    private void GiveBack(HandlerQueue queue, HandlerInvocation invocation)
    {
        _ = invocation.Source?.End(invocation, new RunOutcome("", IsAttempt: false), Retries);
        if (queue.IsCommand)
        {
            DropCommand(queue, invocation, ShuttingDown);
        }

        Free(queue);
    }

    private void Free(HandlerQueue queue)
    {
        Count--;
        ChangeCount++;
        _processCount -= queue.ProcessCount;
        ReleaseCommand(queue);
        queue.RunningInvocation = null;
        queue.IsActive = false;
        ReleaseFiles(queue);
    }

    /// <param name="outcome">Changed if the end of the agent has cut the run short.</param>
    /// <returns>False if the event is retried.</returns>
    private bool EndStored(HandlerQueue queue, HandlerInvocation invocation, ref RunOutcome outcome)
    {
        if (invocation.Source is not { } source)
        {
            return true;
        }

        bool isEnding = host.IsEnding || (EndsJobs && queue.TakesJobs);
        if (isEnding && outcome is { IsSuccess: false, IsFinal: false, IsAttempt: true })
        {
            outcome = RunOutcome.Interrupted with { Duration = outcome.Duration, Output = outcome.Output };
        }

        HandlerRetryPolicy retries = Retries with { Count = invocation.Options.Retries ?? Retries.Count };
        bool isOver = source.End(invocation, outcome, retries);
        ReadStored(queue);

        // The next run of a busy worker begins in this turn. One write then notes both.
        bool isBusy =
            queue.IsWorker && outcome.IsSuccess && !LeavesStored && !isEnding && source.IsReady(host.Now);
        if (!isBusy && !queue.TakesJobs)
        {
            Table.Save(source.Checkpoint);
        }

        if (outcome.IsInterrupted)
        {
            string pause = queue.TakesJobs ? "for a free node"
                : LeavesStored ? "for the next start"
                : source.Pause;
            observer.Report(
                LogLevel.Err,
                $"agent: Error invoking script '{queue.Command}': {outcome.Failure} for event "
                + $"{Describe(invocation)}, " + (isOver ? "not retrying" : $"the retry waits {pause}"));
        }
        else if (isOver && !outcome.IsSuccess && !outcome.IsFinal && retries.Count > 0 && !queue.TakesJobs)
        {
            observer.Report(
                LogLevel.Err,
                $"agent: Script '{queue.Command}' failed {invocation.Attempt} times for event "
                + $"{((UserEvent)invocation.Event).Id}, skipping the event");
        }

        return isOver;
    }

    private static string Describe(HandlerInvocation invocation) => invocation.Event is UserEvent userEvent
        ? $"{userEvent.Name} {userEvent.Id}"
        : invocation.Event.ToString();

    /// <returns>Null if the handler is to run for the event.</returns>
    private RunOutcome? OutcomeWithoutRun(HandlerQueue queue, HandlerInvocation invocation) =>
        invocation.IsInterrupted ? invocation.Source!.InterruptedOutcome
        : IsExpired(queue, invocation) ? RunOutcome.Expired
        : CancellationOf(queue) ?? RejectionOf(queue, invocation);

    private RunOutcome? RejectionOf(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (Gate is null || (Gate.Signers.IsEmpty && invocation.Event.Admission is null)
            || Gate.RejectionOf(invocation, host.WallTime) is not { } reason)
        {
            return null;
        }

        observer.Report(
            LogLevel.Warn,
            $"agent: Script '{queue.Command}' does not run for {Describe(invocation)}: {reason}");
        return RunOutcome.Refused(reason) with { IsFinal = true };
    }

    private bool IsExpired(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent userEvent || userEvent.SentAt == 0)
        {
            return false;
        }

        long now = host.WallTime;
        double ageMax = Retries.AgeMax.TotalMilliseconds;
        if (now <= userEvent.ExpiresAt && (ageMax <= 0 || now - userEvent.SentAt <= ageMax))
        {
            return false;
        }

        observer.Report(
            LogLevel.Info,
            $"agent: Event {userEvent.Name} {userEvent.Id} has expired: "
            + $"script '{queue.Command}' does not run for it");
        return true;
    }
}
