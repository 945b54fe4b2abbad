using System;
using System.Collections.Generic;
using Serf.Cli.Results;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Primitives.Text;

namespace Serf.Cli.History;

/// <summary>The words for the end of a run in the history.</summary>
internal static class RunText
{
    /// <returns>What has run, how it has ended, and the last line of a failure.</returns>
    public static string Of(HistoryEntry run)
    {
        string text = run.Command == HealthWait.VerdictName
            ? $"{ResultPrinter.WaitName}: {ResultPrinter.VerdictStatus(run.Detail, run.Duration)}"
            : $"{run.Command}: {Status(run.Detail, run.Duration, run.Kind == HistoryEntry.FetchRun)}";
        return text + Ending(run.LastLine);
    }

    /// <inheritdoc cref="ResultPrinter.Lines"/>
    public static IEnumerable<string> Lines(string node, EventReport report, string waitName)
    {
        if (report.Results is not [{ Kind: FailureKind.Stopped } run])
        {
            return ResultPrinter.Lines(node, report, waitName: waitName);
        }

        string signer = report.Signer.Length > 0 ? $", signed by {report.Signer}" : "";
        string status = Status(run.Failure, run.Duration, run.IsFetchOnly);
        return [$"{node}: {status}{signer} ({run.Command}){Ending(run.LastLine)}"];
    }

    /// <returns>A colon and the line without its colours; empty for an empty line.</returns>
    public static string Ending(string lastLine) =>
        OutputText.Plain(ByteText.ToBytes(lastLine)) is { Length: > 0 } plain ? ": " + plain : "";

    // A command that a signer has stopped has not failed.
    private static string Status(string failure, TimeSpan duration, bool isFetchOnly) =>
        FailureText.KindOf(failure) == FailureKind.Stopped
            ? $"{failure} after {ResultPrinter.Shown(duration)}"
            : ResultPrinter.Status(failure, duration, isFetchOnly);
}
