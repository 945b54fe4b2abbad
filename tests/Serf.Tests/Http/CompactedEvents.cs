using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Hosts.History;

namespace Serf.Tests.Http;

/// <summary>Reads like a store that has compacted the events of one name: their positions end a read.</summary>
internal sealed class CompactedEvents(string jobName) : IPastEvents
{
    private readonly RecentEvents _events = new();

    public ulong Add(UserEvent userEvent, long now) => _events.Add(userEvent, now);

    public void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read) =>
        _events.Read(position, (events, _, lostCount) =>
        {
            List<UserEvent> whole = [.. events.TakeWhile(one => !IsJob(one))];
            int jobCount = events.Skip(whole.Count).TakeWhile(IsJob).Count();
            ulong next = position + lostCount;
            whole.ForEach(one => one.Position = next++);
            read(whole, next + (ulong)jobCount, lostCount);
        });

    public void AddClosing(UserEvent closing, long now) => _events.AddClosing(closing, now);

    public void Add(HistoryEntry entry) => _events.Add(entry);

    public void FindLast(int count, Action<ulong> found) => _events.FindLast(count, found);

    public void FindLastOfNames(ulong from, int count, int nameCount, Action<List<ulong>, ulong> found) =>
        _events.FindLast(0, end => found([.. Enumerable.Range((int)from, (int)(end - from)).Select(at => (ulong)at).Reverse()], end));

    public void FindPosition(EventId id, Action<ulong?> found) => _events.FindPosition(id, found);

    public void ReadHistory(HistoryCursor place, HistoryFilter filter, Action<List<HistoryEntry>?, HistoryCursor> read) =>
        _events.ReadHistory(place, filter, read);

    private bool IsJob(UserEvent userEvent) => userEvent.Name.ToString() == jobName;
}
