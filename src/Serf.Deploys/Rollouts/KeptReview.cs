using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Rollouts;

/// <summary>Tells the user what a kept rollout will change.</summary>
/// <param name="status">Null for a new name.</param>
internal sealed class KeptReview(IProgressReporter reporter, KeptStatus? status, List<RpcMember> members)
{
    /// <summary>Says which nodes a changed filter gains and loses.</summary>
    /// <exception cref="RolloutRefusedException">It would lose all, as for a second application.</exception>
    public void CheckFilters(EventTarget target)
    {
        if (status?.Record is not { } kept)
        {
            return;
        }

        EventTarget before = EventTarget.Of([], kept.Target?.Filters ?? []);
        EventTarget after = EventTarget.Of([], target.Filters);
        if (before.Filters.Count == after.Filters.Count && before.Filters.All(after.Filters.Contains))
        {
            return;
        }

        List<string> had = SelectedBy(before);
        List<string> has = SelectedBy(after);
        List<string> lost = had.FindAll(node => !has.Contains(node));
        string change = $"'{status.Name}' is kept for {Describe(before)}";
        if (lost.Count > 0 && lost.Count == had.Count && target.Details is not { IsRollback: true })
        {
            throw new RolloutRefusedException(
                $"{change}, and {Describe(after)} selects none of those nodes. Use another name for other "
                + "nodes. Nothing was sent");
        }

        List<string> gained = has.FindAll(node => !had.Contains(node));
        change += $", and will be for {Describe(after)}: it gains {NamesOf(gained)} and loses {NamesOf(lost)}";
        reporter.Progress(change);
        if (lost.Count > 0 && gained.Count == 0 && target is { IsDeploy: true, Details.IsRollback: false })
        {
            reporter.Hint("the narrower filter stays for new nodes and later deploys. To try a version, use -node");
        }
    }

    public List<VersionChange> ChangesOf(UserEvent version, List<RpcMember> selected)
    {
        RememberedVersion? known = status?.History.Find(one => one.Content == ContentHash.OfVersion(version));
        List<KeptNode> having = known is null || version.Details is { IsForced: true } ? [] : status!.NodesOf(known);
        ByteString tag = ByteString.FromText(KeptEntry.TagPrefix + version.Name);
        return selected.ConvertAll(member => new VersionChange(
            member.Name.ToString(), member.Tags[tag.Span].ToString(), KeptEntry.LabelOf(version),
            Runs: !having.Exists(node => node.Name == member.Name.ToString())));
    }

    public void MentionReplaced(UserEvent version)
    {
        if (ReplacedBy(version) is { } kept)
        {
            reporter.Detail($"Deploying {version.Name} {KeptEntry.LabelOf(version)} in place of {kept.Label}");
        }
    }

    /// <summary>A CI job that is repeated, or late, may bring back an old version.</summary>
    public void WarnOfEarlierVersion(UserEvent version)
    {
        string label = KeptEntry.LabelOf(version);
        if (ReplacedBy(version) is { } kept && label != kept.Label
            && status!.Versions.Exists(one => one.Label == label))
        {
            reporter.Progress($"Warning: {label} is an earlier version: it was kept before {kept.Label}");
        }
    }

    /// <summary>The cluster remembers only the last deploy that is not kept, even if that changes no node.</summary>
    public void WarnOfEndedTrial(UserEvent version)
    {
        if (status?.Trial is not { } trial || status.StateOf(trial) != RememberedVersion.Trial)
        {
            return;
        }

        if (version.Details is { IsRollback: false } && trial.Content != ContentHash.OfVersion(version))
        {
            string nodes = NameList.Of(status.NodesOf(trial).ConvertAll(static node => node.Name));
            reporter.Progress(
                $"Warning: this ends the trial of {trial.Label} on {nodes}. To deploy {trial.Label} later, repeat its "
                + "whole command");
        }
    }

    /// <summary>A rollback after a rebuild leads to the first build, which may not be what the user expects.</summary>
    public void MentionRebuild(UserEvent version)
    {
        string label = KeptEntry.LabelOf(version);
        if (status?.Versions is not [{ } kept, ..] || version.Details is { IsRollback: true })
        {
            return;
        }

        if (kept.Label != label || kept.Content == ContentHash.OfVersion(version))
        {
            return;
        }

        string other = status.Versions.Find(one => one.Label != label) is { } earlier
            ? $". The last other version is {earlier.Label}"
            : "";
        reporter.Hint(
            $"{label} is kept with other files or another command, so this build is a version of its own, and a "
            + $"rollback leads to the earlier build{other}");
    }

    public void MentionDroppedCheck(UserEvent version)
    {
        if (status?.Record?.Details?.Health is { Check.Length: > 0 } earlier
            && version.Details is { IsRollback: false, Health: null or { Check: "" } })
        {
            reporter.Hint($"this deploy has no -check. The kept version has: {earlier.Check}");
        }
    }

    /// <summary>A deploy ends the report of the nodes that a rollback has left out.</summary>
    public void MentionStranded(UserEvent version, List<RpcMember> selected)
    {
        if (status is null || version.Details is { IsRollback: true })
        {
            return;
        }

        List<string> left = status.Stranded.FindAll(node => !selected.Exists(one => one.Name.ToString() == node));
        if (left.Count > 0)
        {
            reporter.Progress(
                $"Warning: what the rollback has left on {NameList.Of(left)} stays, and is no longer reported");
        }
    }

    /// <summary>A load balancer that selects by the tag would have no node.</summary>
    public void WarnOfOutage(UserEvent version, List<RpcMember> selected)
    {
        if (status?.Record is not { } kept || version.Details is not { } details)
        {
            return;
        }

        List<string> alive = selected.FindAll(MemberSelection.IsAlive).ConvertAll(MemberSelection.NameOf);
        List<KeptNode> serving = status.Nodes.FindAll(
            static node => node is { Version.Length: > 0, State: not (KeptNode.Down or KeptNode.Stranded) });
        bool isAllAtOnce = serving.Count > 1 && serving.TrueForAll(node => alive.Contains(node.Name))
            && NodeCount.Parse(details.Batch)?.Of(alive.Count) >= serving.Count;
        bool mayLoseTag = details is { IsForced: true } or { Health: not null }
            || ContentHash.OfVersion(kept) != ContentHash.OfVersion(version);
        if (isAllAtOnce && mayLoseTag)
        {
            reporter.Progress(
                $"Warning: all {serving.Count} nodes may lose the tag {KeptEntry.TagPrefix}{status.Name} at once. To "
                + "keep some in service, use a smaller -batch");
        }
    }

    private static string NamesOf(List<string> nodes) => nodes.Count == 0 ? "no node" : NameList.Of(nodes);

    private static string Describe(EventTarget filters) => filters.IsEverybody ? "all nodes" : filters.ToString();

    /// <returns>The kept version, if this is a deploy of another; otherwise null.</returns>
    private RememberedVersion? ReplacedBy(UserEvent version)
    {
        if (status?.Versions is not [{ } kept, ..] || version is not { IsDeploy: true, Details.IsRollback: false })
        {
            return null;
        }

        return kept.Content == ContentHash.OfVersion(version) ? null : kept;
    }

    private List<string> SelectedBy(EventTarget filters) => members
        .FindAll(member => MemberSelection.IsAlive(member) || member.IsExpected)
        .FindAll(member => !(status!.IsDeploy && CommandsTag.RunsNone(member.Tags)))
        .FindAll(member => filters.IsEverybody || filters.Selects(member.Name, member.Tags))
        .ConvertAll(MemberSelection.NameOf);
}
