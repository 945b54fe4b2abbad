using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>Whose clocks were wrong and when, by the simulator's own knowledge.</summary>
internal sealed class ClockRecord(SimCluster cluster)
{
    private readonly Dictionary<Machine, Instant> _wrongAt = [];
    private readonly Dictionary<Machine, Instant> _unopposedAt = [];

    /// <summary>Most of the running nodes that tell their time have a right clock, whoever is down.</summary>
    public bool HasRightMajority
    {
        get
        {
            List<SimAgent> agents = [.. cluster.Agents.Where(static agent => TellsTime(agent.Machine))];
            return 2 * agents.Count(static agent => agent.Machine.ClockError == 0) > agents.Count;
        }
    }

    public bool WasWrongSince(Machine machine, Instant since) =>
        _wrongAt.TryGetValue(machine, out Instant at) && at >= since;

    public bool WasAnyWrongSince(Instant since) => _wrongAt.Values.Any(at => at >= since);

    /// <summary>Its clock was wrong while right ones were not most of those that it had alive, as after a cut.</summary>
    public bool WasUnopposedSince(Machine machine, Instant since) =>
        _unopposedAt.TryGetValue(machine, out Instant at) && at >= since;

    public bool WasAnyUnopposedSince(Instant since) => _unopposedAt.Values.Any(at => at >= since);

    public void Look()
    {
        List<Machine> wrong = cluster.Machines.FindAll(static machine => machine.ClockError != 0);
        wrong.ForEach(machine => _wrongAt[machine] = cluster.World.Now);
        foreach (SimAgent agent in wrong.Select(static machine => machine.Agent).OfType<SimAgent>())
        {
            // A clock that was corrected is known as wrong until its next ack.
            List<Machine> seen = cluster.Machines.FindAll(other => TellsTime(other) && IsAliveFor(agent, other));
            if (2 * seen.Count(_wrongAt.ContainsKey) >= seen.Count)
            {
                _unopposedAt[agent.Machine] = cluster.World.Now;
            }
        }
    }

    private static bool TellsTime(Machine machine) => machine.AnnouncedRelease.IsSupported;

    private static bool IsAliveFor(SimAgent agent, Machine other) =>
        other == agent.Machine || agent.Host.StatusOf(ByteString.FromText(other.Name)) == MemberStatus.Alive;
}
