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
/// <param name="directories">Null if the host copies no files, and syncs no disks.</param>
internal sealed class HandlerScheduler(
    IHandlerObserver observer, IHandlerHost host, int queueDepthMax, IRunDirectories? directories = null)
    : RunLauncher<HandlerQueue>(observer, host, directories)
{
    // A shorter time is no wait in line. A query with a tiny timeout runs then, although nobody takes its answer.
    private const int QueryStartMilliseconds = 100;

    private long _arrivalCount;

    public HandlerTable Table { get; } = new(observer, host, queueDepthMax);

    public CheckpointSchedule Checkpoints => field ??= new(Table, Observer, Host);

    /// <summary>Null if no extension has rules for runs.</summary>
    public IRunRules? Rules { get; set; }

    /// <summary>The setting <c>handler_concurrency</c>; null if it is not set.</summary>
    public int? Concurrency { get; set; }

    public ScriptOrder Order => field ??= new(this, Host, Observer);

    public ReadyHandlers Ready => field ??= new(Order);

    public HandlerRetryPolicy Retries { get; set; } = new(0, KeepsOrder: true, TimeSpan.Zero);

    /// <summary>Null if no signatures are checked.</summary>
    public SignatureGate? Gate { get; set; }

    /// <summary>
    /// The agent is shutting down, and the next agent continues with the events in the store.
    /// </summary>
    public bool LeavesStored { get; set; }

    /// <summary>The position after the last stored event that was taken here.</summary>
    public ulong StoredEnd { get; set; }

    /// <summary>Events that full queues, or the event store, have dropped before a handler got them.</summary>
    public long DroppedCount { get; private set; }

    protected override int ProcessCountMax => Concurrency ?? base.ProcessCountMax;

    private bool IsSupplyEnding => Table.Supplier?.IsEnding == true;

    private WaitWarning[] WaitWarnings => field ??= Array.ConvertAll(
        [RunLine.Members, RunLine.Users, RunLine.Stored], line => new WaitWarning(Table, Order, line, Observer));

    /// <inheritdoc cref="HandlerTable.Configure"/>
    public void Configure(IReadOnlyList<HandlerRule> handlers, ulong end)
    {
        Table.Configure(handlers, end);
        Rules?.OnHandlersChanged();
        foreach (HandlerQueue queue in Table.Queues)
        {
            ReadStored(queue);
            Activate(queue);
        }
    }

    /// <summary>Adds an event to the queues of all handlers that match.</summary>
    public void Accept(HandlerInvocation invocation)
    {
        // A stored event that has waited to be merged arrives later than its position says.
        if (invocation.Arrival.StoredEnd <= StoredEnd)
        {
            invocation = WithNextArrival(invocation);
        }

        RecordPosition(invocation.Event);
        foreach (HandlerQueue queue in Table.Awake.Queues)
        {
            int lost = queue.Accept(invocation).Lost;
            DroppedCount += lost;
            for (int run = 0; run < lost; run++)
            {
                Observer.Dropped(invocation, queue.Command, "dropped: too many events wait");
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
        foreach (HandlerQueue queue in Table.Awake.Queues)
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
        stored.Fill(invocations, next, StoredEnd, Retries.KeepsOrder || stored.Checkpoint.Key.IsOfApplication);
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
                DroppedCount += (long)lostCount;
                AddGap(queue);
                Observer.Report(
                    LogLevel.Err,
                    $"agent: Script '{queue.Command}' fell too far behind: the event store dropped up to "
                    + $"{lostCount} events that it had not handled");
            }
        }
    }

    /// <summary>
    /// The store has dropped the events before a position. A handler that hangs would not find that out by reading.
    /// </summary>
    public void OnStoreDropped(ulong start)
    {
        ulong next = Math.Min(start, StoredEnd);
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue.Stored is { MayRead: true } stored && stored.Cursor < next)
            {
                Fill(stored, [], next, lostCount: next - stored.Cursor);
            }
        }
    }

    /// <summary>A handler misses events. That of an application is told so, after the events until now.</summary>
    public void AddGap(HandlerQueue queue)
    {
        if (queue is { Application: not null, Source.Checkpoint: { } checkpoint })
        {
            checkpoint.Progress.Gaps.Add(StoredEnd);
            Table.Save(checkpoint);
        }
    }

    /// <summary>Skips all events that are waiting for a command. A run in progress continues.</summary>
    /// <param name="queues">Receives the names for which it is supplied. Those events all stay.</param>
    /// <param name="counts">Receives the events, except those that have not been read from the store.</param>
    /// <returns>Their number; null if the command has no handler for events, and no process to give up.</returns>
    public long? Skip(string command, List<ByteString>? queues = null, EventCounts? counts = null)
    {
        long? count = null;
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue.Command != command || queue.Filters.Count == 0)
            {
                continue;
            }

            if (queue.IsSupplied)
            {
                queues?.AddRange(queue.Source?.Names ?? []);

                // Its run then counts as interrupted, and runs again.
                if (queue.Source is { Orphan: not null } source)
                {
                    count ??= 0;
                    source.EndOrphan(failure: null);
                    Activate(queue);
                }
            }
            else
            {
                count ??= 0;
                if (queue.Running is { } begun && TrySkipFetch(queue, FailureText.Skipped))
                {
                    count++;
                    counts?.Add(begun);
                }

                List<HandlerInvocation> dropped = [];
                count += queue.Skip(StoredEnd, dropped, counts);
                dropped.ForEach(run => Observer.Dropped(run, command, FailureText.Skipped));
                Order.Late.OnProgress(queue);
                if (count > 0)
                {
                    AddGap(queue);
                }
            }
        }

        Table.SaveCheckpoints();
        return count;
    }

    /// <summary>Retries a stored event no more, so that later ones go on. A retry in progress continues.</summary>
    /// <param name="onRunning">Called if there is such a retry.</param>
    /// <returns>False if no handler was retrying the event.</returns>
    public bool GiveUp(UserEvent userEvent, Action onRunning)
    {
        bool isFound = false;
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue.Stored is not { } stored || !stored.TryGiveUp(userEvent.Position, out HandlerInvocation? next))
            {
                continue;
            }

            isFound = true;
            if (next is null)
            {
                onRunning();
                continue;
            }

            Observer.Dropped(next, queue.Command, FailureText.Skipped);
            AddGap(queue);
            Order.Late.OnProgress(queue);
            ReadStored(queue);
            Activate(queue);
        }

        Table.SaveCheckpoints();
        return isFound;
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

        Table.Awake.Wake(queue);
        queue.Repeat(WithNextArrival(invocation));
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
            if (Host.IsEnding || Ready.Count == 0 || !HasFreeProcess)
            {
                return false;
            }

            if (Ready.Take(Host.Now, !LeavesStored) is not { } next)
            {
                return false;
            }

            Begin(next.Queue, next.Queue.Take(next.Line));
        }

        return true;
    }

    /// <inheritdoc cref="HandlerSource.Pause"/>
    public string PauseOf(HandlerQueue queue)
    {
        if (queue.IsAbsent)
        {
            return "for its application";
        }

        if (Order.FindHolder(queue) is { } holder)
        {
            return holder is { Running: null, Stored.Retried: not null }
                ? $"for the retry of script '{holder.Command}'"
                : $"for script '{holder.Command}'";
        }

        return queue.Source?.Pause ?? "";
    }

    /// <summary>Begins a run for the next event of a persistent handler.</summary>
    public void Begin(HandlerQueue queue) => Begin(queue, queue.Take());

    /// <summary>
    /// Begins the runs of prefetched events, until one has no answer yet. Call this after a persistent handler's run.
    /// </summary>
    public void BeginPrefetched(HandlerQueue queue)
    {
        if (queue.IsActive || queue.Prefetched.Count == 0)
        {
            return;
        }

        queue.BegunAt = Host.Now;
        while (!queue.IsActive && queue.Prefetched.TryDequeue(out HandlerInvocation? next))
        {
            queue.IsActive = true;
            next.Source?.BeginPrefetched();
            BeginRun(queue, next);
        }

        // One write notes all answers that have come together.
        if (queue.RunningInvocation?.Source is StoredEventQueue stored)
        {
            Table.Save(stored.Checkpoint);
        }
    }

    /// <summary>The program of a persistent handler has ended. Call this before its run completes.</summary>
    public void ReleasePrefetched(HandlerQueue queue)
    {
        if (queue.Prefetched.Count == 0)
        {
            return;
        }

        foreach (HandlerInvocation skipped in queue.PutBackPrefetched())
        {
            Observer.Dropped(skipped, queue.Command, FailureText.Skipped);
        }
    }

    /// <summary>The events that an application gets with the one that starts now. They go on waiting.</summary>
    public List<HandlerInvocation> Peek(HandlerQueue queue, HandlerInvocation first, int countMax) =>
        first.Source is StoredEventQueue stored && FitsBatch(queue, first)
            ? stored.Peek(countMax, next => FitsBatch(queue, next))
            : [];

    /// <summary>An application has begun the next result of <see cref="Peek"/>.</summary>
    /// <returns>Its run; null if the event has been skipped meanwhile.</returns>
    public HandlerInvocation? BeginPeeked(HandlerQueue queue, HandlerInvocation peeked, HandlerOptions options)
    {
        if (!queue.Stored!.IsNext(peeked))
        {
            return null;
        }

        HandlerInvocation invocation = queue.Stored.Begin() with { Options = options, IsPrefetched = true };
        queue.BegunAt = Host.Now;
        BeginRun(queue, invocation);
        return invocation;
    }

    /// <summary>Notes the process of a run for a stored event. A restarted agent waits for its end.</summary>
    /// <param name="start">When it started, in the kernel's unit.</param>
    public void RecordProcess(HandlerSource source, int process, ulong start)
    {
        source.RecordProcess(process, start);
        Table.Save(source.Checkpoint);
    }

    public override void Complete(HandlerQueue script, HandlerInvocation invocation, RunOutcome outcome)
    {
        if (invocation.Options.Fatal is { } code && outcome.HasExitedWith(code))
        {
            outcome = outcome.AsFatal();
        }

        UserEvent? userEvent = invocation.Event as UserEvent;
        if (userEvent is not null && !script.IsSupplied)
        {
            Rules?.OnEnding(script, invocation, outcome);
            script.IsFailing = outcome is { IsSuccess: false, IsFinal: false };
        }

        bool isOver = EndStored(script, invocation, ref outcome) && !script.TryPutBack(invocation, outcome);
        if (isOver && script.Application is not null && IsMissed(invocation, outcome))
        {
            AddGap(script);
        }

        Observer.Ended(invocation, script.Command, outcome, isOver);
        script.LastStatus = outcome.IsFetched ? script.LastStatus : outcome.Failure ?? "ok";
        Free(script);
        if (userEvent is not null)
        {
            Rules?.OnEnded(script, userEvent, outcome, isOver);
        }

        ActivateNext(script, invocation);
    }

    private void Begin(HandlerQueue queue, HandlerInvocation invocation)
    {
        queue.BegunAt = Host.Now;
        ReadStored(queue);
        if (invocation.Retry is { Signer: { } signer, Rejection: null })
        {
            Observer.Report(
                LogLevel.Info,
                $"agent: Retry of script '{queue.Command}' for {Describe(invocation)} is signed by "
                + signer.Name);
        }

        BeginRun(queue, invocation);
    }

    // The handler has not seen the event, or not to its end. A forged event is no loss.
    private static bool IsMissed(HandlerInvocation invocation, RunOutcome outcome) =>
        outcome.IsExpired || outcome.IsInterrupted || outcome.IsDisconnected
        || (outcome.Kind.IsRefusal && invocation.Event.Admission?.Signer is not null);

    private void ActivateNext(HandlerQueue queue, HandlerInvocation invocation)
    {
        // Go to the back of the line, so that a busy handler does not starve other handlers.
        Activate(queue);
        if (invocation.Source is { } source)
        {
            foreach (HandlerQueue other in Table.Awake.Queues)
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
    /// Queues the handlers whose delayed run is now due, and lets the extensions do what is due. Call this
    /// after each turn.
    /// </summary>
    /// <returns>When the next one is ready; <see cref="long.MaxValue"/> for never.</returns>
    public long ActivateDue()
    {
        if (LeavesStored || IsSupplyEnding)
        {
            GiveBackFetches();
        }

        GiveBackRemovedFetches();
        Rules?.EndNeedlessFetches();
        long next = Math.Min(Table.Supplier?.Advance() ?? long.MaxValue, Rules?.Advance() ?? long.MaxValue);
        next = Math.Min(next, Checkpoints.Advance());
        next = Math.Min(next, Order.Late.Advance(Host.Now));
        foreach (WaitWarning warning in WaitWarnings)
        {
            next = Math.Min(next, warning.Advance(Host.Now));
        }

        if (LeavesStored || Host.IsEnding)
        {
            return next;
        }

        long now = Host.Now;
        foreach (HandlerQueue queue in Table.Awake.Queues)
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

    /// <summary>Reads the next events of a handler that is behind.</summary>
    public void ReadStored(HandlerQueue queue)
    {
        if (queue.Stored is { WantsEvents: true } stored)
        {
            stored.IsReading = true;
            Observer.ReadStored(stored, stored.Cursor);
        }
    }

    /// <summary>Queues a command if it has work to do. Workers fetch their events themselves.</summary>
    public void Activate(HandlerQueue queue)
    {
        if (!queue.IsActive && !queue.IsWorker && queue.IsReady(Host.Now, !LeavesStored))
        {
            Ready.Add(queue, Host.Now);
        }
    }

    protected override RunOutcome? Check(HandlerQueue script, HandlerInvocation invocation)
    {
        // Its sender has been told that this node did not answer, and may have repeated it.
        if (invocation.Event is QueryEvent query && Host.Clock > query.Deadline
            && Host.Now - invocation.ArrivedAt > QueryStartMilliseconds)
        {
            Observer.Report(
                LogLevel.Warn,
                $"agent: Script '{script.Command}' does not run for {query}: the query has timed out while it waited. "
                + $"With the option {HandlerOptions.ConcurrencyWord}:, a handler answers several at once");
            return RunOutcome.Expired;
        }

        if (Gate is null || (Gate.Signers.IsEmpty && invocation.Event.Admission is null)
            || Gate.RejectionOf(invocation, Host.WallTime) is not { } reason)
        {
            return Rules?.Check(script, invocation);
        }

        Observer.Report(
            LogLevel.Warn, $"agent: Script '{script.Command}' does not run for {Describe(invocation)}: {reason}");
        return RunOutcome.Refused(reason) with { IsFinal = true };
    }

    protected override TimeSpan AgeMaxOf(HandlerQueue script) => script.HasOwnOptions ? TimeSpan.Zero : Retries.AgeMax;

    protected override bool TryHold(HandlerQueue script, HandlerInvocation invocation)
    {
        if (invocation is not { Event: UserEvent, Source: { } source, IsInterrupted: false })
        {
            return false;
        }

        ClockHold hold = new(AgeMaxOf(script), Host.WallTime, Gate?.IsClockOutvoted == true, Rules);
        if (!source.TryHold(invocation, hold, out string? report))
        {
            return false;
        }

        if (report is not null)
        {
            Observer.Report(
                LogLevel.Warn,
                $"agent: Script '{script.Command}' {report} {Describe(invocation)}: it is not valid by this node's "
                + "clock, which may be wrong");
        }

        if (source is StoredEventQueue)
        {
            Table.Save(source.Checkpoint);
        }

        Free(script);
        ActivateNext(script, invocation);
        return true;
    }

    protected override void Launch(HandlerQueue script, HandlerInvocation invocation)
    {
        if (script.Claim is { IsForCopy: true })
        {
            LaunchWithCopies(script, invocation);
            return;
        }

        if ((NeedsOf(script, invocation) & RunNeeds.Record) != 0)
        {
            LaunchRecorded(script, invocation);
            return;
        }

        if (invocation.Source is StoredEventQueue source)
        {
            // If the agent is killed, the next one knows of this run.
            Table.Save(source.Checkpoint);
        }

        if (invocation.Source is StoredEventQueue { MustSync: true } synced)
        {
            StartSynced(script, invocation, SyncOf(synced.Checkpoint));
        }
        else if (Gate?.IsUnsaved(invocation) == true)
        {
            StartSynced(script, invocation, sync: null);
        }
        else
        {
            Start(script, invocation);
        }
    }

    protected override RunNeeds NeedsOf(HandlerQueue script, HandlerInvocation invocation) =>
        Rules?.NeedsOf(script, invocation) ?? RunNeeds.None;

    protected override string? SaveSignature(HandlerInvocation invocation) => Gate?.SaveFor(invocation);

    protected override void StartProgram(HandlerQueue script, HandlerInvocation invocation)
    {
        Rules?.OnStarting(script, invocation);
        if (invocation is { Options.Prefetch: int count, IsPrefetched: false } && MayLeadBatch(script, invocation))
        {
            Prefetch(script, invocation.Source, count - 1);
        }

        Host.Start(script, invocation);
    }

    protected override void GiveBack(HandlerQueue script, HandlerInvocation invocation)
    {
        invocation.Source?.End(invocation, new RunOutcome("", IsAttempt: false), Retries);
        Free(script);
    }

    // A method of its own, so that other runs allocate no closure.
    private void Prefetch(HandlerQueue queue, HandlerSource? source, int countMax) => queue.Prefetch(
        source, countMax, next => queue.OptionsFor(next.Event).Prefetch is not null && FitsBatch(queue, next));

    private bool MayLeadBatch(HandlerQueue queue, HandlerInvocation first)
    {
        // A reload or a stop has come while the run waited for its files, or for the disk.
        if (first.Source is { } source && (source != queue.Source || LeavesStored))
        {
            return false;
        }

        // The rest is about the order and the retries of events, which a supplier decides itself.
        if (queue.IsSupplied)
        {
            return true;
        }

        // Another rule for the same command has no-repeat, and a crash would repeat the batch.
        if (queue.IsOnce)
        {
            return false;
        }

        // A batch shares one pause before its retries, so an outage would use up those of many events at once.
        if (queue.IsFailing)
        {
            return false;
        }

        // Later events wait for the result of a retry.
        return first.Attempt == 1 && FitsBatch(queue, first);
    }

    // Any other event gets its own turn, in which it waits, or ends with the reason.
    private bool FitsBatch(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent { Files: null } userEvent || !IsInTime(userEvent, AgeMaxOf(queue)))
        {
            return false;
        }

        if (Gate is { } gate && (gate.RejectionOf(invocation, Host.WallTime) is not null || gate.IsUnsaved(invocation)))
        {
            return false;
        }

        return queue.IsSupplied || Rules?.FitsBatch(queue, invocation) != false;
    }

    // A method of its own, so that other runs allocate no closure.
    private void LaunchWithCopies(HandlerQueue script, HandlerInvocation invocation) =>
        CopyFiles(script, invocation, copied => LaunchRecorded(script, copied));

    private void LaunchRecorded(HandlerQueue script, HandlerInvocation invocation)
    {
        if (TryCompleteWithoutRun(script, invocation))
        {
            return;
        }

        Action? sync = Rules?.Record(script, invocation);
        if (script.Stored is { Checkpoint: { } checkpoint })
        {
            Table.Save(checkpoint);
            sync += SyncOf(checkpoint);
        }

        StartSynced(script, invocation, sync);
    }

    // A method of its own, so that other runs allocate no closure.
    private Action SyncOf(HandlerCheckpoint checkpoint) => () => Table.Sync(checkpoint);

    private HandlerInvocation WithNextArrival(HandlerInvocation invocation) =>
        invocation with { Arrival = new Arrival(StoredEnd, ++_arrivalCount), ArrivedAt = Host.Now };

    private void RecordPosition(SerfEvent serfEvent)
    {
        if (serfEvent is UserEvent { Position: not EventStore.NoPosition } stored)
        {
            StoredEnd = Math.Max(StoredEnd, stored.Position + 1);
        }
    }

    private void Free(HandlerQueue queue)
    {
        queue.IsActive = false;
        EndRun(queue);
        Order.Late.OnProgress(queue);
    }

    /// <summary>A command that a reload has removed does not start. Its successor, if any, takes the event.</summary>
    private void GiveBackRemovedFetches()
    {
        while (FindFetch(static one => one is { Filters.Count: 0, RunningInvocation.Source: StoredEventQueue })
            is { } queue)
        {
            HandlerInvocation invocation = EndWait(queue);
            GiveBack(queue, invocation);
            ActivateNext(queue, invocation);
        }
    }

    // The next run of a busy worker begins in this turn. One write of the checkpoint then notes both.
    private bool BeginsNextAtOnce(HandlerQueue queue, HandlerSource source)
    {
        if (queue.Prefetched.Count > 0)
        {
            return true;
        }

        // Member events and queries come first, and their runs write no checkpoint.
        if (LeavesStored || queue.WaitingCount > 0)
        {
            return false;
        }

        return queue is { IsWorker: true, Application: null } && source.IsReady(Host.Now);
    }

    /// <param name="outcome">Changed if the end of the agent has cut the run short.</param>
    /// <returns>False if the event is retried.</returns>
    private bool EndStored(HandlerQueue queue, HandlerInvocation invocation, ref RunOutcome outcome)
    {
        if (invocation.Source is not { } source)
        {
            return true;
        }

        // A script that the agent terminates may exit with any code, also with the fatal one.
        bool isEnding = Host.IsEnding || (IsSupplyEnding && invocation.Grant is { OutlivesNode: false });
        if (isEnding && outcome is { IsSuccess: false, IsFinal: false, IsAttempt: true } or { IsFatal: true })
        {
            outcome = outcome.AsInterrupted();
        }

        HandlerRetryPolicy retries = Retries with { Count = invocation.Options.Retries ?? Retries.Count };
        if (queue.HasOwnOptions)
        {
            retries = retries with { KeepsOrder = true };
        }

        bool isOver = source.End(invocation, outcome, retries);
        ReadStored(queue);
        if (!queue.IsSupplied)
        {
            Checkpoints.OnRunEnded();
        }

        bool isBusy = outcome.IsSuccess && !isEnding && BeginsNextAtOnce(queue, source);
        if (!isBusy && !queue.IsSupplied && queue.Application is not { DefersSave: true })
        {
            Table.Save(source.Checkpoint);
        }

        if (outcome.IsInterrupted)
        {
            string pause = source.PauseAfterInterruption(LeavesStored);
            Observer.Report(
                LogLevel.Err,
                $"agent: Error invoking script '{queue.Command}': {outcome.Failure} for event "
                + $"{Describe(invocation)}, " + (isOver ? "not retrying" : $"the retry waits {pause}"));
        }
        else if (outcome.IsFatal)
        {
            Observer.Report(
                LogLevel.Warn,
                $"agent: Script '{queue.Command}' has reported a fatal failure for event {Describe(invocation)}, "
                + "not retrying");
        }
        else if (isOver && !outcome.IsSuccess && !outcome.IsFinal && retries.Count > 0 && !queue.IsSupplied)
        {
            Observer.Report(
                LogLevel.Err,
                $"agent: Script '{queue.Command}' failed {invocation.Attempt} times for event "
                + $"{((UserEvent)invocation.Event).Id}, skipping the event");
        }

        return isOver;
    }
}
