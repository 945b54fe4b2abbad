using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Results;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.Verdicts.ServerFailure;

namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>
/// The last lines of a deploy, a rollback or a kept event (<c>docs/deploys.md#the-verdict</c>): the causes, what has
/// succeeded or failed and where, who runs what, and what to do.
/// </summary>
/// <param name="width">The columns of the terminal; null for a log.</param>
internal sealed partial class KeptVerdict(RolloutFacts facts, INextCommands next, int? width)
{
    /// <summary>Adds to a failure what the programs of these reports have printed.</summary>
    public Func<string, List<EventReport>, string> WithOutput { get; init; } = static (failure, _) => failure;

    private RolloutFacts Facts => facts;

    private bool IsLog => width is null;

    private string Name => facts.Version.Name.ToString();

    private string Title => facts.IsRollback ? $"the rollback of {Name} to {facts.Label}" : $"{Name} {facts.Label}";

    // In a log, scripts look for the name at the start of the line.
    private string ErrorPrefix => IsLog && !facts.IsRollback ? "" : "Error: ";

    private string Fleet => FleetText.Of(facts, hasFailed: !IsLog || facts.End != RolloutEnd.Failed);

    private string ForceAdvice => RolloutRemedies.CautionBeforeForce(facts.Earlier!)
        ?? "To install it again: " + next.Deploy("-force " + ArgumentsOf(facts.Label));

    /// <param name="rollsBack">The client goes back by itself, so the user needs no command for that.</param>
    public List<string> Lines(bool rollsBack = false) => facts.End switch
    {
        RolloutEnd.Kept or RolloutEnd.KeptWithoutSick => OfKept(),
        RolloutEnd.TrialPassed => OfTrial(),
        RolloutEnd.Repaired =>
            [.. Causes(), .. Summary($"{Title} is installed again on {NameList.Of(facts.Succeeded)}.")],
        _ =>
        [
            .. MigrationNote(), .. Causes(), .. Diagnosis(), .. new ExpectAdvice(facts).Lines(rollsBack),
            .. Summary($"{ErrorPrefix}{Title} {Outcome()}."), .. Advice(rollsBack),
        ],
    };

    /// <summary>For a deploy that has failed with <c>-auto-rollback</c>.</summary>
    /// <param name="back">Of the rollback; null if that could not start.</param>
    public List<string> LinesAfter(KeptVerdict? back)
    {
        string failure = $"Error: {Title} {Outcome()}";
        List<string> causes = [.. MigrationNote(), .. Causes()];
        if (back is null)
        {
            return [.. causes, .. Summary($"{failure}, and is not rolled back."), .. Advice(rollsBack: false)];
        }

        // That rollback has only repeated the check.
        if (facts.NeedsForce && back.Facts.Failures is [_, ..] again && again.TrueForAll(static one => one.WasSkipped))
        {
            return [.. causes.Union(back.Causes()), .. Summary(failure + "."), ForceAdvice];
        }

        if (back.Facts.End is not (RolloutEnd.Kept or RolloutEnd.KeptWithoutSick))
        {
            List<string> ways = new ExpectAdvice(back.Facts).Lines();
            return
            [
                .. MigrationNote(), .. back.Causes(), .. Diagnosis().Union(back.Diagnosis()),
                .. ways.SkipLast(1), .. ways.TakeLast(1).Select(static way => way + " to the rollback"),
                .. back.Summary($"{failure}, and its rollback to {back.Facts.Label} {back.Outcome()}."),
                .. back.Advice(rollsBack: false),
            ];
        }

        List<string> lines = IsLog ? [back.KeptLine()] : [];
        lines.AddRange(causes.Union(back.Causes()));
        lines.AddRange(Diagnosis().Union(back.Outage()));
        lines.AddRange(new ExpectAdvice(facts with { Answer = back.Facts.Answer }).LinesAfter(back.Facts));

        // That rollback has passed over the servers whose tags show the version.
        if (facts.NeedsForce && back.Facts.Failures is [])
        {
            string doubt = facts.UnbegunCount > 0 ? " Not all other servers were checked." : "";
            lines.Add($"{failure}, and is installed there again.{doubt}");
            return facts.UnbegunCount > 0 ? [.. lines, ForceAdvice] : lines;
        }

        string end = back.Facts.Failures.Count > 0 && !back.Facts.Succeeded.Exists(facts.HasReached)
            ? $"its rollback to {back.Facts.Label} {back.Outcome()}"
            : $"is rolled back{back.Exceptions()}";
        lines.AddRange(back.Summary($"{failure}, and {end}."));
        List<string> remains = back.Remains();
        return [.. lines, .. remains.Count > 0 ? remains : Details()];
    }

