using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Order;
using Serf.Simulation.Queries;
using Serf.Simulation.Reports;
using Serf.Simulation.Stores;
using Serf.Swim;

namespace Serf.Simulation.Agents;

/// <summary>
/// The machines of a world in which a scenario starts agents and causes faults. Times are in seconds.
/// </summary>
internal sealed class SimCluster(SimWorld world)
{
    private Instant _joinsAt;

    /// <summary>The ID that <c>serf init</c> has made.</summary>
    public static ByteString Id { get; } = ByteString.FromText("simulated");

    public SimWorld World => world;

    public SimRandom Random => World.Random;

    /// <summary>By slot.</summary>
    public List<Machine> Machines { get; } = [];

    /// <summary>The machines that have started, and are not gone for good.</summary>
    public IEnumerable<Machine> Present => Machines.Where(static one => one is { LifeCount: > 0, IsRetired: false });

    public IEnumerable<SimAgent> Agents => Machines.Select(static machine => machine.Agent).OfType<SimAgent>();

    public List<AgentObserver> Observers { get; } =
        [new SenderOrderChecker(), new ScriptTurnChecker(), new DepartureChecker()];

    /// <summary>Null if a machine has a configured store unless its scenario changes that.</summary>
    public DefaultStores? DefaultStores { get; set; }

    /// <summary>Probability that a process cannot be started while the chaos is on.</summary>
    public double FailingStarts { get; set; }

    /// <summary>The packets that all nodes have sent.</summary>
    public long PacketCount { get; set; }

    /// <summary>The end of the last cut or pause.</summary>
    public Instant CutUntil { get; private set; } = Instant.LongAgo;

    /// <summary>How often each kind of thing has happened.</summary>
    public SortedDictionary<string, int> Sights { get; init; } = new(StringComparer.Ordinal);

    /// <returns>The agent that runs under this name, or else the last that has ended; null for none.</returns>
    public SimAgent? LastAgentOf(ByteString name) => Machines.Select(static machine => machine.LastAgent)
        .Where(agent => agent?.Host.Name == name).MaxBy(static agent => agent!.EndedAt);

    /// <summary>An encrypted network. It is calm until the scenario resumes its chaos.</summary>
    /// <param name="drawsFaults">The seed decides what the network does during the chaos.</param>
    /// <param name="logs">The log of all nodes is printed.</param>
    public static SimWorld NewWorld(ulong seed, int machineCountMax, bool drawsFaults = false, bool logs = false)
    {
        SimRandom random = new(~seed);
        double Swarm(double rare, double frequent) => drawsFaults ? random.Swarm(rare, frequent) : 0;
        SimWorld world = new(seed, new SimOptions
        {
            NodeCount = machineCountMax,
            Swim = SwimOptions.Lan,
            Serf = new SerfOptions(),
            Keys = SimKeys.One(random),
            Chaos = TimeSpan.Zero,
            HasSnapshots = true,
            RejoinAfterLeave = true,
            IgnoresOld = true,
            NotesLag = true,
            LatencyMin = TimeSpan.FromMilliseconds(0.2),
            LatencyMax = TimeSpan.FromMilliseconds(drawsFaults ? 30 : 2),
            Loss = Swarm(0.02, 0.2),
            Delay = Swarm(0.005, 0.05),
            Duplication = Swarm(0.02, 0.2),
            Reordering = Swarm(0.02, 0.3),

            // For each segment, of which a piece has over a hundred.
            StreamCut = Swarm(0.001, 0.02),
            StreamDelay = Swarm(0.001, 0.01),
            SendsFail = drawsFaults && random.Happens(0.5),
        });
        world.Chaos.Skip();
        world.Log = logs ? world.Print : null;
        return world;
    }

    /// <summary>Adds a machine, which does not start yet.</summary>
    public Machine Add()
    {
        int slot = Machines.Count;
        Machines.Add(new Machine(this, slot) { HasDefaultStore = DefaultStores?.Has(slot) == true });
        return Machines[^1];
    }

    /// <summary>Starts the agent of a machine that is not retired, and joins others.</summary>
    public void Start(Machine machine)
    {
        if (machine is { Agent: null, IsRetired: false })
        {
            // A name that a full disk has kept from being stored cannot be removed later.
            if (machine is { ChangesName: true, LifeCount: > 0 } && World.Chaos.IsOn && Random.Below(2) == 0
                && machine.DiskFullUntil < World.Now)
            {
                See("machine renamed");
                World.RenameCount++;
                machine.Name = $"{SimHost.NameOf(machine.Slot)}-{machine.LifeCount}";
            }

            machine.Start(expectsPeers: machine.Slot > 0 || machine.LifeCount > 0);
            Join(machine);
        }
    }

