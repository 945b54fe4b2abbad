using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// How the handlers of this node have run for user events: for all unfinished events, and for the most recent
/// finished events. The agent, the library and the simulator all use it. Node thread only, unless a comment says
/// otherwise.
/// </summary>
/// <param name="stored">Null without an event store.</param>
/// <param name="gate">Null if the host checks no signatures.</param>
internal sealed partial class HandlerResultStore(
    ClusterNode node, IHostClock clock, ILocalHandlers handlers, IStoredResults? stored, SignatureGate? gate)
{
    /// <summary>
    /// Events whose results are kept in memory: those that wait for a handler, and the last ones that have
    /// ended.
    /// </summary>
    public const int EventCountMax = Limits.HandlerQueueDepthMax + Limits.HistoryCountMax;

    private readonly Dictionary<EventId, EventRuns> _entries = [];
    private readonly IReportRules _rules = node.Results.Rules;
    private readonly IQueueResults _queues = node.Results.Collector.Queues;

    // The events that may be forgotten, oldest first.
    private readonly Queue<EventRuns> _ended = new();

    // Events that may be coalesced with other events of the same name.
    private readonly Dictionary<ByteString, List<EventRuns>> _merging = new(ByteString.Comparer);

    private readonly RunOrder _order = new();

    // The highest Lamport time of an event that was forgotten, or for which there was no room.
    private ulong _forgottenTime;

    public IHostClock Clock => clock;

    /// <summary>The events in memory, in no order.</summary>
    public IEnumerable<EventRuns> Entries => _entries.Values;

    /// <summary>An event may be coalesced with other events of the same name.</summary>
    public void Merging(UserEvent userEvent)
    {
        EventRuns entry = Add(userEvent);
        entry.IsWhole = true;
        if (userEvent.Replacement is { } newer)
        {
            Replace(entry, newer);
            return;
        }

        entry.State = RunState.Waiting;
        if (!handlers.IsEmpty && MayRun(userEvent))
        {
            _order.MarkNewer(userEvent);
        }

        if (!_merging.TryGetValue(userEvent.MergeName, out List<EventRuns>? same))
        {
            _merging.Add(userEvent.MergeName, same = []);
        }

        same.Add(entry);
        Announce(userEvent);
    }

    /// <summary>Handlers have received an event.</summary>
    /// <param name="runCount">The number of runs that it will trigger.</param>
    /// <returns>False if it was <see cref="Merging"/> before.</returns>
    public bool Delivered(UserEvent userEvent, int runCount)
    {
        _rules.OnDelivered(userEvent);
        Announce(userEvent);
        if (!NeedsEntry(userEvent, runCount))
        {
            return true;
        }

        EventRuns entry = Add(userEvent);
        entry.IsWhole = true;
        entry.RunCount = runCount;
        if (entry.Place is null && runCount > 0 && MayRun(userEvent))
        {
            entry.Place = _order.Add(userEvent);
        }

        bool wasMerging = false;
        if (_merging.TryGetValue(userEvent.MergeName, out List<EventRuns>? same))
        {
            wasMerging = EndMerging(entry, same);
        }

        Settle(entry);
        return !wasMerging;
    }

    /// <inheritdoc cref="ISerfEffects.Refused"/>
    public void Refuse(UserEvent userEvent)
    {
        if (userEvent.Delivery == DeliveryKind.Refused)
        {
            EventRuns entry = Add(userEvent);
            entry.IsWhole = true;
            entry.Refusal = userEvent.Admission!.Rejection;
            Settle(entry);
            Announce(userEvent);
        }
    }

    /// <summary>A handler has run for a user event.</summary>
    /// <param name="isRepeat">The run is one of <see cref="ILocalHandlers.Repeat"/>.</param>
    public void Ended(UserEvent userEvent, HandlerResult result, bool isRepeat)
    {
        EventRuns entry = Add(userEvent);
        // Most events of a queue get their entry only here. A request then needs no search of the store.
        if (result.Attempt == 1 && HasAllRunsInMemory(userEvent))
        {
            entry.IsWhole = true;
        }

        // Such events run side by side, so one that began first may still have had the last word.
        if (entry.Place is { } place && _rules.Runs(userEvent) && !result.Kind.IsRefusal)
        {
            place.OutOfOrderWith ??= _order.MarkNewer(userEvent);
        }

        // One slow handler can keep the results of many events here that other handlers have finished. It keeps
        // no stored event, and the first request for a quick one comes after its run.
        bool dropsOutput = _entries.Count > 2 * Limits.HistoryCountMax && !entry.IsStored && !IsAwaited(entry);
        entry.Add(dropsOutput ? result with { Output = [] } : result);
        if (isRepeat)
        {
            EndRepeat(entry, result.IsSuccess ? null : result.Failure);
        }

        Settle(entry);
        Announce(userEvent);
    }

    /// <summary>A report on the event would now differ.</summary>
    public void OnChanged(EventId id) => node.Results.Responder.OnResultsChanged(id, clock.Now);

    /// <summary>Sets <see cref="EventRuns.Verdict"/>, if this node knows the event.</summary>
    public void SetVerdict(EventId id, HandlerResult verdict) => Find(id, static _ => { }, entry =>
    {
        entry.Verdict = verdict;
        Announce(entry.Event);
    });

    /// <summary>
    /// Asserts that each event waits for something or may be forgotten. Only the simulator and tests call it.
    /// </summary>
    public void Verify()
    {
        _order.Verify();
        HashSet<EventRuns> ended = [.. _ended];
        Invariant.Holds(ended.Count == _ended.Count, "an event is among the ended ones once");
        Invariant.Holds(_entries.Count <= EventCountMax);
        foreach ((EventId id, EventRuns entry) in _entries)
        {
            Invariant.Holds(entry.Event.Id == id);
            Invariant.Holds(entry.IsSettled == ended.Contains(entry));
            Invariant.Holds(entry.IsOpen || entry.IsSettled, "an event that waits for nothing may be forgotten");
            Invariant.Holds(entry.RepeatCount >= 0, "a run on request ends once, in the entry that has begun it");
            if (entry.State == RunState.Waiting)
            {
                Invariant.Holds(_merging.GetValueOrDefault(entry.Event.MergeName, []).Contains(entry));
            }

            if (entry.State == RunState.Merged)
            {
                Invariant.Holds(entry.ReplacedBy.Time > id.Time, "a chain of replaced events ends");
            }
        }

        foreach (List<EventRuns> same in _merging.Values)
        {
            Invariant.Holds(same.Count > 0 && same.TrueForAll(static entry => entry.State == RunState.Waiting));
        }
    }

    // The ID of an event is computed only when it is needed.
    private void Announce(UserEvent userEvent)
    {
        if (node.Results.Responder.IsAwaited)
        {
            node.Results.Responder.OnResultsChanged(userEvent.Id, clock.Now);
        }
    }

    private bool NeedsEntry(UserEvent userEvent, int runCount)
    {
        if (runCount != 0 || userEvent.Coalesce || userEvent.Target is not null)
        {
            return true;
        }

        // The client is about to ask, and would wait behind the syncs of the store.
        if (userEvent is { IsOwn: true, IsAwaited: true })
        {
            return true;
        }

        if (handlers.IsEmpty)
        {
            return false;
        }

        // If a member asks about a stored event that has caused no run, the event store has all there is to tell.
        return !(IsDurable && userEvent.IsStored);
    }

    private bool MayRun(UserEvent userEvent)
    {
        bool isPartOfSeries = userEvent.Delivery == DeliveryKind.Command && userEvent.Series != default;
        if (userEvent.Delivery != DeliveryKind.Handlers && !isPartOfSeries)
        {
            return false;
        }

        return userEvent.ExpiresAt == long.MaxValue || clock.WallTime <= userEvent.ExpiresAt;
    }

    private bool EndMerging(EventRuns entry, List<EventRuns> same)
    {
        UserEvent userEvent = entry.Event;
        if (same.RemoveAll(other => other.Event.Id == userEvent.Id) == 0)
        {
            return false;
        }

        entry.State = RunState.Unknown;
        foreach (EventRuns older in same.FindAll(other => other.Event.LamportTime < userEvent.LamportTime))
        {
            same.Remove(older);
            Replace(older, userEvent);
        }

        if (same.Count == 0)
        {
            _merging.Remove(userEvent.MergeName);
        }

        return true;
    }

    private void Replace(EventRuns older, UserEvent newer)
    {
        older.State = RunState.Merged;
        older.ReplacedBy = newer.Id;
        Settle(older);
        Announce(older.Event);
    }

    // If too many handlers are behind, the event is not kept, and nobody learns of a success.
    private EventRuns Add(UserEvent userEvent)
    {
        if (!_entries.TryGetValue(userEvent.Id, out EventRuns? entry))
        {
            entry = new EventRuns(userEvent);
            if (_entries.Count < EventCountMax)
            {
                _entries.Add(userEvent.Id, entry);
            }
            else
            {
                NoteForgotten(userEvent);
            }
        }

        return entry;
    }

    private void NoteForgotten(UserEvent userEvent) => _forgottenTime = ulong.Max(_forgottenTime, userEvent.Id.Time);

    // This agent has stored the event, and has forgotten only earlier ones.
    private bool HasAllRunsInMemory(UserEvent userEvent) =>
        userEvent.IsStored && userEvent.Position >= FirstPosition && userEvent.Id.Time > _forgottenTime;

    // An event whose handlers have ended may be forgotten from now on, unless somebody waits for the
    // results.
    private void Settle(EventRuns entry)
    {
        if (entry.IsOpen || entry.IsSettled)
        {
            return;
        }

        entry.IsSettled = true;
        _ended.Enqueue(entry);
        for (int turn = 0; turn < Limits.RunWatchCountMax && _ended.Count > Limits.HistoryCountMax; turn++)
        {
            EventRuns oldest = _ended.Dequeue();
            if (oldest.IsOpen)
            {
                // It runs again on request, and returns at the end.
                oldest.IsSettled = false;
            }
            else if (IsAwaited(oldest))
            {
                _ended.Enqueue(oldest);
            }
            else
            {
                _entries.Remove(oldest.Event.Id);
                _order.Forget(oldest.Place);
                NoteForgotten(oldest.Event);
            }
        }
    }

    // Nobody has asked for most events, and they cost no reading of the clock.
    private bool IsAwaited(EventRuns entry) => entry.AwaitedUntil != Instant.LongAgo && entry.AwaitedUntil > clock.Now;
}
