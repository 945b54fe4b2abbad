using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Rollouts;

/// <summary>
/// Compares an event that is to be retried with what the other nodes have run since. A node itself knows only its own
/// runs (<c>docs/protocol/commands.md#counted-nodes</c>).
/// </summary>
internal static class RetryCheck
{
    /// <exception cref="CommandException">The event is a batch of a rollout that a newer one has replaced.</exception>
    public static void Run(CliContext context, RpcClient client, string text)
    {
        if (!EventId.TryParse(text, out EventId id) || Find(client, id) is not { } entry)
        {
            return;
        }

        ByteString name = ByteString.FromText(entry.Name);
        RolloutHistory history = new(context, client, new(name, entry.Payload, Coalesce: false, 0), default);
        SortedDictionary<string, EventReport> reports = history.ReportsOf(id, waits: false);
        if (new List<EventReport>(reports.Values).Exists(static report => report.IsJob))
        {
            return;
        }

        ClusterSelection selection = new(context, client, FiltersIn(entry.Target));
        List<string> others = selection.Select(name, isQuery: false)
            .FindAll(member => selection.MayHaveHandler(member) && selection.IsRequired(member))
            .ConvertAll(static member => member.Name.ToString())
            .FindAll(node => reports.GetValueOrDefault(node)?.IsSuccess != false);
        history.Read(others, []);
        history.Recognize(id);
        List<string> newer = others.FindAll(node => history.IsOvertaken(node, id));
        List<string> equal = others.FindAll(history.HasContent);
        bool isBatch = entry.Rollout != default;
        string news = VisibleText.Of("a newer '" + entry.Name + "' event has run on " + NameList.Of(newer));

        // Only a batch is known to be a version. A canary of the next one is in the minority.
        if (isBatch && newer.Count > equal.Count)
        {
            throw new CommandException("Error: " + news + ". Nothing was retried. To go back, send this one again");
        }

        if (newer.Count > 0)
        {
            Hint.Write(context, news);
        }

        others.RemoveAll(node => newer.Contains(node) || equal.Contains(node) || reports.ContainsKey(node));
        if (isBatch && others.Count > 0)
        {
            Hint.Write(context, VisibleText.Of("this retries one batch only. Its rollout has not begun on "
                + NameList.Of(others) + "; if it has stopped early, run the resume command that it has printed"));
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
