using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.InteropServices;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>A message of a known Lamport time.</summary>
/// <param name="Hash">
/// Distinguishes the message from other messages with the same time. 0 for no message.
/// </param>
/// <param name="Event">An event that may be replayed. Empty for all other messages.</param>
internal readonly record struct RecentMessage(ulong Hash, EventEntry Event = default)
{
    // Recognised by its identity.
    private static readonly byte[] _withheldPayload = [0];

    /// <summary>Stands for an event that is recognised, but not replayed.</summary>
    public static EventEntry Withheld => new(default, _withheldPayload);

    public bool IsWithheld => Event.Payload == _withheldPayload;

    /// <summary>Bytes that the message takes, roughly.</summary>
    public long Size => Hash == 0 ? 0
        : Event.Name.IsEmpty && Event.Payload is null ? EventBuffer.HashOverhead
        : Event.Name.Length + (Event.Payload?.Length ?? 0) + Limits.EventOverhead;

    /// <summary>What a whole event adds to the sum of its time. Peers would ask for a withheld one for ever.</summary>
    public ulong SummandAt(ulong time) => IsWithheld ? 0 : EventId.Of(time, Event.Name.Span, Event.Payload).Mixed;
}

/// <summary>
/// The messages of the last Lamport times, to recognise duplicates. Nearly every time has one message, whose
/// hash is stored in a ring buffer. The ring is only as long as the span of times that have messages. Events
/// that may be replayed have a shorter ring. Additional messages of the same time are stored outside the
/// rings.
/// </summary>
/// <param name="timeCount">Lamport times that are remembered.</param>
internal sealed class RecentMessages(int timeCount)
{
    private readonly Dictionary<ulong, List<RecentMessage>> _others = [];
    private readonly TimeRing<ulong> _hashes = new();
    private readonly TimeRing<EventEntry> _events = new();
    private ulong _end;

    /// <summary>The earliest time in the ring.</summary>
    public ulong From { get; private set; }

    /// <summary>The earliest time whose events are whole.</summary>
    public ulong WholeFrom { get; private set; }

    /// <summary>Bytes that all messages take, roughly.</summary>
    public long Size { get; private set; }

    public int RingLength => _hashes.Length;

    public int CountOf(ulong time) =>
        time < From || time >= _end || _hashes[time] == 0 ? 0 : 1 + OthersOf(time).Length;

    public bool Holds(ulong time, ulong hash) => Find(time, hash) is not null;

    public RecentMessage? Find(ulong time, ulong hash)
    {
        if (CountOf(time) == 0)
        {
            return null;
        }

        foreach (ref readonly RecentMessage other in OthersOf(time))
        {
            if (other.Hash == hash)
            {
                return other;
            }
        }

        return _hashes[time] == hash ? FirstOf(time) : null;
    }

    /// <summary>Replaces the message that has the same time and hash.</summary>
    public void Replace(ulong time, in RecentMessage message)
    {
        Size += message.Size - Find(time, message.Hash)!.Value.Size;
        if (_hashes[time] == message.Hash)
        {
            SetFirst(time, message);
        }

        foreach (ref RecentMessage other in OthersOf(time))
        {
            if (other.Hash == message.Hash)
            {
                other = message;
            }
        }
    }

    /// <summary>
    /// Adds a new message. The earliest times are evicted once they fall outside the window.
    /// </summary>
    public void Add(ulong time, in RecentMessage message)
    {
        Size += message.Size;
        if (CountOf(time) > 0)
        {
            ref List<RecentMessage>? others =
                ref CollectionsMarshal.GetValueRefOrAddDefault(_others, time, out _);
            others ??= [];
            others.Add(message);
            return;
        }

        if (From == _end)
        {
            From = time;
            _end = time;
        }

        ulong end = ulong.Max(_end, time + 1);
        DropBefore(end - ulong.Min(end, (ulong)timeCount));
        ulong from = From == _end ? time : ulong.Min(From, time);
        _hashes.Fit(end - from, From, _end);
        _events.Fit(end - WholeStart(from, end), WholeStart(From, _end), _end);
        From = from;
        _end = end;
        SetFirst(time, message);
    }

