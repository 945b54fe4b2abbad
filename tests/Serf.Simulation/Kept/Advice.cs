using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Deploys.Alarms;

namespace Serf.Simulation.Kept;

/// <summary>A command that a verdict or an alarm names, read from the text as a user reads it.</summary>
/// <param name="NeedsRepair">The text says what to mend first.</param>
internal sealed partial record Advice(string Text, TypedCommand Command, bool NeedsRepair)
{
    /// <summary>The text says to mend any outage before this whole command.</summary>
    public bool NamesOutage { get; init; }

    /// <summary>It is the remedy of an alarm, and not a line of the verdict.</summary>
    public bool IsOfAlarm { get; init; }

    [GeneratedRegex(@"serf (deploy|rollback)( [-=\w]+)+")]
    private static partial Regex WholeCommand { get; }

    [GeneratedRegex(@"add (-expect=\w+)")]
    private static partial Regex AddedFlag { get; }

    [GeneratedRegex("^Mend |After the outage")]
    private static partial Regex Repair { get; }

    // It comes before all commands of its verdict.
    [GeneratedRegex("^Mend the cause first: this looks like an outage")]
    private static partial Regex OutageRepair { get; }

    [GeneratedRegex("works on the others|in spite of (a broken node|the loss of)")]
    private static partial Regex ServerCondition { get; }

    [GeneratedRegex("^To (finish|try again|install it again)")]
    private static partial Regex Continuation { get; }

    /// <param name="lines">Of one verdict, or the remedy of one alarm.</param>
    /// <param name="failed">The command that a repeat means.</param>
    /// <param name="last">The automatic rollback, or else the same command.</param>
    /// <param name="wentDown">Whether a server has gone down since its last run began.</param>
    public static IEnumerable<Advice> In(
        List<string> lines, string name, TypedCommand failed, TypedCommand last, Func<string, bool> wentDown)
    {
        bool mayGoOn = !lines.Exists(line => line.StartsWith("Go on only if", StringComparison.Ordinal) && line.Split(' ', ',', ';').Any(wentDown));
        foreach (string line in lines.Where(line => mayGoOn || !Continuation.IsMatch(line)))
        {
            // In a log, the repair before the end of a rollback has its own line.
            bool needsRepair = Repair.IsMatch(line) || lines.Exists(OutageRepair.IsMatch)
                || (line.StartsWith("To finish", StringComparison.Ordinal) && lines.Exists(Repair.IsMatch));
            foreach (Match command in WholeCommand.Matches(line))
            {
                bool givesUp = line[..command.Index].EndsWith("give it up: ", StringComparison.Ordinal);
                TypedCommand typed = TypedCommand.Parse(command.Value, name);
                yield return new(line, typed, needsRepair && !givesUp)
                {
                    NamesOutage = lines.Exists(static one => one.StartsWith(RolloutRemedies.OutageFirst, StringComparison.Ordinal)),
                };
            }

            if (AddedFlag.Match(line) is { Success: true } flag)
            {
                TypedCommand meant = line.EndsWith(" to the rollback", StringComparison.Ordinal) ? last : failed;
                yield return new(line, meant.With(flag.Groups[1].Value), needsRepair);
            }

            if (line.Contains("repeat the command", StringComparison.Ordinal))
            {
                yield return new(line, failed, needsRepair);
            }
        }
    }

    /// <summary>Any condition that the text states is true.</summary>
    public bool AppliesTo(FailureScope scope)
    {
        if (ServerCondition.IsMatch(Text))
        {
            return scope == FailureScope.Server;
        }

        return scope == FailureScope.Version || !Text.Contains("If only", StringComparison.Ordinal);
    }
}
