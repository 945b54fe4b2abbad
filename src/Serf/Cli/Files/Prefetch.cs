using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Results;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Files;

/// <summary>Has nodes fetch the files of an event before any of them runs its handler.</summary>
internal static class Prefetch
{
    /// <summary>Sends an event that only fetches, and waits for the results. Prints a line for each failure.</summary>
    /// <param name="manifest">Of the target's files; null if it is not known.</param>
    /// <param name="alive">The nodes that are alive now. They count even if they fail or leave meanwhile.</param>
    /// <param name="publish">Signs and sends the event for this target, and returns its ID.</param>
    /// <param name="take">Receives each report.</param>
    /// <returns>The last reports of the nodes that need the files and do not have them.</returns>
    public static List<KeyValuePair<string, EventReport>> Run(
        CliContext context, RpcClient client, FileManifest? manifest, EventTarget target, FollowRunsRequest follow,
        HashSet<string> alive, Func<EventTarget, string> publish, Action<string, EventReport> take)
    {
        SortedDictionary<string, EventReport> reports = new(StringComparer.Ordinal);
        FetchProgress progress = new(manifest?.Size ?? 0);
        string erase = context.IsTerminal ? "\r\x1b[K" : "";
        follow.Id = publish(target.With(EventFiles.ToFetch(target.Files!.Id)));
        client.ReadReports(follow, (node, report) =>
        {
            // The handler will not run at the node's return, so the line must not promise that.
            reports[node] = report with { KeepsEvents = false };
            _ = report.State == RunState.Down && !alive.Contains(node) && reports.Remove(node);
            take(node, report);
            if (context.IsTerminal)
            {
                string text = Summary(manifest, reports) + progress.Describe(reports.Values);
                context.Output.Write(erase + ScreenText.Cut(text, Terminal.Size.Columns - 1));
            }
        });
        context.Output.Write(erase);
        List<KeyValuePair<string, EventReport>> failed = [.. reports];
        failed.RemoveAll(static one => !one.Value.IsCounted || HasFiles(one.Value));
        foreach ((string node, EventReport report) in failed)
        {
            foreach (string line in ResultPrinter.Lines(node, report))
            {
                context.Error.Write(VisibleText.Of(line) + "\n");
            }
        }

        context.Error.Write(Summary(manifest, reports) + "\n");
        return failed;
    }

    private static bool HasFiles(EventReport report) => (report with { OutOfOrderWith = null }).IsSuccess;

    private static string Summary(FileManifest? manifest, SortedDictionary<string, EventReport> reports)
    {
        List<EventReport> counted = reports.Values.Where(static one => one.IsCounted).ToList();
        return $"{manifest?.ToString() ?? "Files"}: on {counted.Count(HasFiles)} of {counted.Count} nodes";
    }
}
