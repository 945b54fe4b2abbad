using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Swim;

namespace Serf.Simulation.Once;

/// <summary>The machines that call <c>serf once</c> in a <see cref="SimWorld"/>. Times are in seconds.</summary>
internal sealed class OnceCluster
{
    private const int MachineCountMax = 80;

    /// <param name="drawsFaults">The seed decides what the network does while the world's chaos is on.</param>
    public OnceCluster(ulong seed, bool drawsFaults = false)
    {
        SimRandom random = new(~seed);
        double Swarm(double rare, double frequent) => drawsFaults ? random.Swarm(rare, frequent) : 0;
        World = new SimWorld(seed, new SimOptions
        {
            NodeCount = MachineCountMax,
            Swim = SwimOptions.Lan,
            Serf = new SerfOptions(),
            Chaos = TimeSpan.Zero,
            IgnoresOld = true,
            NotesLag = true,
            LatencyMin = TimeSpan.FromMilliseconds(0.2),
            LatencyMax = TimeSpan.FromMilliseconds(5),
            Loss = Swarm(0.05, 0.4),
            Duplication = Swarm(0.02, 0.2),
            DuplicateDelayMax = SimNetwork.DelayMax,
            Delay = Swarm(0.005, 0.1),
            Reordering = Swarm(0.02, 0.3),
            Corruption = Swarm(0.01, 0.1),
            StreamCut = Swarm(0.02, 0.3),
            StreamDelay = Swarm(0.02, 0.3),
            SendsFail = drawsFaults && random.Happens(0.5),
        });
        World.Chaos.Skip();
        World.Log = (host, level, text) =>
        {
            Log?.Invoke($"{host.Name} [{level}] {text}");

            // A flipped bit in the first byte turns a packet with a checksum into one without.
            bool isMalformed = World.Options.Corruption == 0 && text.Contains("decoding", StringComparison.Ordinal);
            host.Require(isMalformed || text.Contains("damaged", StringComparison.Ordinal) ? $"it logs: {text}" : null);
        };
    }

    public SimWorld World { get; }

    /// <summary>By slot.</summary>
    public List<OnceMachine> Machines { get; } = [];

    public Action<string>? Log { get; set; }

    /// <summary>The packets that all nodes have sent.</summary>
    public long PacketCount { get; set; }

    public OnceMachine Add(OnceMachineKind kind = OnceMachineKind.Voter)
    {
        Machines.Add(new OnceMachine(this, Machines.Count, kind));
        return Machines[^1];
    }

    public void After(double seconds, Action action) => World.Schedule(TimeSpan.FromSeconds(seconds), action);

    public void Run(double seconds) => World.RunUntil(World.Now + TimeSpan.FromSeconds(seconds));

    /// <summary>Cuts the machines off from all others, later ones included, until the network is healed.</summary>
    public void Isolate(params OnceMachine[] machines)
    {
        int[] side = Array.ConvertAll(machines, machine => machine.Slot);
        foreach (int other in Enumerable.Range(0, MachineCountMax).Except(side))
        {
            Array.ForEach(side, slot => Cut(slot, other));
        }
    }

    /// <summary>Cuts a link in both directions, until the network is healed.</summary>
    public void Cut(int slot, int other)
    {
        World.Network.Cut(slot, other, Instant.Never);
        World.Network.Cut(other, slot, Instant.Never);
    }
}
