using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.PushPull;
using Serf.Swim.Requests;

namespace Serf.Cluster.Gossip;

/// <summary>A request for one piece of a member's events, jobs or votes.</summary>
/// <param name="Subject">What is fetched, for the log.</param>
/// <param name="OnFailed">Runs when no response can be expected any more, unless the request is closed.</param>
internal sealed record PieceFetch(ClusterMember Member, string Subject, Action<Instant> OnFailed)
{
    /// <inheritdoc cref="CallHeader.Known"/>
    public List<ulong> Known { get; init; } = [];

    /// <summary>The time that the member may need before it begins to respond.</summary>
    public TimeSpan WorkTime { get; init; }

    /// <summary>Another member was asked for the same, and may still send it. So the piece is small.</summary>
    public bool IsHedged { get; init; }

    /// <summary>It was answered, has failed, or is no longer wanted.</summary>
    public bool IsClosed { get; set; }

    /// <summary>When it fails unless bytes are arriving. A call has the time limit of its connection instead.</summary>
    public Instant DueAt { get; set; } = Instant.Never;
}

/// <summary>
/// Sends the requests of transfers, and watches them (<c>docs/protocol/requests.md#transfers</c>). The response reaches
/// its part like any other message, and the part calls <see cref="Complete"/>.
/// </summary>
internal sealed class PeerTransfers(NodeContext node, PeerClient peers) : NodePart(node)
{
    // The speed of the link is not known yet. Later pieces are sized to it.
    private const int FirstPieceSize = 64 * 1024;
    private const int PieceSizeMin = 16 * 1024;

    // The late answer of another member is still used, so a large piece might cross the link twice.
    private const int HedgedPieceSize = 2 * 1024;
    private const int GrowthMax = 16;

    // A piece may hold what 200 Mbit/s carry in a round trip. On a short link, larger pieces only cost memory.
    private const double FilledRate = 25e6;

    // A shorter response says nothing about the link.
    private const int MeasuredSizeMin = 1024;

    // The link is idle for a round trip between two pieces, and a broken connection loses a piece.
    private const int RoundTripsPerPiece = 16;

    private const int ReportedFailureCount = 3;

    private static readonly TimeSpan _pieceTime = TimeSpan.FromSeconds(1);

    // To members without a supported release, which respond on a connection of their own.
    private readonly List<PieceFetch> _watched = [];

    public override Instant Deadline => Earliest(_watched, static fetch => fetch.DueAt);

    /// <summary>The bytes of records that the next piece from a member will have.</summary>
    public int PieceSizeFor(ClusterMember member, Instant now) =>
        Node.Requests.LinkTo(member.Address).Piece is (int size, Instant at) && now < at + Node.Swim.Options.TcpTimeout
            ? size
            : FirstPieceSize;

    public void Begin(PieceFetch fetch, IMemberMessage request, Instant now)
    {
        using ByteBuffer bytes = new();
        request.Write(Node.Name.Span, bytes);
        Begin(fetch, bytes.Written, now);
    }

    public void Begin(PieceFetch fetch, ReadOnlySpan<byte> request, Instant now)
    {
        NodeAddress address = fetch.Member.Address;
        bool isRetry = Node.Requests.LinkTo(address).FailureCount > 0;
        bool isAllowed = !isRetry || Node.Requests.MayDial(now);
        if (isAllowed && fetch.Member.Release.IsSupported && TryCall(fetch, request, now))
        {
            return;
        }

        // A request that cannot be sent ends like a lost one.
        fetch.DueAt = now + Node.Requests.StallTimeoutOf(address) + fetch.WorkTime;
        _watched.Add(fetch);
        if (isAllowed)
        {
            peers.Send(address, request, now, (outcome, at) =>
            {
                if (outcome.Error is { } error)
                {
                    Fail(fetch, error, at);
                }
            });
        }
    }

    /// <summary>The response has come.</summary>
    public void Complete(PieceFetch fetch)
    {
        Cancel(fetch);
        Node.Requests.LinkTo(fetch.Member.Address).FailureCount = 0;
    }

    /// <summary>The response is no longer wanted.</summary>
    public void Cancel(PieceFetch fetch)
    {
        fetch.IsClosed = true;
        _watched.RemoveAll(static one => one.IsClosed);
    }

    /// <summary>Sizes the next piece by the time that one has taken.</summary>
    public void Resize(in NodeAddress address, int size, TimeSpan duration, Instant now)
    {
        TimeSpan roundTrip = Node.Requests.RoundTripTo(address);

        // The handshake and the request take no longer for a larger piece.
        duration -= 2 * roundTrip < duration / 2 ? 2 * roundTrip : duration / 2;
        double growth = Math.Min((_pieceTime + (roundTrip * RoundTripsPerPiece)) / duration, GrowthMax);
        double max = Math.Clamp(roundTrip.TotalSeconds * FilledRate, Limits.StorePieceSize, CallHeader.PieceSizeMax);
        Node.Requests.LinkTo(address).Piece = ((int)Math.Clamp(size * growth, PieceSizeMin, max), now);
    }

    public override void Advance(Instant now)
    {
        foreach (PieceFetch fetch in _watched.FindAll(one => one.DueAt <= now))
        {
            fetch.DueAt = Node.Swim.ReceivingUntil(fetch.Member.Address);
            if (fetch.DueAt <= now)
            {
                Fail(fetch, "i/o timeout", now);
            }
        }
    }

    private bool TryCall(PieceFetch fetch, ReadOnlySpan<byte> request, Instant now)
    {
        int size = fetch.IsHedged ? HedgedPieceSize : PieceSizeFor(fetch.Member, now);
        CallHeader header = new(default, size, fetch.Known);
        return peers.Call(fetch.Member, request, now, Handle, header, fetch.WorkTime);

        void Handle(PeerOutcome outcome, Instant at)
        {
            using ByteBuffer? response = outcome.Response;
            if (response is { Length: >= MeasuredSizeMin } && !fetch.IsHedged)
            {
                Resize(fetch.Member.Address, size, at - now, at);
            }

            if (response is not null)
            {
                Node.Swim.Dispatch(response.Written, at);
            }

            Fail(fetch, outcome.Error ?? "no usable response", at);
        }
    }

    private void Fail(PieceFetch fetch, string error, Instant now)
    {
        if (fetch.IsClosed)
        {
            return;
        }

        Cancel(fetch);
        Node.Metrics.Add(Metric.TransferFailed, 1);
        PeerLink link = Node.Requests.LinkTo(fetch.Member.Address);
        link.Piece = (PieceSizeMin, now);
        int count = ++link.FailureCount;
        if (count % ReportedFailureCount == 0 && int.IsPow2(count / ReportedFailureCount))
        {
            Node.ThrottledLog.Write(
                now,
                LogLevel.Warn,
                $"serf: Fetching {fetch.Subject} from {fetch.Member.Name} has failed {count} times in a row: {error}");
        }

        fetch.OnFailed(now);
    }
}
