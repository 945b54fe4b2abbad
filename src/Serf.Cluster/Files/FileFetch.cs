using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Files;

/// <summary>
/// Fetches the files with one ID from random members (<c>docs/protocol/files.md#fetching</c>): first the manifest,
/// and then the pieces in lanes, each of which has one request open. Over a thin link, a piece comes in parts.
/// </summary>
internal sealed class FileFetch : TimedPart
{
    // A handshake and slow start take this long for a piece.
    private const int RoundTripsPerPiece = 8;

    // A member that interrupts a piece learns from these requests whether it may go on.
    private const int ResumeCountMax = 4;

    // Eight pieces in this time are 200 Mbit/s.
    private static readonly TimeSpan _longRoundTrip = TimeSpan.FromMilliseconds(80);

    // Shorter than the default of `event -wait`, so that the sender learns the reason.
    private static readonly TimeSpan _stallMax = TimeSpan.FromMinutes(2);

    // Members that have not begun to fetch say that they lack the files.
    private static readonly TimeSpan _lackTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _payloadLackTime = TimeSpan.FromSeconds(1);

    // The sender leaves further copies to the receivers, unless a lane insists after this time without a piece.
    private static readonly TimeSpan _insistTime = TimeSpan.FromSeconds(2);

    // After this time without progress, a lane asks only at the longer delay.
    private static readonly TimeSpan _slowTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _slowDelay = TimeSpan.FromMilliseconds(500);

    // The first request waits up to this time for each member, so that not all ask the sender at once.
    private static readonly TimeSpan _spread = TimeSpan.FromMicroseconds(100);

