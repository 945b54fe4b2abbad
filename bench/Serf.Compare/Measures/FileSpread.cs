using System;
using System.Collections.Generic;
using System.IO;
using System.Security.Cryptography;
using System.Threading.Tasks;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>
/// One host sends a file to all others over limited links. Times are multiples of the time for one copy over one link.
/// </summary>
internal sealed class FileSpread(int receiverCount, int megabits) : Measure
{
    private const int Size = 16_000_000;

    private readonly Figure _once = new($"{receiverCount} receivers: one copy over one link", "s") { IsContext = true };
    private readonly Figure _time = new($"{receiverCount} receivers: `event -file -wait`", "×", new(GoalKind.AtMost, 2));
    private readonly Figure _copies = new($"{receiverCount} receivers: copies uploaded", "", new(GoalKind.AtMost, 2));
    private readonly Figure _alarms = new($"{receiverCount} receivers: false alarms", "", new(GoalKind.AtMost, 0));
    private readonly Figure _median = new($"{receiverCount} receivers: another event reaches all, median", "ms");
    private readonly Figure _slowest = new($"{receiverCount} receivers: the same, slowest", "ms");

    public override string Name => $"files-{receiverCount}";

    public override IReadOnlyList<Figure> Figures =>
        [_once, _time, _copies, _alarms, _median, _slowest];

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
        Deploy(binary, network, path, once, round);
    }

    private void Deploy(Binary binary, LimitedNetwork network, string path, double once, Round round)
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
    }
}
