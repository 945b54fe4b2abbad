using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Endurance;

namespace Serf.Blackbox.Network;

/// <summary>One agent has marked a member as failed.</summary>
public sealed record Alarm(double At, int Observer, int Member);

/// <summary>The times that events took between healthy nodes during one fault.</summary>
/// <param name="Late">How many took longer than the limit.</param>
public sealed record Delays(int Count, int Late, double Limit, double Longest)
{
    /// <summary>A few events are late on any network, because UDP loses packets.</summary>
    public bool IsHeldUp => Late > Math.Max(Count / 20, NetworkTopology.Count * 2);
}

/// <summary>
/// The rules for what a cluster may do under a fault. They follow from the timers of the protocol, and are the same for
/// both programs.
/// </summary>
public sealed class NetworkJudge
{
    private const string Failed = "EventMemberFailed: n";

    // The longest suspicion, which applies while no other member confirms it, is this many times the shortest.
    private const int UnconfirmedFactor = 6;

    private readonly NetworkCluster _cluster;
    private readonly IReadOnlyList<Outage> _outages;
    private readonly NetworkMonitor _monitor;
    private readonly (int Node, SentEvent Event)[] _confirmed;

    public NetworkJudge(NetworkCluster cluster, IReadOnlyList<Outage> outages, NetworkMonitor monitor)
    {
        _cluster = cluster;
        _outages = outages;
        _monitor = monitor;
        _confirmed = [.. cluster.Confirmed];
        Alarms =
        [
            .. from agent in cluster.Agents
               from line in agent.Log
               let index = line.Text.IndexOf(Failed, StringComparison.Ordinal)
               where index >= 0
               orderby line.At
               select new Alarm(line.At, agent.Node, line.Text[index + Failed.Length] - '1'),
        ];
        FalseAlarms = [.. Alarms.Where(alarm => !HasExited(alarm) && !outages.Any(outage => Allows(outage, alarm)))];
    }

    public Alarm[] Alarms { get; }

    /// <summary>The alarms that no fault allows.</summary>
    public Alarm[] FalseAlarms { get; }

    /// <summary>The shortest suspicion in a cluster of this size.</summary>
    private double Suspicion => _cluster.IsWan ? 30 : 4;

    /// <summary>After a cut that is no longer than this, a suspect has ample time to refute.</summary>
    private double ShortCut => _cluster.IsWan ? 10 : 1.5;

    public Delays DelaysDuring(Outage outage)
    {
        // A busy machine delays an event at several steps.
        double limit = 1 + (4 * _monitor.LongestPause(outage.Start, outage.End + 1));
        double[] delays =
        [
            .. from sender in _confirmed.Where(sent => sent.Node != outage.Host && sent.Event.Start < outage.End)
                   .GroupBy(sent => sent.Node, sent => sent.Event)
               from agent in _cluster.Agents
               where agent.Node != outage.Host && agent.Node != sender.Key && agent.Exits.Count == 0

               // Events stay in order, so a node that still catches up after an earlier fault is not healthy yet.
               where !_cluster.IsOurs
                   || sender.All(sent => sent.Start >= outage.Start || Arrival(agent, sent) < outage.Start + limit)
               from sent in sender
               where sent.Start >= outage.Start && agent.Arrivals.ContainsKey(sent.Payload)
               select Arrival(agent, sent) - sent.Start,
        ];
        return new Delays(delays.Length, delays.Count(delay => delay > limit), limit, delays.DefaultIfEmpty().Max());
    }

    private static double Arrival(NetworkAgent agent, SentEvent sent) =>
        agent.Arrivals.GetValueOrDefault(sent.Payload, double.PositiveInfinity);

    private bool HasExited(Alarm alarm) =>
        _cluster.Agents[alarm.Member].Exits.Any(exit => alarm.At > exit.At - 1 && alarm.At < Expiry(exit.Restart));

    /// <summary>When all suspicions that began before this time have ended, and the news has spread.</summary>
    private double Expiry(double at) => at + ((UnconfirmedFactor + 2) * Suspicion);

    private bool Allows(Outage outage, Alarm alarm)
    {
        if (outage.Fault.Reach == Reach.Reachable || alarm.At < outage.Start || alarm.At > Expiry(outage.End))
        {
            return false;
        }

        double age = alarm.At - outage.Start;
        bool isLong = outage.End - outage.Start > ShortCut;
        if (alarm.Member == outage.Host)
        {
            return (outage.Fault.Reach == Reach.Refusing && !_cluster.IsWan) || (isLong && age >= Suspicion);
        }

        // Nobody confirms the suspicions of the host that is cut off, unless a later fault cuts off the suspect too.
        // Once one expires, the others may believe it.
        bool isConfirmed = _outages.Any(later => later.Host == alarm.Member && later.Fault.Reach != Reach.Reachable
            && later.Start > outage.Start && later.Start < alarm.At);
        double earliest = outage.Start + ((isConfirmed ? 1 : UnconfirmedFactor - 1) * Suspicion);
        string verdict = $"Marking {NetworkTopology.Name(alarm.Member)} as failed";
        return isLong && _cluster.Agents[outage.Host].Log.Any(line =>
            line.At >= earliest && line.At <= alarm.At + 1 && line.Text.Contains(verdict, StringComparison.Ordinal));
    }
}
