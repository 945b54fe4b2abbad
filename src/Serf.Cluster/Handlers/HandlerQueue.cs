using System;
using System.Collections.Generic;
using Serf.Cluster.Delivery;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>
/// A command, the filters of its events, and the events that wait for it.
/// </summary>
/// <remarks>
/// A full queue drops user events and queries. With an event store, user events wait there instead. The
/// handler then loses only those that the store has dropped meanwhile (<see cref="HandlerScheduler.Fill"/>), and
/// those that are too old when their turn comes. The queue merges member events, and passes them on when it
/// has room again: the handler learns the state of the cluster late, but correctly.
/// </remarks>
internal sealed class HandlerQueue(string command, int depthMax) : Script(command)
{
    // The memory overhead of an event and of each of its members, in addition to the payload.
    private const int EventWeight = 128;
    private const int MemberWeight = 256;

    private readonly MemberBacklog _merged = new(Limits.LateMemberCountMax);

    // The place of each filter in the configuration of all handlers.
    private readonly List<int> _ranks = [];
    private WaitingRuns _waiting = new();
    private HandlerInvocation? _mergedLast;
    private bool _hasSkippedPrefetched;

    /// <summary>
    /// Empty after a reload has removed the handler. Waiting events are still delivered to it.
    /// </summary>
    public List<EventFilter> Filters { get; private set; } = [];

    /// <summary>The options of each filter.</summary>
    public Dictionary<EventFilter, HandlerOptions> Options { get; } = [];

    /// <summary>That of its rules.</summary>
    public HandlerGroup Group { get; init; } = new(command, IsWorker: false, SharedFilters: null);

    /// <summary>0, except for the further queues of a handler with concurrency.</summary>
    public int SlotNumber { get; init; }

    /// <summary>The command never runs again for an event.</summary>
    public bool IsOnce { get; set; }

    /// <summary>The command keeps running and receives its events as lines, or is a URL.</summary>
    public bool IsWorker { get; init; }

    /// <inheritdoc cref="HandlerRule.IsUrl"/>
    public bool IsUrl { get; init; }

    /// <summary>Null unless the last dial of its URL has failed.</summary>
    public HandlerOutage? Outage { get; set; }

    /// <summary>All its filters are for member events, or were until a reload removed it.</summary>
    public bool HandlesOnlyMembers { get; private set; }

    /// <summary>It has had a filter for member events. Those may still wait after a reload.</summary>
    public bool HandlesMembers { get; private set; }

    /// <summary>The same for user events.</summary>
    public bool HandlesUserEvents { get; private set; }

    /// <summary>It is a slot of a <c>query:</c> handler with concurrency. The slots share their queries.</summary>
    public bool IsQuerySlot => Group.SharedFilters is not null && !IsSupplied;

    public override int ProcessCount => IsWorker ? 0 : 1;

    /// <summary>
    /// All filters are <c>one:NAME</c>, so the events come from the <see cref="IHandlerSupplier"/>. A command that also
    /// has other filters is split into two handlers.
    /// </summary>
    public bool IsSupplied { get; init; }

    /// <summary>
    /// The program of a worker, as <see cref="IHandlerHost"/> keeps it; null until it has received an event.
    /// </summary>
    public object? Worker { get; set; }

    /// <summary>The program of a worker has failed, and starts no earlier, by <see cref="IHandlerHost.Now"/>.</summary>
    public long RestartAt { get; set; }

    /// <summary>The program of a worker has had its first event for a while.</summary>
    public bool IsUnanswered { get; set; }

    /// <inheritdoc cref="HandlerRule.Client"/>
    public JobClient? Client { get; init; }

    /// <inheritdoc cref="HandlerRule.Application"/>
    public ApplicationHandler? Application { get; init; }

    /// <summary>Its events wait for an application that is not connected.</summary>
    public bool IsAbsent => Application is { Client: null } || Outage is not null;

    /// <summary>The agent's settings do not apply.</summary>
    public bool HasOwnOptions => Application is { Defaults.Retries: not null };

    /// <summary>The outcome of the last run, <c>ok</c> or the reason of its failure; empty before the
    /// first.</summary>
    public string LastStatus { get; set; } = "";

    public string FilterText => string.Join(',', Filters);

    /// <summary>The filters with their options. Options follow the last of the filters that share them.</summary>
    public string DescribeFilters()
    {
        string text = "";
        for (int index = 0; index < Filters.Count; index++)
        {
            HandlerOptions options = Options.GetValueOrDefault(Filters[index]);
            text += Filters[index] + (index + 1 == Filters.Count ? options.ToString()
                : options == Options.GetValueOrDefault(Filters[index + 1]) ? ","
                : options.ToString() + " ");
        }

        return text;
    }

