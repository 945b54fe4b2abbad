using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Swim.Gossip;

/// <summary>The queue of the original (<c>docs/protocol/membership.md#gossip-queue</c>). The message that was
/// sent least often goes first, among these the longest, and among equally long ones the newest.</summary>
internal sealed class BroadcastQueue
{
    // The first message is stored last. New messages are then near the end, so inserting them moves few
    // entries.
    private readonly BroadcastList _line = new();
    private readonly List<BroadcastEntry> _taken = [];
    private readonly BroadcastEntries _entries = new();
    private readonly int _sizeMax;
    private readonly int _countMax;

    /// <param name="countMax">
    /// The capacity of the queue. When it is exceeded, the last message in order is dropped.
    /// </param>
    /// <param name="sizeMax">
    /// A longer message would stay ahead of all other messages, because no packet has room. It is dropped,
    /// unless a caller is waiting for it to finish.
    /// </param>
    public BroadcastQueue(int countMax, int sizeMax = int.MaxValue)
    {
        Invariant.Holds(countMax > 0);
        _sizeMax = sizeMax;
        _countMax = countMax;
    }

    public int Count => _line.Count;

    public long DroppedCount { get; private set; }

    /// <summary>The next message would push out another that was never sent.</summary>
    public bool IsFullOfUnsent => Count >= _countMax && _line[0].Transmissions == 0;

    /// <summary>How often a message is sent in a cluster of <paramref name="nodeCount"/>
    /// (<c>docs/protocol/membership.md#retransmissions</c>).</summary>
    public static int RetransmitLimit(int multiplier, int nodeCount)
    {
        // The smallest power of ten not below n + 1, in whole numbers: exact at every power.
        int exponent = 0;
        for (long power = 1; power < nodeCount + 1L; power *= 10)
        {
            exponent++;
        }

        return multiplier * exponent;
    }

    /// <summary>As <see cref="GossipQueue.Add"/>.</summary>
    public void Add(ReadOnlySpan<byte> message, ByteString name = default, Action<bool>? onCompleted = null)
    {
        if (message.Length > _sizeMax && onCompleted is null)
        {
            DroppedCount++;
            return;
        }

        if (_entries.Find(name.Span) is { } older)
        {
            RemoveAt(PlaceOf(older.Transmissions, older.Length, older.Id) - 1);
        }

        if (Count >= _countMax)
        {
            DroppedCount++;
            RemoveAt(0);
        }

        Insert(_entries.Create(message, name, onCompleted));
    }

    /// <summary>Takes messages while (length + overhead) fits into the rest of <paramref
    /// name="limit"/>.</summary>
    /// <param name="transmitLimit">
    /// How often a message is sent in total, <see cref="RetransmitLimit"/>.
    /// </param>
    /// <returns>Bytes used, overheads included.</returns>
    public int Take(int overhead, int limit, int partCountMax, int transmitLimit, IBroadcastSink sink)
    {
        int used = 0;
        int index = Count;
        while (_taken.Count < partCountMax && index > 0)
        {
            BroadcastEntry entry = _line[index - 1];
            int free = limit - used - overhead;
            if (entry.Length > free)
            {
                // Skips the messages that are too long, and have the same transmit count.
                index = PlaceOf(entry.Transmissions, free, long.MaxValue);
                continue;
            }

            _line.RemoveAt(--index);
            _taken.Add(entry);
            used += overhead + entry.Length;
            sink.Add(entry.Message);
        }

        PutBack(transmitLimit);
        return used;
    }

    /// <summary>Drops the last messages until <paramref name="countMax"/> remain.</summary>
    /// <param name="transmitted">As for <see cref="GossipQueue.Add"/>.</param>
    public void Prune(int countMax, bool transmitted = false)
    {
        while (Count > Math.Max(0, countMax))
        {
            RemoveAt(0, transmitted);
        }
    }

    // After the whole selection, so that a packet gets no message twice.
    private void PutBack(int transmitLimit)
    {
        foreach (BroadcastEntry entry in _taken)
        {
            entry.Transmissions++;
            if (entry.Transmissions < transmitLimit)
            {
                Insert(entry);
            }
            else
            {
                _entries.End(entry, transmitted: true);
            }
        }

        _taken.Clear();
        _line.Trim();
    }

    private void Insert(BroadcastEntry entry) =>
        _line.Insert(PlaceOf(entry.Transmissions, entry.Length, entry.Id), entry);

    /// <returns>The number of messages that do not go before one with these values.</returns>
    private int PlaceOf(int transmissions, int length, long id)
    {
        int low = 0;
        int high = Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            BroadcastEntry entry = _line[middle];
            bool isBefore = entry.Transmissions != transmissions ? entry.Transmissions < transmissions
                : entry.Length != length ? entry.Length > length : entry.Id > id;
            (low, high) = isBefore ? (low, middle) : (middle + 1, high);
        }

        return low;
    }

    private void RemoveAt(int index, bool transmitted = false)
    {
        BroadcastEntry entry = _line[index];
        _line.RemoveAt(index);
        _entries.End(entry, transmitted);
    }
}
