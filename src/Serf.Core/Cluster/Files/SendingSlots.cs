using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// Limits the pieces in transit. A piece for a much slower peer leaves the link almost idle, so it does not count
/// against a faster one (<c>docs/protocol/files.md#fetching</c>).
/// </summary>
internal sealed class SendingSlots
{
    /// <summary>
    /// Pieces in transit. They share the link, and a member passes on only whole pieces, so more would slow the spread
    /// and delay gossip.
    /// </summary>
    private const int SlotCount = 4;

    // Bounds the memory, whatever the peers' speeds.
    private const int SlotCountMax = 12;
    private const int FlightCountMax = 20;

    // On a full link, a piece takes SlotCount times as long as it would alone. Twice that has another cause.
    private const int SlowFactor = 2 * SlotCount;
    private const int TrialCountMax = 2;
    private const int PeerCountMax = 1024;

    // A piece that is in flight on a long link needs no slot. At 200 Mbit/s, one more fits into each such time.
    private static readonly TimeSpan _flightTime = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _slowTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _measurementLifetime = TimeSpan.FromSeconds(10);

    private readonly List<Slot> _slots = [];

    // The last piece that each peer has received.
    private readonly Dictionary<NodeAddress, Measurement> _last = [];

    /// <returns>Null if the peer has to wait.</returns>
    public Slot? TryTake(NodeAddress address, Instant now, TimeSpan roundTrip = default)
    {
        int flightCount = Math.Min((int)(roundTrip / _flightTime), FlightCountMax);
        NodeAddress peer = address.WithPort(0);
        TimeSpan? own = DurationOf(peer, now);
        int count = _slots.FindAll(
            slot => own is null || slot.Peer == peer || DurationOf(slot, now) <= own.Value * SlowFactor).Count;
        count -= flightCount;

        // While slow peers hold the slots, new peers may show that they are faster.
        bool isTrial = count >= SlotCount && own is null && _slots.Exists(slot => DurationOf(slot, now) > _slowTime)
            && !_slots.Exists(slot => slot.Peer == peer || (slot.IsTrial && now - slot.TakenAt < _slowTime))
            && _slots.FindAll(static slot => slot.IsTrial).Count < TrialCountMax;

        // Pieces for distant peers must not lock out the near ones.
        bool isFull = _slots.Count == SlotCountMax + FlightCountMax
            || _slots.FindAll(slot => slot.FlightCount <= flightCount).Count >= SlotCountMax + flightCount;
        if (isFull || (count >= SlotCount && !isTrial))
        {
            return null;
        }

        _slots.Add(new Slot(peer, now, isTrial, flightCount));
        return _slots[^1];
    }

    /// <summary>The peer has received a piece of the full size.</summary>
    public void Measure(Slot slot, Instant now)
    {
        if (_last.Count >= PeerCountMax)
        {
            _last.Clear();
        }

        _last[slot.Peer] = new(now - slot.TakenAt, now);
    }

    public void Release(Slot slot) => _slots.Remove(slot);

    private TimeSpan? DurationOf(NodeAddress peer, Instant now) =>
        _last.TryGetValue(peer, out Measurement? last) && now < last.At + _measurementLifetime
            ? last.Duration
            : null;

    private TimeSpan DurationOf(Slot slot, Instant now) =>
        DurationOf(slot.Peer, now) is { } last && last > now - slot.TakenAt ? last : now - slot.TakenAt;

    /// <summary>One piece in transit.</summary>
    internal sealed class Slot(NodeAddress peer, Instant takenAt, bool isTrial, int flightCount)
    {
        public NodeAddress Peer => peer;

        public Instant TakenAt => takenAt;

        public bool IsTrial => isTrial;

        /// <summary>The pieces that fit into the link to its peer.</summary>
        public int FlightCount => flightCount;
    }

    private sealed record Measurement(TimeSpan Duration, Instant At);
}
