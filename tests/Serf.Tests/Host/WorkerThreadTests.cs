using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Host;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Host;

public sealed class WorkerThreadTests
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(0, false)]
    [InlineData(0.05, false)]
    [InlineData(0, true)]
    public void Items_of_several_threads_are_handled_once_and_in_order(double gatherMilliseconds, bool isOnDemand)
    {
        const int Each = 20_000;
        List<(int Producer, int Number)> handled = [];
        WorkerThread<(int, int)> worker = new("test", batch => Collect(batch, handled))
        {
            GatherTime = TimeSpan.FromMilliseconds(gatherMilliseconds),
            IdleTimeout = isOnDemand ? TimeSpan.Zero : null,
        };
        if (!isOnDemand)
        {
            worker.Start();
        }

        Thread[] producers = [.. Enumerable.Range(0, 3).Select(producer => new Thread(
            () => Enumerable.Range(0, Each).ToList().ForEach(number => worker.Add((producer, number)))))];
        Array.ForEach(producers, static thread => thread.Start());
        Array.ForEach(producers, static thread => thread.Join());

        Assert.True(isOnDemand ? worker.Flush(_timeout) : worker.Stop(_timeout));
        Assert.Equal(3 * Each, handled.Count);
        Assert.All(
            handled.GroupBy(static item => item.Producer),
            static items => Assert.Equal(Enumerable.Range(0, Each), items.Select(static item => item.Number)));
    }

    [Fact]
    public void Items_beyond_the_limit_are_counted_when_there_is_room_again()
    {
        List<int> handled = [];
        WorkerThread<int> worker = new("test", batch => Collect(batch, handled)) { CountMax = 3 };
        Enumerable.Range(0, 5).ToList().ForEach(worker.Add);
        Assert.Equal(0, worker.TakeLostCount());

        worker.Start();
        Assert.True(worker.Stop(_timeout));
        worker.Add(5);

        Assert.Equal([0, 1, 2], handled);
        Assert.Equal(2, worker.TakeLostCount());
    }

    [Fact]
    public void A_flush_does_not_wait_for_the_gather_time()
    {
        List<int> handled = [];
        WorkerThread<int> worker = new("test", batch => Collect(batch, handled)) { GatherTime = TimeSpan.FromHours(1) };
        worker.Start();
        for (int number = 1; number <= 1000; number++)
        {
            worker.Add(number);
            Assert.True(worker.Flush(_timeout));
            Assert.Equal(number, handled.Count);
        }

        Assert.True(worker.Stop(_timeout));
    }

    [Fact]
    public void The_handler_runs_without_items_when_it_is_due()
    {
        using CountdownEvent calls = new(3);
        WorkerThread<int> worker = new(
            "test", _ => calls.IsSet || calls.Signal() ? Instant.Never : MonotonicClock.Now + TimeSpan.FromTicks(1000));
        worker.Start();

        Assert.True(calls.Wait(_timeout));
        Assert.True(worker.Stop(_timeout));
    }

    private static Instant Collect<T>(List<T> batch, List<T> handled)
    {
        handled.AddRange(batch);
        return Instant.Never;
    }
}
