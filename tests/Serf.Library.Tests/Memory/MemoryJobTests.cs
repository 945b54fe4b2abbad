using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Memory;

/// <summary>Jobs on a <see cref="TestCluster"/>.</summary>
public sealed class MemoryJobTests : IAsyncDisposable
{
    private const int Limit = 120_000;

    private readonly TestCluster _test = new(seed: 1);

    public ValueTask DisposeAsync() => _test.DisposeAsync();

    [Fact(Timeout = Limit)]
    public async Task A_job_that_is_given_back_lets_the_next_one_pass()
    {
        ISerfCluster a = await _test.AddAsync("a");
        bool isFree = false;
        await a.HandleJobsAsync("q", (job, _) =>
        {
            isFree |= job.Text == "frees";
            if (!isFree)
            {
                job.GiveBack();
            }

            job.Output = $"attempt {job.Attempt}";
            return default;
        });

        string id = await a.SendJobAsync("q", "waits");
        await a.SendJobAsync("q", "frees");

        Assert.Equal("attempt 1", (await a.WaitForJobAsync(id)).Output);
    }

    [Fact(Timeout = Limit)]
    public async Task A_job_with_a_key_runs_once_and_its_repeat_has_its_result()
    {
        ISerfCluster a = await _test.AddAsync("a");
        int runCount = 0;
        await a.HandleJobsAsync("q", (job, _) =>
        {
            job.Output = $"run {Interlocked.Increment(ref runCount)}";
            return default;
        });
        SendJobOptions options = new() { Key = "order-17" };
        JobReceipt first = await a.SendJobAsync("q", "x", options);
        await a.WaitForJobAsync(first.Id);

        JobReceipt repeat = await a.SendJobAsync("q", "x", options);
        JobReceipt other = await a.SendJobAsync("q", "x", new SendJobOptions { Key = "order-18" });

        Assert.Equal((false, true, false), (first.IsRepeat, repeat.IsRepeat, other.IsRepeat));
        Assert.Equal("run 2", (await a.WaitForJobAsync(other.Id)).Output);
        Assert.Equal((first.Id, "run 1"), (repeat.Id, (await a.WaitForJobAsync(repeat.Id)).Output));
        await Assert.ThrowsAsync<ArgumentException>(
            () => a.SendJobAsync("q", "x", new SendJobOptions { Key = "" }).AsTask());

        // A program that was written before the options still compiles to the call without them.
        Assert.IsType<string>(await a.SendJobAsync("q", "x", default));
        Assert.IsType<string>(await a.SendJobAsync("q", new byte[1], default));
    }

    [Fact(Timeout = Limit)]
    public async Task Each_job_runs_once_although_packets_are_lost_and_may_have_1_MiB()
    {
        ISerfCluster a = await _test.AddAsync("a"), b = await _test.AddAsync("b");
        ConcurrentQueue<string> runs = [];
        await a.HandleJobsAsync("q", Handle, new() { Concurrency = 3 });
        await b.HandleJobsAsync("q", Handle);
        ISerfCluster c = await _test.AddAsync("c");
        _test.PacketLoss = 0.1;
        int[] sizes = [.. Enumerable.Range(0, 31).Select(static number => number * 300), 10_000, 1 << 20];

        string[] ids = await Task.WhenAll(sizes.Select(size => c.SendJobAsync("q", new byte[size]).AsTask()));
        JobResult[] results = await Task.WhenAll(ids.Select(id => c.WaitForJobAsync(id).AsTask()));

        Assert.Equal(sizes.Select(static size => $"{size}"), results.Select(static result => result.Output));
        Assert.Equal(ids.Order(), runs.Order());
        await Assert.ThrowsAsync<ArgumentException>(() => c.SendJobAsync("q", new byte[(1 << 20) + 1]).AsTask());

        ValueTask Handle(ClusterJob job, CancellationToken cancel)
        {
            runs.Enqueue(job.Id);
            job.Output = $"{job.Payload.Length}";
            return default;
        }
    }

