using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using System.Threading.Tasks;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Posix;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>
/// One host sends a file to all others over limited links, with an event, with aria2 and with parallel-scp. Times are
/// multiples of the time for one copy over one link.
/// </summary>
internal sealed class FileSpread(int receiverCount, int megabits) : Measure
{
    private const int Size = 16_000_000;
    private const string ScpProgram = "/usr/bin/parallel-scp";

    // parallel-scp sends a copy to each receiver, which would take minutes with the whole file.
    private const int ScpSize = Size / 10;

    private readonly Figure _once = new($"{receiverCount} receivers: one copy over one link", "s") { IsContext = true };
    private readonly Figure _time = new($"{receiverCount} receivers: `event -file -wait`", "×", new(GoalKind.AtMost, 2));
    private readonly Figure _torrent = new($"{receiverCount} receivers: aria2", "×") { IsContext = true };
    private readonly Figure _scp = new($"{receiverCount} receivers: parallel-scp", "×") { IsContext = true };
    private readonly Figure _ratio = new($"{receiverCount} receivers: ratio to aria2", "", new(GoalKind.AtMost, 1));
    private readonly Figure _copies = new($"{receiverCount} receivers: copies uploaded", "", new(GoalKind.AtMost, 2));
    private readonly Figure _alarms = new($"{receiverCount} receivers: false alarms", "", new(GoalKind.AtMost, 0));
    private readonly Figure _median = new($"{receiverCount} receivers: another event reaches all, median", "ms");
    private readonly Figure _slowest = new($"{receiverCount} receivers: the same, slowest", "ms");

    public override string Name => $"files-{receiverCount}";

    public override IReadOnlyList<Figure> Figures =>
        [_once, _time, _torrent, _scp, _ratio, _copies, _alarms, _median, _slowest];

    public override void Run(Binary binary, Round round)
    {
        if (!binary.SendsFiles)
        {
            return;
        }

        using ProductionSetup setup = new();
        using LimitedNetwork network = new(receiverCount + 1, megabits);
        byte[] bytes = RandomNumberGenerator.GetBytes(Size);
        string path = setup.PathOf("app");
        File.WriteAllBytes(path, bytes);
        double once = network.CopyOnce(bytes);
        round.Add(_once, once);
        double time = Deploy(binary, network, path, once, round);
        if (IsInstalled(round, Torrent.Program))
        {
            using Torrent torrent = new();
            double other = torrent.Spread(network, path);
            round.Add(_torrent, other / once);
            round.Add(_ratio, time / other);
        }

        if (IsInstalled(round, ScpProgram) && IsInstalled(round, SshServer.Program))
        {
            File.WriteAllBytes(path, bytes[..ScpSize]);
            round.Add(_scp, CopyToEach(network, path) / (once * ScpSize / Size));
        }
    }

    private static bool IsInstalled(Round round, string program)
    {
        if (!File.Exists(program))
        {
            round.Remark($"{program} is not installed, so its rows are empty");
        }

        return File.Exists(program);
    }

    /// <returns>Seconds. The hosts share a file system, so all write the same bytes to the same file.</returns>
    private static double CopyToEach(LimitedNetwork network, string path)
    {
        using SshServer server = new();
        List<ChildProcess> servers = [.. network.Receivers.Select(host => host.Start(server.Words, "/dev/null"))];
        try
        {
            network.Receivers.ToList().ForEach(host => host.Connect(SshServer.Port).Dispose());
            string targets = server.Write("targets", string.Join('\n', network.Receivers.Select(host => host.Address)));
            return LimitedNetwork.Run(
            [
                .. network.Sender.Inside, ScpProgram, "-h", targets, "-x", $"-F {server.ClientSettings}",
                "-O", "ControlPath=none", path, $"{path}.copy",
            ]).Taken.TotalSeconds;
        }
        finally
        {
            servers.ForEach(one => one.Dispose());
        }
    }

    /// <returns>Seconds.</returns>
    private double Deploy(Binary binary, LimitedNetwork network, string path, double once, Round round)
    {
        long copySize = network.Sender.SentSize;
        using LinkedAgents agents = new(binary, network, Path.GetDirectoryName(path)!);
        long before = network.Sender.SentSize;
        Task<double> deploy = Task.Factory.StartNew(() => agents.Deploy(path), TaskCreationOptions.LongRunning);
        Samples latencies = new();
        while (Task.WaitAny([deploy], TimeSpan.FromMilliseconds(500)) < 0)
        {
            latencies.Add(agents.TimeEvent());
        }

        double time = deploy.GetAwaiter().GetResult();
        round.Add(_time, time / once);
        round.Add(_copies, (network.Sender.SentSize - before) / (double)copySize);
        round.Add(_alarms, agents.AlarmCount);
        round.Add(_median, latencies.Median);
        round.Add(_slowest, latencies.Most);
        return time;
    }
}
