using System;
using System.Collections.Generic;
using Serf.Agent.Results;
using Serf.Cli.Client;
using Serf.Cluster.History;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Top;

/// <summary>Finds the last user events in the history of an agent.</summary>
internal static class LastEvents
{
    /// <summary>Searches at most one day back.</summary>
    /// <param name="floor">Events before this time are ignored. Milliseconds since 1970.</param>
    /// <param name="admits">
    /// Decides on each event, given the events so far, of which it may remove some. Null admits all.
    /// </param>
    /// <returns>The newest first.</returns>
    public static List<HistoryEntry> Read(
        RpcClient client, int count, long floor = 0,
        Func<HistoryEntry, List<HistoryEntry>, bool>? admits = null)
    {
        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        List<HistoryEntry> events = [];

        // The history can only be read forwards and may be long, so go back only as far as needed.
        foreach (long span in (ReadOnlySpan<long>)[2000, 60_000, 3_600_000, 86_400_000])
        {
            events.Clear();
            client.Call(RpcCommands.History, new HistoryRequest(Math.Max(now - span, floor), "", false));
            client.Follow<HistoryRecord>(Take);
            if (events.Count == count || now - span <= floor)
            {
                break;
            }
        }

        return events;

        bool Take(HistoryRecord record)
        {
            HistoryEntry entry = HistoryText.WithShownName(record.Entry);
            bool runs = entry.Kind is HistoryEntry.Event or HistoryEntry.CommandEvent || HistoryText.IsCatchUp(entry);
            if (runs && admits?.Invoke(entry, events) != false)
            {
                events.Insert(0, entry);
                events.RemoveRange(Math.Min(count, events.Count), Math.Max(events.Count - count, 0));
            }

            return !record.IsEnd;
        }
    }
}
