using System.Collections.Generic;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// Finds events of one name that this node's handlers receive out of order
/// (<c>docs/protocol/commands.md#simultaneous-events</c>). All nodes order events in the same way, so if
/// two nodes run two events in different orders, one of the nodes notices. Node thread only.
/// </summary>
internal sealed class RunOrder
{
    /// <summary>The latest events of one name that are compared with an event that arrives late.</summary>
    private const int EventsPerNameMax = 16;

    // The latest events of each name, in the right order.
    private readonly Dictionary<ByteString, List<Place>> _byName = new(ByteString.Comparer);

    /// <summary>Handlers have received an event.</summary>
    public Place Add(UserEvent userEvent)
    {
        if (!_byName.TryGetValue(userEvent.Name, out List<Place>? places))
        {
            _byName.Add(userEvent.Name, places = []);
        }

        Place place = new(userEvent);
        int index = places.Count;
        while (index > 0 && userEvent.IsBefore(places[index - 1].Event))
        {
            index--;
        }

        if (index < places.Count)
        {
            place.OutOfOrderWith = MarkNewer(userEvent);
        }

        places.Insert(index, place);
        if (places.Count > EventsPerNameMax)
        {
            places.RemoveAt(0);
        }

        return place;
    }

    /// <summary>An event will run after the newer ones that handlers have received.</summary>
    /// <returns>The newest of them; null for none.</returns>
    public EventId? MarkNewer(UserEvent userEvent)
    {
        List<Place> newer = NewerThan(userEvent);
        newer.ForEach(place => place.OutOfOrderWith ??= userEvent.Id);
        return newer.Count > 0 ? newer[^1].Event.Id : null;
    }

    /// <summary>See <see cref="EventRoles.IsOutdatedBy"/>.</summary>
    public List<Place> NewerThan(UserEvent userEvent) =>
        _byName.GetValueOrDefault(userEvent.Name, []).FindAll(other => userEvent.IsOutdatedBy(other.Event));

    public void Forget(Place? place)
    {
        if (place is null || !_byName.TryGetValue(place.Event.Name, out List<Place>? places))
        {
            return;
        }

        places.Remove(place);
        if (places.Count == 0)
        {
            _byName.Remove(place.Event.Name);
        }
    }

    /// <summary>Asserts that the events of each name are few, and in order.</summary>
    public void Verify()
    {
        foreach ((ByteString name, List<Place> places) in _byName)
        {
            Invariant.Holds(places.Count is > 0 and <= EventsPerNameMax);
            for (int index = 0; index < places.Count; index++)
            {
                Invariant.Holds(places[index].Event.Name == name);
                Invariant.Holds(index == 0 || !places[index].Event.IsBefore(places[index - 1].Event));
            }
        }
    }

    /// <summary>One event in the order of its name.</summary>
    public sealed class Place(UserEvent userEvent)
    {
        public UserEvent Event { get; } = userEvent;

        /// <inheritdoc cref="EventReport.OutOfOrderWith"/>
        public EventId? OutOfOrderWith { get; set; }
    }
}
