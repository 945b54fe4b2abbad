using System.Collections.Generic;
using Serf.Cluster.Events;
using Serf.Cluster.Snapshot;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>The past user events that the node knows. Several parts share it.</summary>
internal sealed class UserEventState(EventBuffer buffer)
{
    public LamportClock Clock { get; } = new();

    /// <summary>Recent events, to recognise duplicates and to replay.</summary>
    public EventBuffer Buffer { get; } = buffer;

    public MissedTimes Missed { get; } = new();

    /// <summary>
    /// Earlier events are not delivered: a snapshot shows that they were delivered before, or a join asked to
    /// skip them.
    /// </summary>
    public ulong TimeMin { get; set; }

    /// <summary>
    /// The node's stay in a cluster before this start. Null if there was none, and once it is clear whether
    /// the node has returned to that cluster.
    /// </summary>
    public PreviousMembership? LastStay { get; set; }

    /// <summary>That stay, once the node has returned to its cluster and found that it has missed events.</summary>
    public PreviousMembership? ResumedStay { get; set; }

    /// <summary>
    /// The node was in a cluster before this start, as a snapshot or an event store shows.
    /// </summary>
    public bool HasPast { get; set; }

    /// <summary>
    /// The node has come back to its cluster, and wants the events from this time on. Null if it was not
    /// away, and once it has received them.
    /// </summary>
    public ulong? MissedFrom { get; set; }

    /// <summary>
    /// The node has received a peer's state. Until then its clock is not synced with any cluster.
    /// </summary>
    public bool IsContacted { get; set; }

    /// <summary>The clock after that first state. The node has seen the changes of members since.</summary>
    public ulong ContactedAt { get; set; }

    /// <summary>A new node never receives events before this time. 0 if its name has a past.</summary>
    public ulong NewSince { get; set; }

    /// <summary>The same, also if peers know its name from an agent whose data it does not have.</summary>
    public ulong EmptyBefore { get; set; }

    /// <summary>Missed events are being fetched from another node's event store.</summary>
    public bool IsCatchingUp { get; set; }

    /// <summary>The time after the latest event that was read from an event store, this node's or another's.</summary>
    public ulong FetchedUntil { get; set; }

    /// <summary>At the start, the store had only the IDs of some jobs up to this time. 0 if it had none.</summary>
    public ulong CompactedUntil { get; set; }

    /// <summary>By the event store, earlier events are too old for other nodes. No state carries them.</summary>
    public ulong ExpiredBefore { get; set; }

    /// <summary>When the last event was accepted.</summary>
    public Instant LastAt { get; set; } = Instant.LongAgo;

    /// <summary>
    /// The Lamport times of this node's events that wait for the disk. Such an event is not sent yet, so a member that
    /// joins meanwhile has joined before it: the member runs the event, or a wait for it does not succeed.
    /// </summary>
    public SortedSet<ulong> Unwritten { get; } = [];

    /// <summary>The lowest Lamport time of an event that this node may still send.</summary>
    public ulong NextSentTime => Unwritten.Count > 0 ? Unwritten.Min : Clock.Time;

    /// <summary>The clock without the last times, as far as only <see cref="Unwritten"/> events have them.</summary>
    public ulong SentClock
    {
        get
        {
            ulong clock = Clock.Time;
            while (Unwritten.Contains(clock - 1) && !Buffer.Holds(clock - 1))
            {
                clock--;
            }

            return clock;
        }
    }

    /// <summary>The earliest Lamport time whose events are accepted.</summary>
    public ulong Floor => Buffer.Floor(Clock.Time);

    /// <summary>The earliest Lamport time that peers accept.</summary>
    public ulong PeerFloor => Clock.Time - ulong.Min(Clock.Time, Limits.PeerEventTimeCount);

    /// <summary>
    /// The Lamport time from which a node without a past receives events from the cluster that it meets.
    /// </summary>
    /// <param name="replays">The node wants the recent events, as many as the original sends.</param>
    public static ulong ArrivalTime(ulong clusterTime, bool replays) =>
        clusterTime - (replays ? ulong.Min(clusterTime, Limits.PeerEventTimeCount) : 0);

    /// <param name="isWithheld">No state of this node carries the event, until a peer has sent it.</param>
    public EventVerdict Offer(UserEvent userEvent, bool isWithheld = false) => Buffer.Offer(
        userEvent.LamportTime, userEvent.WireName.Span, userEvent.Payload, Clock.Time, out _,
        isCopy: isWithheld || userEvent.Origin.FirstTime > 0);
}
