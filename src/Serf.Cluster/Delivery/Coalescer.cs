using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Delivery;

/// <summary>
/// Delays events to merge them (<c>docs/event-handlers.md#coalescing</c>). They are delivered when no event
/// has arrived for the quiescent period, and at the latest when the coalesce period is over.
/// </summary>
internal abstract class Coalescer(TimeSpan coalescePeriod, TimeSpan quiescentPeriod, ISerfEffects effects)
{
    private Instant _quantum = Instant.Never;
    private Instant _quiescent = Instant.Never;

    /// <summary>When the events are delivered; <see cref="Instant.Never"/> if no event is pending.</summary>
    public Instant Deadline => Instant.Min(_quantum, _quiescent);

    protected ISerfEffects Effects { get; } = effects;

    public void Advance(Instant now)
    {
        if (Deadline <= now)
        {
            Flush();
        }
    }

    /// <summary>Passes on all events.</summary>
    public void Flush()
    {
        Cancel();
        Release();
    }

    /// <summary>Called when no event is pending.</summary>
    protected void Cancel()
    {
        _quantum = Instant.Never;
        _quiescent = Instant.Never;
    }

    protected void Absorbed(Instant now)
    {
        if (_quantum == Instant.Never)
        {
            _quantum = now + coalescePeriod;
        }

        _quiescent = now + quiescentPeriod;
    }

    protected abstract void Release();
}

/// <summary>
/// Merges the user events of one name: only those with the highest Lamport time are delivered
/// (<c>docs/event-handlers.md#coalescing</c>).
/// </summary>
internal sealed class UserCoalescer(TimeSpan coalescePeriod, TimeSpan quiescentPeriod, ISerfEffects effects)
    : Coalescer(coalescePeriod, quiescentPeriod, effects)
{
    // Each event that is not held searches the held names. With more of them, it delivers them all instead.
    private const int SearchedCountMax = 256;

    private readonly TimeSpan _quiescentPeriod = quiescentPeriod;
    private readonly List<HeldEvents> _held = [];
    private readonly Dictionary<ByteString, HeldEvents> _byName = new(ByteString.Comparer);

    // The same lists by the name without the target.
    private readonly Dictionary<ByteString, List<HeldEvents>> _byPlainName = new(ByteString.Comparer);

    public AwaitedNames Awaited { get; } = new(coalescePeriod, quiescentPeriod);

    /// <returns>
    /// False if a later event with this name is pending, or was just delivered. The given one is then never delivered.
    /// </returns>
    public bool Absorb(UserEvent userEvent, Instant now)
    {
        if (Awaited.FindNewer(userEvent) is { } newer)
        {
            userEvent.Replacement = newer;
            return false;
        }

        if (!_byName.TryGetValue(userEvent.MergeName, out HeldEvents? events))
        {
            _held.Add(events = []);
            Index(userEvent, events);
        }

        // Other names may keep an earlier event held, although its own name is quiet.
        bool isFirst = events.Count == 0 || now >= events.QuietAt;
        events.QuietAt = now + _quiescentPeriod;
        if (!userEvent.IsAwaited || !Awaited.TrySchedule(userEvent, isFirst, now))
        {
            Absorbed(now);
        }

        if (events.Count > 0 && userEvent.LamportTime > events[0].LamportTime)
        {
            events.Clear();
        }

        bool isNewest = events.Count == 0 || userEvent.LamportTime == events[0].LamportTime;
        if (isNewest)
        {
            events.Add(userEvent);
        }

        return isNewest;
    }

    /// <summary>Delivers the pending events that are older than the given one, and have its name.</summary>
    public void ReleaseBefore(UserEvent newer)
    {
        if (_held.Count == 0 || !_byPlainName.TryGetValue(newer.Name, out List<HeldEvents>? lists))
        {
            return;
        }

        foreach (HeldEvents events in lists)
        {
            if (events.Count > 0 && events[0].LamportTime < newer.LamportTime)
            {
                Deliver(events);
            }
        }
    }

    /// <summary>Delivers the pending events that the sender of the given one has sent before it.</summary>
    public void ReleaseEarlierOfSender(UserEvent later)
    {
        if (_held.Count > SearchedCountMax)
        {
            Flush();
            return;
        }

        while (FindFirstOfSender(later) is { } events)
        {
            ReleaseBefore(events[0]);
            Deliver(events);
        }
    }

    /// <summary>Delivers the pending events of one name and target.</summary>
    /// <returns>One of them; null for none.</returns>
    public UserEvent? Release(ByteString mergeName)
    {
        if (_byName.GetValueOrDefault(mergeName) is not [{ } first, ..] events)
        {
            return null;
        }

        ReleaseBefore(first);
        Deliver(events);
        return first;
    }

    /// <summary>Forgets the names without a pending event. Only plain events lead to a flush that does so.</summary>
    public void Trim()
    {
        _held.RemoveAll(static events => events.Count == 0);
        _byName.Clear();
        _byPlainName.Clear();
        _held.ForEach(events => Index(events[0], events));
    }

    private void Index(UserEvent userEvent, HeldEvents events)
    {
        _byName.Add(userEvent.MergeName, events);
        _byPlainName.TryAdd(userEvent.Name, []);
        _byPlainName[userEvent.Name].Add(events);
    }

    protected override void Release()
    {
        // Of stop, start and stop, the second stop must come last.
        _held.RemoveAll(static events => events.Count == 0);
        _held.Sort(static (one, other) => EventId.Compare(one[0].Id, other[0].Id));
        foreach (HeldEvents events in _held)
        {
            Pass(events);
        }

        _held.Clear();
        _byName.Clear();
        _byPlainName.Clear();
    }

    private HeldEvents? FindFirstOfSender(UserEvent later)
    {
        HeldEvents? first = null;
        foreach (HeldEvents events in _held)
        {
            foreach (UserEvent held in events)
            {
                // An event that only just fits into a packet does not name its sender.
                bool isOfSender = held.Sender == later.Sender || held.Sender.IsEmpty || later.Sender.IsEmpty;
                if (isOfSender && held.LamportTime < later.LamportTime
                    && (first is null || held.LamportTime < first[0].LamportTime))
                {
                    first = events;
                }
            }
        }

        return first;
    }

    // The earlier events of their senders go first. That may deliver these too, and empty the list.
    private void Deliver(HeldEvents events)
    {
        for (int index = 0; index < events.Count; index++)
        {
            ReleaseEarlierOfSender(events[index]);
        }

        Pass(events);
    }

    private void Pass(HeldEvents events)
    {
        foreach (UserEvent userEvent in events)
        {
            Effects.Deliver(userEvent);
        }

        events.Clear();
    }

    private sealed class HeldEvents : List<UserEvent>
    {
        public Instant QuietAt { get; set; }
    }
}
