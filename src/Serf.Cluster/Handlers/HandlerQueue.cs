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

    private readonly Queue<WaitingRun> _waiting = [];
    private readonly MemberBacklog _merged = new(Limits.LateMemberCountMax);

    // The place of each filter in the configuration of all handlers.
    private readonly List<int> _ranks = [];
    private HandlerInvocation? _mergedLast;
    private long _weight;
    private bool _hasSkippedPrefetched;

    /// <summary>
    /// Empty after a reload has removed the handler. Waiting events are still delivered to it.
    /// </summary>
    public List<EventFilter> Filters { get; private set; } = [];

    /// <summary>The options of each filter.</summary>
    public Dictionary<EventFilter, HandlerOptions> Options { get; } = [];

    /// <summary>That of its rules.</summary>
    public HandlerGroup Group { get; init; } = new(command, IsWorker: false, Queues: null);

    /// <summary>0, except for the further queues of a <c>one:</c> handler with concurrency.</summary>
    public int SlotNumber { get; init; }

    /// <summary>The command never runs again for an event.</summary>
    public bool IsOnce { get; set; }

    /// <summary>The command keeps running, and receives its events as lines.</summary>
    public bool IsWorker { get; init; }

    /// <summary>It takes part in the <see cref="MemberEventOrder"/>, also after a reload has removed it.</summary>
    public bool HandlesOnlyMembers { get; private set; }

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
    public bool IsAbsent => Application is { Client: null };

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

    public int WaitingCount => _waiting.Count;

    /// <summary>The next event apart from those of the <see cref="Source"/>; null for none.</summary>
    public HandlerInvocation? FirstWaiting => _waiting.TryPeek(out WaitingRun first) ? first.Invocation : null;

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
        (_waiting.Count > 0 && !WaitsForOrphan)
        || (takesStored && Source is not null && Source.IsReady(now));

    /// <summary>The source whose checkpoint notes the process of a run for the next agent; null for none.</summary>
    public HandlerSource? RecorderOf(HandlerInvocation invocation) =>
        invocation.Source ?? (invocation.IsRepeat ? Stored : null);

    // Like a stored event, a retry that a user has requested does not overlap a process of an earlier agent. A
    // removed handler cannot wait, because it is discarded when it is idle.
    private bool WaitsForOrphan => Stored is { Orphan: not null } && Filters.Count > 0 && FirstWaiting!.IsRepeat;

    /// <summary>Whether the command runs or waits for its turn.</summary>
    public bool IsActive { get; set; }

    /// <summary>Only <see cref="AwakeHandlers"/> sets this.</summary>
    public bool IsResting { get; set; }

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
        if (IsSupplied)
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
                || (_waiting.Count > 0 && _weight + weight > Limits.HandlerQueueSizeMax);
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
                Enqueue(new WaitingRun(invocation, _ranks[index]));
            }
        }

        LostCount += lost;
        return (runs, lost);
    }

    /// <summary>The oldest run that can begin. The handler must be ready, and take no jobs.</summary>
    /// <inheritdoc cref="IsReady" path="/param"/>
    public WaitingRun Oldest(long now, bool takesStored) =>
        takesStored && IsStoredOldest(now) ? RunOf(Stored!.Next) : _waiting.Peek();

    /// <summary>A stored event can begin, and has arrived before all other events that wait.</summary>
    public bool IsStoredOldest(long now) =>
        Stored is { } stored && stored.IsReady(now)
        && (FirstWaiting is not { } first || stored.Next.Arrival.IsBefore(first.Arrival));

    /// <summary>Dequeues the next event.</summary>
    /// <param name="prefersStored">Otherwise events of the store come last, because there may be many.</param>
    public HandlerInvocation Take(bool prefersStored = false)
    {
        if (prefersStored || _waiting.Count == 0)
        {
            return WithOptions(Source!.Begin());
        }

        return WithOptions(Dequeue());
    }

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

        List<WaitingRun> later = [.. _waiting];
        _waiting.Clear();
        events.ForEach(invocation => Enqueue(RunOf(invocation)));
        later.ForEach(_waiting.Enqueue);
        return [];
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

    /// <param name="rank">Its place in the configuration of all handlers.</param>
    public void AddFilter(EventFilter filter, int rank)
    {
        Filters.Add(filter);
        _ranks.Add(rank);
        HandlesOnlyMembers = !IsWorker && Filters.TrueForAll(static one => one.IsForMembers);
    }

    /// <summary>Skips all waiting events.</summary>
    /// <param name="end">The position after the last event of the store.</param>
    /// <param name="dropped">Receives the runs that do not take place.</param>
    /// <param name="counts">Receives the events that are in memory.</param>
    /// <returns>The number of events.</returns>
    public long Skip(ulong end, List<HandlerInvocation> dropped, EventCounts? counts = null)
    {
        long count = CountWaiting(end);
        foreach (WaitingRun run in _waiting)
        {
            dropped.Add(run.Invocation);
            counts?.Add(run.Invocation.Event);
        }

        // Without a last result, a later agent could not tell such an event from one whose retry has succeeded.
        dropped.AddRange(Stored?.FindRetries() ?? []);
        _waiting.Clear();
        _ = _merged.Take();
        _mergedLast = null;
        _weight = 0;
        _hasSkippedPrefetched = true;
        Stored?.Skip(end, counts);
        return count;
    }

    /// <param name="end">The position after the last event of the store.</param>
    public long CountWaiting(ulong end) => _waiting.Count + (Stored?.CountWaiting(end) ?? 0);

    /// <summary>Adds a run that a user has requested, even if the queue is full.</summary>
    public void Repeat(HandlerInvocation invocation) => Enqueue(RunOf(invocation));

    private List<HandlerInvocation> DequeueWhile(int countMax, Predicate<HandlerInvocation> mayStart)
    {
        List<HandlerInvocation> taken = [];
        while (taken.Count < countMax && FirstWaiting is { } next && mayStart(next))
        {
            taken.Add(Dequeue());
        }

        return taken;
    }

    private HandlerInvocation Dequeue()
    {
        HandlerInvocation invocation = _waiting.Dequeue().Invocation;
        _weight -= Weigh(invocation.Event);
        if (_mergedLast is not null && _waiting.Count <= depthMax / 2)
        {
            foreach (MemberEvent changed in _merged.Take())
            {
                Enqueue(RunOf(_mergedLast with { Event = changed }));
            }

            _mergedLast = null;
        }

        return invocation;
    }

    private HandlerInvocation WithOptions(HandlerInvocation invocation)
    {
        HandlerOptions options = OptionsFor(invocation.Event);
        return options == default ? invocation : invocation with { Options = options };
    }

    // After a reload, no filter may match an event that was waiting.
    private WaitingRun RunOf(HandlerInvocation invocation)
    {
        int index = Filters.FindIndex(filter => filter.Names(invocation.Event));
        return new WaitingRun(invocation, index < 0 ? int.MaxValue : _ranks[index]);
    }

    private void Enqueue(WaitingRun run)
    {
        _waiting.Enqueue(run);
        _weight += Weigh(run.Invocation.Event);
    }

    /// <summary>The memory that an event uses while it waits, in bytes.</summary>
    public static int Weigh(SerfEvent serfEvent) => serfEvent switch
    {
        MemberEvent members => EventWeight + (members.Members.Count * MemberWeight),
        UserEvent user => EventWeight + (user.Payload?.Length ?? 0),
        QueryEvent query => EventWeight + (query.Payload?.Length ?? 0),
        _ => EventWeight,
    };
}
