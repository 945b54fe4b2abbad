using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Measures;
using Serf.Compare.Posix;
using Serf.Compare.Report;
using Serf.Compare.Senders;
using Serf.Compare.Signed;
using Serf.Native;

namespace Serf.Compare;

/// <summary>
/// Starts two programs that speak Serf's protocols in turn, does the same with both, and prints the results side by
/// side. It uses only the command line, RPC, gossip and what the kernel says about a process.
/// </summary>
internal static class Program
{
    private static Measure[] MeasuresOf(Options options) =>
    [
        new EventLatency(30), new EventLatency(10), new EventRate(), new EventCost(), new EventBurst(), new Handlers(),
        new IdleAgent(), new FortyAgents(), new Start(), new Formation(), new Query(), new Deaths(), new MassFailure(), new Pauses(),
        new FalseAlarms(), new Leave(), new DatagramCost(), new Flood(), new ManyMembers(),
        new MixedCluster(), new FileSize(), new StoredEvents(), new WorkQueue(), new QueueScaling(),
        new EventLatency(30, isProduction: true), new EventRate(isProduction: true),
        new ProductionAgents(options.Release), new RunCost(options.Release), new LibraryRate(), new HostedHandler(),
        new FileSpread(7, megabits: 40), new FileSpread(30, megabits: 40), new SmallFile(), new LargeFile(),
        new EventSpeed(options.Release), new SteadyDelay(options.Release), new PrefetchedEvents(options.Release),
        new PrefetchedJobs(), new JobSpeed(5, BrokerFigures.JobCost, options.Release),
        new JobSpeed(30, BrokerFigures.JobCostOnThirty, options.Release), new Backlog(),
        new WaitingSpeed(),
        new UnhandledEvents(), new AwaitedEvent(), new ThirtyNodes(), new DistantWorkers(), new ShellEvents(),
        new RolloutWithFullStore(), new RolloutThroughSsh(), new UrlHandler(),
        new SignedSpeed(isQueue: false), new SignedSpeed(isQueue: true),
    ];

    private static int Main(string[] words)
    {
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, End);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, End);
        using PosixSignalRegistration hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, End);
        try
        {
            Options options = new(words);
            if (options.TargetCounts.Length > 0)
            {
                return CompareWithSsh(options) ? 0 : 1;
            }

            Measure[] measures = MeasuresOf(options);
            Measure[] wanted = options.NodeCount > 0 ? [new Crowd(options.NodeCount, options.PeerCount)]
                : [.. measures.Where(measure => options.Wants(measure.Name))];
            if (wanted.Length == 0)
            {
                throw new ArgumentException($"No such measure. There are: {string.Join(' ', measures.Select(m => m.Name))}");
            }

            return Compare(options, wanted) ? 0 : 1;
        }
        catch (ArgumentException exception)
        {
            Console.Error.WriteLine(exception.Message);
            return 2;
        }
        finally
        {
            Node.ForgetOutput();
            MemoryCopies.Forget();
        }
    }

    /// <returns>False if a measurement of the first program failed, or is worse than with another build.</returns>
    private static bool Compare(Options options, IReadOnlyList<Measure> measures)
    {
        Binary first = new("ours", options.Binary);
        Binary second = new("original", options.Peer);
        bool hasSecond = second.IsNative || measures.Any(measure => !measure.NeedsNative);
        Table table = new(first.Label, hasSecond ? second.Label : null) { ComparesBuilds = second.IsNative };
        List<string> failures = [];
        string load = Conditions.Load;
        string report = "";
        foreach (Measure measure in measures)
        {
            measure.Figures.ToList().ForEach(table.Introduce);
            for (int number = 1; number <= options.Rounds; number++)
            {
                _ = Run(measure, second, new Round(table, second, second, number, measure.Name));
                if (!Run(measure, first, new Round(table, first, second, number, measure.Name)))
                {
                    failures.Add($"Failed: {measure.Name}, round {number}");
                }
            }

            // Saving after each measurement keeps the results of an interrupted run.
            report = $"{Conditions.Describe(first, hasSecond ? second : null, options.Rounds, load)}\n{table.ToMarkdown()}";
            Save(options, report);
        }

        Console.WriteLine(report);
        failures.AddRange(table.Regressions.Select(figure => $"More than 10 % worse: {figure.Name}"));
        failures.ForEach(Console.Error.WriteLine);
        return failures.Count == 0;
    }

    /// <returns>False if a measurement failed, or missed a goal.</returns>
    private static bool CompareWithSsh(Options options)
    {
        Binary binary = new("ours", options.Binary);
        List<string> failures = [];
        string load = Conditions.Load;
        string tables = "";
        foreach (Measure measure in options.TargetCounts.Select(count => new RemoteCommands(count, options)).ToList())
        {
            Table table = new(binary.Label, second: null);
            measure.Figures.ToList().ForEach(table.Introduce);
            if (!Run(measure, binary, new Round(table, binary, binary, 1, measure.Name)))
            {
                failures.Add($"Failed: {measure.Name}");
            }

            failures.AddRange(table.Missed.Select(figure => $"Missed with {measure.Name}: {figure.Name}"));
            tables += $"\n## {measure.Name}\n\n{table.ToMarkdown()}";
            Save(options, $"{Conditions.Machine(load)}\nRounds: {options.Rounds}. Median, in brackets the least and the most.\n{tables}");
        }

        Console.WriteLine(File.ReadAllText(options.Report));
        failures.ForEach(Console.Error.WriteLine);
        return failures.Count == 0;
    }

    private static void Save(Options options, string report)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(options.Report))!);
        File.WriteAllText(options.Report, report);
    }

    private static bool Run(Measure measure, Binary binary, Round round)
    {
        if (measure.NeedsNative && !binary.IsNative)
        {
            return true;
        }

        Console.Error.WriteLine($"{measure.Name}, {binary.Label}, round {round.Number}");
        try
        {
            measure.Run(binary, round);
        }
        catch (Exception exception) when (exception is InvalidOperationException or TimeoutException or IOException or SocketException or ClusterException)
        {
            round.Fail(exception.Message);
        }

        return !round.HasFailed;
    }

    private static void End(PosixSignalContext context)
    {
        ChildProcess.EndAll();
        Node.ForgetOutput();
        MemoryCopies.Forget();
        Environment.Exit(130);
    }
}