    private string ArgumentsOf(string version) => $"{next.Quote(Name)} {next.Quote(version)}";

    private string Exceptions() => facts.Failures.Count > 0 ? $", except on {NamesOf(facts.Failures)}" : "";

    private List<string> Summary(string outcome)
    {
        string line = $"{outcome} {Fleet}".TrimEnd();
        return line.Length > width && Fleet.Length > 0 ? [outcome, Fleet] : [line];
    }

    private List<string> OfKept()
    {
        if (facts.End == RolloutEnd.KeptWithoutSick)
        {
            string shortfall = facts.Failures.Count > 0 ? Exceptions() : ", but on fewer servers than -expect asks for";
            string error = $"Error: {Name} is rolled back{shortfall}";
            return IsLog
                ? [KeptLine(), error, .. Causes(), Fleet, .. Remains()]
                : [.. Causes(), .. Summary(error + "."), .. Remains()];
        }

        if (Stranded() is [_, ..] stranded)
        {
            return [$"{KeptLine()} {Fleet}", .. IsLog ? stranded : Remains()];
        }

        string outcome = facts.IsRollback ? $"{Name} is rolled back" : $"{Title} has succeeded";

        // A server without a result catches up by itself.
        List<string> advice = facts.Failures.Exists(static one => !one.IsOpen) ? SickAdvice() : OtherVersion();
        return [KeptLine(), .. Causes(), .. Summary($"{outcome}{Exceptions()}."), .. advice];
    }

    private string KeptLine()
    {
        string took = facts.Version.IsDeploy ? $" Took {facts.Elapsed}." : "";
        return $"Kept {Name} {facts.Label}. New nodes run it when they join.{took}" + Part("Down", facts.Down)
            + Part("Still to install it", NodesIn(KeptNode.Pending, KeptNode.Failed))
            + Part("Selected, but without a handler", NodesIn(KeptNode.NoHandler));

        static string Part(string title, List<string> nodes) =>
            nodes.Count > 0 ? $" {title}: {NameList.Of(nodes)}" : "";

        List<string> NodesIn(params List<string> states) =>
            (facts.After?.Nodes ?? []).FindAll(node => states.Contains(node.State)).ConvertAll(static one => one.Name);
    }

    // After a CI job has run twice, the version before has the same code.
    private List<string> OtherVersion()
    {
        if (!facts.IsRollback || facts.Earlier?.Versions is not [{ } undone, ..] versions)
        {
            return [];
        }

        if (undone.Label != facts.Label || undone.Content == facts.Content)
        {
            return [];
        }

        string note = $"This is only another build of {facts.Label}.";
        return versions.Find(one => one.Label != facts.Label) is { } other
            ? [$"{note} To go back to {other.Label}: {next.Rollback(ArgumentsOf(other.Label))}"]
            : [$"{note} No other version is remembered"];
    }

    private List<string> SickAdvice()
    {
        string words = ArgumentsOf(facts.Label);
        string command =
            RolloutRemedies.IsRepeatedByRollback(facts.Version) ? next.Rollback(words) : next.Deploy(words);
        string repair = facts.IsOutage ? "After the outage," : $"Mend {NamesOf(facts.Failures)}, then";
        return facts.Failures is [] ? [] : [$"{repair} run: {command}"];
    }

