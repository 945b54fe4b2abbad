using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Faults;
using Serf.Simulation.Reports;
using static Serf.Simulation.Agents.Scenarios;

namespace Serf.Simulation.Files;

/// <summary>
/// Sends files through a cluster. The last digit of the seed chooses the scenario. Times are in seconds.
/// </summary>
internal sealed class FileWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
{
    private const int Piece = FileManifest.PieceSize;

    private readonly SimRandom _random = new(seed);

    /// <summary>The workload of the last call of <see cref="Found"/>.</summary>
    public FileWorkload Files { get; private set; } = null!;

    public SimCluster Cluster => Files.Cluster;

    public ExcuseTally Excuses => Cluster.World.Report.Excuses;

    private List<Machine> Machines => Cluster.Machines;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-files", seed, (seed % 10) switch
    {
        0 => Spread,
        1 => MissDeploys,
        2 => CrashInEachStep,
        3 => LoseSender,
        _ => MixFaults,
    });

    /// <summary>Starts a cluster without faults, and waits until it is calm.</summary>
    /// <param name="configure">Changes a machine, and returns the number of its handlers for deploys.</param>
    public void Found(int count, Func<Machine, int> configure)
    {
        Create(count, drawsFaults: false, hasJobs: false);
        Machines.ForEach(machine => Files.Equip(machine, configure(machine)));
        Start(count);
    }

    public void AwaitSuccess(FileSend send, IEnumerable<Machine> machines, double seconds = 60) => Cluster.RunUntil(
        () => machines.Where(
            machine => machine.HandlersOf(send.Name).Count > 0 && !FileWorkload.HasSucceeded(machine, send))
            .Select(late => $"{late} has not run {send}").FirstOrDefault(),
        seconds);

    private void Create(int count, bool drawsFaults, bool hasJobs)
    {
        SimCluster cluster = new(SimCluster.NewWorld(_random.Seed(), count, drawsFaults, logs))
        {
            Sights = sights,
            DefaultStores = new(seed),
        };
        Files = new(cluster) { IsSigned = _random.Below(2) == 0, HasJobs = hasJobs };
        while (Machines.Count < count)
        {
            cluster.Add().Handlers.Add("user:ping=ping");
        }
    }

    private void Start(int count)
    {
        Cluster.Form(count);
        Cluster.Run(3);
    }

    private void FoundWithStores(long size) => Found(3, machine =>
    {
        machine.FileStoreSize = size;
        return 1;
    });

    // Ten handlers, among up to a hundred members.
    private void Spread()
    {
        int stride = _random.Below(3) == 0 ? 1 : 2 + _random.Below(9);
        Found((10 * stride) + 1, machine => machine.Slot % stride == 0 && machine.Slot > 0 ? 1 : 0);
        FileSend send = Files.Plan(new SentFiles(_random, (16 * Piece) + _random.Below(8 * Piece)));
        SimAgent sender = Machines[0].Agent!;
        Require(Files.SendAndWait(sender, send));
        AwaitSuccess(send, Machines);
        (long sent, long size) = (sender.Host.Serf.Files.Server.SentSize, send.Files.Manifest.Size);
        Require(sent < 2 * size ? null : $"the sender has uploaded {(double)sent / size:F2} copies");
        Require(Machines.Find(machine => machine.Files.WrittenSize > size) is { } eager
            ? $"{eager} has fetched a piece twice"
            : null);
    }

    // The stores have room for three deploys. The node that has missed them may be killed while it catches up.
    private void MissDeploys()
    {
        const int Size = 100_000;
        FoundWithStores(350_000);
        Machine absent = Machines[2];
        FileSend last = null!;
        for (int index = 0; index < 54; index++)
        {
            if (index == 4)
            {
                absent.Agent!.Stop();
            }

            last = Files.Plan(new SentFiles(_random, Size)) with { Coalesces = true };
            Require(Files.SendAndWait(Machines[index % 2].Agent!, last));
            AwaitSuccess(last, Machines.Where(static machine => machine.Agent is not null));
            Cluster.Run(1);
        }

        long written = absent.Files.WrittenSize;
        Cluster.Start(absent);
        if (_random.Below(3) > 0)
        {
            Cluster.RunUntil(() => Files.Checker.OwedBy(absent) is null ? "no event is fetched" : null, step: 0.0005);
            absent.Agent!.Kill(isPowerLost: false);
            Cluster.Start(absent);
        }

        AwaitSuccess(last, [absent], seconds: 30);
        Require(absent.Files.WrittenSize - written <= 3 * Size ? null : "it has fetched deploys that were replaced");
    }

    // Every write, sync and removal of a sender or a receiver, whose store is full.
    private void CrashInEachStep()
    {
        int victim = (int)(seed / 10 % 2);
        for (int step = 1; ; step++)
        {
            FoundWithStores(2 * Piece);
            FileSend old = Files.Plan(new SentFiles(_random, Piece, 1000));
            Require(Files.SendAndWait(Machines[0].Agent!, old));
            AwaitSuccess(old, Machines);
            Cluster.Run(5);
            Machines[victim].Files.StepsLeft = step;
            SentFiles files = new(_random, Piece + 500, 0, 300);
            FileSend send = Files.Plan(files);
            for (int count = 0; Files.SendAndWait(Machines[0].Agent!, send) is { } error; count++)
            {
                Require(count == 0 && Machines[0].Files.StepsLeft <= 0 ? null : error);
                Cluster.Run(5);
                send = Files.Plan(files);
            }

            AwaitSuccess(send, Machines, seconds: 200);
            if (Machines[victim].Files.StepsLeft > 0)
            {
                return;
            }
        }
    }

    // The sender is lost for good when one other node has the files. The rest were cut off or down until then.
    private void LoseSender()
    {
        Found(4 + _random.Below(5), static machine =>
        {
            machine.Concurrency = 1;
            return 1;
        });
        Machines[2].Agent!.Kill(isPowerLost: true);
        Cluster.Isolate([0, 1], _random.Between(5, 40));
        FileSend send = Files.Plan(new SentFiles(_random, _random.Below(10 * Piece), 10));
        Require(Files.SendAndWait(Machines[0].Agent!, send));
        AwaitSuccess(send, [Machines[1]]);
        Machines[0].IsRetired = true;
        Machines[0].Agent!.Kill(isPowerLost: true);
        Cluster.Restart(Machines[1].Agent!, isOrderly: true, downSeconds: 1);
        Cluster.After(_random.Between(0, 60), () => Cluster.Start(Machines[2]));
        AwaitSuccess(send, Machines.Skip(1), seconds: 300);

        // Files that nobody can deliver delay no other handler, even if only one may run at a time.
        Cluster.RunUntil(Files.Unfinished, 300);
        SimAgent sender = Machines[1].Agent!;
        sender.Machine.Files.Garbles = true;
        Files.Send(sender, Files.Plan(new SentFiles(_random, 20 * Piece), nodes: [3]), static (_, _) => { });
        Cluster.RunUntil(
            () => Files.Checker.OwedBy(Machines[3]) is null ? "the event does not arrive" : null, step: 0.001);
        sender.Send(ByteString.FromText("ping"), [], coalesce: false, static (_, error) => Require(error));
        Cluster.RunUntil(
            () => Machines[3].Runs.Exists(static run => run.Handler == "ping")
                ? null
                : "a fetch delays another handler",
            seconds: 10);
    }

    private void MixFaults()
    {
        int count = 3 + _random.Below(5);
        long storeSize = _random.Below(2) == 0 ? 1 << 30 : 8 * Piece;
        Create(count + 4, drawsFaults: true, hasJobs: _random.Below(3) == 0);
        Machines.ForEach(Files.Equip);
        Machines.ForEach(
            machine => (machine.FileStoreSize, machine.Concurrency) = (storeSize, DrawConcurrency()));
        Start(count);
        Cluster.World.Chaos.Resume();
        Files.Begin();
        AgentFaults.Begin(Cluster);
        LinkFaults.Begin(Cluster);
        DiskFaults.Begin(Cluster);
        MachineFaults.Begin(Cluster);
        Cluster.Run(30);
        Cluster.World.Chaos.Skip();
        DiskFaults.End(Cluster);
        Cluster.Run(30);

        // Each lost set of files takes three attempts of two minutes.
        Cluster.RunUntil(Files.Unfinished, 600 + (400 * Files.Checker.Sends.Count), step: 1);
    }

    private int? DrawConcurrency() => _random.Below(3) is > 0 and int count ? count : null;
}
