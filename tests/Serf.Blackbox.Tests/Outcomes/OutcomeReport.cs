using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;
using Xunit;
using Xunit.Sdk;

namespace Serf.Blackbox.Outcomes;

/// <summary>
/// Operators send events, rollouts, queries and jobs into clusters with random faults. Each exit code 0 is compared with
/// what the handlers have recorded. The clusters are independent, and run side by side because they mostly wait.
/// </summary>
public sealed class OutcomeReport
{
    // A program that always fails has no false success. The test gives up after this many commands for each success.
    private const int CallsPerSuccessMax = 5;

    private static readonly int _seed = (int)ReportSettings.Number("SERF_SEED", 1);
    private static readonly int _count = (int)ReportSettings.Number("SERF_COUNT", 500);

    private static string Logs => Path.ChangeExtension(ReportSettings.Report, null);

    [Fact]
    public async Task Exit_code_0_means_that_the_handlers_succeeded()
    {
        Require.Target("outcomes");
        Assert.True(
            Environment.GetEnvironmentVariable("SERF_COMPARE_ISOLATED") == "1",
            "This test needs namespaces of its own: make outcomes");
        int clusterCount = OutcomeScenario.Openings.Length;
        using EnduranceNetwork network = new(OutcomeCluster.HostCount, clusterCount);
        OutcomeAccount account = new(Path.Combine(Logs, "progress"));
        await Task.WhenAll(Enumerable.Range(0, clusterCount).Select(
            number => Task.Factory.StartNew(() => Run(network, number, account), TaskCreationOptions.LongRunning)));
        (_, int successes, int findings) = account.Counts;
        string[] shortfall = successes < _count ? ["", $"TOO FEW: {_count} commands should have succeeded."] : [];
        await File.WriteAllLinesAsync(ReportSettings.Report, [.. account.Text(_seed), .. shortfall]);
        Assert.True(findings == 0 && successes >= _count, $"{findings} findings, {successes} successes: {ReportSettings.Report}");
    }

    private static void Run(EnduranceNetwork network, int number, OutcomeAccount account)
    {
        using OutcomeCluster cluster = new(network, number, Logs);
        cluster.Start();
        HashSet<string> inputs = [];
        for (int index = 1; account.Counts.Successes < _count && account.Counts.Calls < _count * CallsPerSuccessMax; index++)
        {
            OutcomeRound round = new(cluster, index, _seed);
            try
            {
                cluster.Prepare();
                round.Play();
            }
            catch (Exception fault) when (fault is XunitException or InvalidOperationException)
            {
                // The state of this cluster is unknown now. The others continue.
                account.Add(round, [$"STUCK: {fault.Message.ReplaceLineEndings(" ")}"]);
                return;
            }

            inputs.UnionWith(round.Calls.Select(call => call.Request.Input));
            account.Add(round, [.. new OutcomeJudge(round, cluster.Ledger.Runs()).Findings(inputs)]);
        }
    }
}
