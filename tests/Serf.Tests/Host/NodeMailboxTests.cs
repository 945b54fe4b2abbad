using System;
using System.Diagnostics;
using System.Threading;
using Serf.Host;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Host;

public sealed class InboxTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public void Items_come_out_in_the_order_they_went_in()
    {
        NodeMailbox inbox = new(8);
        for (int round = 0; round < 5; round++)
        {
            for (int number = 0; number < 8; number++)
            {
                inbox.Post(NewItem(number));
            }

            for (int number = 0; number < 8; number++)
            {
                Assert.True(inbox.TryTake(out Action<Instant>? item));
                Assert.Equal(number, ((Item)item.Target!).Number);
            }

            Assert.False(inbox.TryTake(out _));
        }
    }

    [Fact]
    public void A_wait_ends_with_its_time()
    {
        NodeMailbox inbox = new(8);
        long start = Stopwatch.GetTimestamp();

        inbox.Wait(TimeSpan.FromMilliseconds(20));

        Assert.InRange(Stopwatch.GetElapsedTime(start).TotalMilliseconds, 15, 10_000);
    }

    [Fact]
    public void A_wait_may_be_a_fraction_of_a_millisecond()
    {
        NodeMailbox inbox = new(8);
        double[] milliseconds = new double[100];
        for (int count = 0; count < milliseconds.Length; count++)
        {
            long start = Stopwatch.GetTimestamp();
            inbox.Wait(TimeSpan.FromMilliseconds(0.2));
            milliseconds[count] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }

        // Other threads may delay some of the waits, and a signal may end some early. Neither happens ten times.
        Array.Sort(milliseconds);
        Assert.InRange(milliseconds[10], 0.2, 0.9);
    }

    [Fact]
    public void A_wait_ends_at_once_when_an_item_is_there()
    {
        NodeMailbox inbox = new(8);
        inbox.Post(NewItem(0));
        long start = Stopwatch.GetTimestamp();

        inbox.Wait(Patience);

        Assert.True(Stopwatch.GetElapsedTime(start) < Patience / 2);
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(4, 4)]
    [InlineData(1024, 3)]
    public void Several_producers_that_wait_for_room_lose_nothing_and_keep_their_order(int capacity, int producerCount)
    {
        const int Each = 100_000;
        NodeMailbox inbox = new(capacity);
        Thread[] producers = new Thread[producerCount];
        for (int producer = 0; producer < producerCount; producer++)
        {
            int index = producer;
            producers[producer] = new Thread(() =>
            {
                for (int number = 0; number < Each; number++)
                {
                    inbox.Post(NewItem(number, index));
                }
            });
            producers[producer].Start();
        }

        int[] next = new int[producerCount];
        int taken = 0;
        long start = Stopwatch.GetTimestamp();
        while (taken < producerCount * Each)
        {
            Assert.True(Stopwatch.GetElapsedTime(start) < Patience, "a wake-up was lost");
            if (!inbox.TryTake(out Action<Instant>? item))
            {
                // This wait is longer than the whole test may take, so a lost wake-up is noticed.
                inbox.Wait(Patience);
                continue;
            }

            Item numbered = (Item)item.Target!;
            Assert.Equal(next[numbered.Producer]++, numbered.Number);
            taken++;
        }

        foreach (Thread producer in producers)
        {
            Assert.True(producer.Join(Patience));
        }

        Assert.False(inbox.TryTake(out _));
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

        Assert.True(echo.Join(Patience));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1024)]
    public void Many_patient_items_wake_a_sleeping_consumer(int capacity)
    {
        const int Count = 1000;
        NodeMailbox inbox = new(capacity);
        Thread producer = new(() =>
        {
            for (int number = 0; number < Count; number++)
            {
                inbox.Post(NewItem(number), isPatient: true);
            }

            inbox.Post(NewItem(Count));
        });
        producer.Start();
        for (int number = 0; number <= Count; number++)
        {
            Assert.Equal(number, TakeOne(inbox));
        }

        Assert.True(producer.Join(Patience));
    }

    [Fact]
    public void Closing_lets_a_waiting_producer_go()
    {
        NodeMailbox inbox = new(2);
        inbox.Post(NewItem(0));
        inbox.Post(NewItem(1));
        Thread producer = new(() => inbox.Post(NewItem(2)));
        producer.Start();

        inbox.Close();

        Assert.True(producer.Join(Patience));
    }

    private static int TakeOne(NodeMailbox inbox)
    {
        long start = Stopwatch.GetTimestamp();
        Action<Instant>? item;
        while (!inbox.TryTake(out item))
        {
            Assert.True(Stopwatch.GetElapsedTime(start) < Patience, "a wake-up was lost");
            inbox.Wait(Patience);
        }

        return ((Item)item.Target!).Number;
    }

    private static Action<Instant> NewItem(int number, int producer = 0) => new Item(number, producer).Run;

    private sealed record Item(int Number, int Producer)
    {
        public void Run(Instant now) => Assert.Fail($"the test runs no item, but {Number}");
    }
}
