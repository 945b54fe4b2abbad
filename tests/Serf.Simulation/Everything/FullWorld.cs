using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Simulation.Agents;
using Serf.Simulation.Commands;
using Serf.Simulation.Events;
using Serf.Simulation.Faults;
using Serf.Simulation.Files;
using Serf.Simulation.Jobs;
using Serf.Simulation.Kept;
using Serf.Simulation.Once;
using Serf.Simulation.Reports;
using Serf.Simulation.Rollouts;
using Serf.Simulation.Verdicts;
using Serf.Wire.Messages;

namespace Serf.Simulation.Everything;

/// <summary>
/// The world with everything on: all workloads at once, under all faults, and then in calm. A new workload or fault
/// needs one line here. Odd seeds have thin and long links, and every second pair of seeds has wrong clocks. Jobs have
/// delays unless most clocks may be wrong. Times are in seconds.
/// </summary>
internal sealed class FullWorld(
    ulong seed, SortedDictionary<string, int> sights, ExcuseTally excuses, bool logs = false)
{
    private const int SpareCount = 2;
    private const double ChaosSeconds = 20;

    /// <summary>The <see cref="SimWorld.Trace"/> of a run that has passed.</summary>
    public ulong Trace { get; private set; }

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-all", seed, Play);

    public static void Configure(Machine machine, bool keepsName)
    {
        SimRandom random = machine.Cluster.Random;
        machine.Lifetime = random.Below(5) == 0 ? NodeLifetime.Ephemeral : NodeLifetime.Lasting;
        machine.ChangesName = machine.Slot > 1 && !keepsName && random.Below(3) == 0;
        machine.Retries = new HandlerRetryPolicy(random.Below(3), KeepsOrder: random.Below(2) == 0, TimeSpan.Zero);
        machine.Concurrency = random.Below(7) is >= 4 and int drawn ? drawn - 2 : null;
        machine.Skew = (long)random.Between(-300, 300);
    }

    private static List<KeptSubject> DrawKeptNames(SimRandom random)
    {
        KeptSubject site = new("site", isDeploy: false) { IsSigned = random.Below(2) == 0 };
        KeptSubject app = new("app", isDeploy: true);
        return random.Below(6) switch
        {
            0 => [site],
            1 or 2 => [app],
            3 => [site, app],
            4 => [site, new("base", isDeploy: true), app],
            _ => [new("base", isDeploy: true), new("config", isDeploy: true), site, app],
        };
    }

    // The new node may have the records by then, or fetch their files, or wait to try again.
    private static void RemoveSignerForAWhile(Machine machine)
    {
        SimCluster cluster = machine.Cluster;
        cluster.See("deploy: signer removed");
        cluster.Run(cluster.Random.Below(3) * cluster.Random.Between(0, 0.2));
        machine.ListsRunSigner = false;
        machine.Agent?.Reload();
        cluster.Run(12);
        machine.ListsRunSigner = true;
        machine.Agent?.Reload();
    }

    private void Play()
    {
        SimRandom random = new(seed);
        int count = 3 + random.Below(3);
        bool keepsNames = random.Below(3) == 0;
        bool hasWrongClocks = seed % 4 >= 2;
        bool hasMostlyRightClocks = !hasWrongClocks || seed % 8 >= 6;
        SimCluster cluster = new(SimCluster.NewWorld(random.Seed(), count + SpareCount, drawsFaults: true, logs))
        {
            Sights = sights,
            DefaultStores = new(seed),
            FailingStarts = random.Swarm(0.01, 0.05),
        };
        RolloutClients rolloutClients = new(cluster);
        RolloutWorkload rollouts = new(cluster, rolloutClients) { IsSigned = random.Below(2) == 0 };
        List<KeptSubject> subjects = DrawKeptNames(random);
        List<KeptWorkload> kept = subjects.ConvertAll(name => new KeptWorkload(cluster, rolloutClients, name)
        {
            Share = 1.0 / subjects.Count,
            IsShortLived = random.Below(4) == 0,
        });
        WaitingWorkload waiting = new(cluster);
        EventWorkload events = new(cluster);
        JobWorkload jobs = new(cluster) { Delays = hasMostlyRightClocks ? 0.4 : 0 };
        List<Workload> workloads =
        [
            events,
            jobs,
            waiting,
            new OnceWorkload(cluster),
            new FileWorkload(cluster) { IsSigned = random.Below(2) == 0, HasJobs = random.Below(2) == 0 },
            new CommandWorkload(cluster) { SkewMax = random.Swarm(1000, 10_000), OutputSizeMax = 20_000 },
            rollouts,
            .. kept,
        ];
        WaitingClients clients = new(cluster);
        RecoveryChecker recovery = new(cluster);
        cluster.Observers.Add(recovery);
        workloads.ForEach(workload => workload.Accepted = clients.Await);
        while (cluster.Machines.Count < count + SpareCount)
        {
            Machine machine = cluster.Add();
            Configure(machine, keepsNames);
            workloads.ForEach(workload => workload.Equip(machine));
            if (random.Below(6) > 0)
            {
                machine.Tags = Tags.From([.. machine.Tags.Entries, KeptRelease.Tag]);
            }
        }

        List<Machine> badClocks = cluster.Machines;
        if (hasWrongClocks && hasMostlyRightClocks)
        {
            // A short-lived machine that has left is no member, so the majority must not depend on it.
            Machine[] founders = [.. cluster.Machines.Take(count)];
            int lastingCount = founders.Count(static machine => machine.Lifetime == NodeLifetime.Lasting);
            badClocks = [.. ClockFaults.DrawMinority(cluster, founders, lastingCount)];
            hasWrongClocks = badClocks.Count > 0;
        }

        if (hasWrongClocks)
        {
            ClockFaults.Equip(badClocks);
        }

        cluster.Form(count);
        if (seed % 2 == 1)
        {
            LinkFaults.MixSpeeds(cluster);

            // A reading of a clock and a claim each take a round trip, of up to 800 ms.
            jobs.DelayChecker.LinkTime = TimeSpan.FromSeconds(1.6);
        }

        // Few rollouts succeed under faults, so one of each name begins before them.
        cluster.Run(1);
        kept.ForEach(workload => workload.Send(cluster.AnyAgent()!));
        cluster.Run(2);

        cluster.World.Chaos.Resume();
        workloads.ForEach(workload => workload.Begin(pace: random.Between(0.2, 0.8)));
        AgentFaults.Begin(cluster);
        LinkFaults.Begin(cluster);
        DiskFaults.Begin(cluster);
        MachineFaults.Begin(cluster);
        PlannedShutdowns.Begin(cluster);
        if (hasWrongClocks)
        {
            ClockFaults.Begin(cluster, badClocks);
        }

        cluster.Run(ChaosSeconds);

        cluster.World.Chaos.Skip();
        DiskFaults.End(cluster);
        cluster.RunUntil(() => cluster.CutUntil > cluster.World.Now ? "a link is cut" : null, step: 1);
        ClockFaults.End(cluster);
        AwaitRest();
        MachineFaults.End(cluster);
        AwaitRest();

        // Agents can rest on a full disk, which is still a fault.
        cluster.RunUntil(() => DiskFaults.FindFull(cluster), step: 1);
        cluster.Run(3);

        clients.IsCalm = true;
        clients.AskAgain(count: 5);
        cluster.Agents.ToList().ForEach(static agent => Scenarios.Require(ClockFaults.ExamineQuery(agent)));
        for (int round = 0; round < 2; round++)
        {
            workloads.ForEach(workload => workload.SendAny(cluster.AnyAgent()!));
            cluster.Run(random.Between(0, 2));
        }

        cluster.Run(3);
        AwaitRest();
        workloads.ForEach(static workload => Scenarios.Require(workload.Examine()));

        // Faults stop most rollouts early, so two more compete without them. Events have no checks.
        Action<SimAgent>[] kinds = [rollouts.SendCommand, rollouts.SendEvent, .. kept.Select(SenderOf)];
        Action<SimAgent> contested = random.Below(3) == 0 ? rollouts.SendCommand : kinds[random.Below(kinds.Length)];
        contested(cluster.AnyAgent()!);
        cluster.Run(random.Between(0, 2));
        if (cluster.AnyAgent() is { } rival)
        {
            contested(rival);
        }

        AwaitRollouts();
        rolloutClients.IsCalm = true;
        List<KeptWorkload> together = kept.Count > 2 ? kept.FindAll(static one => one.Subject.IsDeploy) : [];
        rolloutClients.IsStrict = true;
        together.ForEach(workload => workload.Send(cluster.AnyAgent()!));
        AwaitRollouts();
        rolloutClients.IsStrict = false;
        foreach (Action<SimAgent> send in kinds.Except(together.Select(SenderOf)))
        {
            send(cluster.AnyAgent()!);
            AwaitRollouts();
        }

        if (random.Below(3) == 0)
        {
            kept[^1].FailAndRollBack(AwaitRollouts);
        }
        else if (random.Below(3) == 0)
        {
            kept[^1].Repair(cluster.AnyAgent()!);
            AwaitRollouts();
        }

        if (kept[0].IsShortLived)
        {
            kept[0].Delete(cluster.AnyAgent()!);
            AwaitRollouts();
        }

        if (subjects.Exists(static name => name.IsDeploy)
            && cluster.Machines.Find(static machine => machine.LifeCount == 0) is { } spare)
        {
            cluster.Start(spare);
            if (random.Below(3) == 0)
            {
                RemoveSignerForAWhile(spare);
            }

            AwaitRollouts();
        }

        waiting.AddWorker();
        new AlarmChecker(cluster, kept).Examine();
        excuses.Add(cluster.World.Report.Excuses);
        Trace = cluster.World.Trace;

        static Action<SimAgent> SenderOf(KeptWorkload workload) => workload.Send;

        void AwaitRollouts()
        {
            // The last batch of a client that has died may begin, and restart an agent, during the second wait.
            do
            {
                cluster.RunUntil(() => FirstUnfinished([rollouts, .. kept]), seconds: 240, step: 0.5);

                // An agent refuses a command that was signed before its start, by clocks that differ a little.
                cluster.RunUntil(() => cluster.Agents.Any(IsNew) ? "an agent has just started" : null);
            }
            while (FirstUnfinished([rollouts, .. kept]) is not null);
        }

        static bool IsNew(SimAgent agent) => agent.Now - agent.StartedAt < TimeSpan.FromSeconds(1);

        static string? FirstUnfinished(List<Workload> some) =>
            some.Select(static workload => workload.Unfinished()).OfType<string>().FirstOrDefault();

        void AwaitRest() =>
            recovery.Await(() => cluster.Unsettled() ?? clients.Unfinished() ?? FirstUnfinished(workloads));
    }
}
