using System;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Files;

/// <summary>Has nodes fetch the files of an event before any of them runs its handler.</summary>
internal static class Prefetch
{
    /// <summary>Sends an event that only fetches, and waits for the results. Prints a line for each failure.</summary>
    /// <param name="manifest">Of the target's files; null if it is not known.</param>
    /// <param name="publish">Signs and sends the event for this target, and returns its ID.</param>
    /// <param name="take">Receives each report.</param>
    public static void Run(
        CliContext context, RpcClient client, FileManifest? manifest, EventTarget target, FollowRunsRequest follow,
        TransferReports reports, Func<EventTarget, string> publish, Action<string, EventReport> take)
    {
        FetchProgress progress = new(manifest?.Size ?? 0);
        string erase = context.IsTerminal ? "\r\x1b[K" : "";
        context.Screen?.Wait("Waiting for the servers to fetch the files");
        follow.Id = publish(target.With(EventFiles.ToFetch(target.Files!.Id)));
        client.ReadReports(follow, (node, report) =>
        {
            reports.Take(node, report);
            take(node, report);
            if (context.IsTerminal)
            {
                string text = Summary(manifest, reports) + progress.Describe(reports.All);
                context.Output.Write(erase + ScreenText.Cut(text, Terminal.Size.Columns - 1));
            }
        });
        context.Output.Write(erase);
        foreach ((string node, EventReport report) in reports.Lacking)
        {
            foreach (string line in ResultPrinter.Lines(node, report))
            {
                context.Error.Write(VisibleText.Of(line) + "\n");
            }
        }

        context.Log(Summary(manifest, reports) + "\n");
    }

    private static string Summary(FileManifest? manifest, TransferReports reports)
    {
        int count = reports.CountedCount;
        return $"{manifest?.ToString() ?? "Files"}: on {count - reports.Lacking.Count} of {count} nodes";
    }
}
