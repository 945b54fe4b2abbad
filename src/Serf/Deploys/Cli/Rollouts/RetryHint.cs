using System.Collections.Generic;
using System.Linq;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.History;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>After the retry of a batch, names the nodes that lack the version of its rollout.</summary>
internal static class RetryHint
{
    public static void Write(CliContext context, RpcClient client, string text)
    {
        if (!EventId.TryParse(text, out EventId id))
        {
            return;
        }

        HistoryEntry? entry = HistorySearch.EventsAt(client, id).Find(one => one.Id == id);
        if (entry is not { Kind: HistoryEntry.Event, WholeTarget.IsEmpty: false } || entry.Rollout == default)
        {
            return;
        }

        ByteString name = ByteString.FromText(entry.Name);
        EventTarget filters = EventTarget.Of([], EventTarget.In(entry.WholeTarget).Filters);
        ClusterSelection selection = new(context, client, filters);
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
}