    [Fact(Timeout = Limit)]
    public async Task Retries_wait_in_virtual_time_and_a_failed_job_can_be_retried()
    {
        ISerfCluster a = await _test.AddAsync("a");
        ConcurrentQueue<DateTimeOffset> times = [];
        await a.HandleJobsAsync(
            "q",
            (job, _) =>
            {
                times.Enqueue(_test.Time.GetUtcNow());
                return job.Attempt <= 4 ? throw new InvalidOperationException("not yet") : default;
            },
            new() { Retries = 3 });

        string id = await a.SendJobAsync("q", "x");
        JobResult failed = await a.WaitForJobAsync(id);

        Assert.Equal((JobStatus.Failed, "InvalidOperationException: not yet"), (failed.Status, failed.Failure));
        Assert.Equal([1, 2, 4], times.Zip(times.Skip(1), static (one, next) => (int)(next - one).TotalSeconds));
        Assert.InRange(_test.Time.GetUtcNow() - times.Last(), TimeSpan.Zero, TimeSpan.FromSeconds(1));
        Assert.True(await a.RetryJobAsync(id));
        Assert.Equal(JobStatus.Succeeded, (await a.WaitForJobAsync(id)).Status);
    }

    [Fact(Timeout = Limit)]
    public async Task A_run_that_returns_at_its_timeout_has_failed()
    {
        ISerfCluster a = await _test.AddAsync("a");
        await a.HandleJobsAsync("q", UntilCanceledAsync, new() { Timeout = TimeSpan.FromMinutes(1) });

        JobResult result = await a.WaitForJobAsync(await a.SendJobAsync("q", "x"));

        Assert.Equal((JobStatus.Failed, "not finished within 1m0s"), (result.Status, result.Failure));
    }

    [Fact(Timeout = Limit)]
    public async Task The_job_of_a_killed_node_runs_on_another()
    {
        ISerfCluster a = await _test.AddAsync("a"), b = await _test.AddAsync("b");
        await _test.AddAsync("c");
        TaskCompletionSource canceled = new();
        await b.HandleJobsAsync("q", async (job, cancel) =>
        {
            _test.Kill("b");
            await UntilCanceledAsync(job, cancel);
            canceled.SetResult();
        });
        string id = await a.SendJobAsync("q", "x");
        await _test.AdvanceAsync(TimeSpan.FromSeconds(10));
        await canceled.Task;

        await a.HandleJobsAsync("q", static (_, _) => default);
        JobResult result = await a.WaitForJobAsync(id);

        Assert.Equal((JobStatus.Succeeded, "a"), (result.Status, result.Node));
    }