    public HandlerKey Key => Application is not null
        ? new(ApplicationHandler.Prefix + FilterText, Command)
        : new($"{(IsWorker ? "worker " : "")}{FilterText}{(SlotNumber > 0 ? $",{SlotNumber}" : "")}", Command);

    /// <summary>
    /// The events or jobs that the program has behind the running one. They come next, even if a reload has given their
    /// source to another command.
    /// </summary>
    public Queue<HandlerInvocation> Prefetched { get; } = [];

    /// <summary>The last run of a user event has failed, and not for the event itself.</summary>
    public bool IsFailing { get; set; }

    /// <summary>Without jobs, which the work queue counts.</summary>
    public int PrefetchedEventCount => IsSupplied ? 0 : Prefetched.Count;

    /// <summary>Only the first of the slots counts what waits for them.</summary>
    public int WaitingCount => SlotNumber == 0 ? _waiting.Count : 0;

    /// <summary>The user events of the handler if there is an event store.</summary>
    public HandlerSource? Source { get; set; }

    public StoredEventQueue? Stored => Source as StoredEventQueue;

    /// <summary>The options of the filters that match an event. Earlier filters come first.</summary>
    /// <param name="serfEvent">Null for all filters.</param>
    public HandlerOptions OptionsFor(SerfEvent? serfEvent)
    {
        HandlerOptions found = default;
        foreach (EventFilter filter in Filters)
        {
            found = serfEvent is null || filter.Names(serfEvent)
                ? found.Or(Options.GetValueOrDefault(filter))
                : found;
        }

        return Application is null ? found : found.Or(Application.Defaults);
    }