    // The delay after a member was busy, or had nothing yet.
    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(50));

    private readonly NodeContext _node;
    private readonly PeerClient _peers;
    private readonly FileStore _store;
    private readonly PieceSources _sources;
    private readonly Action<FileFetch, string?, Instant> _onEnded;
    private readonly List<Lane> _lanes = [];
    private Instant _progressAt;

    // When a member last sent a part, or said that it has a wanted piece.
    private Instant _offeredAt = Instant.LongAgo;
    private bool _hasAsked;
    private bool _hasRoom;
    private bool _isOver;

    /// <param name="onEnded">Receives null when the files are complete, or the error.</param>
    public FileFetch(
        NodeContext node, PieceSources sources, int memberCount, PeerClient peers, FileStore store, FileSet set,
        Action<FileFetch, string?, Instant> onEnded, Instant now)
    {
        (_node, _peers, _store, Set, _onEnded, _progressAt) = (node, peers, store, set, onEnded, now);
        _sources = sources;
        _lanes.Add(new Lane(0) { DueAt = now + node.Random.NextDelay(_spread * memberCount), ProgressAt = now });
    }

    public FileSet Set { get; }

    /// <summary>The disk has refused the files.</summary>
    public bool HasDiskError { get; private set; }

    /// <summary>It has ended because each live member has said that it cannot help.</summary>
    public bool DoAllLack { get; private set; }

    /// <summary>The bytes of the pieces that have arrived in part.</summary>
    public long UnfinishedSize
    {
        get
        {
            long size = 0;
            _lanes.ForEach(lane => size += lane.Begun is { } begun && !Set.Has(begun.Number) ? begun.Size : 0);
            return size;
        }
    }

    public override Instant Deadline
    {
        get
        {
            Instant next = StalledAt;
            _lanes.ForEach(lane => next = Instant.Min(next, lane.DueAt));
            return next;
        }
    }

    private TimeSpan LackTime => _sources.IsPayload ? _payloadLackTime : _lackTime;

    private Instant StalledAt => Instant.Max(_progressAt, _offeredAt) + _stallMax;

    /// <summary>Responses that are on their way are dropped.</summary>
    public void Stop()
    {
        _isOver = true;
        _lanes.ForEach(static lane => lane.DropBegun());
    }

    public override void Advance(Instant now)
    {
        if (now >= StalledAt)
        {
            string doubt =
                _sources.Silent is { } one ? $", except maybe {one.Name}, which does not answer over TCP" : "";
            End(Set.IsComplete ? null : $"no live node has {Set}{doubt}", now);
        }

        foreach (Lane lane in _lanes.FindAll(one => one.DueAt <= now && !_isOver))
        {
            lane.DueAt = Instant.Never;
            if (Set.IsComplete)
            {
                End(null, now);
            }
            else if (now > _progressAt + LackTime && _sources.ConfirmLack(Set.Claims, _progressAt, now))
            {
                DoAllLack = true;
                End($"no live node has {Set}", now);
            }
            else if (Set.Manifest is { } manifest && !_hasRoom)
            {
                Create(manifest);
            }
            else if (!_isOver)
            {
                Ask(lane, now);
            }
        }
    }

    private void End(string? error, Instant now)
    {
        if (!_isOver)
        {
            Stop();
            _onEnded(this, error, now);
        }
    }

    private void Create(FileManifest manifest) => _store.Create(Set, manifest, (error, now) =>
    {
        if (error is not null)
        {
            End(error, now);
            return;
        }

        (_hasRoom, _progressAt) = (true, now);
        _lanes.Clear();
        for (int number = 0; number < PieceRequest.LaneCount; number++)
        {
            _lanes.Add(new Lane(number) { DueAt = now, ProgressAt = now });
        }
    });

    private void Ask(Lane lane, Instant now)
    {
        byte[] wanted = _hasRoom ? PieceRequest.MissingIn(Set, lane.Number, lane.Mask) : [];
        if (_hasRoom && wanted.Length == 0)
        {
            // Another check of the disk may find that a piece is missing after all.
            lane.DueAt = now + _slowDelay;
            return;
        }

        lane.Insists |= now > lane.ProgressAt + _insistTime;
        bool isFirst = !_hasAsked || (Set.Manifest?.PieceCount == 1 && lane.MissCount == 0);
        _hasAsked = true;
        PieceSources.Source? source = (lane.IsResuming ? lane.Begun!.Source : isFirst ? _sources.Sender(now) : null)
            ?? _sources.Pick(lane.Insists, now - lane.ProgressAt, now);
        Call(lane, source, wanted, now);
    }

    private void Call(Lane lane, PieceSources.Source? source, byte[] wanted, Instant now)
    {
        // The lane that has most of its piece goes first.
        BegunPiece? begun = lane.Begun?.Source == source ? lane.Begun : null;
        if (source is null || source.RequestCountMax <= _lanes.Count(other => other.Asked == source.Member
            && (begun is null || (other.Begun?.Source == source && other.Begun.Size >= begun.Size))))
        {
            Pause(lane, now);
            return;
        }

        int partSize = _hasRoom ? _sources.PartSizeOf(source) : 0;
        PieceRequest request = begun is not null && partSize > 0
            ? new(Set.Id, lane.Insists, lane.Number, PieceRequest.Only(begun.Number), partSize, begun.Size)
            : new(Set.Id, lane.Insists, lane.Number, wanted, partSize);
        using ByteBuffer message = new();
        request.Write(message);
        if (_peers.Call(
            source.Member, message.Written, now, (outcome, at) => Handle(lane, request, source, outcome.Response, at)))
        {
            (lane.AskedAt, lane.Asked) = (now, source.Member);
        }
        else
        {
            Pause(lane, now);
        }
    }

    private void Pause(Lane lane, Instant now)
    {
        TimeSpan delay = _backoff.DelayAfter(lane.MissCount++);
        lane.DueAt = now + (now > _progressAt + _slowTime && !lane.IsResuming ? _slowDelay : delay);
    }

    private void Handle(Lane lane, PieceRequest request, PieceSources.Source source, ByteBuffer? message, Instant now)
    {
        lane.Asked = null;
        PieceResponse? response = message is null || _isOver ? null : PieceResponse.Read(message.Written);
        _sources.Measure(source, now - lane.AskedAt, hasPiece: false);
        _offeredAt = response?.Status is PieceStatus.Piece or PieceStatus.Busy ? now : _offeredAt;
        if (response is { Status: PieceStatus.Piece } piece)
        {
            Take(lane, request, source, piece, message!, now);
            return;
        }

        message?.Dispose();
        if (response is { Status: PieceStatus.Busy or PieceStatus.NothingYet })
        {
            (source.Lacks, source.Delay) = (false, default);
            Pause(lane, now);
        }
        else
        {
            _sources.SetAside(source, lacks: response is not null, now);
            (lane.DueAt, lane.MissCount) = (now, Math.Max(lane.MissCount, lane.Begun is null ? 1 : ResumeCountMax));
        }
    }

    private void Take(
        Lane lane, PieceRequest request, PieceSources.Source source, PieceResponse piece, ByteBuffer message,
        Instant now)
    {
        if (request.Wanted.Length == 0)
        {
            _store.Identify(message.Written[piece.Offset..].ToArray(), (id, manifest, at) =>
            {
                if (id != Set.Id)
                {
                    Exclude(lane, source, at);
                }
                else if (manifest is null)
                {
                    End("the files of this event have an invalid manifest or an invalid name", at);
                }
                else if (!_isOver)
                {
                    Create(manifest);
                }
            });
            message.Dispose();
        }
        else if (!request.Wants(piece.Number) || piece.Number >= Set.Manifest!.PieceCount)
        {
            message.Dispose();
            Exclude(lane, source, now);
        }
        else
        {
            TakePart(lane, request, new BegunPiece(source, piece.Number, message, piece.Offset, lane.AskedAt), now);
        }
    }

    private void TakePart(Lane lane, PieceRequest request, BegunPiece part, Instant now)
    {
        PieceSources.Source source = part.Source;
        int size = part.Size;
        if (request.Start == 0)
        {
            lane.DropBegun();
            lane.Begun = part;
        }
        else
        {
            lane.Begun!.Message.Write(part.Bytes);
            part.Message.Dispose();
        }

        // The end of a piece may be too short to say anything about the link.
        if (size >= Math.Min(request.PartSize, PieceRequest.FirstPartSize) && request.PartSize > 0)
        {
            _sources.MeasurePart(source, size, now - lane.AskedAt);
        }

        BegunPiece piece = lane.Begun;
        if (size > 0 && size == request.PartSize && piece.Size < Set.Manifest!.PieceAt(piece.Number).Size)
        {
            (source.Lacks, source.Delay, lane.MissCount) = (false, default, 0);
            Call(lane, source, request.Wanted, now);
            return;
        }

        lane.Begun = null;
        _sources.Measure(source, now - piece.AskedAt, hasPiece: piece.Size == FileManifest.PieceSize);
        _store.Put(Set, piece.Number, () => piece.Bytes, (error, at) =>
        {
            piece.Message.Dispose();
            Stored(lane, source, error, at);
        });
    }

    private void Stored(Lane lane, PieceSources.Source source, string? error, Instant now)
    {
        if (error == FileStore.WrongPiece)
        {
            Exclude(lane, source, now);
        }
        else if (error is not null)
        {
            HasDiskError = true;
            End(error, now);
        }
        else
        {
            lane.Insists &= source == _sources.Sender(now);
            (lane.DueAt, lane.ProgressAt, lane.MissCount, _progressAt) = (now, now, 0, now);
            (source.Lacks, source.Delay) = (false, default);
            SplitOnLongLink(lane, source, now);
        }
    }

    // Where round trips limit the rate, and the link does not, twice as many requests are twice as fast.
    private void SplitOnLongLink(Lane lane, PieceSources.Source source, Instant now)
    {
        const byte EvenBits = 0x55;
        TimeSpan roundTrip = _node.Requests.RoundTripTo(source.Member.Address);
        int laneLength = Set.Manifest!.PieceCount / PieceRequest.LaneCount;
        if (lane.Mask == byte.MaxValue && laneLength > RoundTripsPerPiece
            && roundTrip >= _longRoundTrip && source.Duration <= roundTrip * RoundTripsPerPiece)
        {
            lane.Mask = EvenBits;
            _lanes.Add(new Lane(lane.Number) { Mask = EvenBits << 1, DueAt = now, ProgressAt = now });
        }
    }

    private void Exclude(Lane lane, PieceSources.Source source, Instant now)
    {
        if (source.AsideUntil != Instant.Never)
        {
            _node.ThrottledLog.Write(
                now, LogLevel.Warn, $"serf: {source.Member.Name} sent a wrong piece of {Set}, asking other members");
        }

        lane.DropBegun();
        (source.AsideUntil, lane.DueAt, lane.MissCount) = (Instant.Never, now, 1);
    }

    /// <summary>The first bytes of a piece. All come from one member, which is to blame if they are wrong.</summary>
    /// <param name="offset">See <see cref="PieceResponse.Offset"/>.</param>
    private sealed class BegunPiece(
        PieceSources.Source source, int number, ByteBuffer message, int offset, Instant askedAt)
    {
        public PieceSources.Source Source => source;

        public int Number => number;

        public ByteBuffer Message => message;

        public Instant AskedAt => askedAt;

        public ReadOnlySpan<byte> Bytes => message.Written[offset..];

        public int Size => message.Length - offset;
    }

    private sealed class Lane(int number)
    {
        public int Number => number;

        /// <summary>See <see cref="PieceRequest.MissingIn"/>.</summary>
        public byte Mask { get; set; } = byte.MaxValue;

        /// <summary><see cref="Instant.Never"/> while a request or a write is in progress.</summary>
        public Instant DueAt { get; set; }

        public Instant AskedAt { get; set; }

        /// <summary>Null unless a request is open.</summary>
        public ClusterMember? Asked { get; set; }

        public Instant ProgressAt { get; set; }

        public int MissCount { get; set; }

        /// <summary>Stays set while only the sender delivers.</summary>
        public bool Insists { get; set; }

        /// <summary>It goes on when its member is asked again, unless another has sent something by then.</summary>
        public BegunPiece? Begun { get; set; }

        public bool IsResuming => Begun is { Source.Lacks: false } && MissCount < ResumeCountMax;

        public void DropBegun()
        {
            Begun?.Message.Dispose();
            Begun = null;
        }
    }
}
