using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Commands;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Events;

/// <summary>Several nodes send events of the same name and payload at one moment, as cron jobs do.</summary>
public class EventCollisionResolverTests
{
    private static readonly SerfOptions _options = ClusterWorld.Plain;

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1, 2, 2, 0)]
    [InlineData(2, 5, 5, 0.2)]
    [InlineData(3, 5, 4, 0.4)]
    [InlineData(4, 5, 5, 0.3)]
    [InlineData(5, 20, 20, 0)]
    [InlineData(6, 70, 3, 0)]
    public void Each_is_delivered_once_on_each_node(ulong seed, int count, int senderCount, double loss)
    {
        ClusterWorld world = Joined(count, seed);
        for (int round = 1; round <= 4; round++)
        {
            world.Net.Loss = loss;
            foreach (SerfHost host in world.Hosts.TakeLast(senderCount))
            {
                host.BeginEvent("tick", "");
            }

            world.Run(2);
            world.Net.Loss = 0;
            world.Run(3);
            Assert.Equal(
                Enumerable.Repeat(round * senderCount, count), world.Hosts.Select(host => host.CountOf("user tick")));
        }
    }

    [Fact]
    public void A_signed_event_that_two_nodes_send_is_delivered_once()
    {
        ClusterWorld world = Joined(3, 1);
        ByteString name = new SentCommand(1, 0, 0) { LifetimeSeconds = 60 }.SignedName(SimSigner.Key);
        foreach (SerfHost host in world.Hosts[1..])
        {
            host.Serf.SendUserEvent(
                name.Span, [1], coalesce: false, lifetime: 0, static (_, refusal) => Assert.Null(refusal), world.Now);
        }

        world.Run(5);
        Assert.All(world.Hosts, host => Assert.Equal(1, host.CountOf("user run")));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(2, 200, 0.05)]
    [InlineData(2, 1000, 0.05)]
    [InlineData(3, 1000, 0.05)]
    [InlineData(2, 200, 100)]
    [InlineData(3, 200, 100)]
    public void Bursts_arrive_whole_also_if_one_disk_is_slow(int senderCount, int eventCount, double diskMilliseconds)
    {
        ClusterWorld world = Joined(senderCount + 1, 7);
        List<SerfHost> senders = world.Hosts[1..];

        // This one sends its events again.
        senders.MaxBy(host => EventOrigin.HashOf(host.Serf.Name.Span))!.DiskTime =
            TimeSpan.FromMilliseconds(diskMilliseconds);
        for (int number = 0; number < eventCount; number++)
        {
            senders.ForEach(host => host.BeginEvent("tick", ""));
        }

        world.Run(10);
        Assert.All(world.Hosts, host => Assert.Equal(senderCount * eventCount, host.CountOf("user tick")));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(3, 0, 2, 1)]
    [InlineData(3, 1, 2, 1)]
    [InlineData(3, 2, 2, 1)]
    [InlineData(6, 3, 6, 1)]
    [InlineData(20, 0, 20, 1)]
    [InlineData(70, 0, 3, 1)]
    [InlineData(4, 0, 3, 1000)]
    public void Nobody_needs_an_event_store(int count, int storeCount, int senderCount, int eventCount)
    {
        ClusterWorld world = Joined(count, 8, storeCount);
        for (int number = 0; number < eventCount; number++)
        {
            world.Hosts[..senderCount].ForEach(host => host.BeginEvent("tick", ""));
        }

        world.Run(10);
        Assert.All(world.Hosts, host => Assert.Equal(senderCount * eventCount, host.CountOf("user tick")));
    }

    // An earlier event is written at 0.1 s. The sender's own follows at 1.3 s if that has failed. Otherwise it is
    // written at 0.3 s, and its copy between 0.6 s and 1.1 s.
    [Theory]
    [InlineData(0.06, 0.15, 2)]
    [InlineData(0.25, 0.35, 1)]
    [InlineData(0.45, 3, 2)]
    public void A_sender_whose_disk_fails_resends_exactly_the_event_that_it_has_accepted(
        double from, double until, int expected)
    {
        ClusterWorld world = Joined(2, 12);
        SerfHost resending = world.Hosts.MaxBy(host => EventOrigin.HashOf(host.Serf.Name.Span))!;
        MemoryDirectory disk = (MemoryDirectory)resending.Store!.Directory;
        resending.DiskTime = TimeSpan.FromMilliseconds(100);
        world.Hosts.Single(host => host != resending).BeginEvent("earlier", "");
        world.Run(0.05);
        world.Hosts.ForEach(host => host.BeginEvent("tick", ""));

        world.Run(from - 0.05);
        disk.Fault = "input/output error";
        world.Run(until - from);
        disk.Fault = null;
        world.Run(10);

        Assert.All(world.Hosts, host => Assert.Equal(expected, host.CountOf("user tick")));
    }

    [Fact]
    public void Events_of_one_sender_keep_their_order()
    {
        ClusterWorld world = Joined(4, 9);
        for (int round = 0; round < 50; round++)
        {
            foreach (SerfHost host in world.Hosts)
            {
                host.BeginEvent("tick", "");
                host.BeginEvent("item", $"{host.Serf.Name} {round}");
            }

            world.Run(0.02);
        }

        world.Run(5);
        foreach (SerfHost host in world.Hosts)
        {
            Assert.Equal(200, host.CountOf("user tick"));
            List<UserEvent> items = [.. host.Delivered.OfType<UserEvent>().Where(one => one.Name.ToString() == "item")];
            Assert.Equal(200, items.Count);
            Assert.All(
                items.GroupBy(one => one.Origin.Sender),
                own => Assert.Equal(own.OrderBy(one => one.LamportTime), own));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void Who_waits_for_an_event_follows_the_one_that_was_sent_again(int storeCount)
    {
        ClusterWorld world = Joined(2, 11, storeCount);
        world.Hosts.ForEach(host => host.BeginEvent("tick", ""));
        world.Run(0.01);
        List<Book> books = [];
        foreach (SerfHost host in world.Hosts)
        {
            EventId first = Assert.Single(host.Delivered.OfType<UserEvent>()).Id;
            Assert.Null(host.Serf.BeginRunWatch(
                first, true, default, 0, TimeSpan.FromMinutes(1), new Sink(), world.Now));
            books.Add(new Book());
            host.Runs = books[^1];
        }

        world.Run(2);
        books.ForEach(book => book.Asked.Clear());
        world.Run(5);
        IEnumerable<EventId> sent = world.Hosts[0].Delivered.OfType<UserEvent>().Select(one => one.Id);
        Assert.All(books, book => Assert.Equal(sent.ToHashSet(), book.Asked));
    }

    private static ClusterWorld Joined(int count, ulong seed, int storeCount = int.MaxValue)
    {
        ClusterWorld world = new(seed);
        for (int number = 0; number < count; number++)
        {
            SerfHost host = world.Add($"n{number}", _options, store: number < storeCount ? new MemoryDirectory() : null);

            // Without a handler the events might become jobs, which never collide.
            host.Serf.Jobs.WorkQueue.Configure([.. HandlerRule.Parse("user=handle")], processCountMax: 1, world.Now);
            if (number > 0)
            {
                host.Join([world.Hosts[0]]);
            }

            world.Run(0.05);
        }

        world.Run(6);
        return world;
    }

    private sealed class Book : IReportingStore
    {
        public HashSet<EventId> Asked { get; } = [];

        public void Report(EventId id, Action<EventReport> found)
        {
            Asked.Add(id);
            found(new EventReport(RunState.Waiting, []));
        }
    }

    private sealed class Sink : IResultSink
    {
        public void Reported(ByteString node, EventReport report)
        {
        }

        public void Ended()
        {
        }
    }
}
