using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cluster.History;
using Serf.Formats.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Top;

/// <summary>Finds the last user events in the history of an agent.</summary>
internal static class LastEvents
{
    /// <summary>Searches at most one day back.</summary>
    /// <param name="floor">Events before this time are ignored. Milliseconds since 1970.</param>
    /// <param name="queues">The agent may leave out their jobs, and all but the newest of their waiting events.</param>
    /// <param name="admits">
    /// Decides on each event, given the events so far, of which it may remove some. Null admits all.
    /// </param>
    /// <returns>The newest first.</returns>
    public static List<HistoryEntry> Read(
        RpcClient client, int count, long floor = 0, List<QueueSummary>? queues = null,
        Func<HistoryEntry, List<HistoryEntry>, bool>? admits = null)
    {
        long since = Math.Max(DateTimeOffset.UtcNow.AddDays(-1).ToUnixTimeMilliseconds(), floor);
        HistoryRequest request = new(since, "", Follow: false)
        {
            OnlyEvents = true,
            Last = 2 * count,
            LeftOut = queues?.FindAll(static queue => queue.IsQueue).ConvertAll(static queue => queue.Name),
            OnlyNewest = queues?.FindAll(static queue => !queue.IsQueue).ConvertAll(static queue => queue.Name),
        };
        List<HistoryEntry> events = [];
        int readCount;
        ulong oldestTime;

        // A rollout has many events, so the number that is needed shows only afterwards.
        while (true)
        {
            events.Clear();
            readCount = 0;
            oldestTime = ulong.MaxValue;
            client.Call(RpcCommands.History, request);
            client.Follow<HistoryRecord>(Take);

            // With fewer, the history has no more.
            if (readCount < request.Last || request.Last == Limits.HistoryCountMax)
            {
                return events;
            }

            if (events.Count == count && events.TrueForAll(HasAllBatches))
            {
                return events;
            }

            request.Last = Math.Min(8 * request.Last, Limits.HistoryCountMax);
        }

        bool HasAllBatches(HistoryEntry entry) => entry.Rollout == default || entry.Rollout.Time >= oldestTime;

        bool Take(HistoryRecord record)
        {
            if (record.IsEnd)
            {
                return false;
            }

            HistoryEntry entry = HistoryText.WithShownName(record.Entry);
            readCount++;
            if (entry.IsOfEvent)
            {
                oldestTime = Math.Min(oldestTime, entry.Id.Time);
            }

            bool runs = entry.Kind is HistoryEntry.Event or HistoryEntry.CommandEvent || HistoryText.IsCatchUp(entry);
            if (runs && admits?.Invoke(entry, events) != false)
            {
                events.Insert(0, entry);
                events.RemoveRange(Math.Min(count, events.Count), Math.Max(events.Count - count, 0));
            }

            return true;
        }
    }
}
