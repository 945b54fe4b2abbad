using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Swim.Membership;

/// <summary>The last incarnations of members that were forgotten. They are kept for a short time, because
/// peers that have not heard of a member's end still claim that it is alive. A full table drops the
/// oldest.</summary>
internal sealed class MemberTombstones(int countMax)
{
    private readonly Dictionary<ByteString, (uint Incarnation, Instant Since)> _tombstones =
        new(ByteString.Comparer);

    // All tombstones have the same lifetime, so they expire in the order in which they were added.
    private readonly Queue<(ByteString Name, Instant Since)> _order = new();

    public int Count => _tombstones.Count;

    public void Add(ByteString name, uint incarnation, Instant now)
    {
        while (_order.Count >= countMax)
        {
            RemoveFirst();
        }

        _tombstones[name] = (incarnation, now);
        _order.Enqueue((name, now));
    }

    /// <returns>The incarnation the member ended with, if it has a tombstone younger than <paramref
    /// name="age"/>.</returns>
    public uint? Find(ReadOnlySpan<byte> name, TimeSpan age, Instant now)
    {
        while (_order.TryPeek(out (ByteString Name, Instant Since) first) && now - first.Since > age)
        {
            RemoveFirst();
        }

        return _tombstones.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(
            name, out (uint Incarnation, Instant Since) tombstone) ? tombstone.Incarnation : null;
    }

    // A name may have been added again since.
    private void RemoveFirst()
    {
        (ByteString name, Instant since) = _order.Dequeue();
        if (_tombstones.TryGetValue(name, out (uint Incarnation, Instant Since) tombstone) && tombstone.Since == since)
        {
            _tombstones.Remove(name);
        }
    }
}
