using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>The median memory and processor time of forty idle agents.</summary>
internal sealed class FortyAgents : Measure
{
    private const int NodeCount = 40;

    private static readonly TimeSpan _window = TimeSpan.FromSeconds(15);
    private static readonly Figure _resident = Figure.AtMost("resident memory: each of 40 agents", "MiB", 0.5);
    private static readonly Figure _private = Figure.AtMost("private memory: each of 40 agents", "MiB", 0.5);
    private static readonly Figure _processor = Figure.AtMost("idle CPU: each of 40 agents", "ms/s", 0.7);

    public override string Name => "forty";

    public override IReadOnlyList<Figure> Figures => [_resident, _private, _processor];

    public override void Run(Binary binary, Round round)
    {
        using AgentCluster cluster = AgentCluster.Of(binary, NodeCount).Settled(10);
        TimeSpan[] before = [.. cluster.Nodes.Select(node => node.Process.ProcessorTime)];
        long start = Stopwatch.GetTimestamp();
        Thread.Sleep(_window);
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        Samples processor = new();
        Samples resident = new();
        Samples anonymous = new();
        foreach (Node node in cluster.Nodes)
        {
            TimeSpan used = node.Process.ProcessorTime - before[node.Number];
            processor.Add(used.TotalMilliseconds / seconds);
        }

        // Reading the memory costs the process time, so it comes after the processor time.
        foreach (Node node in cluster.Nodes)
        {
            Memory memory = Memory.Of(node.Process.Id);
            resident.Add(memory.Resident / Memory.Mebibyte);
            anonymous.Add(memory.Private / Memory.Mebibyte);
        }

        round.Add(_resident, resident.Median);
        round.Add(_private, anonymous.Median);
        round.Add(_processor, processor.Median);
    }
}
