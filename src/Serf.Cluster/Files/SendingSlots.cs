using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// Limits the pieces in transit. A piece for a much slower peer leaves the link almost idle, so it does not count
/// against a faster one (<c>docs/protocol/files.md#sending</c>).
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

    // After this time, a piece that fills the link has built a queue, in which other responses wait at least so long.
    private static readonly TimeSpan _fillTime = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _queueTime = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _longQueueTime = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan _roundTripLifetime = TimeSpan.FromMinutes(10);

    // A slot waits this long, and a round trip, for the request for its next part.
    private static readonly TimeSpan _partPause = TimeSpan.FromSeconds(2);

    private readonly List<Slot> _slots = [];

    // Slow pieces that have arrived, and that their receivers now pass on.
    private readonly List<Slot> _spreading = [];
    private readonly Dictionary<NodeAddress, Peer> _peers = [];

    /// <summary>A request has come. Slots whose time is over end here.</summary>
    public Peer PeerAt(NodeAddress address, TimeSpan roundTrip, Instant now)
    {
        _slots.RemoveAll(slot => slot.OpenCount == 0 && now >= slot.KeptUntil);
        _spreading.RemoveAll(slot => now >= slot.KeptUntil);
        if (!_peers.TryGetValue(address.WithPort(0), out Peer? peer))
        {
            if (_peers.Count >= PeerCountMax)
            {
                _peers.Clear();
            }

            _peers[address.WithPort(0)] = peer = new Peer();
        }

        peer.RecordRequest(roundTrip, now);
        return peer;
    }

    /// <returns>The slot of a piece whose next part begins at <paramref name="start"/>; null for none.</returns>
    public Slot? FindBegun(Peer peer, FileSet set, int piece, int start) => start == 0
        ? null
        : _slots.Find(slot => slot.Peer == peer && slot.Set == set && slot.Piece == piece && slot.Next == start);

    /// <summary>
    /// The peer has confirmed a <see cref="PieceStatus.Busy"/>. If a part was on its way all that time, and this node's
    /// link is the limit, the response has waited in a queue.
    /// </summary>
    public void RecordBusy(Peer peer, Instant sentAt, Instant now)
    {
        peer.QueuedAt = now - sentAt > (peer.RoundTrip * 1.25) + _longQueueTime ? now : peer.QueuedAt;
        bool isTest = _slots.Exists(slot => slot.OpenCount > 0 && sentAt >= slot.AskedAt + _fillTime);
        peer.RecordReceipt(now - sentAt, isTest, now);
    }

    /// <summary>Another peer will have the piece sooner, or has just got it, and most of it is still to send.</summary>
    public bool IsOtherAhead(Peer peer, FileSet set, int piece, int start, Instant now)
    {
        // A copy on a fast link must not hold others up, so their first parts may show how their paths are.
        TimeSpan ageMin = _fillTime + (start == 0 ? peer.RoundTrip * 2 : default);
        return start <= set.Manifest!.PieceAt(piece).Size / 2 && (_slots.Exists(IsAhead) || _spreading.Exists(IsAhead));

        bool IsAhead(Slot slot) => slot.Peer != peer && slot.Set == set && slot.Piece == piece
            && (slot.Next == 0 || slot.Next > start) && now >= slot.TakenAt + ageMin
            && !(DurationOf(slot, now) > peer.DurationAt(now) * SlowFactor);
    }

    /// <returns>Null if the peer has to wait.</returns>
    public Slot? TryTake(Peer peer, Instant now, TimeSpan roundTrip)
    {
        int flightCount = Math.Min((int)(roundTrip / _flightTime), FlightCountMax);
        TimeSpan? own = peer.DurationAt(now);
        int count = _slots.Count(
            slot => own is null || slot.Peer == peer || DurationOf(slot, now) <= own.Value * SlowFactor);
        count -= flightCount;

        // While slow peers hold the slots, new peers may show that they are faster.
        bool isTrial = count >= SlotCount && own is null && _slots.Exists(slot => DurationOf(slot, now) > _slowTime)
            && !_slots.Exists(slot => slot.Peer == peer || (slot.IsTrial && now - slot.TakenAt < _slowTime))
            && _slots.Count(static slot => slot.IsTrial) < TrialCountMax;

        // Pieces for distant peers must not lock out the near ones.
        bool isFull = _slots.Count == SlotCountMax + FlightCountMax
            || _slots.Count(slot => slot.FlightCount <= flightCount) >= SlotCountMax + flightCount;
        if (isFull || (count >= SlotCount && !isTrial))
        {
            return null;
        }

        _slots.Add(new Slot(peer, now, isTrial, flightCount));
        return _slots[^1];
    }

    /// <summary>The peer will get the rest of the piece elsewhere.</summary>
    public void Abandon(Slot slot)
    {
        (slot.Set, slot.Next) = (null, 0);
        _slots.RemoveAll(other => other == slot && slot.OpenCount == 0);
    }

    /// <summary>See <see cref="Slot.OpenCount"/>.</summary>
    public void EndStep(Slot slot, Instant now)
    {
        slot.KeptUntil = now + _partPause + slot.Peer.RoundTrip;
        if (--slot.OpenCount > 0)
        {
            return;
        }

        slot.Peer.RecordReceipt(now - slot.AskedAt, isTest: slot.Next > 0, now);
        if (slot.Next > 0)
        {
            return;
        }

        TimeSpan duration = now - slot.TakenAt;
        _slots.Remove(slot);
        if (slot is { Set: not null, SentSize: FileManifest.PieceSize })
        {
            slot.Peer.RecordPiece(duration, now);
        }

        // Waiting as long as a second copy would take costs at most twice the time.
        if (duration > _slowTime)
        {
            slot.KeptUntil = Instant.Min(now + duration, now + _measurementLifetime);
            _spreading.Add(slot);
        }
    }

    private static TimeSpan DurationOf(Slot slot, Instant now) =>
        slot.Peer.DurationAt(now) is { } last && last > now - slot.TakenAt ? last : now - slot.TakenAt;

    /// <summary>One piece in transit, from its first part to its last.</summary>
    internal sealed class Slot(Peer peer, Instant takenAt, bool isTrial, int flightCount)
    {
        public Peer Peer => peer;

        public Instant TakenAt => takenAt;

        public bool IsTrial => isTrial;

        /// <summary>The pieces that fit into the link to its peer.</summary>
        public int FlightCount => flightCount;

        /// <summary>When its last part was asked for.</summary>
        public Instant AskedAt { get; set; }

        /// <summary>Null for a manifest, and for a piece that was abandoned.</summary>
        public FileSet? Set { get; set; }

        public int Piece { get; set; }

        /// <summary>Where the next part begins; 0 if none follows.</summary>
        public int Next { get; set; }

        public int SentSize { get; set; }

        /// <summary>The reads of the disk, and the receipts, that it waits for.</summary>
        public int OpenCount { get; set; }

        public Instant KeptUntil { get; set; }
    }

    /// <summary>What is known of the path to one host.</summary>
    internal sealed class Peer
    {
        private TimeSpan _duration;
        private Instant _pieceAt = Instant.LongAgo;
        private Instant _freeAt = Instant.LongAgo;
        private Instant _requestAt = Instant.LongAgo;

        /// <summary>The shortest that it has named or shown. Longer ones include a queue.</summary>
        public TimeSpan RoundTrip { get; private set; }

        /// <summary>When a short response to it last waited in a long queue.</summary>
        public Instant QueuedAt { get; set; } = Instant.LongAgo;

        /// <returns>The time of its last piece of the full size; null if that is too long ago.</returns>
        public TimeSpan? DurationAt(Instant now) => now < _pieceAt + _measurementLifetime ? _duration : null;

        /// <summary>
        /// Whether its last response has met no queue, and no recent one a long queue. That is good for one part only,
        /// because the queue of a thin link is also empty while connections recover from a loss.
        /// </summary>
        public bool TryUseFreePath(Instant now)
        {
            bool isFree = now < _freeAt + _measurementLifetime && now >= QueuedAt + _measurementLifetime;
            _freeAt = Instant.LongAgo;
            return isFree;
        }

        public void RecordRequest(TimeSpan roundTrip, Instant now)
        {
            RoundTrip = roundTrip < RoundTrip || now > _requestAt + _roundTripLifetime ? roundTrip : RoundTrip;
            _requestAt = now;
        }

        public void RecordPiece(TimeSpan duration, Instant now) => (_duration, _pieceAt) = (duration, now);

        /// <summary>It has confirmed a response after this time.</summary>
        /// <param name="isTest">A thin link of this node would have delayed the response.</param>
        public void RecordReceipt(TimeSpan time, bool isTest, Instant now)
        {
            _freeAt = !isTest ? _freeAt : time < (RoundTrip * 1.25) + _queueTime ? now : Instant.LongAgo;
            RoundTrip = time < RoundTrip ? time : RoundTrip;
        }
    }
}
