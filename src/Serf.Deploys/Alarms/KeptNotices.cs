using System;
using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Deploys.Kept;
using Serf.Primitives.Text;

namespace Serf.Deploys.Alarms;

/// <summary>What is worth knowing of a kept name, beside its alarms (<c>docs/protocol/alarms.md#notices</c>).</summary>
internal static class KeptNotices
{
    /// <returns>Null unless a live node has the version of this trial.</returns>
    public static Alarm? OfTrial(KeptStatus status, PassedTrial? trial)
    {
        if (trial is null || status.Nodes.FindAll(trial.IsOn) is not [{ } first, ..] nodes)
        {
            return null;
        }

        List<string> names = nodes.ConvertAll(static node => node.Name);
        string text = $"{status.Name} {first.Version} is on trial on {NameList.Of(names)}";
        return Notice(Alarm.Trial, status, text, RolloutRemedies.OfTrial(status, first.Version)) with { Nodes = names };
    }

    /// <param name="trial">From <see cref="OfTrial"/>.</param>
    public static IEnumerable<Alarm> Of(KeptStatus status, TurnReport turns, Alarm? trial)
    {
        if ((status.IsUnfinished || trial is not null) && !turns.HasClient(status.Name))
        {
            yield return trial ?? OfUnfinished(status, turns);
        }

        if (status is { IsUnfinished: false, Record: not null, Verdict: RolloutVerdict.Stopped, Attempt: { } stopped }
            && stopped.Serial == status.Serial)
        {
            string text = $"{status.Name} {stopped.Label} was stopped before its first batch. "
                + "If it has a -before, that may be half done";
            yield return Notice(Alarm.Unfinished, status, text, RolloutRemedies.OfStoppedAttempt(status));
        }

        if (status.Unselected.Count > 0)
        {
            string text = $"{status.Name} was installed on {NameList.Of(status.Unselected)}, which it no longer "
                + "selects. Nothing updates or removes it there";
            yield return Notice(Alarm.Unselected, status, text, "") with { Nodes = status.Unselected };
        }

        if (status.Warning.Length > 0)
        {
            string text = $"new nodes refuse {status.Name}: {status.Warning}";
            yield return Notice(Alarm.Unavailable, status, text, "Repeat its command as a listed signer");
        }

        if (status.LacksFiles)
        {
            string text = $"new nodes cannot get {status.Name}: no live node has its files";
            yield return Notice(Alarm.Unavailable, status, text, "Repeat its command");
        }
    }

    /// <param name="nodes">They have the kept version, and have failed the check of a repeat.</param>
    public static Alarm OfFailedCheck(KeptStatus status, List<string> nodes)
    {
        string text = $"{status.Name} {status.Versions[0].Label} has not passed its last check on {NameList.Of(nodes)}";
        return Notice(Alarm.Check, status, text, RolloutRemedies.OfFailedCheck(status)) with { Nodes = nodes };
    }

    /// <summary>A notice knows only the tags. It must not advise a repeat if the alarm knows better.</summary>
    public static Alarm AgreeWith(List<Alarm> alarms, Alarm notice)
    {
        if (!notice.Remedy.StartsWith(RolloutRemedies.RepeatOrRun, StringComparison.Ordinal))
        {
            return notice;
        }

        Alarm? failure = alarms.Find(one => one is { Kind: Alarm.Rollout, Remedy: not "" } && one.Name == notice.Name);
        return failure is null ? notice : notice with { Remedy = failure.Remedy };
    }

    private static Alarm OfUnfinished(KeptStatus status, TurnReport turns)
    {
        string text = $"a rollout of {status.Name} has not finished, and ";
        if (!turns.HasStopped(status))
        {
            return Notice(Alarm.Unfinished, status, text + "may still run", "");
        }

        // The verdict still tells of a failed node that has died since.
        bool hasFailure = status.Verdict == RolloutVerdict.Failed
            || status.Nodes.Exists(static node => node.State == KeptNode.Failed);

        // A client that was killed has left no failure for an alarm. To finish its deploy could take the next node.
        if (!hasFailure && status is { IsDeploy: true, Record: not null } && !RolloutRemedies.IsRollingBack(status)
            && RolloutRemedies.DownWithoutKept(status) is [_, ..] down)
        {
            return Notice(Alarm.Unfinished, status, text + "has stopped", RolloutRemedies.OfLostNodes(status, down));
        }

        string remedy = !hasFailure && status is { IsDeploy: true, Record: not null, Trial: { } begun }
            ? RolloutRemedies.OfTrial(status, status.NameOf(begun))
            : RolloutRemedies.OfUnfinished(status);
        return Notice(Alarm.Unfinished, status, text + "has stopped", remedy);
    }

    private static Alarm Notice(string kind, KeptStatus status, string text, string remedy) =>
        new(kind, $"{status.Name}", text, "", []) { Remedy = remedy };
}
