using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>
/// Recent user events, to recognise duplicates and to replay
/// (<c>docs/protocol/events.md#event-history</c>). When the buffer is full, the oldest events make room
/// for new ones. Events of times that peers also remember stay.
/// </summary>
/// <param name="timeCount">Lamport times that are remembered.</param>
/// <param name="key">Random, so that no peer can forge an event that collides with another.</param>
internal sealed class EventBuffer(int timeCount, (ulong First, ulong Second) key)
{
    /// <summary>
    /// All user events kept for duplicates and replay; one push/pull carries them along with the members.
    /// </summary>
    public const int SizeMax = 8 * 1024 * 1024;

    /// <summary>Bytes that an event costs if only its hash is kept.</summary>
    public const int HashOverhead = 24;

    private readonly SipHash _hash = new(key.First, key.Second);
    private readonly RecentMessages _events = new(timeCount);

    // Events before this time were dropped to make room. They are refused if they come again.
    private ulong _floor;

    // Many events have the same name as the previous event.
    private ByteString _lastName;

    /// <summary>The earliest time whose events can be replayed.</summary>
    public ulong WholeFrom => _events.WholeFrom;

    /// <summary>Times for which the buffer has memory.</summary>
    public int RingLength => _events.RingLength;

    /// <summary>The earliest time whose events are accepted.</summary>
    /// <param name="clock">The time of the event clock.</param>
    public ulong Floor(ulong clock) => ulong.Max(_floor, clock - ulong.Min(clock, (ulong)timeCount));

    /// <summary>There is an event of that time.</summary>
    public bool Holds(ulong time) => _events.CountOf(time) > 0;

    /// <param name="payload">Nil for none.</param>
    /// <param name="clock">The event clock, which has witnessed <paramref name="time"/>.</param>
    /// <param name="kept">Copies of name and payload, if the event is new. They never change.</param>
    /// <param name="isCopy">A replay has no origins, so a peer would take the copy for a second event.</param>
    public EventVerdict Offer(
        ulong time, ReadOnlySpan<byte> name, ReadOnlySpan<byte> payload, ulong clock, out EventEntry kept,
        bool isCopy = false)
    {
        kept = default;
        if (time < Floor(clock))
        {
            return EventVerdict.TooOld;
        }

        ulong hash = ulong.Max(1, _hash.Of(name, payload));
        bool isWhole = time >= WholeFrom;
        int size = isWhole ? name.Length + payload.Length + Limits.EventOverhead : HashOverhead;
        if (_events.Find(time, hash) is { } held)
        {
            // A peer replays what this node withholds. Their sums would differ, and each exchange would carry it.
            if (held.IsWithheld && !isCopy && HasRoom(size, time, clock))
            {
                _events.Replace(time, new RecentMessage(hash, EntryOf(name, payload)));
            }

            return EventVerdict.Duplicate;
        }

        if (!HasRoom(size, time, clock) || _events.CountOf(time) >= Limits.EventsPerTimeMax)
        {
            return EventVerdict.Full;
        }

        kept = EntryOf(name, payload);
        _events.Add(time, new RecentMessage(hash, !isWhole ? default : isCopy ? RecentMessage.Withheld : kept));
        return EventVerdict.New;
    }

    /// <summary>
    /// Keeps only the hashes of earlier events. Their duplicates are still recognised, but the events are not
    /// replayed.
    /// </summary>
    public void Shrink(ulong end) => _events.Shrink(end);

    /// <inheritdoc cref="RecentMessages.SumOf"/>
    public ulong SumOf(ulong time) => _events.SumOf(time);

    /// <summary>
    /// Adds the events from a time on, oldest first. A peer accepts them in the order of the list.
    /// </summary>
    /// <param name="end">The first time whose events are left out.</param>
    public void CopyTo(List<EventBucket?> destination, ulong from, ulong clock, ulong end = ulong.MaxValue) =>
        _events.CopyTo(destination, ulong.Max(from, Floor(clock)), end);

    /// <summary>Adds the events of one time, if there are any.</summary>
    public void CopyTo(List<EventBucket?> destination, ulong time) =>
        _events.CopyTo(destination, time, time + 1);

    private EventEntry EntryOf(ReadOnlySpan<byte> name, ReadOnlySpan<byte> payload)
    {
        _lastName = _lastName.Equals(name) ? _lastName : ByteString.Copy(name);
        return new EventEntry(_lastName, payload.IsNil() ? null : payload.ToArray());
    }

    /// <summary>
    /// Drops old events if necessary, but never an event that is newer than the one being added.
    /// </summary>
    private bool HasRoom(int size, ulong time, ulong clock)
    {
        if (_events.Size + size > SizeMax)
        {
            _events.DropBefore(Floor(clock));
        }

        ulong end = ulong.Min(time, clock - ulong.Min(clock, Limits.PeerEventTimeCount));
        while (_events.Size + size > SizeMax && _events.From < end)
        {
            _events.DropBefore(_events.From + 1);
            _floor = _events.From;
        }

        return _events.Size + size <= SizeMax;
    }
}
