namespace Serf.Cluster.Handlers;

/// <summary>The place of an event in the order in which the handlers have received all events.</summary>
/// <remarks>
/// A plain counter would not do, because a handler that is behind reads its events from the store again, and then
/// knows only their positions. So the position orders stored events, and a counter orders what arrives between two.
/// </remarks>
/// <param name="StoredEnd">The position after the last stored event so far, which may be this one.</param>
/// <param name="Number">0 for that stored event. It increases with each other event.</param>
internal readonly record struct Arrival(ulong StoredEnd, long Number)
{
    public static Arrival OfStored(ulong position) => new(position + 1, 0);

    public bool IsBefore(Arrival other) =>
        StoredEnd == other.StoredEnd ? Number < other.Number : StoredEnd < other.StoredEnd;
}
