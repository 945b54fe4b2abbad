using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Fixtures;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Computes the table of <c>docs/protocol/queue-outcomes.md</c>. <c>SERF_REWRITE=1</c> writes it there.</summary>
public sealed class QueueOutcomeTests
{
    private const string Header = """
        | Situation | Retries | Good jobs | Failed | Longest wait, s |
        | --- | ---: | ---: | ---: | ---: |

        """;

    private static readonly int[] _retries = [0, 1, 2, 10];

    [Fact]
    [Trait("Category", "Long")]
    public void The_page_has_what_users_get()
    {
        string path = Path.Combine(SourceFile.RepositoryRoot, "docs/protocol/queue-outcomes.md");
        string page = File.ReadAllText(path);
        IEnumerable<string> rows = Situations().SelectMany(
            static situation => _retries.Select(retries => RowOf(situation.Name, retries, situation.Play(retries))));
        string computed = page[..page.IndexOf(Header, StringComparison.Ordinal)] + Header + string.Concat(rows);
        if (Environment.GetEnvironmentVariable("SERF_REWRITE") == "1")
        {
            File.WriteAllText(path, computed);
        }

        Assert.Equal(File.ReadAllText(path), computed);
    }

    private static string RowOf(string name, int retries, QueueScenario scenario)
    {
        (int count, int failedCount, TimeSpan? wait) = scenario.Finish();
        string seconds = wait is { } longest ? $"{longest.TotalSeconds:F0}" : "-";
        return $"| {name} | {retries} | {count} | {failedCount} | {seconds} |\n";
    }

    private static IEnumerable<(string Name, Func<int, QueueScenario> Play)> Situations()
    {
        foreach ((string time, int seconds) in ((string, int)[])[("30 s", 30), ("5 min", 300), ("1 h", 3600)])
        {
            int quiet = Math.Min(60, seconds);
            yield return ($"outage of {time}, quiet", retries => Outage(retries, seconds, seconds / quiet, quiet));
            yield return ($"outage of {time}, steady", retries => Outage(retries, seconds, seconds / 6, gap: 6));
            yield return ($"outage of {time}, backlog", retries => Outage(retries, seconds, count: 200, gap: 0));
        }

        yield return ("good jobs after 200 bad ones", AfterBadJobs);
        yield return ("good jobs among bad ones", AmongBadJobs);
        yield return ("a broken worker", BrokenWorker);
    }

    private static QueueScenario Outage(int retries, int seconds, int count, int gap)
    {
        QueueScenario scenario = new(workerCount: 1, retries) { IsOutage = true };
        scenario.Send(count, gap);
        scenario.Run(seconds - (count * gap));
        scenario.IsOutage = false;
        return scenario;
    }

    private static QueueScenario AfterBadJobs(int retries)
    {
        QueueScenario scenario = new(workerCount: 1, retries);
        scenario.Send(200, gap: 0, isGood: false);
        scenario.Run(35);
        scenario.Send(6, gap: 6);
        return scenario;
    }

    private static QueueScenario AmongBadJobs(int retries)
    {
        QueueScenario scenario = new(workerCount: 1, retries);
        for (int index = 0; index < 200; index++)
        {
            scenario.Send(1, gap: 0, isGood: index is 17 or 83 or 137 or 190);
        }

        return scenario;
    }

    private static QueueScenario BrokenWorker(int retries)
    {
        QueueScenario scenario = new(workerCount: 3, retries) { BrokenSlot = 2, RunTime = 2 };
        scenario.Send(100, gap: 0);
        return scenario;
    }
}
