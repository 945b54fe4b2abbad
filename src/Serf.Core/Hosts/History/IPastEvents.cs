using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;

namespace Serf.Hosts.History;

/// <summary>
/// The user events that this node has received so far, the runs of its handlers, and changes of members. Each
/// reader keeps its own read position. Node thread only. Callbacks run there, at once or later.
/// </summary>
internal interface IPastEvents
{
    /// <summary>Records a user event that the node delivers.</summary>
    /// <param name="now">Milliseconds since 1970.</param>
    /// <returns>The position of the event.</returns>
    ulong Add(UserEvent userEvent, long now);

    /// <summary>Records a closing event that only this node has.</summary>
    void AddClosing(UserEvent closing, long now);

    /// <summary>Records the run of a handler, or the change of a member.</summary>
    void Add(HistoryEntry entry);

    /// <summary>Reads the next events from a position on, as many as are available.</summary>
    /// <param name="read">Receives the events, the position behind them, and the number of events before them
    /// that are gone.</param>
    void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read);

    /// <summary>Finds the position of the last events.</summary>
    /// <param name="found">Receives the position of the first of them.</param>
    void FindLast(int count, Action<ulong> found);

    /// <summary>See <see cref="EventStore.FindLastOfNames"/>.</summary>
    /// <param name="found">Receives positions for <see cref="Read"/>, and the position after the newest event.</param>
    void FindLastOfNames(ulong from, int count, int nameCount, Action<List<ulong>, ulong> found);

    /// <param name="found">Receives the position of the event, or null if it is not there.</param>
    void FindPosition(EventId id, Action<ulong?> found);

    /// <param name="found">Receives the event, or null if it is not there.</param>
    void FindEvent(EventId id, Action<UserEvent?> found) => FindPosition(id, position =>
    {
        if (position is not { } known)
        {
            found(null);
            return;
        }

        Read(known, (events, _, _) => found(events is [{ } first, ..] && first.Id == id ? first : null));
    });

    /// <param name="place">The default to begin with; backward, <see cref="HistoryCursor.End"/>.</param>
    /// <param name="filter">The entries that it does not admit may be left out.</param>
    /// <param name="read">Receives the next entries, or null at the end, and the place behind them.</param>
    void ReadHistory(HistoryCursor place, HistoryFilter filter, Action<List<HistoryEntry>?, HistoryCursor> read);
}
