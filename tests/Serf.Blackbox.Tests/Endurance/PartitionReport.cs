using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Serf.Blackbox.Harness;
using Xunit;
using Xunit.Sdk;

namespace Serf.Blackbox.Endurance;

/// <summary>
/// Measures how long clusters of six need to heal after the network was cut for minutes. Clusters of ours, of the
/// original and of both run side by side, each on its own network, with new agents for each round and the default
/// profile. Environment variables change the settings. The logs of all agents are written beside the report.
/// </summary>
public sealed class PartitionReport : BlackboxTest
{
    // Nodes do some work every half a minute from their start on. Random start times keep a cluster from doing it all
    // at once or evenly spread. The time of the cut is random for the same reason.
    private static readonly TimeSpan _spread = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan _staggerMax = TimeSpan.FromSeconds(10);

    // Each check starts a process, and one machine checks all clusters.
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan _cut = Seconds("SERF_CUT", 120);
    private static readonly TimeSpan _reap = Seconds("SERF_REAP", 0);

    // The limit of docs/protocol/absence.md#finding-lost-members for two halves without other failures, after any cut.
    private static readonly TimeSpan _limit = Seconds("SERF_LIMIT", 396);
    private static readonly int _roundCount = (int)Seconds("SERF_ROUNDS", 3).TotalSeconds;

    [Fact]
    public async Task The_times_to_wholeness_side_by_side()
    {
        Require.Target("partition");
        string ours = Binaries.Ours;
        string peer = Binaries.Peer;
        (string Kind, string[] Binaries)[] clusters =
        [
            ("six of ours", [ours, ours, ours, ours, ours, ours]),
            ("six originals", [peer, peer, peer, peer, peer, peer]),
            ("three and three", [ours, ours, peer, ours, peer, peer]),
        ];

        List<Task<(TimeSpan Noticed, TimeSpan Whole)>> rounds = [];
        for (int number = 0; number < clusters.Length * _roundCount; number++)
        {
            (string kind, string[] binaries) = clusters[number % clusters.Length];
            string name = $"{kind.Replace(' ', '-')}-{1 + (number / clusters.Length)}";
            rounds.Add(Task.Factory.StartNew(() => Round(name, binaries), TaskCreationOptions.LongRunning));
        }

        (TimeSpan Noticed, TimeSpan Whole)[] times = await Task.WhenAll(rounds);
        string reaped = _reap > TimeSpan.Zero ? $", reconnect_timeout {_reap.TotalSeconds} s" : string.Empty;
        File.WriteAllLines(ReportSettings.Report,
        [
            $"Cut for {_cut.TotalSeconds} s{reaped}; seconds, looked at for {_limit.TotalSeconds} s at most:",
            string.Empty,
            "| cluster | cut noticed by all, median | whole again, median | each |",
            "| --- | --- | --- | --- |",
            .. clusters.Select((cluster, first) =>
            {
                (TimeSpan Noticed, TimeSpan Whole)[] own =
                    [.. times.Where((_, number) => number % clusters.Length == first)];
                TimeSpan[] whole = [.. own.Select(round => round.Whole).Order()];
                return $"| {cluster.Kind} | {Median(own.Select(round => round.Noticed))} | {Median(whole)} "
                    + $"| {string.Join(", ", whole.Select(Text))} |";
            }),
        ]);
    }

    private (TimeSpan Noticed, TimeSpan Whole) Round(string name, string[] binaries)
    {
        string timeout = $$"""{ "reconnect_timeout": "{{_reap.TotalSeconds}}s" }""";
        string[] flags = _reap > TimeSpan.Zero ? [$"-config-file={Write($"{name}.json", timeout)}"] : [];
        Thread.Sleep(Random.Shared.NextDouble() * _spread);
        using SplitCluster cluster = new(binaries, _ => Random.Shared.NextDouble() * _staggerMax, _ => flags, _pause);
        cluster.Cut();
        string cut = Now();
        Task over = Task.Delay(_cut);
        TimeSpan noticed = TimeOf(() => cluster.AwaitSplit(_cut));
        over.Wait();
        cluster.Heal();
        string healed = Now();
        TimeSpan whole = TimeOf(() => cluster.AwaitWhole(_limit));
        Directory.CreateDirectory(Path.ChangeExtension(ReportSettings.Report, null));
        File.WriteAllLines(
            Path.Combine(Path.ChangeExtension(ReportSettings.Report, null), $"{name}.log"),
            [
                $"cut at {cut}, noticed after {Text(noticed)}, healed at {healed}, whole after {Text(whole)}",
                .. cluster.Agents.Select(agent => $"--- {agent.Process.Description}\n{agent.Process.Output}"),
            ]);
        return (noticed, whole);
    }

    private static string Now() => DateTime.Now.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);

    private static TimeSpan TimeOf(Func<TimeSpan> wait)
    {
        try
        {
            return wait();
        }
        catch (XunitException)
        {
            return TimeSpan.MaxValue;
        }
    }

    /// <summary>Returns the later one of two middle values, because a value may be "never".</summary>
    private static string Median(IEnumerable<TimeSpan> times)
    {
        TimeSpan[] sorted = [.. times.Order()];
        return Text(sorted[sorted.Length / 2]);
    }

    private static string Text(TimeSpan time)
    {
        return time == TimeSpan.MaxValue ? "never" : time.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture);
    }

    private static TimeSpan Seconds(string variable, int otherwise)
    {
        string? text = Environment.GetEnvironmentVariable(variable);
        return TimeSpan.FromSeconds(string.IsNullOrEmpty(text) ? otherwise : int.Parse(text, CultureInfo.InvariantCulture));
    }
}
