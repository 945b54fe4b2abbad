using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// Keeps the events of each sender in the order in which they were sent. Each event names the sender's
/// previous event. If that event is missing, this event and all later events from the sender wait here until
/// <see cref="Replication.GapRecovery"/> finds the missing event or declares it lost. Other senders do not wait.
/// </summary>
internal sealed class ReorderBuffer(UserEventState eventState, StoreWriter writer)
{
    /// <summary>Senders whose last event is remembered.</summary>
    private const int SenderCountMax = 16384;

    // The newest event of each sender that was kept.
    private readonly Dictionary<uint, ulong> _last = writer.LastTimes;

    // Events that came without their origin, and may be the one that an event waits for. The sender is 0 if
    // they have none either, as in a state or from an original: they may then be any sender's.
    private readonly HashSet<(ulong Time, uint Sender)> _originless = [];

    // By sender.
    private readonly SortedDictionary<uint, WaitingEvents> _waiting = [];
    private bool _hasForgotten = !writer.KnowsAllSenders;

    /// <summary>Events that wait for an earlier one.</summary>
    public int Count { get; private set; }

    /// <summary>The events that wait, for each sender that has some.</summary>
    public List<WaitingEvents> Waiting => [.. _waiting.Values];

    /// <summary>Events fetched from other stores do not wait for events before this Lamport time.</summary>
    public ulong FetchedFrom { get; set; }

    /// <summary>The Lamport time of the newest event of a sender that was kept; 0 for none.</summary>
    public ulong LastOf(uint sender) => _last.GetValueOrDefault(sender);

    /// <summary>
    /// The waiting events of a range of Lamport times, except each sender's first. A fetched copy of that one may
    /// not have to wait: see <see cref="FetchedFrom"/>.
    /// </summary>
    /// <param name="to">Exclusive.</param>
    public List<EventId> ListIds(ulong from, ulong to)
    {
        List<EventId> ids = [];
        foreach (WaitingEvents events in _waiting.Values)
        {
            UserEvent first = events.First;
            foreach ((UserEvent waiting, _) in events)
            {
                if (waiting != first && waiting.LamportTime >= from && waiting.LamportTime < to)
                {
                    ids.Add(waiting.Id);
                }
            }
        }

        return ids;
    }

    /// <summary>
    /// Looks in the store for the previous events of senders about which nothing is remembered.
    /// </summary>
    /// <param name="events">
    /// In the order of their Lamport times. Only the first event of each sender is used.
    /// </param>
    public void Recall(List<UserEvent> events, Instant now, Action<Instant> recalled)
    {
        HashSet<uint> senders = [];
        List<EventOrigin> forgotten = [];
        foreach (UserEvent userEvent in events)
        {
            uint sender = userEvent.Origin.Sender;
            if (!_hasForgotten || _last.ContainsKey(sender))
            {
                continue;
            }

            bool isFirstOfSender = senders.Add(sender);
            if (isFirstOfSender && !IsReady(userEvent))
            {
                forgotten.Add(userEvent.Origin);
            }
        }

        if (forgotten.Count == 0)
        {
            recalled(now);
            return;
        }

        writer.Run((store, _) =>
        {
            List<EventOrigin> kept = forgotten.FindAll(origin => store.HoldsPrevious(origin));
            return at =>
            {
                foreach (EventOrigin origin in kept)
                {
                    _last[origin.Sender] = Math.Max(LastOf(origin.Sender), origin.PreviousTime);
                    Release(origin.Sender);
                }

                recalled(at);
            };
        });
    }

    public void Add(UserEvent userEvent, Instant now)
    {
        uint sender = userEvent.Origin.Sender;
        if (IsReady(userEvent))
        {
            // A new node's first state exchange raises its cutoff, which also ends the wait of earlier events.
            if (_waiting.GetValueOrDefault(sender)?.First.LamportTime < userEvent.LamportTime)
            {
                Release(sender);
            }

            Keep(userEvent);
            return;
        }

        if (!_waiting.TryGetValue(sender, out WaitingEvents? events))
        {
            events = new WaitingEvents(WaitingEvents.AsFirstSent) { Since = now };
            _waiting.Add(sender, events);
        }

        if (events.Add((userEvent, now)))
        {
            Count++;
        }

        if (events.First == userEvent)
        {
            Recall([userEvent], now, static _ => { });
        }

        if (Count > Limits.StoreHeldCountMax)
        {
            // The sender's store has the event, and other stores soon will. It is fetched again after its
            // predecessors.
            Remove(events.Max.Event);
        }
    }