    public bool Matches(SerfEvent serfEvent)
    {
        foreach (EventFilter filter in Filters)
        {
            if (filter.Matches(serfEvent))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>An event can be taken out.</summary>
    /// <param name="takesStored">False to leave events to the store.</param>
    public bool IsReady(long now, bool takesStored) =>
        FindOldest() is not null || (takesStored && Source is not null && Source.IsReady(now));

    /// <summary>The source whose checkpoint notes the process of a run for the next agent; null for none.</summary>
    public HandlerSource? RecorderOf(HandlerInvocation invocation) =>
        invocation.Source ?? (invocation.IsRepeat ? Stored : null);

    /// <summary>Whether the command runs or waits for its turn.</summary>
    public bool IsActive { get; set; }

    /// <summary>Only <see cref="AwakeHandlers"/> sets this.</summary>
    public bool IsResting { get; set; }

    /// <summary>When the command began to wait for its turn, by <see cref="IHandlerHost.Now"/>.</summary>
    public long QueuedAt { get; set; }

    /// <summary>When the last run began, by <see cref="IHandlerHost.Now"/>.</summary>
    public long BegunAt { get; set; }

    /// <summary>The program of a worker that was noted in its checkpoint.</summary>
    public int Process { get; set; }

    /// <summary>Number of dropped events since the last report.</summary>
    public long LostCount { get; set; }

    /// <summary>Adds the event once for each filter that matches, or once to the store's queue.</summary>
    /// <returns>
    /// The number of runs that the event will cause, and the number of runs that were dropped.
    /// </returns>
    public (int Runs, int Lost) Accept(HandlerInvocation invocation)
    {
        if (IsSupplied || SlotNumber > 0)
        {
            return (0, 0);
        }

        if (Stored is not null && invocation.IsStored)
        {
            return (Stored.Accept(invocation), 0);
        }

        int runs = 0;
        int lost = 0;
        bool isKept = false;
        for (int index = 0; index < Filters.Count; index++)
        {
            if (!Filters[index].Matches(invocation.Event))
            {
                continue;
            }

            int weight = Weigh(invocation.Event);
            bool isFull = _waiting.Count >= depthMax
                || (_waiting.Count > 0 && _waiting.Weight + weight > Limits.HandlerQueueSizeMax);
            if (invocation.Event is MemberEvent changed && (isFull || _merged.Count > 0))
            {
                // The event must not overtake the older ones that are merged.
                _mergedLast = invocation;
                lost += isKept || _merged.Add(changed) ? 0 : 1;
                isKept = true;
            }
            else if (isFull)
            {
                lost++;
            }
            else
            {
                runs++;
                _waiting.Add(new WaitingRun(invocation, _ranks[index], WaitingRuns.LineOf(invocation.Event)));
            }
        }

        LostCount += lost;
        return (runs, lost);
    }

    /// <returns>The first run of a line, if it could begin now; otherwise null.</returns>
    /// <inheritdoc cref="IsReady" path="/param"/>
    public WaitingRun? FirstOf(RunLine line, long now, bool takesStored)
    {
        if (line != RunLine.Stored)
        {
            return FirstInMemory(line);
        }

        return takesStored && Stored is { } stored && stored.IsReady(now) ? RunOf(stored.Next, line) : null;
    }

    /// <inheritdoc cref="WaitingRuns.HasEarlierAboutMembersOf"/>
    public bool HasEarlierAboutMembersOf(WaitingRun run) => _waiting.HasEarlierAboutMembersOf(run);

    /// <summary>For a handler that waits for no other. The source comes last, because it may have a backlog.</summary>
    public RunLine NextLine => (Outage is null ? null : AwaitedLine) ?? FindOldest()?.Line ?? RunLine.Stored;

    /// <summary>
    /// The line of a query, or of a retry on request; null for none. Their senders do not wait for the end of an
    /// outage, and get its reason at once.
    /// </summary>
    public RunLine? AwaitedLine => _waiting.FirstOf(RunLine.Queries) is not null ? RunLine.Queries
        : FirstInMemory(RunLine.Users) is { Invocation.IsRepeat: true } ? RunLine.Users
        : null;

    /// <summary>Dequeues the first event of the <see cref="NextLine"/>.</summary>
    public HandlerInvocation Take() => Take(NextLine);

    /// <summary>Dequeues the first event of a line.</summary>
    public HandlerInvocation Take(RunLine line) =>
        WithOptions(line == RunLine.Stored ? Source!.Begin() : Dequeue(line));

    /// <summary>What <see cref="Take()"/> is likely to return after this run; null if no stored event waits.</summary>
    public HandlerInvocation? GuessNext() => Stored?.Following is { } next ? WithOptions(next) : null;

    /// <summary>Moves the events that follow a run to <see cref="Prefetched"/>.</summary>
    /// <param name="source">That of the run.</param>
    /// <param name="mayStart">Whether an event could start at once.</param>
    public void Prefetch(HandlerSource? source, int countMax, Predicate<HandlerInvocation> mayStart)
    {
        _hasSkippedPrefetched = false;
        List<HandlerInvocation> taken = source?.Prefetch(countMax, mayStart) ?? DequeueWhile(countMax, mayStart);
        foreach (HandlerInvocation next in taken)
        {
            Prefetched.Enqueue(next with { Source = source, Options = OptionsFor(next.Event), IsPrefetched = true });
        }
    }

    /// <summary>Lets the prefetched events wait again. There must be some.</summary>
    /// <returns>Those that do not wait, because a user has skipped them meanwhile.</returns>
    public List<HandlerInvocation> PutBackPrefetched()
    {
        List<HandlerInvocation> events = [];
        while (Prefetched.TryDequeue(out HandlerInvocation? next))
        {
            events.Add(next with { Options = default, IsPrefetched = false });
        }

        if (events[0].Source is { } source)
        {
            return source.TryPutBack(events) ? [] : events;
        }

        if (_hasSkippedPrefetched)
        {
            return events;
        }

        PutFirst(events);
        return [];
    }

    /// <summary>
    /// Lets an event that no store has wait again if its application is down, or has gone down during the run.
    /// </summary>
    public bool TryPutBack(HandlerInvocation invocation, in RunOutcome outcome)
    {
        if (!IsUrl || Filters.Count == 0 || invocation is not { Source: null, IsRepeat: false, Event: not QueryEvent })
        {
            return false;
        }

        if (!outcome.IsAttempt && Outage is not null)
        {
            PutFirst([invocation]);
            return true;
        }

        if (outcome.IsDisconnected && !IsOnce && invocation.Attempt <= RunOutcome.DisconnectedRetryCount)
        {
            PutFirst([invocation with { Attempt = invocation.Attempt + 1 }]);
            return true;
        }

        return false;
    }

    /// <summary>Starts reconfiguring the handler, with no filters yet.</summary>
    public void BeginChange()
    {
        Filters = [];
        _ranks.Clear();
        IsOnce = false;
        Options.Clear();
        Source?.Filters = Filters;
        Source?.BeginChange();
    }

    /// <summary>Makes this slot take its queries from the first one.</summary>
    public void ShareWith(HandlerQueue first) => _waiting = first._waiting;

    /// <param name="rank">Its place in the configuration of all handlers.</param>
    public void AddFilter(EventFilter filter, int rank)
    {
        Filters.Add(filter);
        _ranks.Add(rank);
        HandlesOnlyMembers = !IsWorker && Filters.TrueForAll(static one => one.IsForMembers);
        HandlesMembers |= filter.IsForMembers || filter.IsForEverything;
        HandlesUserEvents |= filter.IsForUserEvents;
    }

    /// <summary>Skips all waiting events.</summary>
    /// <param name="end">The position after the last event of the store.</param>
    /// <param name="dropped">Receives the runs that do not take place.</param>
    /// <param name="counts">Receives the events that are in memory.</param>
    /// <returns>The number of events.</returns>
    public long Skip(ulong end, List<HandlerInvocation> dropped, EventCounts? counts = null)
    {
        long count = CountWaiting(end);
        foreach (WaitingRun run in _waiting.TakeAll())
        {
            dropped.Add(run.Invocation);
            counts?.Add(run.Invocation.Event);
        }

        // Without a last result, a later agent could not tell such an event from one whose retry has succeeded.
        dropped.AddRange(Stored?.FindRetries() ?? []);
        _ = _merged.Take();
        _mergedLast = null;
        _hasSkippedPrefetched = true;
        Stored?.Skip(end, counts);
        return count;
    }

    /// <param name="end">The position after the last event of the store.</param>
    public long CountWaiting(ulong end) => WaitingCount + (Stored?.CountWaiting(end) ?? 0);

    /// <summary>Adds a run that a user has requested, even if the queue is full.</summary>
    public void Repeat(HandlerInvocation invocation) => Enqueue(invocation);

    private void PutFirst(List<HandlerInvocation> events)
    {
        List<WaitingRun> later = _waiting.TakeAll();
        events.ForEach(Enqueue);
        later.ForEach(_waiting.Add);
    }

    private List<HandlerInvocation> DequeueWhile(int countMax, Predicate<HandlerInvocation> mayStart)
    {
        List<HandlerInvocation> taken = [];
        while (taken.Count < countMax && FindOldest() is { } next && mayStart(next.Invocation))
        {
            taken.Add(Dequeue(next.Line));
        }

        return taken;
    }

    // The next run apart from those of the source.
    private WaitingRun? FindOldest()
    {
        WaitingRun? oldest = null;
        for (RunLine line = RunLine.Members; line < RunLine.Stored && _waiting.Count > 0; line++)
        {
            if (FirstInMemory(line) is { } run && (oldest is null || run.IsBefore(oldest.Value)))
            {
                oldest = run;
            }
        }

        return oldest;
    }

    // Like a stored event, a retry that a user has requested does not overlap a process of an earlier agent. A
    // removed handler cannot wait, because it is discarded when it is idle.
    private WaitingRun? FirstInMemory(RunLine line)
    {
        WaitingRun? first = _waiting.FirstOf(line);
        return first is { Invocation.IsRepeat: true } && Stored is { Orphan: not null } && Filters.Count > 0
            ? null
            : first;
    }

    private HandlerInvocation Dequeue(RunLine line)
    {
        HandlerInvocation invocation = _waiting.Take(line).Invocation;
        if (_mergedLast is not null && _waiting.Count <= depthMax / 2)
        {
            foreach (MemberEvent changed in _merged.Take())
            {
                Enqueue(_mergedLast with { Event = changed });
            }

            _mergedLast = null;
        }

        return invocation;
    }

    private HandlerInvocation WithOptions(HandlerInvocation invocation)
    {
        // A retry has the options of its last run, which may have been those of another command.
        HandlerOptions options = OptionsFor(invocation.Event);
        return options == invocation.Options ? invocation : invocation with { Options = options };
    }

    private WaitingRun RunOf(HandlerInvocation invocation, RunLine line)
    {
        for (int index = 0; index < Filters.Count; index++)
        {
            if (Filters[index].Names(invocation.Event))
            {
                return new WaitingRun(invocation, _ranks[index], line);
            }
        }

        // After a reload, no filter may match an event that was waiting.
        return new WaitingRun(invocation, int.MaxValue, line);
    }

    private void Enqueue(HandlerInvocation invocation) =>
        _waiting.Add(RunOf(invocation, WaitingRuns.LineOf(invocation.Event)));

    /// <summary>The memory that an event uses while it waits, in bytes.</summary>
    public static int Weigh(SerfEvent serfEvent) => serfEvent switch
    {
        MemberEvent members => EventWeight + (members.Members.Count * MemberWeight),
        UserEvent user => EventWeight + (user.Payload?.Length ?? 0),
        QueryEvent query => EventWeight + (query.Payload?.Length ?? 0),
        _ => EventWeight,
    };
}
