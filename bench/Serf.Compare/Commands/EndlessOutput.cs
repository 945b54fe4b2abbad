using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Posix;
using Serf.Compare.Report;

namespace Serf.Compare.Commands;

/// <summary><c>yes</c> runs on all nodes until Ctrl-C, once with a fast reader and once with one that reads nothing.</summary>
internal sealed class EndlessOutput(int nodeCount) : ICommandPart
{
    // Of one output, with the header of its file.
    private const double FileMebibytes = 16.01;

    private static readonly TimeSpan _duration = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _lookPause = TimeSpan.FromMilliseconds(250);
    private static readonly Reader[] _readers = [new("fast", IsStalled: false), new("stalled", IsStalled: true)];

    public string Name => "yes";

    public IReadOnlyList<Figure> Figures => [.. _readers.SelectMany(static one => new[]
        { one.Client, one.Asking, one.Others, one.Disk, one.Alarms, one.Stop, one.Left, one.Confirmed })];

    public void CheckMachine()
    {
        double needed = (_readers.Length * nodeCount * FileMebibytes) + 2048;
        if (new DriveInfo(Path.GetTempPath()).AvailableFreeSpace < needed * Memory.Mebibyte)
        {
            throw new InvalidOperationException($"`yes` needs {needed:N0} MiB of free space in {Path.GetTempPath()}.");
        }
    }

    public void Run(CommandCluster cluster, Round round, int roundCount)
    {
        // On a machine of its own, the client's agent would not wait for all other agents, nor they for all commands.
        string[] threads = [.. cluster.Nodes.Skip(1).SelectMany(CommandCluster.ThreadsOf).Select(static id => $"{id}")];
        _ = Command.Run(_limit, ["/usr/bin/renice", "-n", "14", "-p", .. threads]);
        Array.ForEach(_readers, reader => Run(cluster, round, reader));
    }

    private void Run(CommandCluster cluster, Round round, Reader reader)
    {
        // Gigabytes of earlier output on the shared disk would delay the sync that precedes each start.
        _ = Command.Run(CommandCluster.Limit, "/bin/sync", "--file-system", cluster.PathOf(""));
        cluster.Rest();
        int alarms = Alarms.CountIn(cluster.Agents);
        long[] disks = [.. cluster.Nodes.Select(node => DiskOf(cluster, node))];
        cluster.Nodes.ToList().ForEach(static node => Memory.ForgetPeakOf(node.Process.Id));

        using PipedCommand client = new(cluster.Client("run", "-timeout=3m", "--", "chrt --idle 0 yes"));
        long peak = 0;
        byte[] buffer = new byte[1 << 16];
        if (!Await(_limit, reader.IsStalled, nodeCount))
        {
            round.Fail(string.Join("; ", [$"`yes` runs on {RunningCount()} nodes only", .. cluster.Refusals().Take(5)]));
        }

        _ = Await(_duration, reader.IsStalled, wanted: null);
        TimeSpan interruptedAt = client.Elapsed;
        client.Process.Send(Libc.SignalInterrupt);
        _ = Await(_limit, reader.IsStalled, 0);
        round.Add(reader.Stop, (client.Elapsed - interruptedAt).TotalSeconds);
        round.Add(reader.Left, RunningCount());
        while (!client.IsAtEnd)
        {
            _ = Await(TimeSpan.Zero, isStalled: false, wanted: null);
        }

        _ = client.Await();
        bool isConfirmed = client.Errors.Contains($"Stopped on {nodeCount} nodes", StringComparison.Ordinal);
        round.Add(reader.Confirmed, isConfirmed ? 1 : 0);
        if (!isConfirmed)
        {
            round.Remark(CommandCluster.EndOf(client.Errors));
        }

        round.Add(reader.Client, peak / Memory.Mebibyte);
        round.Add(reader.Asking, Memory.PeakOf(cluster.Asking.Process.Id) / Memory.Mebibyte);
        round.Add(reader.Others, cluster.Nodes.Skip(1).Max(static node => Memory.PeakOf(node.Process.Id)) / Memory.Mebibyte);
        round.Add(reader.Disk, cluster.Nodes.Max(node => DiskOf(cluster, node) - disks[node.Number]) / Memory.Mebibyte);
        round.Add(reader.Alarms, Alarms.CountIn(cluster.Agents) - alarms);

        // Returns whether the wanted number of commands runs.
        bool Await(TimeSpan limit, bool isStalled, int? wanted)
        {
            TimeSpan end = client.Elapsed + limit;
            do
            {
                peak = Math.Max(peak, Memory.PeakOf(client.Process.Id));
                for (TimeSpan next = client.Elapsed + _lookPause; client.Elapsed < next;)
                {
                    if (isStalled || client.IsAtEnd)
                    {
                        Thread.Sleep(_lookPause);
                    }
                    else
                    {
                        _ = client.Read(buffer);
                    }
                }

                if (wanted is not null && RunningCount() == wanted)
                {
                    return true;
                }
            }
            while (client.Elapsed < end);
            return false;
        }
    }

    private static long DiskOf(CommandCluster cluster, Node node) =>
        new DirectoryInfo(cluster.PathOf($"{node.Number}/output")) is { Exists: true } outputs
            ? outputs.GetFiles().Sum(static file => file.Length)
            : 0;

    // This program has a PID namespace of its own. A process that has ended has no executable.
    private static int RunningCount() => Directory.EnumerateDirectories("/proc").Count(static process =>
    {
        try
        {
            return new FileInfo($"{process}/exe").LinkTarget?.EndsWith("/yes", StringComparison.Ordinal) == true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    });

    private sealed record Reader(string Name, bool IsStalled)
    {
        public Figure Client => AtMost("peak memory of the client", "MiB", 64);

        public Figure Asking => AtMost("peak memory of its agent", "MiB", 64);

        public Figure Others => AtMost("highest peak memory of the other agents", "MiB", 32);

        public Figure Disk => AtMost("most disk space on a node", "MiB", FileMebibytes);

        public Figure Alarms => AtMost("false alarms", "", 0);

        public Figure Stop => new($"`yes`, {Name} reader: from Ctrl-C until none runs", "s");

        public Figure Left => AtMost("commands that Ctrl-C has not stopped", "", 0);

        public Figure Confirmed => new($"`yes`, {Name} reader: all nodes confirm the stop", "", new Goal(GoalKind.AtLeast, 1));

        private Figure AtMost(string what, string unit, double limit) =>
            new($"`yes`, {Name} reader: {what}", unit, new Goal(GoalKind.AtMost, limit));
    }
}
