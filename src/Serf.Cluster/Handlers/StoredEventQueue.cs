using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The user events of one handler on their way from the event store. Some of them wait in memory; a handler
/// that is behind reads the rest from the store.
/// </summary>
internal sealed class StoredEventQueue : HandlerSource
{
    /// <summary>Bytes of stored events that wait in memory for one handler.</summary>
    private const int SizeMax = 1024 * 1024;

    // The maximum number of events that are retried while later events continue. Beyond that, later events
    // wait.
    private const int RetriesMax = 16;

    // Nothing announces that the wall clock has been set.
    private const int ClockPollMilliseconds = 2000;

    // The retry of an interrupted run waits up to this long, in case the handler has caused the restart.
    private static readonly TimeSpan _interruptedDelayMax = TimeSpan.FromMinutes(10);

    // If the machine has been up for longer than this, an unfinished run did not reboot it.
    private static readonly TimeSpan _recentStart = TimeSpan.FromMinutes(5);

    private readonly LinkedList<HandlerInvocation> _waiting = [];

    // The positions of the events that a program has behind the running one. They are open, and have not begun.
    private readonly Queue<ulong> _prefetched = [];

    // Events that were taken and not finished before the agent's restart.
    private readonly SortedSet<ulong> _resumed = [];

    // Events that are retried while later events continue.
    private readonly List<(HandlerInvocation Invocation, long At)> _retries = [];
    private long _size;
    private long _retryAt;

    // The last event of the present batch that waits for a retry. Later events of the batch go back behind it.
    private LinkedListNode<HandlerInvocation>? _lastFailed;

    // Since when the handler has met only events that are in doubt; null if it has not.
    private long? _doubtedAt;

    // The number of consecutive failures to start a program.
    private int _startErrorCount;

    // The event for which the last of them was, until its next run begins.
    private ulong? _unstarted;

    // The event of the run in progress, and the end of the events that were skipped on request.
    private ulong? _running;
    private ulong _skippedEnd;

    // The event that was given up on request during its run.
    private ulong? _givenUp;

    // OpenEvent.InterruptedAge of the event before the run in progress.
    private byte _interruptedAge;

    // When the file was opened, and the end of the store at that time.
    private readonly ulong _firstEnd;
    private readonly Backoff _interruptedBackoff;
    private long _openedAt;

    // Any event of the previous agent's last batch may have ended that agent. They go alone, so that each run counts.
    private int _suspectCount;
    private bool _hasBegun;

    /// <param name="next">The position of the next event. A new handler begins there.</param>
    /// <param name="interruptedDelay">
    /// The delay between the agent's start and the first retry of a run that an earlier agent left
    /// unfinished. It doubles with each run.
    /// </param>
    public StoredEventQueue(IHandlerHost host, HandlerCheckpoint checkpoint, ulong next, TimeSpan interruptedDelay)
        : base(host, checkpoint)
    {
        Cursor = next;
        IsBehind = true;
        Progress.Reset(next);
        _firstEnd = next;
        _interruptedBackoff = new Backoff(interruptedDelay, _interruptedDelayMax);
    }

    /// <summary>No run is repeated.</summary>
    public bool IsOnce { get; private set; }

    /// <summary>
    /// The progress must be on the disk before the run begins. Otherwise a handler that crashes the machine
    /// would run again at every start.
    /// </summary>
    public bool MustSync { get; private set; }

    /// <summary>An extension holds back such an event, with all events after it. Null for none.</summary>
    public Predicate<UserEvent>? Holds { get; set; }

    /// <summary>The first event, if <see cref="Holds"/> applies to it; otherwise null.</summary>
    public HandlerInvocation? Held =>
        Holds is not null && _waiting.First?.Value is { Event: UserEvent userEvent } first && Holds(userEvent)
            ? first
            : null;

    /// <summary>The next events, as far as they are in memory.</summary>
    public IEnumerable<HandlerInvocation> Waiting => _waiting;

    /// <summary>The first of them, as its first run would be; null for none. It goes on waiting.</summary>
    public HandlerInvocation? Following => _waiting.First?.Value is { } first ? first with { Source = this } : null;

    /// <summary>The store has further events that are not in memory.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>The store is being read for this handler.</summary>
    public bool IsReading { get; set; }

    /// <summary>The next event, if there is one, is being read.</summary>
    public bool WaitsForStore => IsReading && _waiting.Count == 0;

