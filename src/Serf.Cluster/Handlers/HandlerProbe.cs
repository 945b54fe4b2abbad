using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Asks which nodes have a handler for a name, before anything is sent. It is a request for the
/// results of an event with the Lamport time 0, which no event has
/// (<c>docs/protocol/results.md</c>).
/// </summary>
internal static class HandlerProbe
{
    private const ulong QueryBit = 1;

    public static EventId For(ByteString name, bool isQuery) =>
        new(0, (EventId.Of(0, name.Span, default).Hash & ~QueryBit) | (isQuery ? QueryBit : 0));

    public static bool IsProbe(EventId id) => id.Time == 0;

    public static bool Matches(EventFilter filter, EventId probe)
    {
        bool isQuery = (probe.Hash & QueryBit) != 0;
        return filter.Type == "*" || ((isQuery ? filter.Type == "query" : filter.Type is "user" or "one")
            && (filter.Name.IsEmpty || For(filter.Name, isQuery) == probe));
    }
}
