using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>The peak of resident memory while one agent sends 2 GB to another, as fast as the loopback allows.</summary>
internal sealed class LargeFile : Measure
{
    private const long Size = 2_000_000_000;

    private static readonly Goal _goal = new(GoalKind.AtMost, 32);
    private static readonly Figure _time = new("a file of 2 GB over loopback", "s");
    private static readonly Figure _sender = new("2 GB: extra memory of the sender", "MiB", _goal);
    private static readonly Figure _receiver = new("2 GB: extra memory of the receiver", "MiB", _goal);
    private static readonly Figure _command = new("2 GB: all memory of the command", "MiB", _goal);

    public override string Name => "files-memory";

    public override IReadOnlyList<Figure> Figures => [_time, _sender, _receiver, _command];

    public override void Run(Binary binary, Round round)
    {
        if (!binary.SendsFiles)
        {
            return;
        }

        using ProductionSetup setup = new();
        using (FileStream file = File.Create(setup.PathOf("large")))
        {
            file.SetLength(Size);
        }

        using AgentCluster cluster =
            setup.Start(binary, 2, number => number == 0 ? [] : ["-event-handler=user:deploy=true"]).Settled(1);
        long[] before = [.. cluster.Nodes.Select(node => Memory.Of(node.Process.Id).Resident)];
        long start = Stopwatch.GetTimestamp();
        using ChildProcess command = ChildProcess.Start(
            [binary.Path, "event", $"-rpc-addr={cluster.Nodes[0].Rpc}", "-wait", $"-file={setup.PathOf("large")}", "deploy"],
            setup.PathOf("output"));
        long peak = 0;
        for (; !command.Look(); Thread.Sleep(50))
        {
            peak = Math.Max(peak, Memory.PeakOf(command.Id));
        }

        if (command.ExitCode != 0)
        {
            throw new InvalidOperationException(File.ReadAllText(setup.PathOf("output")).Trim());
        }

        round.Add(_time, Stopwatch.GetElapsedTime(start).TotalSeconds);
        round.Add(_sender, (Memory.PeakOf(cluster.Nodes[0].Process.Id) - before[0]) / Memory.Mebibyte);
        round.Add(_receiver, (Memory.PeakOf(cluster.Nodes[1].Process.Id) - before[1]) / Memory.Mebibyte);
        round.Add(_command, peak / Memory.Mebibyte);
    }
}
