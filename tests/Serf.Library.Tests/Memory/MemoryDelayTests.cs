using System;
using System.Collections.Concurrent;
using System.Threading.Tasks;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Memory;

/// <summary>Delayed jobs on a <see cref="TestCluster"/>.</summary>
public sealed class MemoryDelayTests : IAsyncDisposable
{
    private const int Limit = 300_000;

    private static readonly TimeSpan _day = TimeSpan.FromDays(1);
    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1);

    private readonly TestCluster _test = new(seed: 1);
    private readonly ConcurrentDictionary<string, DateTimeOffset> _starts = [];

    public ValueTask DisposeAsync() => _test.DisposeAsync();

    [Fact(Timeout = Limit)]
    [Trait("Category", "Long")]
    public async Task A_delay_of_a_day_outlasts_a_crash_and_ends_on_time()
    {
        ISerfCluster a = await _test.AddAsync("a");
        await WorkAsync(await _test.AddAsync("b"));
        DateTimeOffset sentAt = _test.Time.GetUtcNow();

        JobReceipt receipt = await a.SendJobAsync("q", "tomorrow", new SendJobOptions { Delay = _day });
        await _test.AdvanceAsync(_day / 2);
        _test.Kill("b");
        await WorkAsync(await _test.AddAsync("b"));
        await _test.AdvanceAsync(receipt.DueAt!.Value - _second - _test.Time.GetUtcNow());
        Assert.Empty(_starts);
        await _test.AdvanceAsync(2 * _second);

        Assert.InRange(receipt.DueAt.Value, sentAt + _day, sentAt + _day + (2 * _second));
        Assert.InRange(_starts["tomorrow"], receipt.DueAt.Value, receipt.DueAt.Value + _second);
    }

    [Fact(Timeout = Limit)]
    [Trait("Category", "Long")]
    public async Task A_wait_moves_the_clock_through_a_day_and_the_signature_lasts()
    {
        _test.SigningKey = "serf-signing-key 1 plain "
            + "nWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2DXWpgBgrEKt9VL/tPJZAc6DuFy89qmIyWvAhpo9wdRGg==";
        ISerfCluster a = await _test.AddAsync("a");
        await WorkAsync(a);

        JobReceipt receipt = await a.SendJobAsync("q", "tomorrow", new SendJobOptions { Delay = _day + _second });
        JobResult result = await a.WaitForJobAsync(receipt.Id);

        Assert.Equal(JobStatus.Succeeded, result.Status);
        Assert.InRange(_starts["tomorrow"], receipt.DueAt!.Value, receipt.DueAt.Value + _second);
    }

    [Fact(Timeout = Limit)]
    public async Task A_delayed_job_lets_others_pass_keeps_its_time_in_a_repeat_and_can_be_canceled()
    {
        ISerfCluster a = await _test.AddAsync("a");
        await WorkAsync(a);
        SendJobOptions options = new() { Delay = TimeSpan.FromMinutes(1), Key = "k" };

        JobReceipt first = await a.SendJobAsync("q", "later", options);
        JobReceipt plain = await a.SendJobAsync("q", "now", new SendJobOptions());
        await _test.AdvanceAsync(10 * _second);
        JobReceipt repeat = await a.SendJobAsync("q", "later", options);
        Assert.True(await a.CancelJobAsync(first.Id));
        await _test.AdvanceAsync(options.Delay);

        Assert.Null(plain.DueAt);
        Assert.Equal((first.Id, first.DueAt, true), (repeat.Id, repeat.DueAt, repeat.IsRepeat));
        Assert.Equal(JobStatus.Canceled, (await a.WaitForJobAsync(first.Id)).Status);
        Assert.Equal(["now"], _starts.Keys);
    }

    [Theory(Timeout = Limit)]
    [InlineData(-1)]
    [InlineData((100 * TimeSpan.TicksPerDay) + 1)]
    [InlineData(long.MaxValue)]
    public async Task A_delay_out_of_range_is_refused(long ticks)
    {
        ISerfCluster a = await _test.AddAsync("a");

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => a.SendJobAsync("q", "x", new SendJobOptions { Delay = new(ticks) }).AsTask());
    }

    private async Task WorkAsync(ISerfCluster node) => await node.HandleJobsAsync("q", (job, _) =>
    {
        Assert.True(_starts.TryAdd(job.Text, _test.Time.GetUtcNow()));
        return default;
    });
}
