using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Hosts.History;

/// <summary>
/// Reads the history backward until it has the <see cref="HistoryRequest.Last"/> entries that a request asks for.
/// Node thread only.
/// </summary>
/// <param name="nodes">See <see cref="HistoryFilter.Nodes"/>.</param>
internal sealed class NewestEntries(IPastEvents past, HistoryRequest request, List<uint>? nodes = null)
{
    private readonly HistoryFilter _filter = new(request.Since, ByteString.FromText(request.Name))
    {
        IsBackward = true,
        OnlyEvents = request.OnlyEvents,
        Nodes = nodes,
    };

    private readonly HashSet<string> _onlyNewest = [];
    private long _olderCount;

    /// <summary>The newest first. With a name, it lacks the results, which only a forward reader can find.</summary>
    public List<HistoryEntry> Found { get; } = [];

    /// <summary>A forward reader that begins here gets all that were found.</summary>
    public HistoryCursor Start { get; private set; } = HistoryCursor.End;

    /// <summary>The search goes on when it has found enough events, for <see cref="OlderCount"/>.</summary>
    public bool CountsOlder { get; init; }

    public long OlderCount => _olderCount + _filter.UnreadCount;

    /// <summary>The client has disconnected.</summary>
    public bool IsAbandoned { get; set; }

    public void Find(Action ended)
    {
        foreach (ByteString name in request.LeftOut ?? [])
        {
            _filter.LeaveOut(name.ToString());
        }

        foreach (ByteString name in request.OnlyNewest ?? [])
        {
            _onlyNewest.Add(name.ToString());
        }

        ReadPrevious(ended);
    }

    private void ReadPrevious(Action ended) => past.ReadHistory(Start, _filter, (entries, place) =>
    {
        if (IsAbandoned)
        {
            return;
        }

        if (entries is null)
        {
            ended();
            return;
        }

        Start = place;
        entries.Reverse();
        entries.ForEach(Take);
        _filter.OnlyCounts = Found.Count == request.Last;
        if (_filter.OnlyCounts && !CountsOlder)
        {
            ended();
        }
        else
        {
            ReadPrevious(ended);
        }
    });

    private void Take(HistoryEntry entry)
    {
        // A closing event may turn out to be forged, and would then leave the reader an entry short.
        if (entry.At < request.Since || entry.Kind == HistoryEntry.RolloutEnd || !_filter.Selects(entry))
        {
            return;
        }

        if (request.Name.Length > 0 && !entry.HasName(request.Name))
        {
            return;
        }

        if (Found.Count == request.Last)
        {
            _olderCount++;
            return;
        }

        Found.Add(entry);
        if (_onlyNewest.Contains(entry.Name))
        {
            _filter.LeaveOut(entry.Name);
        }
    }
}