    /// <summary>The event whose run has failed or could not start, and for which later ones wait; or null.</summary>
    public HandlerInvocation? Retried =>
        _waiting.First?.Value is { } first
        && (PositionOf(first) == _unstarted || Progress.Open.GetValueOrDefault(PositionOf(first)).RunCount > 0)
            ? first
            : null;

    /// <summary>The event that <see cref="Begin"/> would take. The handler must be ready.</summary>
    public HandlerInvocation Next =>
        FindDueRetry() is >= 0 and int retry ? _retries[retry].Invocation : _waiting.First!.Value;

    /// <summary>The position at which reading the store continues.</summary>
    public ulong Cursor { get; private set; }

    /// <summary>
    /// The number of waiting events, including those not read yet. Some unread events may not concern the
    /// handler.
    /// </summary>
    /// <param name="end">The position after the last event.</param>
    public long CountWaiting(ulong end)
    {
        long unread = IsBehind && end > Cursor ? (long)(end - Cursor) : 0;
        return _waiting.Count + _retries.Count + unread;
    }

    /// <summary>An event that arrived before this waits in memory, and does more than fetch files.</summary>
    public bool HasEarlierRun(Arrival arrival)
    {
        foreach (HandlerInvocation waiting in _waiting)
        {
            if (waiting.Event is not UserEvent { Files.IsFetchOnly: true })
            {
                return waiting.Arrival.IsBefore(arrival);
            }
        }

        return false;
    }

    /// <summary>The position of the first event that the handler needs, as far as that is known.</summary>
    public ulong FirstNeeded => IsOpening ? 0 : Progress.First;

    /// <summary>The handler has not finished the event at this position.</summary>
    public bool IsOpen(ulong position) =>
        IsOpening || position >= Progress.Next || Progress.Open.ContainsKey(position);

    /// <summary>There is room for more events from the store.</summary>
    public bool WantsEvents => MayRead && Quarters <= 1;

    /// <summary>The handler needs the stored events from <see cref="Cursor"/> on, and has not asked for them.</summary>
    public bool MayRead => IsBehind && !IsOpening && !IsRemoved && !IsReading;

    public override long ReadyAt
    {
        get
        {
            // After a reload, the previous handler may still be running.
            if (_running is not null || _prefetched.Count > 0 || Orphan is not null)
            {
                return long.MaxValue;
            }

            long next = _waiting.Count == 0 || Held is not null ? long.MaxValue : _retryAt;
            foreach ((_, long at) in _retries)
            {
                next = Math.Min(next, Math.Max(at, _retryAt));
            }

            return next;
        }
    }

    private bool IsFull => Quarters >= 4;

    // How full the event buffer is.
    private double Quarters => 4 * Math.Max(
        (double)_waiting.Count / Limits.StoredQueueCountMax,
        (double)_size / SizeMax);

    public override void Attach(HandlerQueue queue, AwakeHandlers awake) => IsOnce = queue.IsOnce;

    public override void Open(ReadOnlySpan<byte> progress, bool isWorker)
    {
        if (!IsOpening)
        {
            return;
        }

        // After a power failure the store may have lost its last events. New events then reuse their
        // positions.
        ulong next = Progress.Next;
        if (!Progress.TryRead(progress))
        {
            Progress.Reset(next);
        }
        else if (Progress.Next > next)
        {
            Progress.Truncate(next);
        }

        IsOpening = false;
        Progress.Gaps.MoveTo(next);
        _resumed.UnionWith(Progress.Open.Keys);
        _suspectCount = _resumed.Count > 0 ? BatchCountMax : 0;
        Cursor = _resumed.Count > 0 ? _resumed.Min : Progress.Next;
        _openedAt = Host.Now;
        Progress.RecordStart();
        Orphan = Host.FindOrphan(Progress.Process, Progress.ProcessStart, isWorker);
    }

    /// <summary>
    /// An event is in the store, and is merged with other events of the same name before it comes here.
    /// </summary>
    public void Merging(UserEvent userEvent)
    {
        if (IsRemoved && !IsBehind)
        {
            FallBehind(userEvent.Position);
        }

        if (IsBehind)
        {
            Progress.Supersede(userEvent.MergeName, userEvent.LamportTime);
            return;
        }

        if (CountMatches(userEvent) > 0 && !userEvent.IsSuperseded)
        {
            Progress.TakeToMerge(userEvent.MergeName, userEvent.LamportTime, userEvent.Position);
            RecordFiles(userEvent);
        }
        else
        {
            Progress.Pass(userEvent.Position);
        }
    }

