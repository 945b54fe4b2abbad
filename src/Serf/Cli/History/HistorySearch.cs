using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Deploys.Cli.History;
using Serf.Rpc.Protocol;

namespace Serf.Cli.History;

/// <summary>Finds what an ID stands for in the agent's history.</summary>
internal static class HistorySearch
{
    /// <returns>The events with the Lamport time of the ID.</returns>
    public static List<HistoryEntry> EventsAt(RpcClient client, EventId id)
    {
        List<HistoryEntry> events = [];
        if (id.Time > 0)
        {
            // Only the Lamport time is to select entries.
            Read(client, new HistoryRequest(Since: long.MaxValue, "", Follow: false, Time: id.Time), events.Add);
        }

        return events.FindAll(entry => entry.Id.Time == id.Time);
    }

    /// <returns>Null if the ID belongs to no rollout that the agent knows.</returns>
    public static FoldedRollout? RolloutOf(RpcClient client, EventId id)
    {
        FoldedRollout? found = null;
        HashSet<string> names = [];
        foreach (HistoryEntry entry in EventsAt(client, id))
        {
            bool mayBelong = entry.Rollout != default || entry.Kind is HistoryEntry.Fetch or HistoryEntry.Kept;
            if (mayBelong && names.Add(entry.Name))
            {
                RolloutFolder folder = new(static _ => { }, Take);
                Read(client, new HistoryRequest(Since: 1, entry.Name, Follow: false), folder.Add);
                folder.Flush();
            }
        }

        return found;

        void Take(FoldedRollout rollout, bool _)
        {
            if (rollout.Has(id))
            {
                found ??= rollout;
            }
        }
    }

    private static void Read(RpcClient client, HistoryRequest request, Action<HistoryEntry> take)
    {
        client.Call(RpcCommands.History, request);
        client.EndRecordsWithin(TimeSpan.FromMinutes(5));
        _ = client.Follow<HistoryRecord>(record =>
        {
            if (!record.IsEnd)
            {
                take(record.Entry);
            }

            return !record.IsEnd;
        });
    }
}
