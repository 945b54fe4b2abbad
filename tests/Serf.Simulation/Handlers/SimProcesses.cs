using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Simulation.Handlers;

/// <summary>The processes of handlers on one machine. They outlive their agent, but no failure of power.</summary>
internal sealed class SimProcesses(SimWorld world)
{
    private readonly SortedDictionary<int, SimProcess> _all = [];
    private int _last;

    public SimProcess Start(Instant end)
    {
        SimProcess process = new(++_last, (ulong)world.Now.Nanoseconds, end);
        _all.Add(process.Process, process);
        return process;
    }

    public void End(SimProcess process) => _all.Remove(process.Process);

    public bool IsThere(SimProcess process) => _all.ContainsKey(process.Process);

    public SimProcess? Find(int process, ulong start) =>
        _all.TryGetValue(process, out SimProcess? found) && found.StartedAt == start ? found : null;

    public void LosePower() => _all.Clear();
}

/// <param name="StartedAt">In the unit of this kernel.</param>
internal sealed record SimProcess(int Process, ulong StartedAt, Instant EndAt) : IOrphanedHandler;
