using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;
using Serf.Native;

namespace Serf.Compare.Measures;

/// <summary>
/// One agent sends jobs to two workers: first to a script that starts for each job, and then to a handler in C#. Both do
/// nothing, and have the same concurrency. The time ends when the sender's agent knows that all jobs have succeeded.
/// </summary>
internal static class LibraryJobs
{
    private const int JobCount = 10_000;
    private const int Concurrency = 4;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(5);
    private static readonly Figure _script = new("jobs for a script that starts for each", "1/s");
    private static readonly Figure _handler = new("jobs for a handler in C#", "1/s");
    private static readonly Figure _ratio = new("handler in C# / script", "", new Goal(GoalKind.AtLeast, 1));

    public static IReadOnlyList<Figure> Figures => [_script, _handler, _ratio];

    public static async Task MeasureAsync(Binary binary, Round round)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("serf-compare-jobs-");
        try
        {
            string[] script = [$"-event-handler=one:script,concurrency:{Concurrency}=true"];
            using AgentCluster cluster = new AgentCluster(
                [binary, binary, binary],
                limitSeconds: 120,
                "-join",
                groupSize: 10,
                number => [$"-event-store={directory.FullName}/{number}", .. number == 0 ? [] : script]).Settled();
            double scriptRate = await RateAsync(cluster.Nodes[0], "script");
            double handlerRate = await HandlerRateAsync(cluster);
            round.Add(_script, scriptRate);
            round.Add(_handler, handlerRate);
            round.Add(_ratio, handlerRate / scriptRate);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static async Task<double> HandlerRateAsync(AgentCluster cluster)
    {
        int runCount = 0;
        await using ISerfCluster first = await SerfCluster.ConnectAsync(new() { Address = cluster.Nodes[1].Rpc });
        await using ISerfCluster second = await SerfCluster.ConnectAsync(new() { Address = cluster.Nodes[2].Rpc });
        await using IAsyncDisposable one = await first.HandleJobsAsync("app", Count, new() { Concurrency = Concurrency });
        await using IAsyncDisposable two = await second.HandleJobsAsync("app", Count, new() { Concurrency = Concurrency });
        double rate = await RateAsync(cluster.Nodes[0], "app");
        return runCount == JobCount ? rate : throw new InvalidOperationException($"{runCount} runs for {JobCount} jobs.");

        ValueTask Count(ClusterJob job, CancellationToken cancel)
        {
            Interlocked.Increment(ref runCount);
            return default;
        }
    }

    private static async Task<double> RateAsync(Node node, string queue)
    {
        await using ISerfCluster sender = await SerfCluster.ConnectAsync(new() { Address = node.Rpc });
        using RpcClient client = node.Open();
        Stopwatch watch = Stopwatch.StartNew();
        string[] ids = await Task
            .WhenAll(Enumerable.Range(0, JobCount).Select(number => sender.SendJobAsync(queue, $"{number}").AsTask()))
            .WaitAsync(_limit);
        while (client.OpenJobs() > 0)
        {
            await (watch.Elapsed < _limit ? Task.Delay(10) : throw new TimeoutException($"Jobs of '{queue}' are left."));
        }

        double rate = JobCount / watch.Elapsed.TotalSeconds;
        JobResult last = await sender.WaitForJobAsync(ids[^1]);
        return last.Status == JobStatus.Succeeded ? rate : throw new InvalidOperationException(last.Failure);
    }
}