    /// <summary>Stops or kills an agent at once, and starts the next one later.</summary>
    public void Restart(SimAgent agent, bool isOrderly, double downSeconds)
    {
        if (agent.Host.IsStopped)
        {
            return;
        }

        if (isOrderly)
        {
            agent.Stop();
        }
        else
        {
            agent.Kill(isPowerLost: Random.Below(3) > 0);
        }

        After(downSeconds, () => Start(agent.Machine));
    }

    /// <summary>
    /// Starts the first machines, and waits until they know each other. They keep joining from now on.
    /// </summary>
    public void Form(int count)
    {
        KeepJoining();
        foreach (Machine machine in Machines.Take(count))
        {
            machine.IsFounder = true;
            Start(machine);
            Run(0.05);
        }

        RunUntil(Unsettled);
    }

    /// <returns>Null if all nodes run, know each other, and have no run in progress.</returns>
    public string? Unsettled()
    {
        int count = Present.Count();
        foreach (Machine machine in Present)
        {
            if (machine.Agent is not { IsAvailable: true } agent || agent.Host.Serf.Swim.AliveCount != count)
            {
                return $"{machine} is not calm";
            }

            if (agent.Host.Serf.Absent.FormerNames.Count > 0)
            {
                return $"{machine} has not removed its former name";
            }

            if (agent.Handlers.IsBusy)
            {
                return $"{machine} is busy";
            }
        }

        return null;
    }

    public void Tell(Action<AgentObserver> tell) => Observers.ForEach(tell);

    public void See(string sight, bool isSeen = true) =>
        Sights[sight] = Sights.GetValueOrDefault(sight) + (isSeen ? 1 : 0);

    /// <summary>Some of the slots that are in use, perhaps none.</summary>
    public int[] AnySlots() =>
        [.. Present.Where(machine => Random.Below(3) == 0 && !machine.ChangesName).Select(static one => one.Slot)];

    /// <summary>Cuts both directions between the machines and all others, later ones included.</summary>
    /// <param name="seconds">Infinity for the time until the network is healed.</param>
    public void Isolate(IReadOnlyCollection<int> slots, double seconds)
    {
        foreach (int other in Enumerable.Range(0, World.Options.NodeCount).Except(slots))
        {
            foreach (int slot in slots)
            {
                Cut(slot, other, seconds);
                Cut(other, slot, seconds);
            }
        }
    }

    /// <summary>Cuts one direction of one link.</summary>
    /// <inheritdoc cref="Isolate" path="/param"/>
    public void Cut(int from, int to, double seconds)
    {
        Instant until = double.IsInfinity(seconds) ? Instant.Never : World.Now + TimeSpan.FromSeconds(seconds);
        Machines.ElementAtOrDefault(from)?.Agent?.Note($"does not reach {SimHost.NameOf(to)} for {seconds:F3}s");
        NoteCut(until);
        World.Network.Cut(from, to, until);
    }

    public void NoteCut(Instant until) => CutUntil = Instant.Max(CutUntil, until);

    public void After(double seconds, Action action) => World.Schedule(TimeSpan.FromSeconds(seconds), action);

    /// <summary>Does something to one of the agents that are available at the time.</summary>
    /// <param name="rate">Per second, while the chaos is on.</param>
    public void Repeat(double rate, Action<SimAgent> act)
    {
        if (rate > 0 && World.Chaos.IsOn)
        {
            After(Random.Between(0, 2 / rate), () =>
            {
                if (World.Chaos.IsOn && AnyAgent() is { } agent)
                {
                    act(agent);
                }

                Repeat(rate, act);
            });
        }
    }

    /// <returns>Null if none is available.</returns>
    public SimAgent? AnyAgent() => Random.Shuffled([.. Agents.Where(static one => one.IsAvailable)]).FirstOrDefault();

    public void Run(double seconds) => World.RunUntil(World.Now + TimeSpan.FromSeconds(seconds));

    /// <param name="remaining">Returns null, or what has not happened yet.</param>
    public void RunUntil(Func<string?> remaining, double seconds = 60, double step = 0.1)
    {
        for (Instant end = World.Now + TimeSpan.FromSeconds(seconds); remaining() is { } text; Run(step))
        {
            if (World.Now > end)
            {
                throw new SimFailureException(text);
            }
        }
    }

    /// <summary>Runs until just after the next round in which nodes that miss a member join again.</summary>
    public void RunPastJoins() => Run((_joinsAt - World.Now).TotalSeconds + 0.01);

    // A node that misses a member joins again.
    private void KeepJoining()
    {
        List<SimAgent> agents = [.. Agents];
        agents.FindAll(agent => agent.IsAvailable && agent.Host.Serf.Swim.AliveCount < agents.Count)
            .ForEach(agent => Join(agent.Machine));
        _joinsAt = World.Now + TimeSpan.FromSeconds(2);
        After(2, KeepJoining);
    }

    private void Join(Machine machine) => machine.Join(
        Random.Shuffled([.. Agents.Select(static agent => agent.Machine).Where(other => other != machine)]).Take(2));
}
