using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Files;

/// <summary>
/// Fetches the files with one ID from random members (<c>docs/protocol/files.md#fetching</c>): first the manifest,
/// and then the pieces in lanes, each of which has one request open.
/// </summary>
internal sealed class FileFetch : TimedPart
{
    // A handshake and slow start take this long for a piece.
    private const int RoundTripsPerPiece = 8;

    // Eight pieces in this time are 200 Mbit/s.
    private static readonly TimeSpan _longRoundTrip = TimeSpan.FromMilliseconds(80);

    // Shorter than the default of `event -wait`, so that the sender learns the reason.
    private static readonly TimeSpan _stallMax = TimeSpan.FromMinutes(2);

    // Members that have not begun to fetch say that they lack the files.
    private static readonly TimeSpan _lackTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _insistTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _slowTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _slowDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _spread = TimeSpan.FromMicroseconds(100);
    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(50));

    private readonly NodeContext _node;
    private readonly PeerClient _peers;
    private readonly FileStore _store;
    private readonly PieceSources _sources;
    private readonly Action<FileFetch, string?, Instant> _onEnded;
    private readonly List<Lane> _lanes = [];
    private Instant _progressAt;
    private bool _hasAsked;
    private bool _hasRoom;
    private bool _isOver;

    /// <param name="onEnded">Receives null when the files are complete, or the error.</param>
    public FileFetch(
        NodeContext node, IMemberView members, PeerClient peers, FileStore store, FileSet set, UserEvent userEvent,
        Action<FileFetch, string?, Instant> onEnded, Instant now)
    {
        (_node, _peers, _store, Set, _onEnded, _progressAt) = (node, peers, store, set, onEnded, now);
        _sources = new PieceSources(node, members, userEvent);
        _lanes.Add(new Lane(0) { DueAt = now + node.Random.NextDelay(_spread * members.Count), ProgressAt = now });
    }

    public FileSet Set { get; }

    /// <summary>The disk has refused the files.</summary>
    public bool HasDiskError { get; private set; }

    public override Instant Deadline
    {
        get
        {
            Instant next = _progressAt + _stallMax;
            _lanes.ForEach(lane => next = Instant.Min(next, lane.DueAt));
            return next;
        }
    }

    /// <summary>Responses that are on their way are dropped.</summary>
    public void Stop() => _isOver = true;

    public override void Advance(Instant now)
    {
        // On a thin link, all lanes may take that long for their first piece.
        if (now >= _progressAt + _stallMax
            && _lanes.Exists(lane => lane.Asked is { } member && _node.Swim.ReceivingUntil(member.Address) > now))
        {
            _progressAt = now + -(_stallMax - _slowTime);
        }

        if (now >= _progressAt + _stallMax)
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
            else if (now > _progressAt + _lackTime && _sources.ConfirmLack(_progressAt, now))
            {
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
            _isOver = true;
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
        PieceRequest request = new(Set.Id, lane.Insists, lane.Number, wanted);
        bool isFirst = !_hasAsked || (Set.Manifest?.PieceCount == 1 && lane.MissCount == 0);
        _hasAsked = true;
        PieceSources.Source? source = (isFirst ? _sources.Sender(now) : null)
            ?? _sources.Pick(lane.Insists, now - lane.ProgressAt, now);
        (lane.AskedAt, lane.Asked) = (now, source?.Member);
        using ByteBuffer message = new();
        request.Write(message);
        if (source is null || !_peers.Call(
            source.Member, message.Written, now, (outcome, at) => Handle(lane, request, source, outcome.Response, at)))
        {
            Pause(lane, now);
        }
    }

    private void Pause(Lane lane, Instant now) =>
        lane.DueAt = now + (now > _progressAt + _slowTime ? _slowDelay : _backoff.DelayAfter(lane.MissCount++));

    private void Handle(Lane lane, PieceRequest request, PieceSources.Source source, ByteBuffer? message, Instant now)
    {
        lane.Asked = null;
        PieceResponse? response = message is null || _isOver ? null : PieceResponse.Read(message.Written);
        _sources.Measure(source, now - lane.AskedAt, hasPiece: message?.Written.Length > FileManifest.PieceSize);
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
            (lane.DueAt, lane.MissCount) = (now, Math.Max(lane.MissCount, 1));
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
        else if (!request.Wants(piece.Number))
        {
            message.Dispose();
            Exclude(lane, source, now);
        }
        else
        {
            _store.Put(Set, piece.Number, () => message.Written[piece.Offset..], (error, at) =>
            {
                message.Dispose();
                Stored(lane, source, error, at);
            });
        }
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
        if (lane.Mask == byte.MaxValue && laneLength > RoundTripsPerPiece && _peers.TakesCalls(source.Member)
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

        (source.AsideUntil, lane.DueAt, lane.MissCount) = (Instant.Never, now, 1);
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
    }
}
