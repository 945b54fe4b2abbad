using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>After the retry of a batch, names the nodes that lack the version of its rollout.</summary>
internal static class RetryHint
{
    public static void Write(CliContext context, RpcClient client, string text)
    {
        if (!EventId.TryParse(text, out EventId id) || Find(client, id) is not { } entry || entry.Rollout == default)
        {
            return;
        }

        ByteString name = ByteString.FromText(entry.Name);
        ClusterSelection selection = new(context, client, FiltersIn(entry.Target));
        List<string> nodes = selection.Select(name, isQuery: false)
            .FindAll(member => selection.MayHaveHandler(member) && selection.IsRequired(member))
            .ConvertAll(static member => member.Name.ToString());
        Dictionary<string, RecordAnswer> answers = NodeRecords.Read(client, name);
        if (answers.Values.FirstOrDefault(answer => answer.Last?.Mark.Event == id)?.Last is not { } retried)
        {
            return;
        }

        nodes.RemoveAll(node => answers.GetValueOrDefault(node)?.Last?.Mark.Content == retried.Mark.Content);
        if (nodes.Count > 0)
        {
            Hint.Write(context, VisibleText.Of("this has retried one batch only. Its version is not on "
                + NameList.Of(nodes) + "; if its rollout has stopped early, run the resume command"));
        }
    }

    private static HistoryEntry? Find(RpcClient client, EventId id)
    {
        HistoryEntry? found = null;
        client.Call(RpcCommands.History, new HistoryRequest(Since: 1, Name: "", Follow: false));
        client.EndRecordsWithin(TimeSpan.FromMinutes(5));
        _ = client.Follow<HistoryRecord>(record =>
        {
            if (record.Entry is { Kind: HistoryEntry.Event } entry && entry.Id == id)
            {
                found = entry;
            }

            return !record.IsEnd;
        });
        return found;
    }

    // The history has the target as text, in which an expression may contain spaces.
    private static EventTarget FiltersIn(string target)
    {
        List<KeyValuePair<ByteString, ByteString>> filters = [];
        foreach (string word in target.Split(' '))
        {
            if (word.Split('=', 2) is [{ } tag, { } expression])
            {
                filters.Add(new(ByteString.FromText(tag), ByteString.FromText(expression)));
            }
            else if (filters.Count > 0)
            {
                filters[^1] = new(filters[^1].Key, ByteString.FromText(filters[^1].Value.ToString() + " " + word));
            }
        }

        EventTarget selected = EventTarget.Of([], filters);
        return selected.Error is null ? selected : EventTarget.Of([], []);
    }
}
