using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>Chooses the members that one fetch asks, and sets aside those that do not help.</summary>
/// <param name="recent">Null to begin with small parts from every member.</param>
internal sealed class PieceSources(
    NodeContext node, IMemberView members, AbsentMembers absent, UserEvent userEvent, PartSizes? recent)
{
    // A member is slow if its response has taken this many times as long as a usual piece.
    private const int SlowFactor = 4;

    // A request that gets less than this has too small a share of the link.
    private const int UsefulPartSize = 32 * 1024;
    private const int PartSizeMin = 8 * 1024;
    private const int GrowthMax = 3;

    // A part is sized to take this long, and longer on a long link. Twice that is within the responder's time limit.
    private const int RoundTripsPerPart = 12;
    private static readonly TimeSpan _partTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _burstTime = TimeSpan.FromMilliseconds(100);

    // Slow members are asked before a lane insists, which would make the sender exceed its share.
    private static readonly TimeSpan _avoidanceMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _listLifetime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _asideMax = TimeSpan.FromSeconds(10);

    private readonly Dictionary<ByteString, Source> _known = new(ByteString.Comparer);

    // The live members that are likely to have pieces, and the others.
    private List<Source> _selected = [];
    private List<Source> _others = [];
    private Instant _listedAt = Instant.LongAgo;

    // The time for a piece, as a moving average; zero before the first.
    private TimeSpan _usual;

    // For members that have sent nothing yet.
    private int _partSize = PieceRequest.FirstPartSize;

    // When all members were last asked again.
    private Instant _doubtedAt = Instant.LongAgo;

    // The transfer before the batches of a kept rollout, for which a client waits; null for none.
    private FileClaim? _awaited;

    /// <summary>A live member that is likely to have pieces, and has not answered; null for none.</summary>
    public ClusterMember? Silent => _selected.Find(static one => one.Delay != default && !one.Lacks)?.Member;

    /// <summary>Its sender has had it before any member knew the job, and other jobs may wait behind it.</summary>
    public bool IsPayload => userEvent.HasLargePayload;

    // Every live member has said that it cannot help. Neither a client nor a queue waits for those that are down.
    private bool DoAllLack => _selected.TrueForAll(static one => one.Lacks)
        && _others.TrueForAll(static one => one.Lacks) && (_awaited is not null || IsPayload || AreAllAlive);

    private bool AreAllAlive =>
        members.Failed.Count == 0 && _selected.Count + _others.Count > 0 && !absent.ExpectsAny(node.Swim.Now);

    /// <summary>A member that was set aside may have got the files since, so all are asked once more.</summary>
    /// <returns>Whether all members have said twice that they cannot help.</returns>
    public bool ConfirmLack(List<FileClaim> claims, Instant progressAt, Instant now)
    {
        FileClaim? awaited = claims.FindLast(IsAwaited);
        if (awaited != _awaited)
        {
            (_awaited, _doubtedAt) = (awaited, Instant.LongAgo);
        }

        if (DoAllLack && _doubtedAt < progressAt)
        {
            _doubtedAt = now;
            foreach (Source source in (List<Source>)[.. _selected, .. _others])
            {
                source.Lacks = false;
                source.AsideUntil = source.AsideUntil == Instant.Never ? Instant.Never : now;
            }
        }

        return DoAllLack;
    }

    /// <returns>The sender of the event; null if it is not alive.</returns>
    public Source? Sender(Instant now)
    {
        Update(now);
        return _selected.Find(source => IsSender(source.Member));
    }

    /// <param name="isStalled">The likely members may all lack what is wanted, so the others are asked too.</param>
    /// <param name="waited">The lane's time without a piece. A slow member is not worth asking after less.</param>
    /// <returns>A random member; null if all are set aside.</returns>
    public Source? Pick(bool isStalled, TimeSpan waited, Instant now)
    {
        Update(now);
        return isStalled && node.Random.Next(2) == 0
            ? PickFrom(_others, waited, now) ?? PickFrom(_selected, waited, now)
            : PickFrom(_selected, waited, now) ?? PickFrom(_others, waited, now);
    }

    /// <summary>A request has ended after this time. Without a piece, a short time proves nothing.</summary>
    public void Measure(Source source, TimeSpan duration, bool hasPiece)
    {
        source.Duration = hasPiece || duration > source.Duration ? duration : source.Duration;
        if (hasPiece)
        {
            // One slow piece raises the average only a little.
            TimeSpan limited = duration < _usual * 2 ? duration : _usual * 2;
            _usual = _usual == default ? duration : ((_usual * 3) + limited) / 4;
        }
    }

    /// <summary>The bytes to ask for at once. Others say nothing about the sender's link.</summary>
    public int PartSizeOf(Source source) =>
        source.PartSize > 0 ? source.PartSize : IsSender(source.Member) ? PieceRequest.FirstPartSize : _partSize;

    /// <summary>The member has sent a piece, or a part of one, in this time.</summary>
    public void MeasurePart(Source source, int size, TimeSpan duration)
    {
        TimeSpan roundTrip = node.Requests.RoundTripTo(source.Member.Address);
        TimeSpan extra = roundTrip * RoundTripsPerPart;

        // A rate limit lets a burst through at once, so a small part may seem far faster than its link.
        bool isPrompt = size >= PieceRequest.FirstPartSize && duration <= (roundTrip * 3) + _burstTime;
        long fitting = size * (_partTime + (extra < _partTime ? extra : _partTime)).Ticks / Math.Max(duration.Ticks, 1);
        fitting = isPrompt ? fitting : Math.Min(fitting, Math.Max(size, source.PartSize) * GrowthMax);
        _partSize = source.PartSize =
            fitting >= FileManifest.PieceSize / 2 ? FileManifest.PieceSize : Math.Max((int)fitting, PartSizeMin);
        recent?.Record(source.Member.Name, _partSize, node.Swim.Now);
    }

    /// <summary>The member does not answer, or is not fetching. It may just not have begun yet.</summary>
    public void SetAside(Source source, bool lacks, Instant now)
    {
        source.Lacks = lacks;
        if (now >= source.AsideUntil)
        {
            TimeSpan first = TimeSpan.FromMilliseconds(Math.Max(50, 2 * members.Count));
            source.Delay = source.Delay == default ? first : source.Delay * 4;
            source.Delay = source.Delay < _asideMax ? source.Delay : _asideMax;
            source.AsideUntil = now + source.Delay;
        }
    }

    private static bool HasSent(ByteString name, UserEvent sent) =>
        sent.Sender.IsEmpty ? EventOrigin.HashOf(name.Span) == sent.Origin.Sender : name == sent.Sender;

    private bool IsSender(ClusterMember member) => HasSent(member.Name, userEvent);

    // A sender that seems to be down may have the only copy.
    private bool IsAwaited(FileClaim claim)
    {
        bool IsFrom(Source source) => HasSent(source.Member.Name, claim.Event);
        return claim is { IsWaiting: true, Event: { Marks.Keep: not null, Files.IsFetchOnly: true } }
            && (HasSent(node.Name, claim.Event) || _selected.Exists(IsFrom) || _others.Exists(IsFrom));
    }

    private Source? PickFrom(List<Source> sources, TimeSpan waited, Instant now)
    {
        List<Source> free = sources.FindAll(source => now >= source.AsideUntil);
        List<Source> fast = free.FindAll(source => source.Duration <= _usual * SlowFactor || source.Duration <= waited);
        free = fast.Count > 0 && _usual != default && waited < _avoidanceMax ? fast : free;
        return free.Count == 0 ? null : free[node.Random.Next(free.Count)];
    }

    private void Update(Instant now)
    {
        if (now < _listedAt + _listLifetime)
        {
            return;
        }

        (_listedAt, _selected, _others) = (now, [], []);
        foreach (ClusterMember member in members.FindOthers(
            static one => one is { Status: MemberStatus.Alive, Release.IsSupported: true }))
        {
            if (_known.GetValueOrDefault(member.Name) is not { } source || source.Member != member)
            {
                source = _known[member.Name] = new Source(member) { PartSize = recent?.Of(member.Name, now) ?? 0 };
            }

            bool isLikely = IsSender(member) || userEvent.Target?.Selects(member.Name, member.Tags) != false;
            (isLikely ? _selected : _others).Add(source);
        }
    }

    /// <summary>One member, as far as this fetch knows it.</summary>
    internal sealed class Source(ClusterMember member)
    {
        public ClusterMember Member => member;

        /// <summary><see cref="Instant.Never"/> after a wrong piece.</summary>
        public Instant AsideUntil { get; set; } = Instant.LongAgo;

        public TimeSpan Delay { get; set; }

        /// <summary>The time of its last piece, or of a slower response since.</summary>
        public TimeSpan Duration { get; set; }

        /// <summary>0 until it has sent something.</summary>
        public int PartSize { get; set; }

        /// <summary>
        /// The requests that may be open. Over a thin link, pieces are whole sooner if they come one by one.
        /// </summary>
        public int RequestCountMax =>
            PartSize is 0 or FileManifest.PieceSize ? int.MaxValue : Math.Max(PartSize / UsefulPartSize, 1);

        public bool Lacks { get => field || AsideUntil == Instant.Never; set; }
    }
}
