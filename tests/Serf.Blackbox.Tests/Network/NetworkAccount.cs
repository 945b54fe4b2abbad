using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Endurance;

namespace Serf.Blackbox.Network;

/// <summary>Writes the report: the counts of both programs for each kind of fault, and the findings.</summary>
public sealed class NetworkAccount
{
    private const int LogLineCountMax = 14;

    private readonly IReadOnlyList<NetworkCluster> _clusters;
    private readonly IReadOnlyList<Outage> _outages;
    private readonly Dictionary<NetworkCluster, NetworkJudge> _judges;
    private readonly Dictionary<(NetworkCluster, Outage), Delays> _delays;
    private readonly List<string> _findings = [];
    private readonly List<string> _others = [];

    /// <param name="splits">The agents that did not list all members as alive in time after a fault.</param>
    public NetworkAccount(
        IReadOnlyList<NetworkCluster> clusters,
        IReadOnlyList<Outage> outages,
        IEnumerable<(NetworkCluster Cluster, NetworkAgent Agent, double At)> splits,
        NetworkMonitor monitor)
    {
        _clusters = clusters;
        _outages = outages;
        _judges = clusters.ToDictionary(cluster => cluster, cluster => new NetworkJudge(cluster, outages, monitor));
        _delays = clusters.SelectMany(cluster => outages.Select(outage => (cluster, outage)))
            .ToDictionary(key => key, key => _judges[key.cluster].DelaysDuring(key.outage));
        foreach (NetworkCluster cluster in clusters)
        {
            AddExits(cluster);
            AddFalseAlarms(cluster, monitor);
            AddEvents(cluster);
        }

        foreach ((NetworkCluster cluster, NetworkAgent agent, double at) in splits)
        {
            Add(cluster.IsOurs, "SPLIT", cluster, at, $"{agent.Name} still does not list all members as alive.", [agent]);
        }
    }

    public int FindingCount => _findings.Count;

    public IEnumerable<string> Text(int seed)
    {
        yield return $"{EnduranceClock.Text(EnduranceClock.Now)}, seed {seed}, {_outages.Count} faults, "
            + $"{_clusters.Where(cluster => cluster.IsOurs).Sum(cluster => cluster.Confirmed.Count())} confirmed events, "
            + $"{FindingCount} findings.\n";
        yield return "The columns of the clusters count how often an agent marked a member as failed: against the rules / in all.";
        yield return "Late events are those between healthy nodes, for Serf.Native / HashiCorp Serf.\n";
        yield return $"| Fault | Times | {string.Join(" | ", _clusters.Select(cluster => cluster.Name))} "
            + "| Late events | Longest recovery |";
        yield return $"|{string.Concat(Enumerable.Repeat(" --- |", _clusters.Count + 4))}";
        foreach (IGrouping<NetworkFault, Outage> kind in _outages.GroupBy(outage => outage.Fault).OrderBy(kind => kind.Key.Name))
        {
            IEnumerable<string> alarms = _clusters.Select(cluster => _judges[cluster])
                .Select(judge => $"{Count(judge.FalseAlarms, kind.Key)} / {Count(judge.Alarms, kind.Key)}");
            IEnumerable<string> late = _clusters.Where(cluster => cluster.Senders.Count > 0).Select(cluster =>
                $"{kind.Sum(one => _delays[(cluster, one)].Late)} of {kind.Sum(one => _delays[(cluster, one)].Count)}");
            yield return $"| {kind.Key.Name} | {kind.Count()} | {string.Join(" | ", alarms)} | {string.Join(" / ", late)} "
                + $"| {EnduranceClock.Text(kind.Max(one => one.Recovered - one.End))} |";
        }

        yield return $"\n## Findings\n\n{string.Concat(_findings)}## Not counted as findings\n\n{string.Concat(_others)}";
    }

    private int Count(Alarm[] alarms, NetworkFault fault) => alarms.Count(alarm => Latest(alarm.At).Fault == fault);

    private Outage Latest(double at) => _outages.LastOrDefault(outage => outage.Start <= at) ?? _outages[0];

