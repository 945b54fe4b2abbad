using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;

namespace Serf.Rollouts.Verdicts;

// What to do after a failure. A command must help as things are, or the text says what must hold or be mended first.
internal sealed partial class KeptVerdict
{
    private const string Repeat = "Mend the cause, and repeat the command";

    // A repeat would be refused again, or would go on without the server that is down, and take the next one.
    private bool MayRepeat => GoneDown.Count == 0 && (facts.Refusal.Length == 0 || facts.MayHaveChanged);

    // The rollout has left servers untried, and those that have failed may be to blame.
    private bool MayGoPast
    {
        get
        {
            if (facts is not { End: RolloutEnd.Failed, IsSuperseded: false, Failures: [_, ..], SoundCount: > 0 })
            {
                return false;
            }

            // The first needs -force, and the explanation of the second names -expect itself.
            if (NeedsForce || facts.Stop == StopReason.NoSuccessSinceFailure)
            {
                return false;
            }

            // The next server would probably be lost too.
            if (GoneDown.Count > 0 || facts.LooksLikeOutage)
            {
                return false;
            }

            // Only -force has work left on servers that have the kept version.
            return !OthersHaveKeptVersion || facts is { Version.Details.IsForced: true, UnbegunCount: > 0 };
        }
    }

    private bool OthersHaveKeptVersion => facts is { IsRepeat: true, Status.IsUnfinished: false }
        && facts.Status.Nodes.TrueForAll(
            node => node.State is KeptNode.Current or KeptNode.Down || facts.FailureOn(node.Name) is not null);

    private List<ServerFailure> GoneDown =>
        facts.End == RolloutEnd.Failed ? facts.Failures.FindAll(static one => one.HasGoneDown) : [];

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

        if (GoneDown is [_, ..] down)
        {
            return [$"{facts.Label} may have taken down {NamesOf(down)}, and could do the same to the next server"];
        }

        if (facts.LooksLikeOutage)
        {
            return
            [
                "Several versions have failed in a row, which looks like an outage, as of a database",
                "Mend that first: each further version that you try takes more servers out of service, even the last",
            ];
        }

        if (NeedsForce)
        {
            return [Remedies.OutageFirst + ": with -force, a server is out of service until it passes"];
        }

        // A terminal says so beside the command.
        return facts.IsRollback && IsLog ? ["Mend the cause before you finish the rollback"] : [];
    }

    // How to go on if a server is to blame, and not the version.
    private List<string> WaysPast()
    {
        if (!MayGoPast)
        {
            return [];
        }

        // Their tags do not show that the version still works.
        if (OthersHaveKeptVersion && facts.Succeeded.Count == 0)
        {
            return WayPastFirstBatch();
        }

        if (facts.WorksSomewhere)
        {
            return [$"To go on in spite of a broken node, add -expect={facts.SoundCount}"];
        }

        if (facts.Failures.TrueForAll(static one => one.WasSick))
        {
            string way = WayWithout(facts.Failures, facts.SoundCount);
            return [Remedies.OutageFirst, $"{NamesOf(facts.Failures)} had failed before too. {way}"];
        }

        // It has worked once. Only the user can tell whether it still does.
        if (facts.IsRollback)
        {
            return [WayWithout(facts.Failures, facts.SoundCount)];
        }

        return facts.Failures.TrueForAll(HadFailedKeptVersion) ? WayPastFirstBatch() : [];
    }

    private bool HadFailedKeptVersion(ServerFailure server) => facts.Earlier is { IsUnfinished: false } earlier
        && earlier.Nodes.Exists(node => node.Name == server.Node && node.State == KeptNode.Failed);

    // A server that fails the rollback too will stop the next deploy.
    private List<string> WaysPastAfter(KeptVerdict back)
    {
        if (!MayGoPast)
        {
            return [];
        }

        List<string> ways = WaysPast();

        // One that has passed it is not broken, unless only the deploy has a check that would show it.
        List<ServerFailure> broken = back.Facts.Failures;
        if (!broken.Exists(one => facts.FailureOn(one.Node) is not null))
        {
            bool isUnchecked = facts.Version.Details?.Health is not null && back.Facts.Version.Details?.Health is null;
            return isUnchecked && ways.Count > 0 && !broken.Exists(static one => one.HasServed)
                ? [WayWithout(facts.Failures, facts.SoundCount)]
                : [];
        }

        List<ServerFailure> further = broken.FindAll(one => one.HasServed && facts.FailureOn(one.Node) is null);
        if (further.Count == 0)
        {
            return ways.Count > 0 ? ways : WayPastFirstBatch();
        }

        // The rollback has lost servers that the deploy had counted on, so this may be an outage.
        int count = facts.SoundCount - further.Count;
        return count > 0 && !further.Exists(static one => one.HasGoneDown) ? [WayWithout(broken, count)] : [];
    }

    // An outage looks the same as a broken server. If a second batch has failed too, it is the likelier cause.
    private List<string> WayPastFirstBatch() => facts.Failures.TrueForAll(one => one.Event == facts.Failures[0].Event)
        ? [Remedies.OutageFirst, WayWithout(facts.Failures, facts.SoundCount)]
        : [];

    private string WayWithout(List<ServerFailure> broken, int count)
    {
        string risk = count == 1 ? "the last server" : "further servers";
        return $"If {facts.Label} works on the others, go on without {NamesOf(broken)}, at the risk of {risk}: "
            + $"add -expect={count}";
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

        if (NeedsForce)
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

        return [facts.End == RolloutEnd.Failed ? Repeat : "To try again, repeat the command"];

        List<string> WayBack(string reason) => !rollsBack && facts.Status?.Versions is [{ } kept, ..]
            ? [$"{reason}To go back: {next.Rollback(ArgumentsOf(kept.Label))}"]
            : [];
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

        string condition = facts.LooksLikeOutage ? "After the outage" : $"If only {facts.Label} is to blame";
        return [$"{kept.Label} is still kept. {condition}, go back: {next.Rollback(ArgumentsOf(kept.Label))}"];
    }

    private List<string> RollbackAdvice()
    {
        if (!MayRepeat)
        {
            return [];
        }

        if (facts is { End: RolloutEnd.Failed, MayHaveChanged: false, Failures: [_, ..] }
            && facts.Failures.TrueForAll(static one => one.Event is null && !ServerFailure.IsRefusal(one.Report)))
        {
            return
            [
                $"No node has changed. If no live node has the files of {facts.Label}, start one that has them, "
                + $"or deploy {facts.Label} again with its files",
            ];
        }

        KeptStatus status = facts.Status!;
        RememberedVersion? meant = status.Versions.Find(one => one.Content == facts.Content);
        string command = next.SameRollback(ArgumentsOf(meant is null ? facts.Label : status.NameOf(meant)));
        return IsLog || facts.End != RolloutEnd.Failed
            ? ["To finish the rollback: " + command]
            : ["Mend the cause, then finish: " + command];
    }
}
