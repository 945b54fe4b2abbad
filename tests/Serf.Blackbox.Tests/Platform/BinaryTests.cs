using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>Measurements run alone, because other tests would change the figures.</summary>
[CollectionDefinition("measurements", DisableParallelization = true)]
public sealed class Measurements;

[Collection("measurements")]
public sealed class BinaryTests : BlackboxTest
{
    // Most of a start is the runtime's own, whose share depends on the machine: 0.52 to 0.63 have been measured.
    private const double StartRatioMax = 0.75;
    private const double MemoryRatioMax = 0.6;

    [Fact]
    public void The_program_is_one_static_file()
    {
        CliResult result = CliResult.Of("/usr/bin/ldd", Binaries.Ours);

        Assert.Contains("not a dynamic executable", result.Output + result.Error, StringComparison.Ordinal);
        Assert.NotEqual(0, result.ExitCode);
    }

    // Compares times, so only `make timed-test` runs it.
    [Fact(Explicit = true)]
    public void The_program_starts_faster_than_the_original()
    {
        Require.Peer();
        const int RoundCount = 201;
        List<double> ours = [];
        List<double> peers = [];
        for (int round = 0; round < RoundCount; round++)
        {
            ours.Add(QuickStart.Time(Binaries.Ours, "version").TotalMilliseconds);
            peers.Add(QuickStart.Time(Binaries.Peer, "version").TotalMilliseconds);
        }

        // The fastest runs are those without a delay by other programs.
        double ratio = ours.Min() / peers.Min();
        Assert.True(ratio <= StartRatioMax, $"{ours.Min():0.00} ms against {peers.Min():0.00} ms: {ratio:0.00}");
    }

    [Fact]
    public void An_idle_agent_takes_less_memory_than_the_original()
    {
        Require.Peer();
        const int RoundCount = 5;
        Agent[] agents = Enumerable.Range(0, RoundCount)
            .SelectMany(round => new[] { Start($"ours{round}"), StartPeer($"peer{round}") })
            .ToArray();
        Assert.All(agents, agent => agent.Process.WaitForOutput("Received event: member-join"));

        // A moment after this line the agent returns the memory that only the start needed.
        double[] least = [.. agents.Select(_ => double.MaxValue)];
        Stopwatch watch = Stopwatch.StartNew();
        while (watch.Elapsed < TimeSpan.FromSeconds(1))
        {
            least = [.. agents.Select((agent, index) => Math.Min(least[index], agent.Process.ResidentSize))];
            Thread.Sleep(50);
        }

        double ours = Median(least.Where((_, index) => index % 2 == 0));
        double peers = Median(least.Where((_, index) => index % 2 == 1));
        Assert.True(ours / peers <= MemoryRatioMax, $"{ours:0} against {peers:0} bytes: {ours / peers:0.00}");
    }

    private static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted[sorted.Length / 2];
    }
}
