using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Network;
using Serf.Simulation.Nodes;
using Serf.Swim;

namespace Serf.Simulation.Once;

internal enum OnceMachineKind
{
    Voter,
    WithoutStore,
}

/// <summary>What the scenarios of <c>serf once</c> do with machines. These have no snapshots.</summary>
internal static class OnceMachines
{
    private const int MachineCountMax = 80;

    /// <param name="drawsFaults">The seed decides what the network does while the world's chaos is on.</param>
    /// <param name="logs">The log of all nodes is printed.</param>
    public static SimCluster NewCluster(ulong seed, bool drawsFaults = false, bool logs = false)
    {
        SimRandom random = new(~seed);
        double Swarm(double rare, double frequent) => drawsFaults ? random.Swarm(rare, frequent) : 0;
        SimWorld world = new(seed, new SimOptions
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
        world.Chaos.Skip();
        world.Log = (host, level, text) =>
        {
            if (logs)
            {
                world.Print(host, level, text);
            }

            // A flipped bit in the first byte turns a packet with a checksum into one without.
            bool isMalformed = world.Options.Corruption == 0 && text.Contains("decoding", StringComparison.Ordinal);
            host.Require(isMalformed || text.Contains("damaged", StringComparison.Ordinal) ? $"it logs: {text}" : null);
        };
        return new SimCluster(world);
    }

    public static OnceParameters OrderOf(string key, int of = 0) =>
        new(ByteString.FromText(key), of, TimeSpan.FromHours(1), TimeSpan.FromSeconds(15))
        {
            ReportsRun = true,
            NameSize = Math.Max(key.IndexOf('@', StringComparison.Ordinal), 0),
        };

    extension(SimCluster cluster)
    {
        public Machine Add(OnceMachineKind kind)
        {
            Machine machine = cluster.Add();
            machine.Kind = kind;
            return machine;
        }

        /// <summary>Cuts the machines off from all others, later ones included, until the network is healed.</summary>
        public void Isolate(params Machine[] machines) =>
            cluster.Isolate(Array.ConvertAll(machines, static machine => machine.Slot), double.PositiveInfinity);

        /// <summary>Cuts a link in both directions, until the network is healed.</summary>
        public void Cut(int slot, int other)
        {
            cluster.Cut(slot, other, double.PositiveInfinity);
            cluster.Cut(other, slot, double.PositiveInfinity);
        }
    }

    extension(Machine machine)
    {
        /// <summary>Takes effect at the next start.</summary>
        public OnceMachineKind Kind
        {
            get => machine.Store is null ? OnceMachineKind.WithoutStore : OnceMachineKind.Voter;
            set => machine.Store =
                value == OnceMachineKind.Voter ? machine.Store ?? new StoreDisk(machine.Cluster.Random) : null;
        }

        public VoterSet? Set => machine.Agent?.Votes?.Set;

        public void Start() => machine.Start(expectsPeers: machine.Cluster.Machines.Count > 1);

        /// <summary>The power fails.</summary>
        public void Kill() => machine.Agent?.Kill(isPowerLost: true);

        /// <summary>As <c>serf leave</c> does.</summary>
        public void Retire() => machine.Leave(retires: true);

        /// <summary>As a signal does.</summary>
        public void Leave(bool retires = false)
        {
            SimHost? host = machine.Agent?.Host;
            host?.Leave(End, retires);

            void End()
            {
                if (!host!.IsStopped)
                {
                    machine.Kill();
                }
            }
        }

        public void Remove(Machine other, bool prune) => machine.Agent?.Enter(node => node.BeginForceLeave(
            ByteString.FromText(other.Name).Span, prune, static (_, _, _) => { }, machine.Cluster.World.Now));

        /// <returns>A list that gets the error or null, when the reset has ended.</returns>
        public List<string?> ResetVoters()
        {
            List<string?> errors = [];
            machine.Agent?.Enter(
                node => node.Once.BeginReset((error, _) => errors.Add(error), machine.Cluster.World.Now));
            return errors;
        }

        public void Report(string key, OnceResult won, OnceRunState news) => machine.Agent?.Enter(
            node =>
                node.Once.Report(OrderOf(key), won.Ticket!.Value, news, "", () => true, machine.Cluster.World.Now));

        /// <returns>A list that gets the result, unless the process ends or refuses the call.</returns>
        public List<OnceResult> Call(string key, int of = 0, Action<OnceResult>? ended = null, Func<bool>? waits = null)
        {
            List<OnceResult> results = [];
            OnceClient client = new(waits ?? (() => true), result =>
            {
                results.Add(result);
                ended?.Invoke(result);
            });
            machine.Agent?.Enter(node => node.Once.Begin(OrderOf(key, of), client, machine.Cluster.World.Now));
            return results;
        }
    }
}
