using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Queue;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>
/// Jobs a second with more and more workers, with encryption and event stores. A job sleeps, as if another
/// machine did the work, because all agents here share the same processors.
/// </summary>
internal sealed class QueueScaling : Measure
{
    private const int JobMilliseconds = 200;
    private const int JobsPerWorker = 20;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);
    private static readonly Size[] _sizes = [new(5), new(20), new(100)];

    public override string Name => "workers";

    public override IReadOnlyList<Figure> Figures => [.. _sizes.SelectMany(size => new[] { size.Rate, size.Cost })];

    public override void Run(Binary binary, Round round)
    {
        foreach (Size size in binary.IsNative ? _sizes : [])
        {
            using ProductionSetup setup = new();
            string pipe = setup.PathOf("starts");
            using AgentCluster cluster =
                setup.Start(binary, size.WorkerCount + 1, AgentItems.Install(pipe, JobMilliseconds)).Settled();
            using AgentItems load = new(cluster.Nodes[0], pipe);
            int count = size.WorkerCount * JobsPerWorker;
            load.Begin(count);
            double before = cluster.ProcessorMicroseconds;
            TimeSpan taken = load.SendAll(_limit);
            load.Linger(TimeSpan.FromSeconds(1));
            load.RequireOnce();
            round.Add(size.Rate, count / taken.TotalSeconds);
            round.Add(size.Cost, (cluster.ProcessorMicroseconds - before) / count);
        }
    }

    private sealed class Size(int workerCount)
    {
        public int WorkerCount => workerCount;

        public Figure Rate { get; } = new($"{workerCount} workers: jobs of {JobMilliseconds} ms", "1/s");

        public Figure Cost { get; } = new($"{workerCount} workers: processor time of all agents for each job", "µs");
    }
}
