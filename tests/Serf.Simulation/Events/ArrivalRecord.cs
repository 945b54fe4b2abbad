using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store.Format;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Events;

/// <summary>
/// When each later machine has joined the cluster of the founders, and how far any event clock had come by then. A
/// machine has joined once its disk names a lineage of the founders, because until then a restart makes it new again.
/// </summary>
internal sealed class ArrivalRecord(SimCluster cluster) : AgentObserver
{
    private const double IntervalSeconds = 0.1;

    private readonly Dictionary<Machine, ulong> _clocks = [];
    private HashSet<ulong>? _lineages;
    private ulong _clockMax;

    public bool HasJoined(Machine machine) => machine.IsFounder || _clocks.ContainsKey(machine);

    /// <summary>The machine has no reason to reject an event of this or a later Lamport time.</summary>
    public ulong CutoffMaxOf(Machine machine) =>
        machine.IsFounder ? 0 : _clocks.GetValueOrDefault(machine, ulong.MaxValue);

    public override void OnAgentStarted(SimAgent agent)
    {
        if (agent.Machine is { IsFounder: false, LifeCount: 1 })
        {
            _lineages ??=
                [.. cluster.Machines.Where(static one => one.IsFounder).SelectMany(one => LineagesOf(one, agent))];
            cluster.World.Report.Excuses.Count(EventExcuses.NewMachines);
            Watch(agent);
        }
    }

    public override void OnAgentEnding(SimAgent agent, bool isPowerLost) => NoteClocks();

    private static IEnumerable<ulong> LineagesOf(Machine machine, SimAgent reader) =>
        StoreHeader.Read(machine.Store!, reader.Host)?.Lineages.Select(static lineage => lineage.Id) ?? [];

    private void NoteClocks()
    {
        foreach (SimAgent agent in cluster.Agents)
        {
            _clockMax = Math.Max(_clockMax, agent.Host.Serf.ClockTimes.Event);
        }
    }

    private void Watch(SimAgent first)
    {
        if (_lineages!.Overlaps(LineagesOf(first.Machine, first)))
        {
            NoteClocks();
            _clocks[first.Machine] = _clockMax;
        }
        else if (!first.Machine.IsRetired)
        {
            cluster.After(IntervalSeconds, () => Watch(first));
        }
    }
}
