using System;
using System.Collections.Generic;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using static Serf.Deploys.Rollouts.Verdicts.ServerFailure;

namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>
/// Names the <c>-expect</c> with which a rollout goes on if a server is to blame, and not the version. Before the user
/// sees any of it, the client tries an <see cref="OutageCheck"/>.
/// </summary>
internal sealed class ExpectAdvice(RolloutFacts facts)
{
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
            if (facts.NeedsForce || facts.Stop == StopReason.NoSuccessSinceFailure)
            {
                return false;
            }

            // The next server would probably be lost too.
            if (facts.GoneDown.Count > 0 || facts.HasSignOfOutage || facts.LooksLikeOutage)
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

    // No program has failed, so the version is not in doubt, and no further failure needs to be allowed.
    private bool LacksOnlyDown => facts.Failures.TrueForAll(static one => one.WasDownBeforeBatch)
        && facts.SoundCount == facts.Succeeded.Count + facts.UnbegunCount
        && facts.Version.Target is not { Nodes.Count: > 0 };

    // Only if no server in service could be asked.
    private List<string> Caution => facts.Answer is null ? [RolloutRemedies.OutageFirst] : [];

    private string WayPastBrokenNode => $"To go on in spite of a broken node, add -expect={facts.SoundCount}";

    /// <param name="rollsBack">The deploy has <c>-auto-rollback</c>, whose result decides, and must not wait.</param>
    /// <returns>The last one has the flag.</returns>
    public List<string> Lines(bool rollsBack = false) =>
        rollsBack && facts.Status?.Record is not null ? [] : WaysPast();

    /// <returns>What follows the explanation of the stop, on its line; empty for nothing.</returns>
    public string AfterExplanation()
    {
        if (!facts.HasWayPast || facts.HasSignOfOutage)
        {
            return "";
        }

        if (facts is { Answer.HasWantedVersion: true, Version.Details.IsForced: false })
        {
            return ". " + WayPastBrokenNode;
        }

        string risk = facts.SoundCount == 1 ? "risk the last server: " : "";
        return $". If {facts.Label} works on the others, {risk}add -expect={facts.SoundCount}";
    }

    /// <summary>
    /// For a rollback that has found the check failing on a server with another version. That need not be an outage.
    /// </summary>
    /// <param name="rollbackWith">Writes this rollback with a flag.</param>
    public List<string> LinesIfNoOutage(string asked, Func<string, string> rollbackWith)
    {
        if (facts is not { End: RolloutEnd.Failed, SoundCount: > 0 })
        {
            return [];
        }

        return
        [
            $"If {facts.Label} works on the others, because the version on {asked} is to blame instead, go on at the "
            + $"risk of {RiskOf(facts.SoundCount)}: {rollbackWith($"-expect={facts.SoundCount}")}",
        ];
    }

    /// <summary>For a deploy: a server that fails its automatic rollback too will stop the next deploy.</summary>
    public List<string> LinesAfter(RolloutFacts back)
    {
        if (!MayGoPast)
        {
            return [];
        }

        // The repeat allows no failure, so no server needs to be asked.
        List<string> ways = WaysPast();
        if (LacksOnlyDown && back.Failures.Count == 0)
        {
            return ways;
        }

        // One that has passed it is not broken, unless only the deploy has a check that would show it.
        List<ServerFailure> broken = back.Failures;
        if (!broken.Exists(one => facts.FailureOn(one.Node) is not null))
        {
            bool isUnchecked = facts.Version.Details?.Health is not null && back.Version.Details?.Health is null;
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

    private static string RiskOf(int count) => count == 1 ? "the last server" : "further servers";

    private List<string> WaysPast()
    {
        if (!MayGoPast)
        {
            return [];
        }

        if (LacksOnlyDown)
        {
            return [$"To go on in spite of the loss of {NamesOf(facts.Failures)}, add -expect=alive"];
        }

        // Their tags do not show that the version still works.
        if (OthersHaveKeptVersion && facts.Succeeded.Count == 0)
        {
            return WayPastFirstBatch();
        }

        if (facts.WorksSomewhere)
        {
            // A repeat that has passed nowhere knows that only from tags, which an outage does not change.
            return facts is { IsRepeat: true, Succeeded: [] } ? [.. Caution, WayPastBrokenNode] : [WayPastBrokenNode];
        }

        if (facts.Failures.TrueForAll(static one => one.WasSick))
        {
            string way = WayWithout(facts.Failures, facts.SoundCount);
            return [.. Caution, $"{NamesOf(facts.Failures)} had failed before too. {way}"];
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

    // If a second batch has failed too, a common cause is likelier, also one that no check shows.
    private List<string> WayPastFirstBatch() => facts.Failures.TrueForAll(one => one.Event == facts.Failures[0].Event)
        ? [.. Caution, WayWithout(facts.Failures, facts.SoundCount)]
        : [];

    private string WayWithout(List<ServerFailure> broken, int count) =>
        $"If {facts.Label} works on the others, go on without {NamesOf(broken)}, at the risk of {RiskOf(count)}: "
        + $"add -expect={count}";
}
