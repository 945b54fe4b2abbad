using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Deploys.Kept;
using Serf.Primitives.Text;

namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>Says who runs what after a rollout. Results count before tags, which gossip may bring late.</summary>
internal static class FleetText
{
    // The states that only the client knows, beside those of KeptNode.
    private const string Open = "open";
    private const string Stopped = "stopped";
    private const string Unchecked = "unchecked";

    /// <param name="hasFailed">Includes the nodes on which this rollout has failed.</param>
    /// <returns>A sentence; empty if there is nothing to say.</returns>
    public static string Of(RolloutFacts facts, bool hasFailed)
    {
        Dictionary<string, KeptNode> listed = (facts.Status?.Nodes ?? []).ToDictionary(static node => node.Name);
        List<KeptNode> nodes =
        [
            .. listed.Keys.Union(facts.Succeeded).Union(facts.Failures.Select(static one => one.Node))
                .Order(StringComparer.Ordinal)
                .Select(name => NodeOf(facts, listed.GetValueOrDefault(name) ?? new(name, KeptNode.Pending, ""))),
        ];
        string start = facts.After is null ? "Last known: " : "";
        if (nodes is [{ State: KeptNode.Current or KeptNode.Differs } first, _, ..]
            && nodes.TrueForAll(node => node.State == first.State && node.Version == first.Version))
        {
            string all = facts.After is null ? "all" : "All";
            return $"{start}{all} {nodes.Count} servers run {first.Version}.";
        }

        nodes.RemoveAll(node => !hasFailed && node.State == KeptNode.Failed && facts.FailureOn(node.Name) is not null);
        bool isKept = facts.Status?.Versions is [{ } kept, ..] && kept.Content == facts.Content;
        IEnumerable<string> parts = nodes
            .GroupBy(static node => (node.State, node.Version), static node => node.Name)
            .Select(same => Describe([.. same], same.Key.State, same.Key.Version, isKept));
        return nodes.Count == 0 ? "" : $"{start}{string.Join("; ", parts)}.";
    }

    private static KeptNode NodeOf(RolloutFacts facts, KeptNode listed)
    {
        // These are later news than this client's results.
        if (facts.After is not null && (facts.IsSuperseded || listed.State == KeptNode.Down))
        {
            return listed;
        }

        if (facts.FailureOn(listed.Name) is { IsUntouched: false } failure)
        {
            return failure switch
            {
                { IsOpen: true } => new(listed.Name, Open, facts.Label),
                { IsStopped: true } => new(listed.Name, Stopped, facts.Label),
                _ => new(listed.Name, KeptNode.Failed, ""),
            };
        }

        if (facts.Succeeded.Contains(listed.Name))
        {
            bool isShown = listed.Version == facts.Label
                || listed.Version.StartsWith(facts.Label + "#", StringComparison.Ordinal);
            return isShown && facts.After is not null ? listed : new(listed.Name, KeptNode.Differs, facts.Label);
        }

        // What has stopped the application on one server may have stopped it on all.
        bool isInDoubt = facts is { IsRepeat: true, Failures: [_, ..] } && listed.State == KeptNode.Current;
        return isInDoubt ? listed with { State = Unchecked } : listed;
    }

    /// <param name="isKept">The version of this rollout is the kept one.</param>
    private static string Describe(List<string> nodes, string state, string version, bool isKept)
    {
        (string runs, string has, string be) = nodes.Count == 1 ? ("runs", "has", "is") : ("run", "have", "are");
        return $"{NameList.Of(nodes)} " + state switch
        {
            Open => $"may have begun {version}",
            Stopped => $"{has} stopped installing {version}",
            Unchecked => $"{has} {version}, unchecked",
            KeptNode.Down => $"{be} down",
            KeptNode.Current when !isKept => $"still {runs} {version}",
            KeptNode.Failed => "may be broken",
            KeptNode.Stranded => $"{be} left out",
            _ when version is "" or ShortLabel.Unknown => $"{has} no known version",
            _ => $"{runs} {version}",
        };
    }
}
