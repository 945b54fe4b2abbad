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
        while (index > 0 && IsBefore(happened, places[index - 1].Event))
        {
            index--;
        }

        place.OutOfOrderWith = index < places.Count ? MarkNewer(happened) : null;
        places.Insert(index, place);
        if (places.Count > Limits.RunOrderCountMax)
        {
            places.RemoveAt(0);
        }

        return place;
    }

    /// <summary>An event will run after the newer ones that handlers have received.</summary>
    /// <returns>The newest of them; null for none.</returns>
    public EventId? MarkNewer(UserEvent happened)
    {
        List<Place> newer = NewerThan(happened);
        newer.ForEach(place => place.OutOfOrderWith ??= happened.Id);
        return newer.Count > 0 ? newer[^1].Event.Id : null;
    }

    /// <summary>The newer events with another payload. The order of equal ones makes no difference.</summary>
    public List<Place> NewerThan(UserEvent happened) =>
        _byName.GetValueOrDefault(happened.Name, []).FindAll(other => IsBefore(happened, other.Event)
            && !happened.Payload.AsSpan().SequenceEqual(other.Event.Payload));

    public void Forget(Place? place)
    {
        if (place is not null && _byName.TryGetValue(place.Event.Name, out List<Place>? places)
            && places.Remove(place) && places.Count == 0)
        {
            _byName.Remove(place.Event.Name);
        }
    }

    private static bool IsBefore(UserEvent left, UserEvent right) => left.LamportTime == right.LamportTime
        ? left.Id.Hash < right.Id.Hash
        : left.LamportTime < right.LamportTime;

    /// <summary>One event in the order of its name.</summary>
    public sealed class Place(UserEvent happened)
    {
        public UserEvent Event { get; } = happened;

        /// <inheritdoc cref="EventReport.OutOfOrderWith"/>
        public EventId? OutOfOrderWith { get; set; }
    }
}
