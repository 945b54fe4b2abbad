using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Swim;

namespace Serf.Simulation.Files;

/// <summary>The machines that exchange files in a <see cref="SimWorld"/>. Times are in seconds.</summary>
internal sealed class FileCluster
{
    /// <param name="drawsFaults">The seed decides what the network does while the world's chaos is on.</param>
    public FileCluster(ulong seed, int machineCountMax, bool drawsFaults = false)
    {
        SimRandom random = new(~seed);
        double Swarm(double rare, double frequent) => drawsFaults ? random.Swarm(rare, frequent) : 0;
        World = new SimWorld(seed, new SimOptions
        {
            NodeCount = machineCountMax,
            Swim = SwimOptions.Lan,
            Serf = new SerfOptions(),
            Chaos = TimeSpan.Zero,
            IgnoresOld = true,
            LatencyMin = TimeSpan.FromMilliseconds(0.2),
            LatencyMax = TimeSpan.FromMilliseconds(drawsFaults ? 30 : 2),
            Loss = Swarm(0.02, 0.2),
            Duplication = Swarm(0.02, 0.2),
            Reordering = Swarm(0.02, 0.3),

            // For each segment, of which a piece has over a hundred.
            StreamCut = Swarm(0.001, 0.02),
            StreamDelay = Swarm(0.001, 0.01),
            SendsFail = drawsFaults && random.Happens(0.5),
        });
        Checker = new FileChecker(this);
        Reconnect();
    }

    public SimWorld World { get; }

    public FileChecker Checker { get; }

    /// <summary>By slot.</summary>
    public List<FileMachine> Machines { get; } = [];

    public IEnumerable<FileAgent> Agents => Machines.Select(static machine => machine.Agent).OfType<FileAgent>();

    /// <summary>Deploys need a signature.</summary>
    public bool IsSigned { get; init; }

    /// <summary>The end of the last partition.</summary>
    public Instant CutUntil { get; private set; } = Instant.LongAgo;

    /// <summary>How often each kind of thing has happened.</summary>
    public SortedDictionary<string, int> Sights { get; init; } = new(StringComparer.Ordinal);

    public void See(string sight, bool isSeen = true) => Sights[sight] = Sights.GetValueOrDefault(sight) + (isSeen ? 1 : 0);

    public FileMachine Add(Action<FileMachine>? configure = null)
    {
        FileMachine machine = new(World, Machines.Count);
        configure?.Invoke(machine);
        Machines.Add(machine);
        Start(machine);
        return machine;
    }

    public void Start(FileMachine machine)
    {
        if (machine is { Agent: null, IsRetired: false })
        {
            machine.Agent = new FileAgent(this, machine);
            World.Put(machine.Agent.Host);
            machine.Agent.Host.Start();
            Join(machine.Agent);
        }
    }

    public void Restart(FileAgent agent, bool isOrderly, double downSeconds)
    {
        if (!agent.Host.IsStopped)
        {
            agent.End(isOrderly, isPowerLost: !isOrderly && World.Random.Below(3) > 0);
            After(downSeconds, () => Start(agent.Machine));
        }
    }

    /// <summary>Cuts both directions between the machines and all others.</summary>
    public void Isolate(IReadOnlyCollection<int> slots, double seconds)
    {
        Instant until = World.Now + TimeSpan.FromSeconds(seconds);
        CutUntil = Instant.Max(CutUntil, until);
        foreach (int other in Enumerable.Range(0, World.Options.NodeCount).Except(slots))
        {
            foreach (int slot in slots)
            {
                World.Network.Cut(slot, other, until);
                World.Network.Cut(other, slot, until);
            }
        }
    }

    public FileSend Plan(SentFiles files, string name = FileSend.Deploy, int[]? nodes = null) => new(Checker.Sends.Count, files, name, nodes ?? []);

    public void Send(FileAgent sender, FileSend send, Action<string?>? ended = null)
    {
        Checker.Sends.Add(send);
        sender.Send(send, error =>
        {
            sender.Note($"has sent {send}: {error ?? "ok"}");
            ended?.Invoke(error);
        });
    }

    /// <returns>Null, or why the event was not sent.</returns>
    public string? SendAndWait(FileAgent sender, FileSend send)
    {
        List<string?> errors = [];
        Send(sender, send, errors.Add);
        RunUntil(() => errors.Count > 0 || sender.Host.IsStopped ? null : $"{send} is not confirmed", step: 0.002);
        return errors.Count > 0 ? errors[0] : "the agent has ended";
    }

    public void After(double seconds, Action action) => World.Schedule(TimeSpan.FromSeconds(seconds), action);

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

    /// <returns>Null if all nodes run, know each other, and have no work left.</returns>
    public string? Unfinished() => Machines.Where(static machine => !machine.IsRetired).Select(machine =>
        machine.Agent is not { } agent || agent.Host.Serf.Swim.AliveCount != Agents.Count() ? $"{machine} is not calm"
        : machine.Owed.Count > 0 ? $"{machine} has not finished {machine.Owed.Min}"
        : agent.IsBusy || agent.Host.Serf.Jobs.List(default, JobPhase.Waiting, 1).Count > 0 ? $"{machine} is busy"
        : Checker.Sends.Exists(send => agent.Host.Serf.Files.IsClaimed(send.Files.Id)) ? $"{machine} keeps a claim"
        : null).FirstOrDefault(static text => text is not null);

    private void Reconnect()
    {
        Agents.Where(agent => agent.Host.Serf.Swim.AliveCount < Agents.Count()).ToList().ForEach(Join);
        After(2, Reconnect);
    }

    private void Join(FileAgent agent)
    {
        JoinTarget[] targets = [.. World.Random.Shuffled([.. Agents]).Where(other => other != agent).Take(2)
            .Select(static other => new JoinTarget(other.Machine.ToString(), other.Host.Address, null))];
        if (targets.Length > 0)
        {
            agent.Host.Enter(() => agent.Host.Serf.BeginJoin(targets, ignoreOld: true, static (_, _, _) => { }, World.Now));
        }
    }
}
