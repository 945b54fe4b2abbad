using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Deploys.Alarms;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Kept;

/// <summary>
/// In a calm cluster, a kept name has an alarm, and metrics that say so, exactly if it has not converged. That is judged
/// by the processes that have run on the machines.
/// </summary>
internal sealed class AlarmChecker(SimCluster cluster, List<KeptWorkload> names)
{
    // The manual gives a returned node and the next batch a minute.
    private const double DelaySecondsMax = 70;

    private readonly SortedDictionary<string, NodeSummary> _summaries = new(StringComparer.Ordinal);

    /// <summary>No client may run.</summary>
    /// <param name="outlastsDelay">First waits for so long that a false alarm could not be held back any more.</param>
    public void Examine(bool outlastsDelay = false)
    {
        cluster.Run(outlastsDelay ? DelaySecondsMax : 0);
        cluster.RunUntil(FindFault, seconds: DelaySecondsMax, step: 5);
        names.ForEach(name => cluster.See(name.Difference() is null ? "alarms: converged" : "alarms: not converged"));
    }

    /// <returns>The alarms that <c>serf top</c> shows through this agent.</returns>
    public List<Alarm> Survey(SimAgent agent)
    {
        _ = TakeSummaries();
        return AlarmsOn(agent);
    }

    private static List<TurnClaim> ClaimsOf(SimAgent agent) =>
        agent.Host.Serf.Deploys.AnswerTurns(agent.Now).Claims.ConvertAll(claim => claim with { Node = $"{agent.Host.Name}" });

    // All machines with the real record are gone, so this node cannot tell a forged one from that of a missing signer.
    private static bool KnowsOnlyRefusedRecord(SimAgent agent, string name) =>
        agent.KeptTags["kept-refused"u8].ToString().Split(',').Contains(name)
        && agent.Host.Serf.Deploys.Kept.Table.Find(ByteString.FromText(name)) is null;

    /// <returns>Whether all agents have answered.</returns>
    private bool TakeSummaries()
    {
        List<SimAgent> agents = [.. cluster.Agents];
        _summaries.Clear();
        agents.ForEach(agent => agent.Enter(node => node.Summaries.Summarize(
            agent,
            summary => _summaries[$"{node.Name}"] = NodeSummary.In([summary!.ToResult()])!)));
        cluster.Run(0.5);
        return _summaries.Count == agents.Count && agents.SequenceEqual(cluster.Agents);
    }

    private string? FindFault()
    {
        if (!TakeSummaries())
        {
            return "an agent gives no summary";
        }

        return names.Select(name => FindFault($"{name.Subject}", name.Difference())).OfType<string>().FirstOrDefault();
    }

    private string? FindFault(string name, string? difference)
    {
        string truth = difference ?? $"{name} has converged";
        foreach (SimAgent agent in cluster.Agents)
        {
            Alarm? alarm = AlarmsOn(agent).Find(one => one.Name == name);
            bool isDue = difference is not null || KnowsOnlyRefusedRecord(agent, name);
            if (alarm is null == isDue || alarm is { Remedy: "" })
            {
                return $"{truth}, and {agent} shows: {alarm?.Line ?? "no alarm"}";
            }
        }

        List<OwnRollouts> metrics = [.. cluster.Agents.Select(MetricsOf)];
        bool isShown = metrics.Exists(one => one.Failed.Contains(name))
            || (metrics.Exists(one => one.Lacking.Contains(name)) && !metrics.Exists(one => one.Running.Contains(name)));
        bool mustShow = difference is not null || cluster.Agents.Any(agent => KnowsOnlyRefusedRecord(agent, name));
        return isShown != mustShow ? $"{truth}, and the metrics say otherwise" : null;
    }

    private OwnRollouts MetricsOf(SimAgent agent)
    {
        List<MemberInfo> members = agent.Members();
        OwnRolloutRules rules = new(
            members.First(member => member.Name == agent.Host.Name), members, _summaries[$"{agent.Host.Name}"],
            KeptSubject.StatusesOn(agent), ClaimsOf(agent), agent.Host.Serf.Deploys.MayHandle, agent.WallTime);
        return rules.Apply(agent.Host.Serf.Deploys.Rollouts.Progress);
    }

    // Simulated agents do not gossip the tags of kept names, so their own survey would see none.
    private List<Alarm> AlarmsOn(SimAgent agent) =>
        new AlarmRules(agent.Members(), _summaries, KeptSubject.StatusesOn(agent), agent.Host.Serf.Deploys.MayHandle, agent.WallTime)
        {
            Turns = new([.. cluster.Agents.SelectMany(ClaimsOf)], []),
        }.Report([]).Alarms;
}
