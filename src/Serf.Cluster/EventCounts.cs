using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>Counts events by name. A name is written as in a filter, such as <c>user:purge</c>.</summary>
internal sealed class EventCounts
{
    private readonly Dictionary<(string Type, ByteString Name), int> _counts = [];

    public void Add(SerfEvent serfEvent)
    {
        ByteString name = serfEvent switch
        {
            UserEvent userEvent => userEvent.Name,
            QueryEvent query => query.Name,
            _ => default,
        };
        (string, ByteString) key = (serfEvent.Kind.Label(), name);
        _counts[key] = _counts.GetValueOrDefault(key) + 1;
    }

    /// <summary>The highest count comes first. Equal ones are ordered by name.</summary>
    public List<(string Name, int Count)> List()
    {
        List<(string Name, int Count)> all = [];
        foreach (((string type, ByteString name), int count) in _counts)
        {
            all.Add((name.IsEmpty ? type : $"{type}:{name}", count));
        }

        all.Sort(static (left, right) => left.Count != right.Count
            ? right.Count.CompareTo(left.Count)
            : string.CompareOrdinal(left.Name, right.Name));
        return all;
    }
}
