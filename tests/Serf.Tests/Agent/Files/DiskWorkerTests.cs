using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Agent.Files;
using Xunit;

namespace Serf.Tests.Agent.Files;

public sealed class DiskWorkerTests
{
    private const int TimeoutMilliseconds = 30_000;

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public void Work_is_done_once_and_in_order_even_if_the_thread_ends_in_between(int idleMilliseconds)
    {
        DiskWorker worker = new("test", idleMilliseconds);
        List<int> done = [];
        foreach (int number in Enumerable.Range(0, 500))
        {
            worker.Run(() => done.Add(number));
            if (number % 10 == 9)
            {
                worker.Finish(TimeoutMilliseconds);
                Assert.Equal(number + 1, done.Count);
            }
        }

        Assert.Equal(Enumerable.Range(0, 500), done);
    }

    [Fact]
    public void Slow_work_delays_neither_the_caller_nor_another_worker()
    {
        ManualResetEventSlim disk = new(false);
        DiskWorker slow = new("slow");
        DiskWorker other = new("other");
        List<string> done = [];
        slow.Run(() => done.Add(disk.Wait(TimeoutMilliseconds) ? "slow" : "timeout"));
        other.Run(() => done.Add("other"));
        slow.Finish(1);
        other.Finish(TimeoutMilliseconds);
        disk.Set();
        slow.Finish(TimeoutMilliseconds);

        Assert.Equal(["other", "slow"], done);
    }

    [Fact]
    public void An_idle_worker_has_no_thread()
    {
        DiskWorker worker = new("test", idleMilliseconds: 10);
        Thread? thread = null;
        worker.Run(() => thread = Thread.CurrentThread);
        worker.Finish(TimeoutMilliseconds);

        Assert.True(thread!.Join(TimeSpan.FromMilliseconds(TimeoutMilliseconds)));
    }
}
