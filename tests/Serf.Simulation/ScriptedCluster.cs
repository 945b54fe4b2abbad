using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Swim;

namespace Serf.Simulation;

/// <summary>A <see cref="SimWorld"/> in which a scenario starts the agents and causes the faults. Times are in seconds.</summary>
internal abstract class ScriptedCluster
{
    /// <param name="drawsFaults">The seed decides what the network does while the world's chaos is on.</param>
    protected ScriptedCluster(ulong seed, int machineCountMax, bool drawsFaults)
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
    }

    public SimWorld World { get; }

    /// <summary>The end of the last partition.</summary>
    public Instant CutUntil { get; private set; } = Instant.LongAgo;

    /// <summary>How often each kind of thing has happened.</summary>
    public SortedDictionary<string, int> Sights { get; init; } = new(StringComparer.Ordinal);

    /// <param name="run">Runs the world of a seed, and returns null or what went wrong.</param>
    /// <returns>The exit code.</returns>
    public static int RunMany((ulong First, ulong Last) seeds, Func<ulong, SortedDictionary<string, int>, string?> run)
    {
        SortedDictionary<string, int> sights = new(StringComparer.Ordinal);
        int failureCount = 0;
        for (ulong seed = seeds.First; seed <= seeds.Last; seed++)
        {
            if (run(seed, sights) is { } failure)
            {
                failureCount++;
                Console.WriteLine(failure);
            }
        }

        sights.ToList().ForEach(static sight => Console.WriteLine($"{sight.Value,8} {sight.Key}"));
        Console.WriteLine($"{failureCount} seeds failed");
        return failureCount == 0 ? 0 : 1;
    }

    /// <summary>The network is calm until the scenario resumes its chaos.</summary>
    public void Begin(bool logs)
    {
        World.Log = !logs ? null : (host, level, text) =>
            Console.WriteLine($"{(World.Now - SimWorld.Origin).TotalSeconds,10:F4} {host.Name} [{level}] {text}");
        World.Chaos.Skip();
    }

    public void See(string sight, bool isSeen = true) => Sights[sight] = Sights.GetValueOrDefault(sight) + (isSeen ? 1 : 0);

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

    /// <summary>Cuts one direction of one link.</summary>
    public void Cut(int from, int to, double seconds)
    {
        Instant until = World.Now + TimeSpan.FromSeconds(seconds);
        CutUntil = Instant.Max(CutUntil, until);
        World.Network.Cut(from, to, until);
    }

    public void After(double seconds, Action action) => World.Schedule(TimeSpan.FromSeconds(seconds), action);

    /// <summary>Does something to one of the agents that run at the time.</summary>
    /// <param name="rate">Per second, while the chaos is on.</param>
    public void Repeat<TAgent>(SimRandom random, double rate, Func<IEnumerable<TAgent>> agents, Action<TAgent> act)
    {
        if (rate > 0 && World.Chaos.IsOn)
        {
            After(random.Between(0, 2 / rate), () =>
            {
                if (World.Chaos.IsOn && random.Shuffled([.. agents()]) is [{ } agent, ..])
                {
                    act(agent);
                }

                Repeat(random, rate, agents, act);
            });
        }
    }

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

    /// <summary>From now on, a node that misses a member joins again.</summary>
    protected void Reconnect()
    {
        List<SimHost> hosts = [.. World.Hosts.OfType<SimHost>()];
        hosts.FindAll(host => host.Serf.Swim.AliveCount < hosts.Count).ForEach(Join);
        After(2, Reconnect);
    }

    protected void Join(SimHost host)
    {
        JoinTarget[] targets = [.. World.Random.Shuffled([.. World.Hosts.OfType<SimHost>()]).Where(other => other != host).Take(2)
            .Select(static other => new JoinTarget(other.ToString(), other.Address, null))];
        if (targets.Length > 0)
        {
            host.Enter(() => host.Serf.BeginJoin(targets, ignoreOld: true, static (_, _, _) => { }, World.Now));
        }
    }
}