    /// <summary>
    /// An event was kept. Releases the sender's later events that were waiting for it. Call this for events
    /// that do not pass through <see cref="Add"/>.
    /// </summary>
    public void Record(UserEvent userEvent)
    {
        uint sender = userEvent.Origin.Sender;
        if (!userEvent.Origin.IsKnown)
        {
            if (_originless.Count >= SenderCountMax)
            {
                _originless.Clear();
            }

            ByteString name = userEvent.Sender;
            _originless.Add((userEvent.LamportTime, name.IsEmpty ? 0 : EventOrigin.HashOf(name.Span)));
            return;
        }

        Remove(userEvent);
        if (_last.Count >= SenderCountMax && !_last.ContainsKey(sender))
        {
            _last.Clear();
            _hasForgotten = true;
        }

        _last[sender] = Math.Max(LastOf(sender), userEvent.LamportTime);
        Release(sender);
    }

    /// <summary>
    /// An event was not written after all. The sender's next one waits until it is fetched again.
    /// </summary>
    public void Forget(UserEvent userEvent)
    {
        EventOrigin origin = userEvent.Origin;
        if (origin.IsKnown && LastOf(origin.Sender) >= userEvent.LamportTime)
        {
            _last[origin.Sender] = Math.Min(origin.PreviousTime, userEvent.LamportTime - 1);
        }
    }

    /// <summary>Releases the events whose missing predecessor is now too old for the store.</summary>
    public void ReleaseReady()
    {
        uint[] senders = [.. _waiting.Keys];
        Array.ForEach(senders, Release);
    }

    /// <summary>Releases a sender's events without the event that they were waiting for.</summary>
    public void GiveUp(uint sender)
    {
        if (_waiting.TryGetValue(sender, out WaitingEvents? events))
        {
            Keep(events.First);
        }
    }

    /// <summary>Asserts the count and its limit, and that each event waits for an earlier one of its sender.</summary>
    public void Verify()
    {
        int count = 0;
        foreach ((uint sender, WaitingEvents events) in _waiting)
        {
            Invariant.Holds(events.Count > 0);
            foreach ((UserEvent waiting, _) in events)
            {
                Invariant.Holds(waiting.Origin.Sender == sender);
                Invariant.Holds(waiting.Origin.PreviousTime > 0 && waiting.Origin.PreviousTime < waiting.LamportTime);
                count++;
            }
        }

        Invariant.Holds(count == Count);
        Invariant.Holds(Count <= Limits.StoreHeldCountMax);
    }

    // The sender's previous event was kept, or will never come.
    private bool IsReady(UserEvent userEvent)
    {
        EventOrigin origin = userEvent.Origin;
        if (!origin.IsKnown || origin.PreviousTime == 0)
        {
            return true;
        }

        // No honest sender names a later event as the previous one.
        if (origin.PreviousTime >= userEvent.LamportTime)
        {
            return true;
        }

        // This node would refuse the previous event as too old.
        if (origin.PreviousTime < Math.Max(eventState.TimeMin, Math.Max(writer.Floor, writer.Since)))
        {
            return true;
        }

        if (userEvent.IsFetched && origin.PreviousTime < FetchedFrom)
        {
            return true;
        }

        return LastOf(origin.Sender) >= origin.PreviousTime
            || _originless.Contains((origin.PreviousTime, origin.Sender))
            || _originless.Contains((origin.PreviousTime, 0));
    }

    private void Release(uint sender)
    {
        while (_waiting.TryGetValue(sender, out WaitingEvents? events) && IsReady(events.First))
        {
            UserEvent first = events.First;
            Remove(first);
            writer.Keep(first);

            // The next one may be ready now.
            _last[sender] = Math.Max(LastOf(sender), first.LamportTime);
        }
    }

    private void Keep(UserEvent userEvent)
    {
        writer.Keep(userEvent);
        Record(userEvent);
    }

    private void Remove(UserEvent userEvent)
    {
        uint sender = userEvent.Origin.Sender;
        if (!_waiting.TryGetValue(sender, out WaitingEvents? events))
        {
            return;
        }

        if (!events.Remove((userEvent, default)))
        {
            return;
        }

        Count--;
        if (events.Count == 0)
        {
            _waiting.Remove(sender);
        }
        else
        {
            events.Since = events.Min.Since;
        }
    }
}