    private List<string> Stranded() =>
        new KeptAftermath(facts.After, next).Stranded() is { } text ? [.. $"Error: {text}".Split('\n')] : [];

    // What a rollback has left to do. Scripts read each of the commands from a log.
    private List<string> Remains()
    {
        if (IsLog || Stranded() is not [{ } error, ..])
        {
            return [.. SickAdvice(), .. Stranded()];
        }

        // Only the user knows whether the version suits the servers that are left out.
        string choice = $"To see how to install {facts.Label} there, or to leave it: {next.Kept(next.Quote(Name))}";
        return [error, SickAdvice().FirstOrDefault(choice)];
    }

    private List<string> OfTrial()
    {
        KeptStatus status = facts.Status!;
        RememberedVersion tried = status.Versions.Find(one => one.Content == facts.Content) ?? new(facts.Version, "");
        List<string> nodes = [.. facts.Succeeded.Union(status.NodesOf(tried).ConvertAll(static node => node.Name))];
        string kept = status.Versions is [{ } first, ..] ? $"; {first.Label} stays kept" : "";
        string outcome = $"{Title} is on trial on {NameList.Of(nodes)}{kept}.";
        string finish = RolloutRemedies.Finish + next.Deploy(ArgumentsOf(status.NameOf(tried)));
        string undo = $"Undo: {next.Rollback(next.Quote(Name))}";
        return IsLog
            ? [.. Causes(), $"{outcome} {finish}    {undo}", $"Took {facts.Elapsed}. {Fleet}"]
            : [.. Causes(), .. Summary(outcome), finish];
    }

    // Of a rollout that has not succeeded. It follows the title.
    private string Outcome()
    {
        if (facts.End == RolloutEnd.MayBeKept)
        {
            return "may be kept; 'serf kept' tells whether it is";
        }

        bool isStopped = facts.End == RolloutEnd.Stopped || facts is { Stop: StopReason.Conflict, Failures: [] };
        string verb = isStopped ? "has stopped" : "has failed";
        if (facts.Migration is { Report: not { IsSuccess: true } } migration)
        {
            return $"{verb} in its -before on {migration.Member.Name}";
        }

        if (isStopped)
        {
            return facts.MayHaveChanged ? verb : verb + ", and has changed no node";
        }

        if (facts.NeedsForce)
        {
            return $"has failed its check on {NamesOf(facts.Failures.Where(static one => one.WasSkipped))}";
        }

        List<ServerFailure> failed = facts.Failures.FindAll(static one => !one.IsOpen);
        return failed.Count > 0 ? $"{verb} on {NamesOf(failed)}" : verb;
    }

    private List<string> MigrationNote() => facts.Migration is { Report.IsSuccess: true } migration
        ? [$"-before has run on {migration.Member.Name}, and no rollback undoes that"]
        : [];

    private List<string> Causes()
    {
        // A run that the end of the client has cut short is no cause of that end.
        List<string> lines =
        [
            .. facts.Failures.Where(one => facts.End != RolloutEnd.Stopped || !(one.IsOpen || one.IsStopped))
                .GroupBy(static one => HeldNode.FailureOf(one.Report))
                .Select(same =>
                    $"Cause on {NamesOf(same)}: {WithOutput(same.Key, [.. same.Select(static one => one.Report)])}"),
        ];
        if (facts.Explanation is not { } text)
        {
            return lines;
        }

        if (facts is { Stop: StopReason.BeforeFailed, Migration.Report: { } report })
        {
            text = WithOutput(text, [report]);
        }

        return [.. lines, (IsLog ? "Error: " : "Cause: ") + text + new ExpectAdvice(facts).AfterExplanation()];
    }

    private List<string> Details() =>
        (facts.Failures.Find(static one => one.Event is not null)?.Event ?? facts.Migration?.Id) is { } id
            ? ["Details: " + next.History(id.ToString())]
            : [];
}
