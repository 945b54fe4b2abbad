using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The Lamport times at which the events of one name no longer wait for a first worker
/// (<c>docs/protocol/queue.md#withdrawn-times</c>). The set only grows, so replicas merge in any order.
/// </summary>
internal sealed class WithdrawnTimes
{
    private const int IntervalCountMax = 8;

    // In order, with a gap after each. Both ends are included.
    private readonly List<(ulong First, ulong Last)> _intervals = [];

    public static WithdrawnTimes Read(ref VarintReader parts)
    {
        WithdrawnTimes times = new() { SentUntil = (long)parts.Number(long.MaxValue) };
        for (ulong count = parts.Number(IntervalCountMax); count > 0; count--)
        {
            ulong first = parts.Number(Limits.LamportTimeMax - 1);
            times.Add(first, parts.Number(Limits.LamportTimeMax - 1), times.SentUntil);
        }

        return times;
    }

    public ulong Last => _intervals.Count == 0 ? 0 : _intervals[^1].Last;

    /// <summary>
    /// No event that was sent later is withdrawn, in milliseconds since 1970. A node that is cut off goes on using
    /// Lamport times that the others have passed.
    /// </summary>
    public long SentUntil { get; private set; }

    public bool Contains(UserEvent userEvent) =>
        userEvent.Origin.SentAt <= SentUntil && Covers(userEvent.LamportTime, userEvent.LamportTime);

    public bool Covers(ulong first, ulong last) => _intervals.Exists(one => one.First <= first && last <= one.Last);

    public bool Overlaps(ulong first, ulong last) => _intervals.Exists(one => one.First <= last && first <= one.Last);

    /// <returns>Whether the set has grown.</returns>
    public bool Add(ulong first, ulong last, long sentUntil)
    {
        if (first > last || (sentUntil <= SentUntil && Covers(first, last)))
        {
            return false;
        }

        SentUntil = Math.Max(SentUntil, sentUntil);
        int index = 0;
        while (index < _intervals.Count && _intervals[index].Last + 1 < first)
        {
            index++;
        }

        while (index < _intervals.Count && _intervals[index].First <= last + 1)
        {
            first = Math.Min(first, _intervals[index].First);
            last = Math.Max(last, _intervals[index].Last);
            _intervals.RemoveAt(index);
        }

        _intervals.Insert(index, (first, last));
        if (_intervals.Count > IntervalCountMax)
        {
            CloseSmallestGap();
        }

        return true;
    }

    /// <returns>Whether the set has grown.</returns>
    public bool Merge(WithdrawnTimes other)
    {
        bool hasGrown = false;
        foreach ((ulong first, ulong last) in other._intervals.ToArray())
        {
            hasGrown |= Add(first, last, other.SentUntil);
        }

        return hasGrown;
    }

    public void Write(ByteBuffer output)
    {
        Varint.Write((ulong)SentUntil, output);
        Varint.Write((ulong)_intervals.Count, output);
        foreach ((ulong first, ulong last) in _intervals)
        {
            Varint.Write(first, output);
            Varint.Write(last, output);
        }
    }

    private void CloseSmallestGap()
    {
        int smallest = 0;
        for (int index = 1; index < _intervals.Count - 1; index++)
        {
            if (GapAfter(index) < GapAfter(smallest))
            {
                smallest = index;
            }
        }

        _intervals[smallest] = (_intervals[smallest].First, _intervals[smallest + 1].Last);
        _intervals.RemoveAt(smallest + 1);
    }

    private ulong GapAfter(int index) => _intervals[index + 1].First - _intervals[index].Last;
}