    /// <summary>Starting at a position, events are not delivered live but wait in the store.</summary>
    public void Miss(ulong position)
    {
        if (!IsBehind)
        {
            FallBehind(Math.Max(position, Progress.Next));
        }
    }

    /// <summary>Accepts a live event.</summary>
    /// <returns>The number of runs that the event will cause.</returns>
    public int Accept(HandlerInvocation invocation)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;
        if (userEvent.Position < Progress.Next)
        {
            // It has waited to be merged (Merging), or the handler has read it from the store already.
            if (Progress.EndMerging(userEvent.MergeName, userEvent.Position))
            {
                Enqueue(invocation);
            }
        }
        else if (!IsBehind && (IsFull || IsRemoved))
        {
            FallBehind(userEvent.Position);
        }
        else if (!IsBehind)
        {
            Take(invocation);
        }

        return CountMatches(userEvent) > 0 ? 1 : 0;
    }

    /// <summary>Counts the events that the handler may have wanted, and that a read has not brought.</summary>
    /// <param name="next">The position up to which the store was read.</param>
    /// <param name="droppedCount">The events that were dropped with their files.</param>
    public ulong CountLost(int readCount, ulong next, ulong droppedCount)
    {
        ulong wholeEnd = Cursor + (ulong)readCount;
        if (next <= wholeEnd)
        {
            return droppedCount;
        }

        // The store compacts no event that a handler names, but a handler for all events would have got it.
        foreach (EventFilter filter in Filters)
        {
            if (filter is { Type: "user" or "*", Name.IsEmpty: true })
            {
                return Math.Max(droppedCount, next - wholeEnd);
            }
        }

        return droppedCount;
    }

    /// <summary>Accepts events that were read from the store.</summary>
    /// <param name="next">The position up to which the store was read.</param>
    /// <param name="end">The position after the last event that came live.</param>
    /// <param name="keepsOrder">Later events wait for those that are retried.</param>
    public void Fill(IReadOnlyList<HandlerInvocation> invocations, ulong next, ulong end, bool keepsOrder)
    {
        IsReading = false;
        if (IsRemoved)
        {
            return;
        }

        foreach (HandlerInvocation invocation in invocations)
        {
            ulong position = ((UserEvent)invocation.Event).Position;
            if (_resumed.Remove(position))
            {
                RecordFiles((UserEvent)invocation.Event);
                Resume(invocation, keepsOrder);
            }
            else if (position >= Progress.Next)
            {
                Take(invocation);
            }
        }

        // The store has dropped the remaining ones.
        while (_resumed.Count > 0 && _resumed.Min < next)
        {
            Progress.End(_resumed.Min);
            _resumed.Remove(_resumed.Min);
        }

        if (next > Progress.Next)
        {
            Progress.Pass(next - 1);
        }

        Cursor = _resumed.Count > 0 ? _resumed.Min : Progress.Next;
        IsBehind = Cursor < end;
        EndDoubtIfIdle();
    }

    public override HandlerInvocation Begin()
    {
        (_lastFailed, _unstarted) = (null, null);
        int retry = FindDueRetry();
        HandlerInvocation invocation = retry < 0 ? _waiting.First!.Value : _retries[retry].Invocation;
        if (retry < 0)
        {
            _waiting.RemoveFirst();
            _size -= SizeOf(invocation);
        }
        else
        {
            _retries.RemoveAt(retry);
        }

        ulong position = PositionOf(invocation);
        _running = position;
        OpenEvent found = Progress.Open.GetValueOrDefault(position);
        _interruptedAge = found.InterruptedAge;
        MustSync = !found.IsRunning && (IsOnce || (!_hasBegun && position < _firstEnd));
        _hasBegun |= !found.IsRunning;
        return found.IsRunning
            ? invocation with { Source = this, Attempt = found.RunCount, IsInterrupted = true }
            : invocation with { Source = this, Attempt = Progress.Begin(position), IsInterrupted = false };
    }

    /// <summary>The first waiting events, as long as each could begin at once, for the first time.</summary>
    public List<HandlerInvocation> Peek(int countMax, Predicate<HandlerInvocation> mayStart)
    {
        List<HandlerInvocation> found = [];
        foreach (HandlerInvocation invocation in _waiting)
        {
            ulong position = PositionOf(invocation);
            if (found.Count == countMax || _retries.Count > 0 || Progress.Gaps.Precede(position)
                || Progress.Open.GetValueOrDefault(position).RunCount > 0
                || Holds?.Invoke((UserEvent)invocation.Event) == true || !mayStart(invocation))
            {
                break;
            }

            found.Add(invocation);
        }

        return found;
    }

    /// <summary>Whether <see cref="Begin"/> would take this result of <see cref="Peek"/>.</summary>
    public bool IsNext(HandlerInvocation invocation) => ReferenceEquals(_waiting.First?.Value, invocation);

    public override List<HandlerInvocation> Prefetch(int countMax, Predicate<HandlerInvocation> mayStart)
    {
        if (_suspectCount > 0)
        {
            _suspectCount--;
            return [];
        }

        List<HandlerInvocation> taken = Peek(countMax, mayStart);
        foreach (HandlerInvocation invocation in taken)
        {
            _waiting.RemoveFirst();
            _size -= SizeOf(invocation);
            _prefetched.Enqueue(PositionOf(invocation));
        }

        return taken;
    }

    public override void BeginPrefetched()
    {
        _running = _prefetched.Dequeue();
        _interruptedAge = 0;
        Progress.Begin(_running.Value);
    }

    public override bool TryPutBack(List<HandlerInvocation> prefetched)
    {
        _prefetched.Clear();
        if (PositionOf(prefetched[0]) < _skippedEnd)
        {
            prefetched.ForEach(invocation => Progress.End(PositionOf(invocation)));
            return false;
        }

        for (int index = prefetched.Count - 1; index >= 0; index--)
        {
            PutBack(prefetched[index]);
        }

        return true;
    }

    public override bool TryHold(HandlerInvocation invocation, ClockHold hold, out string? report)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;
        report = _doubtedAt is null ? "waits with" : null;
        if (hold.IsUrgent(userEvent))
        {
            return false;
        }

        if (!hold.Doubts(userEvent) || userEvent.Position < _skippedEnd)
        {
            _doubtedAt = null;
            return false;
        }

        long now = Host.Now;
        _doubtedAt ??= now;
        TimeSpan heldFor = TimeSpan.FromMilliseconds(now - _doubtedAt.Value);
        LinkedListNode<HandlerInvocation>? passing =
            ClockHold.LetsUrgentPass(heldFor) ? FindPassing(userEvent, hold) : null;
        if (passing is null && !hold.HoldsStored(userEvent, this, heldFor))
        {
            return false;
        }

        // The first run that does begin must still be synced.
        _hasBegun &= !MustSync;
        _running = null;
        Progress.Unbegin(userEvent.Position, _interruptedAge);
        ScheduleRetry(invocation, passing is null ? now + ClockPollMilliseconds : now, waits: true);
        if (passing is not null)
        {
            _waiting.Remove(passing);
            _waiting.AddFirst(passing);
        }

        return true;
    }

    /// <summary>Makes the retries of such events due at once.</summary>
    public void EndDelays(Predicate<UserEvent> isOver)
    {
        if (_waiting.First?.Value.Event is UserEvent first && isOver(first))
        {
            _retryAt = 0;
        }

        for (int index = 0; index < _retries.Count; index++)
        {
            if (isOver((UserEvent)_retries[index].Invocation.Event))
            {
                _retries[index] = (_retries[index].Invocation, 0);
            }
        }
    }

    /// <returns>The newest waiting event whose files replace those of this one; null for none.</returns>
    public UserEvent? FindReplacement(UserEvent userEvent)
    {
        UserEvent newest = userEvent;
        foreach (HandlerInvocation waiting in _waiting)
        {
            newest = waiting.Event is UserEvent { ReplacesFiles: true } other
                && other.MergeName == userEvent.MergeName && other.LamportTime > newest.LamportTime ? other : newest;
        }

        return newest == userEvent ? null : newest;
    }

    /// <summary>The run that has begun waits for files, and does not count as begun until it is resumed.</summary>
    public void Suspend() => Progress.Unbegin(_running!.Value, _interruptedAge);

    public void Resume() => Progress.Begin(_running!.Value);

    /// <summary>The agent is shutting down.</summary>
    public void Leave()
    {
        if (_running is { } position)
        {
            Progress.Leave(position);
        }
    }

    public override bool End(HandlerInvocation invocation, RunOutcome outcome, HandlerRetryPolicy retries)
    {
        long now = Host.Now;
        _running = null;
        EndDoubtIfIdle();
        ulong position = PositionOf(invocation);
        if (position < _skippedEnd || position == _givenUp)
        {
            Progress.End(position);
            return true;
        }

        if (!outcome.IsAttempt)
        {
            // No program received the event, so this does not count as an attempt.
            _unstarted = position;
            Progress.Unbegin(position, _interruptedAge);
            ScheduleRetry(invocation, now + DelayAfter(_startErrorCount++), waits: true);
            return false;
        }

        _startErrorCount = 0;
        int countMax = IsOnce ? 0 : Math.Max(retries.Count, RetryCountMinAfter(outcome));
        if (outcome.IsSuccess || outcome.IsFinal || invocation.Attempt > countMax)
        {
            Progress.End(position);
            return true;
        }

        // The run may have stopped the agent or the machine, unless the agent was killed. A run that ends
        // with this agent is one start younger than a run that an earlier agent left unfinished.
        bool wasLeft = Progress.Open.GetValueOrDefault(position).InterruptedAge > 0;
        bool isSuspect = outcome.IsInterrupted
            && (!invocation.IsInterrupted || wasLeft || _openedAt < (long)_recentStart.TotalMilliseconds);
        Progress.Wait(position, !isSuspect ? (byte)0 : invocation.IsInterrupted ? (byte)2 : (byte)1);
        ScheduleRetry(
            invocation,
            isSuspect ? EndOfInterruptedDelay(position) : now + DelayAfter(invocation.Attempt - 1),
            retries.KeepsOrder || _retries.Count >= RetriesMax);
        return false;
    }

    public override string PauseAfterInterruption(bool isLeaving) => isLeaving ? "for the next start" : Pause;

    /// <returns>The event that runs, or whose retry holds up the others, with its runs so far; null for none.</returns>
    public (EventId Id, int RunCount)? FindRetried(HandlerInvocation? running) =>
        (running?.Source == this ? running : Retried) is { Event: UserEvent retried } next
            ? (retried.Id, Progress.Open.GetValueOrDefault(PositionOf(next)).RunCount)
            : null;

    /// <summary>The next runs of the events that have had a run, and wait for another one.</summary>
    public List<HandlerInvocation> FindRetries()
    {
        List<HandlerInvocation> found = [];
        _retries.ForEach(retry => Add(retry.Invocation));
        new List<HandlerInvocation>(_waiting).ForEach(Add);
        return found;

        void Add(HandlerInvocation invocation)
        {
            if (Progress.Open.GetValueOrDefault(PositionOf(invocation)).RunCount is > 0 and ushort count)
            {
                found.Add(invocation with { Attempt = count + 1 });
            }
        }
    }

    /// <summary>Ends the retries of an event that has failed or could not start.</summary>
    /// <param name="next">The run that does not take place; null if the last one is in progress.</param>
    public bool TryGiveUp(ulong position, out HandlerInvocation? next)
    {
        next = null;
        int runCount = Progress.Open.GetValueOrDefault(position).RunCount;
        if (position == _running && runCount > 1)
        {
            _givenUp = position;
            return true;
        }

        List<HandlerInvocation> all = [.. _retries.ConvertAll(static retry => retry.Invocation), .. _waiting];
        if ((runCount == 0 && position != _unstarted) || all.Find(one => PositionOf(one) == position) is not { } found)
        {
            return false;
        }

        _retries.RemoveAll(retry => PositionOf(retry.Invocation) == position);
        if (_waiting.Remove(found))
        {
            _size -= SizeOf(found);
            (_retryAt, _lastFailed, _unstarted) = (0, null, null);
        }

        Progress.End(position);
        next = found with { Attempt = runCount + 1 };
        return true;
    }

    /// <summary>
    /// Skips all waiting events. Those that a program has already continue, but are not retried if they fail.
    /// </summary>
    /// <param name="next">The position of the next event.</param>
    /// <param name="counts">Receives the events that are in memory.</param>
    public void Skip(ulong next, EventCounts? counts = null)
    {
        foreach (HandlerInvocation invocation in _waiting)
        {
            counts?.Add(invocation.Event);
        }

        _retries.ForEach(retry => counts?.Add(retry.Invocation.Event));
        _waiting.Clear();
        _retries.Clear();
        _resumed.Clear();
        _size = 0;
        _retryAt = 0;
        _doubtedAt = null;
        Progress.Reset(next, _running);
        foreach (ulong position in _prefetched)
        {
            Progress.Take(position);
        }

        _lastFailed = null;
        _skippedEnd = next;
        IsOpening = false;

        // A user skips the events to get rid of a hung process.
        Orphan = null;
        Cursor = next;
        IsBehind = false;
    }

    // The first urgent event that passes no other event of its name, which would later undo its run.
    private LinkedListNode<HandlerInvocation>? FindPassing(UserEvent held, ClockHold hold)
    {
        HashSet<ByteString> passed = [held.Name];
        for (LinkedListNode<HandlerInvocation>? node = _waiting.First; node is not null; node = node.Next)
        {
            UserEvent later = (UserEvent)node.Value.Event;
            if (passed.Add(later.Name) && hold.IsUrgent(later))
            {
                return node;
            }
        }

        return null;
    }

    private int FindDueRetry() => _retries.Count == 0 ? -1 : _retries.FindIndex(one => one.At <= Host.Now);

    private void EndDoubtIfIdle()
    {
        if (_waiting.Count == 0 && _running is null && !IsBehind)
        {
            _doubtedAt = null;
        }
    }

    private void FallBehind(ulong position)
    {
        IsBehind = true;
        Cursor = position;
    }

    // Each start during the pause halves it, so that it ends even if the agent restarts all the time.
    private long EndOfInterruptedDelay(ulong position)
    {
        OpenEvent found = Progress.Open[position];
        double pause = _interruptedBackoff.DelayAfter(found.RunCount - 1).TotalMilliseconds;
        return _openedAt + (long)(pause / Math.Pow(2, Math.Max(found.InterruptedAge - 2, 0)));
    }

    private static int RetryCountMinAfter(RunOutcome outcome) => outcome switch
    {
        { IsDisconnected: true } => RunOutcome.DisconnectedRetryCount,
        { IsInterrupted: true } => 1,
        _ => 0,
    };

    private static ulong PositionOf(HandlerInvocation invocation) => ((UserEvent)invocation.Event).Position;

    private static int SizeOf(HandlerInvocation invocation) =>
        ((UserEvent)invocation.Event).Payload?.Length ?? 0;

    private int CountMatches(UserEvent userEvent)
    {
        int count = 0;
        foreach (EventFilter filter in Filters)
        {
            count += filter.Matches(userEvent) ? 1 : 0;
        }

        return count;
    }

    /// <param name="waits">The other events wait for this one.</param>
    private void ScheduleRetry(HandlerInvocation invocation, long at, bool waits)
    {
        invocation = invocation with { IsPrefetched = false };
        if (waits)
        {
            _retryAt = at;
            _lastFailed = PutBack(invocation);
        }
        else
        {
            _retries.Add((invocation, at));
        }
    }

    private LinkedListNode<HandlerInvocation> PutBack(HandlerInvocation invocation)
    {
        _size += SizeOf(invocation);
        return _lastFailed is null ? _waiting.AddFirst(invocation) : _waiting.AddAfter(_lastFailed, invocation);
    }

    // An event that was taken before the agent's start.
    private void Resume(HandlerInvocation invocation, bool keepsOrder)
    {
        ulong position = PositionOf(invocation);
        long at = Progress.Open.GetValueOrDefault(position) is { IsRunning: false, InterruptedAge: > 0 }
            ? EndOfInterruptedDelay(position)
            : 0;
        if (at > 0 && !keepsOrder && _retries.Count < RetriesMax)
        {
            _retries.Add((invocation, at));
            return;
        }

        _retryAt = Math.Max(_retryAt, at);
        Enqueue(invocation);
    }

    private void Take(HandlerInvocation invocation)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;
        if (CountMatches(userEvent) == 0)
        {
            Progress.Pass(userEvent.Position);
            return;
        }

        Progress.Take(userEvent.Position);
        RecordFiles(userEvent);
        Enqueue(invocation);
    }

    private void RecordFiles(UserEvent userEvent)
    {
        if (userEvent.Files is not null)
        {
            Progress.RecordFiles(userEvent.Position);
        }
    }

    private void Enqueue(HandlerInvocation invocation)
    {
        _waiting.AddLast(invocation);
        _size += SizeOf(invocation);
    }
}
