using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Rollouts;
using Serf.Cli.Run;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Kept;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rollouts;

namespace Serf.Cli.Kept;

/// <summary>Tells the user what a kept rollout has left behind, and the commands that mend it.</summary>
/// <param name="status">Null for a new name.</param>
internal sealed class KeptAftermath(KeptStatus? status, NextCommands next)
{
    // The state of a node that had its batch, and has no result.
    private const string Open = "open";

    // The state of a node whose run the user has ended.
    private const string Stopped = "stopped";

    private List<KeptNode> Nodes => status?.Nodes ?? [];

    /// <returns>A line for each cause, with its nodes.</returns>
    public static List<string> CausesOf(RolloutPlanner rollout, List<string> nodes) =>
    [
        .. nodes.GroupBy(node => HeldNode.FailureOf(rollout.Outcome.Reports[node]))
            .Select(static same => $"Cause on {NameList.Of(same.ToList())}: {same.Key}"),
    ];

    /// <returns>What remains after a rollback that is kept without its sick nodes.</returns>
    public static List<string> OfSick(UserEvent version, RolloutPlanner rollout, NextCommands next) =>
    [
        $"Error: {version.Name} is rolled back, except on {NameList.Of(rollout.Sick)}",
        .. CausesOf(rollout, rollout.Sick),
        "Mend that, and they try again by themselves. To try at once: "
            + next.Rollback($"{ShellWord.Of(version.Name.ToString())} {ShellWord.Of(KeptEntry.LabelOf(version))}"),
    ];

    /// <summary>For a status from after the failure.</summary>
    /// <returns>Who runs what.</returns>
    public string FailureOf(UserEvent version, List<string> failed)
    {
        string text = $"{version.Name} {KeptEntry.LabelOf(version)} has failed";
        text += failed.Count > 0 ? $" on {NameList.Of(failed)}." : ".";
        List<KeptNode> others = Nodes.FindAll(node => !failed.Contains(node.Name));
        return others.Count > 0 ? $"{text} {Describe(others)}." : text;
    }

    /// <summary>For a status from before the rollout, when the agent can no longer be asked.</summary>
    /// <returns>Who runs what, by the results that have arrived.</returns>
    public string LastKnownOf(KeptPlanner kept, Rollout rollout)
    {
        string label = KeptEntry.LabelOf(kept.Version);
        List<KeptNode> reached =
        [
            .. rollout.Succeeded.ConvertAll(node => new KeptNode(node, KeptNode.Differs, label)),
            .. rollout.Failed.ConvertAll(node => FailedNode(node, label, rollout.Planner)),
            .. rollout.Open.ConvertAll(node => new KeptNode(node, Open, label)),
        ];
        List<KeptNode> others = Nodes.FindAll(node => !reached.Exists(one => one.Name == node.Name));
        string state = kept.MayHaveKept ? "may be kept; 'serf kept' tells whether it is" : "has stopped";
        return $"{kept.Name} {label} {state}. Last known: {Describe([.. reached, .. others])}.";
    }

    /// <returns>Where a trial stands, and both ways on.</returns>
    public string OfTrial(UserEvent version, List<string> nodes)
    {
        RememberedVersion tried =
            status!.Versions.Find(one => one.Content == ContentHash.OfVersion(version)) ?? new(version, "");
        nodes = [.. nodes.Union(status.NodesOf(tried).ConvertAll(static node => node.Name))];
        string kept = status.Versions is [{ } first, ..] ? $"; {first.Label} stays kept" : "";
        return $"{status.Name} {tried.Label} is on trial on {NameList.Of(nodes)}{kept}. "
            + $"Finish: {next.Deploy(ArgumentsOf(tried))}    Undo: {next.Rollback(ShellWord.Of($"{status.Name}"))}";
    }

    /// <returns>What to do after a rollout of this version has failed.</returns>
    public List<string> AdviceOn(UserEvent version)
    {
        if (status?.Serial > version.Keep!.Serial)
        {
            return ["Somebody has begun a later rollout; see 'serf kept'"];
        }

        if (status?.Versions is not [{ } kept, ..])
        {
            return [];
        }

        ulong content = ContentHash.OfVersion(version);
        if (version.Details is { IsRollback: true } && status.Versions.Find(one => one.Content == content) is { } meant)
        {
            return ["To finish the rollback: " + next.SameRollback(ArgumentsOf(meant))];
        }

        return ["To go back: " + next.Rollback(ArgumentsOf(kept))];
    }

    /// <returns>The nodes that a rollback has left out, and what to do; null if there are none.</returns>
    public string? Stranded()
    {
        if (status is not { Stranded: [_, ..] nodes, Versions: [{ } kept, ..], Undone: { } undone })
        {
            return null;
        }

        List<string> flags = [];
        foreach ((ByteString tag, ByteString filter) in undone.Target!.Filters)
        {
            flags.Add(TargetFlags.FlagOf(tag.ToString(), filter.ToString()));
        }

        // Without any flag, the kept filter would stay.
        if (flags.Count == 0 && kept.Record.Target?.Filters is [{ } first, ..])
        {
            flags.Add(TargetFlags.FlagOf(first.Key.ToString(), "^.*$"));
        }

        return VisibleText.Of(
            $"the rollback of {status.Name} has left out {NameList.Of(nodes)}, for which {kept.Label} was not deployed"
            + $"\nTo install {kept.Label} there too: {next.Deploy($"{string.Join(' ', flags)} {ArgumentsOf(kept)}")}"
            + $"\nTo leave what is installed there: {next.Deploy(ArgumentsOf(kept))}",
            hasLines: true);
    }

    private static KeptNode FailedNode(string node, string label, RolloutPlanner rollout) =>
        FailureText.KindOf(HeldNode.FailureOf(rollout.Outcome.Reports[node])).IsStop
            ? new(node, Stopped, label)
            : new(node, KeptNode.Failed, "");

    private static string Describe(List<KeptNode> nodes) => string.Join(
        "; ",
        nodes.GroupBy(static node => (node.State, node.Version), static node => node.Name)
            .Select(static same => Describe([.. same], same.Key.State, same.Key.Version)));

    private static string Describe(List<string> nodes, string state, string version)
    {
        (string runs, string has, string be) = nodes.Count == 1 ? ("runs", "has", "is") : ("run", "have", "are");
        return $"{NameList.Of(nodes)} " + state switch
        {
            Open => $"may have begun {version}",
            Stopped => $"{has} stopped installing {version}",
            KeptNode.Down => $"{be} down",
            KeptNode.Current => $"still {runs} {version}",
            KeptNode.Failed => $"{has} failed",
            KeptNode.Stranded => $"{be} left out",
            _ => version.Length > 0 ? $"{runs} {version}" : $"{has} no version",
        };
    }

    private string ArgumentsOf(RememberedVersion version) =>
        $"{ShellWord.Of(status!.Name.ToString())} {ShellWord.Of(status.NameOf(version))}";
}
