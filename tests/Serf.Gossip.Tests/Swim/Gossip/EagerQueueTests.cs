using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Gossip.Eager;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>The order, the bounds and the ends of messages for eager members.</summary>
public sealed class EagerQueueTests
{
    private static readonly Instant Start = new(1_000_000_000);
    private readonly List<(int Token, bool IsSent)> _ended = [];
    private Instant _now = Start;

    [Fact]
    public void First_come_first_served_and_a_packet_that_is_full_goes_on_where_the_last_one_ended()
    {
        EagerQueue queue = new(100, sizeMax: 50);
        for (byte number = 0; number < 10; number++)
        {
            Add(queue, number, size: number % 2 == 0 ? 10 : 20);
        }

        Assert.Equal([0, 1, 2], Take(queue, place: 1, limit: 50));
        Assert.Equal([3, 4], Take(queue, place: 1, limit: 50));
        Assert.Equal([5, 6, 7, 8, 9], Take(queue, place: 1, limit: 500));
        Assert.Empty(Take(queue, place: 1, limit: 500));
        queue.BeginTarget();
        Assert.Equal([0, 1, 2, 3, 4, 5, 6, 7, 8, 9], Take(queue, place: 2, limit: 500));
    }

    [Fact]
    public void A_full_queue_gives_up_what_was_told_before_what_was_not()
    {
        EagerQueue queue = new(3, sizeMax: 50);
        Add(queue, 0, token: 7);
        Add(queue, 1);
        Round(queue, place: 1);
        Add(queue, 2);
        Assert.False(queue.IsFullOfUnsent);
        Add(queue, 3);
        Add(queue, 4);
        Assert.True(queue.IsFullOfUnsent);
        Assert.Equal(0, queue.DroppedCount);
        Assert.Equal([(7, true)], _ended);

        Add(queue, 5, token: 9);
        Assert.Equal(1, queue.DroppedCount);
        queue.BeginTarget();
        Assert.Equal([3, 4, 5], Take(queue, place: 2, limit: 500));
    }

    [Fact]
    public void A_newer_message_of_a_name_takes_the_place_of_the_older()
    {
        EagerQueue queue = new(100, sizeMax: 50);
        Add(queue, 0, name: "a", token: 5);
        Add(queue, 1);
        Add(queue, 2, name: "a");
        Assert.Equal(2, queue.Count);
        Assert.Equal([(5, false)], _ended);
        Assert.Equal([2, 1], Round(queue, place: 1));

        // Once it was sent, the newer one starts over.
        Add(queue, 3, name: "a");
        Assert.Equal(2, queue.Count);
        Assert.Equal([3, 1], Round(queue, place: 2));
    }

    [Fact]
    public void Whoever_waits_for_a_message_hears_when_only_the_ticks_are_left()
    {
        EagerQueue queue = new(100, sizeMax: 50);
        Add(queue, 0, token: 3);
        Round(queue, place: 1, place2: 2);
        Assert.Empty(_ended);
        Round(queue, place: 4);
        Assert.Equal([(3, true)], _ended);
        Assert.Equal(1, queue.Count);
        Round(queue, place: 8);
        Assert.Equal(0, queue.Count);
        Assert.Equal(Instant.Never, queue.Due);
        Assert.Single(_ended);
    }

    [Fact]
    public void A_lower_limit_ends_what_was_sent_often_enough()
    {
        EagerQueue queue = new(100, sizeMax: 50);
        Add(queue, 0);
        Round(queue, place: 1, place2: 2);
        Round(queue, place: 4);
        queue.BeginRound(RoundAt(_now) with { TransmitLimit = 2, EagerLimit = 2 });
        queue.BeginTarget();
        Assert.Equal(0, queue.Take(new GossipTarget(8), 2, 1000, 100, new Sink()));
        queue.EndRound();
        Assert.Equal(0, queue.Count);
    }

    [Fact]
    public void What_is_too_long_is_dropped_and_whoever_waits_is_told()
    {
        EagerQueue queue = new(100, sizeMax: 50);
        Add(queue, 0, size: 51, token: 4);
        Assert.Equal((0, 1L), (queue.Count, queue.DroppedCount));
        Assert.Equal([(4, false)], _ended);
    }

    [Fact]
    public void Pruning_leaves_the_newest_and_counts_nothing()
    {
        EagerQueue queue = new(100, sizeMax: 50);
        for (byte number = 0; number < 40; number++)
        {
            Add(queue, number);
        }

        queue.Prune(2);
        Assert.Equal(0, queue.DroppedCount);
        Assert.Equal([38, 39], Round(queue, place: 1));
    }

    private static List<int> Take(EagerQueue queue, ulong place, int limit)
    {
        Sink sink = new();
        queue.BeginRound(RoundAt(Start));
        int used = queue.Take(new GossipTarget(place), 2, limit, 100, sink);
        Assert.Equal(sink.Sizes.Sum(size => size + 2), used);
        Assert.InRange(used, 0, limit);
        return sink.Numbers;
    }

    // Four transmissions, three of them before the ticks.
    private static EagerRound RoundAt(Instant now) => new(
        now, now, ulong.MaxValue, TransmitLimit: 4, EagerLimit: 3, TickAt: now);

    private void Add(EagerQueue queue, byte number, int size = 10, string? name = null, int token = 0)
    {
        byte[] message = new byte[size];
        message[0] = number;
        queue.Add(
            message,
            name is null ? default : ByteString.FromText(name),
            token == 0 ? null : isSent => _ended.Add((token, isSent)),
            sentTo: 0);
    }

    private List<int> Round(EagerQueue queue, ulong place, ulong place2 = 0)
    {
        Sink sink = new();
        _now += TimeSpan.FromSeconds(1);
        queue.BeginRound(RoundAt(_now));
        queue.BeginTarget();
        queue.Take(new GossipTarget(place), 2, 1000, 100, sink);
        if (place2 != 0)
        {
            queue.BeginTarget();
            queue.Take(new GossipTarget(place2), 2, 1000, 100, new Sink());
        }

        queue.EndRound();
        return sink.Numbers;
    }

    private sealed class Sink : IBroadcastSink
    {
        public List<int> Numbers { get; } = [];

        public List<int> Sizes { get; } = [];

        public void Add(ReadOnlySpan<byte> message)
        {
            Numbers.Add(message[0]);
            Sizes.Add(message.Length);
        }
    }
}
