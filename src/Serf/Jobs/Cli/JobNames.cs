using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Jobs.Cli;

/// <summary>Names the jobs in a history. Most <c>done</c> entries have only the job's ID.</summary>
internal sealed class JobNames
{
    private const int ColumnCountMax = 80;

    private readonly Dictionary<EventId, string> _names = [];
    private readonly Queue<EventId> _order = new();

    /// <summary>Remembers the name and payload of an event, and forgets the oldest at the limit.</summary>
    public void Record(HistoryEntry entry)
    {
        if (entry.Kind != HistoryEntry.Event)
        {
            return;
        }

        if (_names.TryAdd(entry.Id, TextOf(entry)))
        {
            _order.Enqueue(entry.Id);
            _ = _order.Count > Limits.HistoryKeyCountMax && _names.Remove(_order.Dequeue());
        }
    }

    /// <returns>Null if the event is older than the entries that were read.</returns>
    public string? Of(HistoryEntry done) => done.Name.Length > 0 ? TextOf(done) : _names.GetValueOrDefault(done.Id);

    private static string TextOf(HistoryEntry entry)
    {
        string payload = entry.Payload is null ? "" : " " + ByteText.FromBytes(entry.Payload);
        return ScreenText.Cut(VisibleText.Of(entry.Name + payload), ColumnCountMax);
    }
}
