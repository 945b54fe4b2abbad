using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// Events that wait for earlier events. A list for a single sender also records when each event started waiting.
/// </summary>
internal sealed class WaitingEvents(Comparer<(UserEvent Event, Instant Since)> order)
    : SortedSet<(UserEvent Event, Instant Since)>(order)
{
    public static readonly Comparer<(UserEvent Event, Instant Since)> ByTime =
        Comparer<(UserEvent Event, Instant Since)>.Create(static (one, other) => CompareTimes(one.Event, other.Event));

    /// <summary>
    /// A copy takes the place of its original. Gossip may bring the last events of a provisional cluster before the
    /// copies of its earlier ones.
    /// </summary>
    public static readonly Comparer<(UserEvent Event, Instant Since)> AsFirstSent =
        Comparer<(UserEvent Event, Instant Since)>.Create(static (one, other) =>
        {
            int order = FirstTimeOf(one.Event).CompareTo(FirstTimeOf(other.Event));
            return order != 0 ? order : CompareTimes(one.Event, other.Event);
        });

    // The event being searched for, and when the search began.
    private (ulong Time, Instant Since) _wanted;

    public UserEvent First => Min.Event;

    /// <summary>See <see cref="EventOrigin.Sender"/>.</summary>
    public uint Sender => First.Origin.Sender;

    /// <summary>The Lamport time of the event that they wait for.</summary>
    public ulong MissingTime => First.Origin.PreviousTime;

    /// <summary>
    /// When the events started waiting. An earlier event that arrives and must also wait does not change
    /// this.
    /// </summary>
    public Instant Since { get; set; }

    /// <summary>The timeout of the search counts from here. It stands still while events are fetched.</summary>
    public Instant CountedFrom { get => Instant.Max(field, Since); set; } = Instant.LongAgo;

    /// <summary>When the search for this event began. Only answers to later requests count.</summary>
    public Instant WantedSince(Instant now)
    {
        if (_wanted.Time != MissingTime)
        {
            _wanted = (MissingTime, now);
        }

        return _wanted.Since;
    }

    private static ulong FirstTimeOf(UserEvent userEvent) =>
        userEvent.Origin.FirstTime > 0 ? userEvent.Origin.FirstTime : userEvent.LamportTime;

    private static int CompareTimes(UserEvent one, UserEvent other) => one.LamportTime != other.LamportTime
        ? one.LamportTime.CompareTo(other.LamportTime)
        : one.Id.Hash.CompareTo(other.Id.Hash);
}
