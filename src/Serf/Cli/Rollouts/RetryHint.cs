using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Text;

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
        RolloutHistory history = new(context, client, new(name, entry.Payload, Coalesce: false, 0), default);
        ClusterSelection selection = new(context, client, FiltersIn(entry.Target));
        List<string> nodes = selection.Select(name, isQuery: false)
            .FindAll(member => selection.MayHaveHandler(member) && selection.IsRequired(member))
            .ConvertAll(static member => member.Name.ToString());
        history.Read(nodes, []);
        history.Recognize(id);
        nodes.RemoveAll(history.HasContent);
        if (nodes.Count > 0)
        {
            Hint.Write(context, VisibleText.Of("this has retried one batch only. Its version is not on "
                + NameList.Of(nodes) + "; if its rollout has stopped early, run the resume command"));
        }
    }

    private static HistoryEntry? Find(RpcClient client, EventId id)
    {
        HistoryEntry? found = null;
        RolloutHistory.ReadEntries(
            client, "", entry => found = entry.Id == id && entry.Kind == HistoryEntry.Event ? entry : found);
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