    [Theory(Timeout = Limit)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Waiting_jobs_outlive_the_only_node_and_a_canceled_one_never_runs(bool isKilled)
    {
        ISerfCluster a = await _test.AddAsync("a");
        string canceled = await a.SendJobAsync("q", "canceled"), kept = await a.SendJobAsync("q", "kept");
        Assert.True(await a.CancelJobAsync(canceled));
        if (isKilled)
        {
            _test.Kill("a");
        }

        await a.DisposeAsync();
        a = await _test.AddAsync("a");
        ConcurrentQueue<string> runs = [];
        await a.HandleJobsAsync("q", (job, _) =>
        {
            runs.Enqueue(job.Text);
            return default;
        });

        Assert.Equal(JobStatus.Succeeded, (await a.WaitForJobAsync(kept)).Status);
        Assert.Equal(["kept"], runs);
    }

    [Fact(Timeout = Limit)]
    public async Task A_job_crosses_a_partition_only_after_it_has_healed()
    {
        ISerfCluster a = await _test.AddAsync("a"), b = await _test.AddAsync("b");
        _test.Partition("a");
        int runCount = 0;
        await b.HandleJobsAsync("q", (_, _) =>
        {
            Interlocked.Increment(ref runCount);
            return default;
        });
        string id = await a.SendJobAsync("q", "x");
        await _test.AdvanceAsync(TimeSpan.FromMinutes(2));
        Assert.Equal(0, runCount);

        _test.Heal();

        Assert.Equal(("b", 1), ((await a.WaitForJobAsync(id)).Node, runCount));
    }

    [Fact(Timeout = Limit)]
    public async Task The_stop_of_a_worker_moves_the_clock_until_its_job_has_ended()
    {
        ISerfCluster a = await _test.AddAsync("a");
        IAsyncDisposable worker = await a.HandleJobsAsync(
            "q", async (_, cancel) => await Task.Delay(TimeSpan.FromMinutes(5), _test.Time, cancel));
        string id = await a.SendJobAsync("q", "x");
        await _test.AdvanceAsync(TimeSpan.FromMinutes(1));

        await worker.DisposeAsync();

        Assert.Equal(JobStatus.Succeeded, (await a.WaitForJobAsync(id)).Status);
    }

    [Fact(Timeout = Limit)]
    public async Task A_host_runs_each_attempt_in_the_trace_of_the_sender_and_counts_them()
    {
        ISerfCluster sender = await _test.AddAsync("a"), node = await _test.AddAsync("b");
        await using TestHost host = new(
            "b", serf => serf.AddJobHandler<FailsOnce>("traced", new() { Retries = 1 }).Services.AddSingleton(node));
        ConcurrentQueue<string> counted = [];
        using MeterListener meter = ListenToCounters(host, counted);
        await host.Host.StartAsync();

        // Without a listener.
        using Activity request = new Activity("request").Start();
        Assert.Equal($"{request.TraceId} x", (await sender.WaitForJobAsync(await sender.SendJobAsync("traced", "x"))).Output);

        ConcurrentQueue<Activity> ended = [];
        using ActivityListener listener = new()
        {
            ShouldListenTo = static source => source.Name == "Serf.Native",
            Sample = static (ref options) => options.Name.EndsWith(" traced", StringComparison.Ordinal)
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = activity => ended.Enqueue(activity),
        };
        ActivitySource.AddActivityListener(listener);
        await node.WaitForJobAsync(await node.SendJobAsync("traced", "y"));

        Activity[] own = [.. ended.Where(activity => activity.TraceId == request.TraceId)];
        Activity send = Assert.Single(own, static activity => activity.Kind == ActivityKind.Producer);
        Assert.Equal(request.SpanId, send.ParentSpanId);
        Assert.Equal(
            [(send.SpanId, ActivityStatusCode.Error), (send.SpanId, ActivityStatusCode.Unset)],
            own.Where(static run => run.Kind == ActivityKind.Consumer).Select(static run => (run.ParentSpanId, run.Status)));
        Assert.Equal(
            [
                "serf.jobs.runs traced failed", "serf.jobs.runs traced failed", "serf.jobs.runs traced succeeded",
                "serf.jobs.runs traced succeeded", "serf.jobs.sent traced",
            ],
            counted.Order(StringComparer.Ordinal));
    }

    private static async ValueTask UntilCanceledAsync(ClusterJob job, CancellationToken cancel) =>
        await Task.Delay(Timeout.Infinite, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static MeterListener ListenToCounters(TestHost host, ConcurrentQueue<string> counted)
    {
        IMeterFactory scope = host.Get<IMeterFactory>();
        MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is Counter<long> && instrument.Meter.Scope == scope)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, _, tags, _) =>
        {
            IEnumerable<object?> values = tags.ToArray().Select(static tag => tag.Value);
            counted.Enqueue($"{instrument.Name} {string.Join(' ', values)}");
        });
        listener.Start();
        return listener;
    }

    private sealed class FailsOnce : IClusterJobHandler
    {
        public async ValueTask HandleAsync(ClusterJob job, CancellationToken cancel)
        {
            await Task.Yield();
            job.Output = job.Attempt > 1 ? $"{Activity.Current?.TraceId} {job.Text}" : throw new InvalidOperationException();
        }
    }
}