    /// <summary>Forgets all earlier times.</summary>
    public void DropBefore(ulong time)
    {
        for (; From < _end && From < time; From++)
        {
            Size -= FirstOf(From).Size;
            foreach (ref readonly RecentMessage other in OthersOf(From))
            {
                Size -= other.Size;
            }

            SetFirst(From, default);
            _others.Remove(From);
        }
    }

    /// <summary>
    /// Keeps only the hashes of earlier events. Their duplicates are still recognised, but the events are not
    /// replayed.
    /// </summary>
    public void Shrink(ulong end)
    {
        for (ulong time = ulong.Max(WholeFrom, From); time < end && time < _end; time++)
        {
            RecentMessage first = FirstOf(time);
            Shrink(ref first);
            SetFirst(time, first);
            foreach (ref RecentMessage other in OthersOf(time))
            {
                Shrink(ref other);
            }
        }

        WholeFrom = ulong.Max(WholeFrom, end);
        _events.Fit(_end - WholeStart(From, _end), WholeStart(From, _end), _end);
    }

    /// <summary>A number that is equal on all nodes that have the same events of a time.</summary>
    /// <returns>0 if there are none that can be replayed.</returns>
    public ulong SumOf(ulong time)
    {
        if (time < WholeFrom || CountOf(time) == 0)
        {
            return 0;
        }

        ulong sum = FirstOf(time).SummandAt(time);
        foreach (ref readonly RecentMessage other in OthersOf(time))
        {
            sum += other.SummandAt(time);
        }

        return sum;
    }

    /// <summary>Adds the events of a range of times, oldest first.</summary>
    public void CopyTo(List<EventBucket?> destination, ulong from, ulong to)
    {
        ulong end = ulong.Min(to, _end);
        for (ulong time = ulong.Max(from, ulong.Max(WholeFrom, From)); time < end; time++)
        {
            if (FirstOf(time).Hash != 0)
            {
                EventBucket bucket = new(time);
                AddTo(bucket, FirstOf(time));
                foreach (ref readonly RecentMessage other in OthersOf(time))
                {
                    AddTo(bucket, other);
                }

                if (bucket.Entries.Count > 0)
                {
                    destination.Add(bucket);
                }
            }
        }
    }

    private static void AddTo(EventBucket bucket, in RecentMessage message)
    {
        if (!message.IsWithheld)
        {
            bucket.Entries.Add(message.Event);
        }
    }

    private void Shrink(ref RecentMessage message)
    {
        Size -= message.Size;
        message = new RecentMessage(message.Hash);
        Size += message.Size;
    }

    private RecentMessage FirstOf(ulong time) =>
        new(_hashes[time], time < WholeFrom ? default : _events[time]);

    private void SetFirst(ulong time, in RecentMessage message)
    {
        _hashes[time] = message.Hash;
        if (time >= WholeFrom)
        {
            _events[time] = message.Event;
        }
    }

    /// <summary>The first time of a range whose events are whole, or its end.</summary>
    private ulong WholeStart(ulong from, ulong end) => ulong.Min(end, ulong.Max(from, WholeFrom));

    private Span<RecentMessage> OthersOf(ulong time) =>
        _others.Count == 0 ? default : CollectionsMarshal.AsSpan(_others.GetValueOrDefault(time));
}

/// <summary>A ring buffer with one value for each consecutive Lamport time.</summary>
internal sealed class TimeRing<T>
{
    private const int LengthMin = 64;

    private T[] _values = new T[LengthMin];

    public int Length => _values.Length;

    // The length is a power of two.
    public ref T this[ulong time] => ref _values[time & ((ulong)_values.Length - 1)];

    /// <summary>
    /// Makes room for a number of successive times. An array that is much too long is replaced.
    /// </summary>
    /// <param name="from">The first time whose value stays.</param>
    /// <param name="end">The time after the last one whose value stays.</param>
    public void Fit(ulong count, ulong from, ulong end)
    {
        ulong length = ulong.Max(LengthMin, BitOperations.RoundUpToPowerOf2(count));
        if (length <= (ulong)_values.Length && length > (ulong)_values.Length / 8)
        {
            return;
        }

        T[] replaced = _values;
        _values = new T[length];
        for (ulong time = from; time < end; time++)
        {
            this[time] = replaced[time % (ulong)replaced.Length];
        }
    }
}
