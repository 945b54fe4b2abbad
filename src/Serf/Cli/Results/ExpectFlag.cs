using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Results;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>The flag <c>-expect</c>, and the exit code that follows from it.</summary>
internal static class ExpectFlag
{
    /// <returns>Null if the flag is not given.</returns>
    /// <exception cref="CommandException">The value is neither a number nor a percentage.</exception>
    public static Expectation? Parse(Flag<string> flag) => !flag.IsSet ? null
        : Expectation.TryParse(flag.Value, out Expectation expectation) ? expectation
        : throw new CommandException($"Invalid value for -expect: '{flag.Value}'. Examples: 5, 90%, alive");

    /// <summary>Explains on stderr what the summary line does not show.</summary>
    /// <param name="name">The name of the event or the query; null if it is not known.</param>
    /// <returns>The exit code.</returns>
    public static int Conclude(CliContext context, EventOutcome outcome, string? name, bool isQuery = false)
    {
        context.Error.Write(ErrorOf(outcome, name, isQuery) is { } error ? $"Error: {VisibleText.Of(error)}\n" : "");
        return outcome.Verdict == OutcomeVerdict.Success ? 0 : 1;
    }

    /// <returns>What the summary line does not show; null for nothing.</returns>
    public static string? ErrorOf(EventOutcome outcome, string? name, bool isQuery)
    {
        int needed = outcome.Expectation.NeededOf(outcome.CountedCount);
        return outcome.Verdict switch
        {
            OutcomeVerdict.TooFew when outcome.SucceededCount >= needed => "the item is not finished",
            OutcomeVerdict.TooFew when outcome.Reports.Values
                .Any(static report => report.IsOutOfOrder) =>
                "another event of this name was sent at the same time, and the nodes may have run the two in "
                + "different orders; send the one that should win again",
            OutcomeVerdict.TooFew when outcome.Expectation != Expectation.All =>
                $"{outcome.SucceededCount} of {outcome.CountedCount} nodes succeeded, expected {needed}",
            OutcomeVerdict.NoHandler => NoHandler(outcome, name, isQuery),
            OutcomeVerdict.NoRun => "no node has run a handler",
            OutcomeVerdict.JobQueued => "the item is still waiting for a free node",
            OutcomeVerdict.JobWithoutResult when outcome.Fate is { } fate => fate.Text,
            OutcomeVerdict.JobWithoutResult =>
                "no live node has a result: the job may be cancelled or expired; see 'serf history'",
            _ => null,
        };
    }

    /// <summary>Explains the counted nodes that have failed because they are missing, or have a wrong clock.</summary>
    /// <param name="hasFlag">The command has <c>-expect</c>.</param>
    /// <param name="guard">What would refuse a repeat while they are down; null if only the outcome counts.</param>
    public static void ExplainMissing(
        CliContext context, RpcClient client, EventOutcome outcome, bool hasFlag = true, Expectation? guard = null)
    {
        MissingHints.Write(
            context,
            client,
            outcome.Nodes(static one => one is NodeOutcome.Down or NodeOutcome.Unknown),
            hasFlag ? RemedyOf(guard ?? outcome.Expectation) : null);
        ClockHints.Write(context, client, outcome);
    }

    /// <summary>How to succeed without the nodes that are down.</summary>
    public static string RemedyOf(Expectation expectation) =>
        !expectation.IsShare ? "lower -expect" : expectation.IsOfLiving ? "run this again" : "use -expect=alive";

    private static string NoHandler(EventOutcome outcome, string? name, bool isQuery)
    {
        List<string> names = outcome.Reports.Values.Select(one => one.Nearest).ToList();
        names.RemoveAll(static nearest => nearest.Length == 0);
        string meant = name is not null && NearestName.Of(name, names) is { } nearest
            ? $"; did you mean '{nearest}'?"
            : "";
        string subject = name is null ? "this event" : isQuery ? $"the query '{name}'" : $"'{name}'";
        return $"no node has a handler for {subject}{meant}";
    }
}