    private void AddExits(NetworkCluster cluster)
    {
        foreach (NetworkAgent agent in cluster.Agents)
        {
            agent.Exits.ForEach(exit => Add(
                cluster.IsOurs, "EXIT", cluster, exit.At, $"{agent.Name} exited with code {exit.Code}.", [agent]));
        }
    }

    private void AddFalseAlarms(NetworkCluster cluster, NetworkMonitor monitor)
    {
        NetworkJudge twin = _judges[_clusters.Single(other => !other.IsOurs && other.IsWan == cluster.IsWan)];
        foreach (IGrouping<Outage, Alarm> alarms in _judges[cluster].FalseAlarms.GroupBy(alarm => Latest(alarm.At)))
        {
            Alarm first = alarms.First();
            bool isShared = alarms.All(alarm =>
                twin.FalseAlarms.Any(other => other.Member == alarm.Member && Latest(other.At) == alarms.Key));
            IEnumerable<string> pairs = alarms.GroupBy(alarm => alarm.Member).Select(member =>
                $"{NetworkTopology.Name(member.Key)} by "
                + string.Join(", ", member.Select(alarm => NetworkTopology.Name(alarm.Observer)).Distinct()));
            string text = $"Marked as failed: {string.Join("; ", pairs)}. "
                + (cluster.IsOurs && isShared ? "HashiCorp Serf did the same. " : string.Empty)
                + $"The machine paused for up to {EnduranceClock.Text(monitor.LongestPause(first.At - 10, first.At))}.";
            string member = NetworkTopology.Name(first.Member);
            Add(!isShared, "FALSE ALARM", cluster, first.At, text, cluster.Agents, line => line.Contains($" {member}"));
        }
    }

    private void AddEvents(NetworkCluster cluster)
    {
        foreach (Outage outage in _outages.Where(outage => cluster.IsOurs && _delays[(cluster, outage)].IsHeldUp))
        {
            Delays delays = _delays[(cluster, outage)];
            string text = $"{delays.Late} of {delays.Count} deliveries between healthy nodes took more than "
                + $"{EnduranceClock.Text(delays.Limit)}, up to {EnduranceClock.Text(delays.Longest)}.";
            Add(true, "DELAY", cluster, outage.End, text, cluster.Agents);
        }

        (NetworkAgent Agent, SentEvent Event)[] lost = [.. cluster.Undelivered.OrderBy(one => one.Event.At)];
        if (!cluster.IsOurs)
        {
            _others.AddRange(lost.Length == 0 ? [] : [$"{cluster.Name} has no event store, and missed {lost.Length} deliveries.\n\n"]);
            return;
        }

        foreach (IGrouping<Outage, (NetworkAgent Agent, SentEvent Event)> group in lost.GroupBy(one => Latest(one.Event.At)))
        {
            string text = $"{group.Count()} deliveries are missing: "
                + $"{string.Join(", ", group.Take(10).Select(one => $"{one.Event.Payload} at {one.Agent.Name}"))}.";
            Add(true, "LOST", cluster, group.Key.Recovered, text, group.Select(one => one.Agent).Distinct());
        }
    }

    /// <summary>Adds a section with the last two faults and the last log lines of the agents.</summary>
    private void Add(
        bool isFinding,
        string rule,
        NetworkCluster cluster,
        double at,
        string text,
        IEnumerable<NetworkAgent> agents,
        Func<string, bool>? fits = null)
    {
        IEnumerable<string> log =
            from agent in agents
            from line in agent.Log
            where line.At > at - 40 && line.At <= at + 0.1 && fits?.Invoke(line.Text) != false
            orderby line.At
            select $"    {EnduranceClock.Text(line.At)} {agent.Name}: {line.Text}\n";
        Outage outage = Latest(at);
        Outage? before = _outages.LastOrDefault(other => other.Start < outage.Start);
        (isFinding ? _findings : _others).Add($"### {rule} at {EnduranceClock.Text(at)}: {cluster.Name}\n\n{text}\n"
            + $"Fault: {outage}.{(before is null ? string.Empty : $" Before it: {before}.")}\n\n"
            + $"{string.Concat(log.TakeLast(LogLineCountMax))}\n");
    }
}
