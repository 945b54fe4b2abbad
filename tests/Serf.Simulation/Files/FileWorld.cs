using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Simulation.Files;

/// <summary>Sends files through a cluster. The last digit of the seed chooses the scenario. Times are in seconds.</summary>
internal sealed class FileWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
{
    private const int Piece = FileManifest.PieceSize;

    private readonly SimRandom _random = new(seed);

    /// <returns>Null, or what went wrong.</returns>
    public string? Run()
    {
        try
        {
            Action scenario = (seed % 10) switch { 0 => Spread, 1 => MissDeploys, 2 => CrashInEachStep, 3 => LoseSender, _ => MixFaults };
            scenario();
            return null;
        }
        catch (Exception exception)
        {
            return $"serf-sim -files {seed}..{seed} -log: {(exception is SimFailureException ? exception.Message : exception.ToString())}";
        }
    }

    private static void Require(string? complaint) => _ = complaint is null ? 0 : throw new SimFailureException(complaint);

    private static void AwaitSuccess(FileCluster cluster, FileSend send, IEnumerable<FileMachine> machines, double seconds = 60) => cluster.RunUntil(
        () => machines.FirstOrDefault(machine => machine.HandlerCount > 0 && !machine.Succeeded.Contains(send.Number)) is { } late
            ? $"{late} has not run {send}"
            : null,
        seconds);

    private FileCluster Found(int count, Action<FileMachine> configure, int spareCount = 0, bool drawsFaults = false)
    {
        FileCluster cluster = new(_random.Seed(), count + spareCount, drawsFaults) { Sights = sights, IsSigned = _random.Below(2) == 0 };
        cluster.Begin(logs);
        for (int index = 0; index < count; index++)
        {
            cluster.Add(configure);
            cluster.Run(0.05);
        }

        cluster.RunUntil(cluster.Unfinished);
        cluster.Run(3);
        return cluster;
    }

    // Ten handlers, among up to a hundred members.
    private void Spread()
    {
        int stride = _random.Below(3) == 0 ? 1 : 2 + _random.Below(9);
        FileCluster cluster = Found((10 * stride) + 1, machine => machine.HandlerCount = machine.Slot % stride == 0 && machine.Slot > 0 ? 1 : 0);
        FileSend send = cluster.Plan(new SentFiles(_random, (16 * Piece) + _random.Below(8 * Piece)));
        FileAgent sender = cluster.Machines[0].Agent!;
        Require(cluster.SendAndWait(sender, send));
        AwaitSuccess(cluster, send, cluster.Machines);
        (long sent, long size) = (sender.Host.Serf.Files.Server.SentSize, send.Files.Manifest.Size);
        Require(sent < 2 * size ? null : $"the sender has uploaded {(double)sent / size:F2} copies");
        Require(cluster.Machines.Find(machine => machine.Disk.WrittenSize > size) is { } eager ? $"{eager} has fetched a piece twice" : null);
    }

    // The stores have room for three deploys. The node that has missed them may be killed while it catches up.
    private void MissDeploys()
    {
        const int Size = 100_000;
        FileCluster cluster = Found(3, static machine => machine.StoreSize = 350_000);
        FileMachine absent = cluster.Machines[2];
        FileSend last = null!;
        for (int index = 0; index < 54; index++)
        {
            if (index == 4)
            {
                absent.Agent!.End(isOrderly: true, isPowerLost: false);
            }

            last = cluster.Plan(new SentFiles(_random, Size)) with { Coalesces = true };
            Require(cluster.SendAndWait(cluster.Machines[index % 2].Agent!, last));
            AwaitSuccess(cluster, last, cluster.Machines.Where(static machine => machine.Agent is not null));
            cluster.Run(1);
        }

        long written = absent.Disk.WrittenSize;
        cluster.Start(absent);
        if (_random.Below(3) > 0)
        {
            cluster.RunUntil(() => absent.Owed.Count > 0 ? null : "no event is fetched", step: 0.0005);
            absent.Agent!.End(isOrderly: false, isPowerLost: false);
            cluster.Start(absent);
        }

        AwaitSuccess(cluster, last, [absent], seconds: 30);
        Require(absent.Disk.WrittenSize - written <= 3 * Size ? null : "it has fetched deploys that were replaced");
    }

    // Every write, sync and removal of a sender or a receiver, whose store is full.
    private void CrashInEachStep()
    {
        int victim = (int)(seed / 10 % 2);
        for (int step = 1; ; step++)
        {
            FileCluster cluster = Found(3, static machine => machine.StoreSize = 2 * Piece);
            FileSend old = cluster.Plan(new SentFiles(_random, Piece, 1000));
            Require(cluster.SendAndWait(cluster.Machines[0].Agent!, old));
            AwaitSuccess(cluster, old, cluster.Machines);
            cluster.Run(5);
            cluster.Machines[victim].StepsLeft = step;
            SentFiles files = new(_random, Piece + 500, 0, 300);
            FileSend send = cluster.Plan(files);
            for (int count = 0; cluster.SendAndWait(cluster.Machines[0].Agent!, send) is { } error; count++)
            {
                Require(count == 0 && cluster.Machines[0].StepsLeft <= 0 ? null : error);
                cluster.Run(5);
                send = cluster.Plan(files);
            }

            AwaitSuccess(cluster, send, cluster.Machines, seconds: 200);
            if (cluster.Machines[victim].StepsLeft > 0)
            {
                return;
            }
        }
    }

