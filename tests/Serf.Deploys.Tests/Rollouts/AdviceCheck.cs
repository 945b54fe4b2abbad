using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>Reads a verdict as a user does, and runs each command that it names in its own copy of the world.</summary>
/// <param name="prepare">Makes the world before the command.</param>
/// <param name="command">A deploy or a rollback, with batches of one server.</param>
internal sealed class AdviceCheck(Func<ExampleFleet> prepare, string command)
{
    private bool IsRollback => command.StartsWith("rollback", StringComparison.Ordinal);

    private string Version => VersionIn(command);

    /// <returns>Null if the advice is complete, and all of it helps.</returns>
    public string? FindFault()
    {
        Day day = Begin();
        string? fault = FindOmission(day) ?? day.Fleet.Verdict.Select(line => Follow(day, line)).FirstOrDefault(static one => one is not null);
        return fault is null ? null : $"{fault}\n{command}: {string.Join("; ", day.Fleet.Output)}\n{string.Join('\n', day.Fleet.Verdict)}";
    }

    private static string VersionIn(string text) => Regex.Match(text, @"v\d").Value;

    private static bool Says(ExampleFleet fleet, string pattern) => fleet.Verdict.Exists(line => Regex.IsMatch(line, pattern));

    // A record ends the alarm of an unfinished rollout.
    private static bool HasKept(ExampleFleet fleet) => fleet.Output.Exists(static step => step.StartsWith("record", StringComparison.Ordinal));

    private static List<ExampleNode> Serving(ExampleFleet fleet, string version) =>
        fleet.Nodes.FindAll(node => node.Serves && node.Version == version);

    // Whether the text leaves the user nothing to mend first, and any condition that it states is true.
    private static bool Applies(ExampleFleet fleet, string line)
    {
        if (Regex.IsMatch(line, "^Mend |After the outage"))
        {
            return false;
        }

        if (line.StartsWith("To finish", StringComparison.Ordinal))
        {
            return !Says(fleet, "^Mend ");
        }

        if (Regex.Match(line, @"If v\d works on the others") is { Success: true } condition)
        {
            return fleet.Nodes.TrueForAll(node => !node.Serves || node.CanPass(VersionIn(condition.Value)));
        }

        return !line.Contains("If only", StringComparison.Ordinal)
            || fleet.Nodes.TrueForAll(node => node.CanPass(fleet.Status.Versions[0].Label));
    }

    private Day Begin()
    {
        ExampleFleet fleet = prepare();
        fleet.SleepMin = TimeSpan.FromSeconds(25);
        Day day = new(fleet, fleet.Nodes.FindAll(static node => node.Serves));
        fleet.Run(command);
        return day;
    }

    private string? FindOmission(Day day)
    {
        ExampleFleet fleet = day.Fleet;
        if (fleet.Output[^1].StartsWith("refused", StringComparison.Ordinal) || day.Served.Exists(static node => !node.IsAlive))
        {
            // To finish an automatic rollback is no repeat of the deploy.
            string repeat = IsRollback ? "repeat|To finish|add -expect" : @"repeat|add -expect=\d+$";
            return Says(fleet, repeat) ? "a repeat is advised after a refusal or a crash" : null;
        }

        string kept = fleet.Status.Versions[0].Label;
        if (IsRollback && kept != Version && day.TakenCount > 0 && !Says(fleet, $"serf rollback app {kept}"))
        {
            return "the way back to the kept version is not named";
        }

        // A new version that has taken a server is more likely to blame than that server, unless a rollback fails there too.
        bool mayBlameServer = IsRollback || day.Served.TrueForAll(node => node.CanPass(Version))
            || (command.Contains("-auto-rollback", StringComparison.Ordinal) && day.TakenCount > 0);
        bool isHeldUp = !command.Contains("-node", StringComparison.Ordinal) && mayBlameServer
            && fleet.Nodes.Exists(node => node.Serves && node.Version != Version && node.CanPass(Version));
        return isHeldUp && !Says(fleet, "add -expect|looks like an outage|serf run -stop") ? "no way past the sick server is named" : null;
    }

    /// <returns>The command that the line names, as an example has it; null for none.</returns>
    private string? CommandIn(ExampleFleet fleet, string line)
    {
        if (Regex.Match(line, @"serf (rollback|deploy)(.*) app (v\d)$") is { Success: true, Groups: { } words })
        {
            return (words[1].Value == "rollback" ? "rollback to=" : "sign ") + words[3].Value + words[2].Value;
        }

        if (Regex.Match(line, @"add( -expect=\w+)") is { Success: true } flag)
        {
            bool isForRollback = line.EndsWith(" to the rollback", StringComparison.Ordinal);
            return (isForRollback ? $"rollback to={fleet.Status.Versions[0].Label} -batch=1" : command) + flag.Groups[1].Value;
        }

        return line.Contains("repeat the command", StringComparison.Ordinal) ? command : null;
    }

    private string? Follow(Day first, string line)
    {
        if (CommandIn(first.Fleet, line) is not { } next || !Applies(first.Fleet, line))
        {
            return null;
        }

        Day day = Begin();
        ExampleFleet fleet = day.Fleet;
        string wanted = VersionIn(next);
        List<ExampleNode> before = Serving(fleet, wanted);
        bool wasUnfinished = !HasKept(fleet);

        // No client can know that a server which serves would fail, or that the kept version no longer works.
        bool hasHiddenFault = fleet.Nodes.Exists(node => node.Serves && !before.Contains(node) && !node.CanPass(wanted))
            || (wanted != Version && !fleet.Nodes.Exists(node => node.CanPass(wanted)));
        int takenCountMax = day.TakenCount + (wanted == Version ? 0 : 1);
        fleet.Run(next);
        List<ExampleNode> after = Serving(fleet, wanted);
        bool hasPassed = before.Count + after.Count > 0 || day.Served.Exists(node => node.CanPass(wanted));
        if (!hasPassed && day.TakenCount > takenCountMax)
        {
            return $"'{next}' takes a further server for a version that has passed nowhere";
        }

        bool hasHelped = after.Except(before).Any() || (wasUnfinished && HasKept(fleet));
        return hasHelped || hasHiddenFault ? null : $"'{next}' does not help: {string.Join("; ", fleet.Output)}";
    }

    /// <param name="Served">The servers that were in service before the command.</param>
    private sealed record Day(ExampleFleet Fleet, List<ExampleNode> Served)
    {
        public int TakenCount => Served.Count(static node => !node.Serves);
    }
}
