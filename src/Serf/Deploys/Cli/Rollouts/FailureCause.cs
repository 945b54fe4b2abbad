using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Says in one line why servers have failed.</summary>
internal static class FailureCause
{
    private const int LineWidthMax = 120;

    /// <param name="reports">They have the same failure.</param>
    /// <returns>That failure, with the <see cref="CauseLine"/> of the output if they agree on it.</returns>
    public static string Of(List<EventReport> reports) => WithOutput(HeldNode.FailureOf(reports[0]), reports);

    /// <inheritdoc cref="Of"/>
    public static string WithOutput(string failure, List<EventReport> reports) =>
        reports.Select(CauseIn).Distinct().ToList() is [{ Length: > 0 } line]
            ? $"{failure}: {ScreenText.Cut(line, LineWidthMax)}"
            : failure;

    private static string CauseIn(EventReport report)
    {
        string text = OutputText.Plain(report.LastResults.Find(static one => !one.IsSuccess)?.Output);
        return CauseLine.Of(text).Replace('\t', ' ');
    }
}
