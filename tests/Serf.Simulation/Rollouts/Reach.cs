using System;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>Whether two machines could ask each other, by the faults that the simulator has caused.</summary>
internal static class Reach
{
    // After a fault, members need this long to take each other for alive again.
    private static readonly TimeSpan _recoveryTime = TimeSpan.FromSeconds(5);

    public static bool WasBroken(Machine one, Machine other, Instant since)
    {
        since += -_recoveryTime;
        SimWorld world = one.Cluster.World;
        return WasSilent(one, since) || WasSilent(other, since)
            || world.Network.OpenSince(one.Slot, other.Slot) > since || world.Network.OpenSince(other.Slot, one.Slot) > since;
    }

    private static bool WasSilent(Machine machine, Instant since) =>
        machine.Agent is not { IsAvailable: true } agent || agent.StartedAt > since || agent.WasFrozenSince(since);
}
