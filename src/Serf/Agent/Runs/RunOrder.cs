using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Agent.Runs;

/// <summary>
/// Finds events of one name that this node's handlers receive out of order
/// (<c>docs/commands.md#simultaneous-events</c>). Events are ordered by Lamport time and then by hash, so if
/// two nodes run two events in different orders, one of the nodes notices. Node thread only.
/// </summary>
internal sealed class RunOrder
{
    // The latest events of each name, in the right order.
    private readonly Dictionary<ByteString, List<Place>> _byName = new(ByteString.Comparer);

    /// <summary>Handlers have received an event.</summary>
    public Place Add(UserEvent happened)
    {
        if (!_byName.TryGetValue(happened.Name, out List<Place>? places))
        {
            _byName.Add(happened.Name, places = []);
        }

        Place place = new(happened);
        int index = places.Count;
        for (; index > 0 && place.IsBefore(places[index - 1]); index--)
        {
            // With equal payloads, the order makes no difference.
            Place newer = places[index - 1];
            if (!happened.Payload.AsSpan().SequenceEqual(newer.Event.Payload))
            {
                newer.OutOfOrderWith ??= happened.Id;
                place.OutOfOrderWith ??= newer.Event.Id;
            }
        }

        places.Insert(index, place);
        if (places.Count > Limits.RunOrderCountMax)
        {
            places.RemoveAt(0);
        }

        return place;
    }

    public void Forget(Place? place)
    {
        if (place is not null && _byName.TryGetValue(place.Event.Name, out List<Place>? places)
            && places.Remove(place) && places.Count == 0)
        {
            _byName.Remove(place.Event.Name);
        }
    }

    /// <summary>One event in the order of its name.</summary>
    public sealed class Place(UserEvent happened)
    {
        public UserEvent Event { get; } = happened;

        /// <inheritdoc cref="EventReport.OutOfOrderWith"/>
        public EventId? OutOfOrderWith { get; set; }

        public bool IsBefore(Place other) => Event.LamportTime == other.Event.LamportTime
            ? Event.Id.Hash < other.Event.Id.Hash
            : Event.LamportTime < other.Event.LamportTime;
    }
}
