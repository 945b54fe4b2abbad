using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Files;

/// <summary>Has nodes fetch the files of an event before any of them runs its handler.</summary>
internal static class Prefetch
{
    /// <summary>Sends an event that only fetches, and waits for the results. Prints a line for each failure.</summary>
    /// <param name="publish">Signs and sends the event for this target, and returns its ID.</param>
    /// <param name="take">Receives each report.</param>
    /// <returns>The last report of each node.</returns>
    public static SortedDictionary<string, EventReport> Run(
        CliContext context, RpcClient client, FileUpload upload, EventTarget target, FollowRunsRequest follow,
        Func<EventTarget, string> publish, Action<string, EventReport> take)
    {
        SortedDictionary<string, EventReport> reports = new(StringComparer.Ordinal);
        FetchProgress progress = new(upload.Manifest.Size);
        string erase = context.IsTerminal ? "\r\x1b[K" : "";
        follow.Id = publish(target.With(new EventFiles(upload.Id, IsFetchOnly: true)));
        client.ReadReports(follow, (node, report) =>
        {
            reports[node] = report;
            take(node, report);
            if (context.IsTerminal)
            {
                string text = Summary(upload, reports) + progress.Describe(reports.Values);
                context.Output.Write(erase + ScreenText.Cut(text, Terminal.Size.Columns - 1));
            }
        });
        context.Output.Write(erase);
        foreach ((string node, EventReport report) in reports)
        {
            foreach (string line in HasFailed(report) ? ResultPrinter.Lines(node, report) : [])
            {
                context.Error.Write(VisibleText.Of(line) + "\n");
            }
        }

        context.Error.Write(Summary(upload, reports) + "\n");
        return reports;
    }

    /// <summary>The node is alive, needs the files, and does not have them.</summary>
    public static bool HasFailed(EventReport report) => IsFetching(report) && !HasFiles(report);

    private static bool IsFetching(EventReport report) => report.IsCounted && report.State != RunState.Down;

    private static bool HasFiles(EventReport report) => (report with { OutOfOrderWith = null }).IsSuccess;

    private static string Summary(FileUpload upload, SortedDictionary<string, EventReport> reports)
    {
        List<EventReport> counted = new List<EventReport>(reports.Values).FindAll(IsFetching);
        return $"{upload.Manifest}: on {counted.FindAll(HasFiles).Count} of {counted.Count} nodes";
    }
}
