using System;
using Serf.Primitives;

namespace Serf.Swim.Requests;

/// <summary>What <see cref="RequestPolicy"/> has measured of the way to one address, and back.</summary>
internal sealed class PeerLink
{
    private RoundTripEstimator _roundTrip;

    public ref RoundTripEstimator RoundTrip => ref _roundTrip;

    /// <summary>When a packet last came in answer to one of this node.</summary>
    public Instant AnsweredAt { get; set; } = Instant.LongAgo;

    /// <summary>The pings since then, or since the member has returned.</summary>
    public int UnansweredCount { get; set; }

    /// <summary>When the first of those was sent.</summary>
    public Instant UnansweredSince { get; set; }

    /// <summary>When a ping over TCP was first answered, if that is later than <see cref="AnsweredAt"/>.</summary>
    public Instant StreamAnsweredAt { get; set; } = Instant.LongAgo;

    public Instant PingedAt { get; set; } = Instant.LongAgo;

    /// <summary>The ping whose ack gives the next sample. Its number is 0 if there is none.</summary>
    public (uint Number, Instant SentAt) TimedPing { get; set; }

    /// <summary>The transfers that have failed in a row.</summary>
    public int FailureCount { get; set; }

    /// <summary>The size for the next piece of a transfer that is in progress, and when the last one came.</summary>
    public (int Size, Instant At) Piece { get; set; } = (0, Instant.LongAgo);

    public bool IsUnusedFor(TimeSpan time, Instant now) => Instant.Max(AnsweredAt, PingedAt) + time < now;
}