    // The sender is lost for good when one other node has the files. The rest were cut off or down until then.
    private void LoseSender()
    {
        FileCluster cluster = Found(4 + _random.Below(5), static machine => machine.ProcessCountMax = 1);
        List<FileMachine> machines = cluster.Machines;
        machines[2].Agent!.End(isOrderly: false, isPowerLost: true);
        cluster.Isolate([0, 1], _random.Between(5, 40));
        FileSend send = cluster.Plan(new SentFiles(_random, _random.Below(10 * Piece), 10));
        Require(cluster.SendAndWait(machines[0].Agent!, send));
        AwaitSuccess(cluster, send, [machines[1]]);
        machines[0].IsRetired = true;
        machines[0].Agent!.End(isOrderly: false, isPowerLost: true);
        cluster.Restart(machines[1].Agent!, isOrderly: true, downSeconds: 1);
        cluster.After(_random.Between(0, 60), () => cluster.Start(machines[2]));
        AwaitSuccess(cluster, send, machines.Skip(1), seconds: 300);

        // Files that nobody can deliver delay no other handler, even if only one may run at a time.
        cluster.RunUntil(cluster.Unfinished, 300);
        machines[1].Disk.Garbles = true;
        cluster.Send(machines[1].Agent!, cluster.Plan(new SentFiles(_random, 20 * Piece), nodes: [3]));
        cluster.RunUntil(() => machines[3].Owed.Count > 0 ? null : "the event does not arrive", step: 0.001);
        machines[1].Agent!.Host.BeginUserEvent(ByteString.FromText("ping"), [], coalesce: false, Require);
        cluster.RunUntil(() => cluster.Checker.Pinged.Contains(3) ? null : "a fetch delays another handler", seconds: 10);
    }

    private void MixFaults()
    {
        const double Seconds = 30;
        bool hasJobs = _random.Below(3) == 0;
        long storeSize = _random.Below(2) == 0 ? 1 << 30 : 8 * Piece;
        void Configure(FileMachine machine)
        {
            machine.AltersFiles = !hasJobs && _random.Below(6) == 0;
            machine.HandlerCount = machine.AltersFiles ? 1 : (_random.Below(5) + 2) / 3;
            machine.Disk.Garbles = _random.Below(8) == 0;
            (machine.TakesJobs, machine.StoreSize, machine.ProcessCountMax) = (hasJobs, storeSize, 1 + _random.Below(3));
        }

        FileCluster cluster = Found(3 + _random.Below(5), Configure, spareCount: 4, drawsFaults: true);
        cluster.World.Chaos.Resume();
        Repeat(cluster, 0.4, agent => SendAny(cluster, agent, hasJobs));
        Repeat(cluster, _random.Swarm(0.1, 0.5), agent => cluster.Restart(agent, _random.Below(3) == 0, _random.Between(0, 10)));
        Repeat(cluster, _random.Swarm(0.2, 1), agent => agent.Machine.StepsLeft = 1 + _random.Below(12));
        Repeat(cluster, _random.Swarm(0.05, 0.2), _ => cluster.Isolate(
            [.. cluster.Machines.Select(static machine => machine.Slot).Where(_ => _random.Below(3) == 0)], _random.Between(0, 20)));
        Repeat(cluster, _random.Swarm(0.1, 0.4), agent => FillDisk(cluster, agent.Machine));
        Repeat(cluster, _random.Swarm(0.05, 0.2), agent =>
        {
            if (cluster.Machines.Count < cluster.World.Options.NodeCount)
            {
                cluster.See("machine replaced");
                agent.Machine.IsRetired = true;
                agent.End(isOrderly: false, isPowerLost: true);
                cluster.Add(Configure);
            }
        });
        cluster.Run(Seconds);
        cluster.World.Chaos.Skip();
        cluster.Machines.ForEach(static machine => machine.StepsLeft = int.MaxValue);
        cluster.Run(Seconds);

        // Each lost set of files takes three attempts of two minutes.
        cluster.RunUntil(cluster.Unfinished, 600 + (400 * cluster.Checker.Sends.Count), step: 1);
    }

    private void SendAny(FileCluster cluster, FileAgent sender, bool hasJobs)
    {
        List<FileSend> earlier = cluster.Checker.Sends;
        SentFiles files = earlier.Count > 0 && _random.Below(5) == 0
            ? earlier[_random.Below(earlier.Count)].Files
            : new(_random, [.. Enumerable.Range(0, 1 + _random.Below(2)).Select(_ => _random.Below(4) * _random.Below(Piece))]);
        int[] nodes = _random.Below(3) > 0 ? [] : [.. Enumerable.Range(0, cluster.Machines.Count).Where(_ => _random.Below(2) == 0)];
        cluster.Send(sender, hasJobs && _random.Below(2) == 0 ? cluster.Plan(files, FileSend.Job) : cluster.Plan(files, nodes: nodes) with
        {
            Coalesces = _random.Below(2) == 0,
            IsFetchOnly = _random.Below(8) == 0,
            IsForged = cluster.IsSigned && _random.Below(5) == 0,
        });
    }

    private void FillDisk(FileCluster cluster, FileMachine machine)
    {
        if (!machine.Disk.IsFull)
        {
            double seconds = _random.Between(0, 8);
            (machine.Disk.IsFull, machine.DiskFullUntil) = (true, cluster.World.Now + TimeSpan.FromSeconds(seconds));
            cluster.After(seconds, () => machine.Disk.IsFull = false);
        }
    }

    private void Repeat(FileCluster cluster, double rate, Action<FileAgent> act) => cluster.Repeat(_random, rate, () => cluster.Agents, act);
}
