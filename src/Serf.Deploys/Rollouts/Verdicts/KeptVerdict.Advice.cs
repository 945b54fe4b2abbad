using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.Verdicts.ServerFailure;

namespace Serf.Deploys.Rollouts.Verdicts;

// What to do after a failure. A command must help as things are, or the text says what must hold or be mended first.
internal sealed partial class KeptVerdict
{
    private const string Repeat = "Mend the cause, and repeat the command";
    private const string MendOutage = "Mend the cause first: this looks like an outage, as of a database";

    // A repeat would be refused again, or would go on without the server that is down, and take the next one.
    private bool MayRepeat => facts.GoneDown.Count == 0 && (facts.Refusal.Length == 0 || facts.MayHaveChanged);

    // Why a plain repeat would not help.
    private List<string> Diagnosis()
    {
        // The client has lost its agent, so it cannot see whether they are up.
        if (facts is { End: RolloutEnd.Stopped, After: null }
            && facts.Failures.FindAll(static one => !one.IsUntouched) is [_, ..] begun)
        {
            return [$"Go on only if {facts.Label} has not taken down {NamesOf(begun)}; see 'serf top'"];
        }

        if (facts.End != RolloutEnd.Failed || facts.IsSuperseded)
        {
            return [];
        }

        if (facts.GoneDown is [_, ..] down)
        {
            return [$"{facts.Label} may have taken down {NamesOf(down)}, and could do the same to the next server"];
        }

        if (facts.HasSignOfOutage)
        {
            return Outage();
        }

        // No server has been asked, or no check shows the cause.
        if (facts.LooksLikeOutage)
        {
            return
            [
                "Several versions have failed in a row, which looks like an outage, as of a database",
                "Mend that first: each further version that you try takes more servers out of service, even the last",
            ];
        }

        if (facts.NeedsForce)
        {
            return [RolloutRemedies.OutageFirst + ": with -force, a server is out of service until it passes"];
        }

        // A terminal says so beside the command.
        return facts.IsRollback && IsLog ? ["Mend the cause before you finish the rollback"] : [];
    }

    private List<string> Outage()
    {
        if (facts.FailedInService is [_, ..] failed)
        {
            return [$"The last check has failed on {NameList.Of(failed)} too, where nothing had changed", MendOutage];
        }

        if (facts.Answer is not { HasPassed: false } answer)
        {
            return [];
        }

        string failure = WithOutput(HeldNode.FailureOf(answer.Report), [answer.Report]);
        List<string> lines =
        [
            $"The check fails on {answer.Node} too, which is in service: {failure}",
            MendOutage,
        ];

        // A bad version that fails only after a while looks the same.
        if (facts.IsRollback && !answer.HasWantedVersion)
        {
            lines.AddRange(new ExpectAdvice(facts)
                .LinesIfNoOutage(answer.Node, flag => next.Rollback($"{flag} {ArgumentsOfRollback()}")));
        }
        else if (!facts.IsRollback && !facts.IsRepeat && answer.HasWantedVersion)
        {
            lines.Add($"If {facts.Label} is to blame instead, go back now");
        }

        return lines;
    }

    private List<string> Advice(bool rollsBack)
    {
        if (facts.IsSuperseded)
        {
            return ["Somebody has begun a later rollout; see 'serf kept'"];
        }

        if (facts.End == RolloutEnd.MayBeKept)
        {
            return ["If it is not kept, repeat the command"];
        }

        if (facts.IsKeyUnlisted && !facts.MayHaveChanged)
        {
            return ["Have your key added to run_signers, or repeat the command with -sign=KEY and a listed key"];
        }

        if (facts.IsRollback)
        {
            return [.. RollbackAdvice(), .. WayToKept()];
        }

        if (facts.Migration is { Report: not { IsSuccess: true } } migration)
        {
            List<string> others = facts.InheritsChanges ? WayBack("Another rollout has not finished. ") : [];
            return [MigrationAdvice(migration.Report), .. others];
        }

        if (facts.NeedsForce)
        {
            return rollsBack ? [] : [ForceAdvice];
        }

        if (!facts.IsRepeat && facts.Status?.Record is not null && (facts.MayHaveChanged || facts.InheritsChanges))
        {
            return WayBack("");
        }

        if (!MayRepeat)
        {
            return [];
        }

        // The alarm says the same. A server that is down may have been sick because of this very version.
        if (facts is { IsRepeat: true, Version.Details.IsForced: true }
            && RolloutRemedies.CautionBeforeForce(facts.Status!) is { } caution)
        {
            return [caution];
        }

        return [facts.End == RolloutEnd.Failed ? Repeat : "To try again, repeat the command"];

        List<string> WayBack(string reason) => !rollsBack && facts.Status?.Versions is [{ } kept, ..]
            ? [.. CautionBeforeWayBack(), $"{reason}To go back: {next.Rollback(ArgumentsOf(kept.Label))}"]
            : [];
    }

    // No server is left to ask, and the trouble is older than this version, so the kept one may fail too.
    private List<string> CautionBeforeWayBack()
    {
        if (facts.HasSoundServer || facts.HasSignOfOutage || facts.FailedBefore.Count == 0)
        {
            return [];
        }

        string nodes = NameList.Of(facts.FailedBefore);
        return [$"{RolloutRemedies.OutageFirst}: {nodes} had failed before {facts.Label} too"];
    }

    private static string MigrationAdvice(EventReport? report)
    {
        if (report is not { State: RunState.Ended })
        {
            return "-before may still run, or be half done. Check that, then deploy again";
        }

        bool isCutOff = report.LastResults.Exists(
            static run => run.Kind is FailureKind.Stopped or FailureKind.Interrupted or FailureKind.NewAgent);
        return isCutOff
            ? "-before may be half done. Check that, then deploy again"
            : "Mend the cause, then deploy again, which repeats -before";
    }

    private List<string> WayToKept()
    {
        if (facts is not { End: RolloutEnd.Failed, MayHaveChanged: true, Status.Versions: [{ } kept, ..] }
            || kept.Content == facts.Content)
        {
            return [];
        }

        string condition =
            facts.IsOutage || facts.LooksLikeOutage ? "After the outage" : $"If only {facts.Label} is to blame";
        return [$"{kept.Label} is still kept. {condition}, go back: {next.Rollback(ArgumentsOf(kept.Label))}"];
    }

    private List<string> RollbackAdvice()
    {
        if (!MayRepeat)
        {
            return [];
        }

        if (facts is { End: RolloutEnd.Failed, MayHaveChanged: false, Failures: [_, ..] }
            && facts.Failures.TrueForAll(static one => one.Event is null && !IsRefusal(one.Report)))
        {
            return
            [
                $"No node has changed. If no live node has the files of {facts.Label}, start one that has them, "
                + $"or deploy {facts.Label} again with its files",
            ];
        }

        string command = next.SameRollback(ArgumentsOfRollback());
        return IsLog || facts.End != RolloutEnd.Failed
            ? ["To finish the rollback: " + command]
            : ["Mend the cause, then finish: " + command];
    }

    private string ArgumentsOfRollback()
    {
        KeptStatus status = facts.Status!;
        RememberedVersion? meant = status.Versions.Find(one => one.Content == facts.Content);
        return ArgumentsOf(meant is null ? facts.Label : status.NameOf(meant));
    }
}
