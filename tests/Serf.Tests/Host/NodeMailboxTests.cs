using System;
using System.Diagnostics;
using System.Threading;
using Serf.Host;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Host;

public sealed class NodeMailboxTests
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public void Items_come_out_in_the_order_they_went_in()
    {
        NodeMailbox mailbox = new(8);
        for (int round = 0; round < 5; round++)
        {
            for (int number = 0; number < 8; number++)
            {
                mailbox.Post(NewItem(number));
            }

            for (int number = 0; number < 8; number++)
            {
                Assert.True(mailbox.TryTake(out Action<Instant>? item));
                Assert.Equal(number, ((Item)item.Target!).Number);
            }

            Assert.False(mailbox.TryTake(out _));
        }
    }

    [Fact]
    public void A_wait_ends_with_its_time()
    {
        NodeMailbox mailbox = new(8);
        long start = Stopwatch.GetTimestamp();

        mailbox.Queue.Wait(TimeSpan.FromMilliseconds(20));

        Assert.InRange(Stopwatch.GetElapsedTime(start).TotalMilliseconds, 15, 10_000);
    }

    // Compares times, so only `make timed-test` runs it.
    [Fact(Explicit = true)]
    public void A_wait_may_be_a_fraction_of_a_millisecond()
    {
        NodeMailbox mailbox = new(8);
        double[] milliseconds = new double[100];
        for (int count = 0; count < milliseconds.Length; count++)
        {
            long start = Stopwatch.GetTimestamp();
            mailbox.Queue.Wait(TimeSpan.FromMilliseconds(0.2));
            milliseconds[count] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }

        // Other threads may delay some of the waits, and a signal may end some early. Neither happens ten times.
        Array.Sort(milliseconds);
        Assert.InRange(milliseconds[10], 0.2, 0.9);
    }

    [Fact]
    public void A_wait_ends_at_once_when_an_item_is_there()
    {
        NodeMailbox mailbox = new(8);
        mailbox.Post(NewItem(0));
        long start = Stopwatch.GetTimestamp();

        mailbox.Queue.Wait(_timeout);

        Assert.True(Stopwatch.GetElapsedTime(start) < _timeout / 2);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(2, 1)]
    [InlineData(4, 4)]
    [InlineData(1024, 3)]
    public void Several_producers_that_wait_for_room_lose_nothing_and_keep_their_order(int capacity, int producerCount)
    {
        const int Each = 100_000;
        NodeMailbox mailbox = new(capacity);
        Thread[] producers = new Thread[producerCount];
        for (int producer = 0; producer < producerCount; producer++)
        {
            int index = producer;
            producers[producer] = new Thread(() =>
            {
                for (int number = 0; number < Each; number++)
                {
                    mailbox.Post(NewItem(number, index));
                }
            });
            producers[producer].Start();
        }

        int[] next = new int[producerCount];
        int taken = 0;
        while (taken < producerCount * Each)
        {
            if (!mailbox.TryTake(out Action<Instant>? item))
            {
                long start = Stopwatch.GetTimestamp();
                mailbox.Queue.Wait(2 * _timeout);
                Assert.True(Stopwatch.GetElapsedTime(start) < _timeout, "a wake-up was lost");
                continue;
            }

            Item numbered = (Item)item.Target!;
            Assert.Equal(next[numbered.Producer]++, numbered.Number);
            taken++;
        }

        foreach (Thread producer in producers)
        {
            Assert.True(producer.Join(_timeout));
        }

        Assert.False(mailbox.TryTake(out _));
    }

    [Fact]
    public void A_sleeping_consumer_is_woken_by_every_single_item()
    {
        NodeMailbox there = new(4);
        NodeMailbox back = new(4);
        Thread echo = new(() =>
        {
            for (int number = 0; number < 20_000; number++)
            {
                back.Post(NewItem(TakeOne(there)));
            }
        });
        echo.Start();
        for (int number = 0; number < 20_000; number++)
        {
            there.Post(NewItem(number));
            Assert.Equal(number, TakeOne(back));
        }

        Assert.True(echo.Join(_timeout));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1024)]
    public void Many_items_that_can_wait_wake_a_sleeping_consumer(int capacity)
    {
        const int Count = 1000;
        NodeMailbox mailbox = new(capacity);
        Thread producer = new(() =>
        {
            for (int number = 0; number < Count; number++)
            {
                mailbox.Post(NewItem(number), canWait: true);
            }

            mailbox.Post(NewItem(Count));
        });
        producer.Start();
        for (int number = 0; number <= Count; number++)
        {
            Assert.Equal(number, TakeOne(mailbox));
        }

        Assert.True(producer.Join(_timeout));
    }

    [Fact]
    public void Closing_lets_a_waiting_producer_go()
    {
        NodeMailbox mailbox = new(2);
        mailbox.Post(NewItem(0));
        mailbox.Post(NewItem(1));
        Thread producer = new(() => mailbox.Post(NewItem(2)));
        producer.Start();

        mailbox.Close();

        Assert.True(producer.Join(_timeout));
    }

    private static int TakeOne(NodeMailbox mailbox)
    {
        long start = Stopwatch.GetTimestamp();
        Action<Instant>? item;
        while (!mailbox.TryTake(out item))
        {
            Assert.True(Stopwatch.GetElapsedTime(start) < _timeout, "a wake-up was lost");
            mailbox.Queue.Wait(_timeout);
        }

        return ((Item)item.Target!).Number;
    }

    private static Action<Instant> NewItem(int number, int producer = 0) => new Item(number, producer).Run;

    private sealed record Item(int Number, int Producer)
    {
        public void Run(Instant now) => Assert.Fail($"the test runs no item, but {Number}");
    }
}
