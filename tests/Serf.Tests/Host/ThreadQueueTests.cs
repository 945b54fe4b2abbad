using System;
using System.Diagnostics;
using System.Threading;
using Serf.Host;
using Xunit;

namespace Serf.Tests.Host;

public sealed class ThreadQueueTests
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public void Steady_traffic_allocates_nothing()
    {
        using ThreadQueue<int> queue = new();
        long allocated = long.MaxValue;
        for (int round = 0; round < 5; round++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            for (int number = 0; number < 200; number++)
            {
                queue.Add(number);
            }

            while (queue.TryTake(out _))
            {
            }

            allocated = Math.Min(allocated, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        Assert.Equal(0, allocated);
        Assert.Equal(0, queue.Count);
    }

    [Fact]
    public void A_producer_that_can_wait_does_not_hold_back_the_items_of_another()
    {
        const int Count = 5000;
        using ThreadQueue<int> queue = new();
        using SemaphoreSlim taken = new(0);
        Thread patient = new(() =>
        {
            for (int number = 0; number < 100 * Count; number++)
            {
                queue.Add(-1, canWait: true);
            }
        });
        Thread urgent = new(() =>
        {
            for (int number = 0; number < Count; number++)
            {
                queue.Add(number);
                _ = taken.Wait(_timeout);
            }
        });
        patient.Start();
        urgent.Start();

        for (int next = 0; next < Count;)
        {
            if (!queue.TryTake(out int number))
            {
                long start = Stopwatch.GetTimestamp();
                queue.Wait(_timeout);
                Assert.True(Stopwatch.GetElapsedTime(start) < _timeout / 2, "a wake-up was lost");
            }
            else if (number >= 0)
            {
                Assert.Equal(next++, number);
                taken.Release();
            }
        }

        Assert.True(patient.Join(_timeout) && urgent.Join(_timeout));
    }
}
