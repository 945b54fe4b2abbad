using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Events;
using Serf.Cluster.Members;
using Serf.Cluster.Tests.PushPull;
using Serf.Cluster.Tests.Snapshot;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Events;

/// <summary>How many user events are remembered, replayed and missed.</summary>
public sealed class ClusterEventWindowTests
{
    [Fact]
    public void A_burst_of_twenty_thousand_is_taken_newest_first()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 1);
        SerfHost host = world.Hosts[0];
        for (ulong time = 20_000; time > 0; time--)
        {
            host.HearEvent("e", time, [(byte)time, (byte)(time >> 8)]);
        }

        world.Run(0.1);
        Assert.Equal(20_000, host.CountOf("user e"));
        world.Run(60);
        Assert.Equal(["broadcasts"], host.Serf.Losses().Select(loss => loss.Key));
    }

    [Fact]
    public void The_ring_grows_only_when_events_need_it()
    {
        EventBuffer events = new(Limits.EventTimeCount, (1, 2));
        int before = events.RingLength;
        Assert.InRange(before, 1, 64);
        ulong clock = 0;
        for (; clock < 50; clock++)
        {
            Assert.Equal(EventVerdict.New, events.Offer(clock, "e"u8, default, clock + 1, out _));
        }

        Assert.Equal(before, events.RingLength);
        for (; clock < 100_000; clock++)
        {
            Assert.Equal(EventVerdict.New, events.Offer(clock, "e"u8, default, clock + 1, out _));
        }

        Assert.Equal(Limits.EventTimeCount, events.RingLength);
        Assert.False(events.Holds(clock - Limits.EventTimeCount - 1));
        Assert.True(events.Holds(clock - Limits.EventTimeCount));
        Assert.Equal(EventVerdict.Duplicate, events.Offer(90_000, "e"u8, default, clock, out _));
        Assert.Equal(EventVerdict.TooOld, events.Offer(60_000, "e"u8, default, clock, out _));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(16, false)]
    [InlineData(100, false)]
    [InlineData(512, false)]
    [InlineData(1000, false)]
    [InlineData(1, true)]
    [InlineData(100, true)]
    [InlineData(1000, true)]
    [InlineData(5000, true)]
    public void A_window_of_any_size_tells_news_duplicates_and_the_old_apart(int window, bool shrinks)
    {
        EventBuffer events = new(window, (1, 2));
        Prng random = new(5);
        HashSet<ulong> seen = [];
        ulong clock = 1;
        for (int round = 0; round < 20_000; round++)
        {
            ulong time = clock + (ulong)random.Next(random.Next(1000) == 0 ? 3 * window : 20);
            time -= Math.Min(time, (ulong)random.Next(2 * window));
            clock = Math.Max(clock, time + 1);
            EventVerdict expected = clock > (ulong)window && time < clock - (ulong)window
                ? EventVerdict.TooOld
                : seen.Add(time) ? EventVerdict.New : EventVerdict.Duplicate;
            Assert.Equal((round, expected), (round, events.Offer(time, "e"u8, default, clock, out _)));
            if (shrinks && random.Next(50) == 0)
            {
                events.Shrink(clock - Math.Min(clock, (ulong)random.Next(window)));
            }
        }
    }

    [Fact]
    public void A_steady_stream_of_events_holds_a_steady_memory()
    {
        EventBuffer events = new(Limits.EventTimeCount, (1, 2));
        ulong clock = 0;
        int taken = 0;
        Fill(30_000);
        Assert.Equal(Limits.EventTimeCount, events.RingLength);
        events.Shrink(clock - 512);
        taken = 0;
        int rounds = 0;
        long allocated = Allocation.Least(() =>
        {
            for (int round = 0; round < 200; round++)
            {
                Fill(300);
                events.Shrink(clock - 512);
                rounds++;
            }
        });

        Assert.Equal(0, allocated);
        Assert.Equal(Limits.EventTimeCount, events.RingLength);
        Assert.Equal(300 * rounds, taken);

        void Fill(int count)
        {
            for (int number = 0; number < count; number++)
            {
                clock++;
                taken += events.Offer(clock, "e"u8, default, clock + 1, out _) == EventVerdict.New ? 1 : 0;
            }
        }
    }

    [Fact]
    public void When_bytes_are_short_the_oldest_give_way_down_to_what_peers_remember()
    {
        EventBuffer events = new(Limits.EventTimeCount, (1, 2));
        byte[] payload = new byte[448];
        ulong count = 40_000;
        for (ulong time = 1; time <= count; time++)
        {
            Assert.Equal(EventVerdict.New, events.Offer(time, "e"u8, payload, time + 1, out _));
        }

        int held = Enumerable.Range(1, (int)count).Count(time => events.Holds((ulong)time));
        Assert.Equal(EventBuffer.SizeMax / (1 + 448 + Limits.EventOverhead), held);
        Assert.True(events.Holds(count - (ulong)held + 1));

        // A dropped event was seen before, and does not count as new.
        Assert.Equal(
            EventVerdict.TooOld, events.Offer(count - (ulong)held, "e"u8, payload, count + 1, out _));
    }

    [Fact]
    public void What_shrank_to_hashes_is_recognised_as_before_and_not_replayed()
    {
        EventBuffer events = new(Limits.EventTimeCount, (1, 2));
        List<EventBucket?> replay = [];
        for (ulong time = 1; time <= 2000; time++)
        {
            for (int number = 0; number < (time % 7 == 0 ? 20 : 1); number++)
            {
                Assert.Equal(EventVerdict.New, Offer(time, number, 2001));
            }
        }

        events.Shrink(900);
        events.Shrink(1500);
        Assert.Equal(1500UL, events.WholeFrom);
        Assert.Equal(EventVerdict.New, Offer(1001, 20, 2001));
        Assert.Equal(EventVerdict.New, Offer(1002, 1, 2001));
        Assert.Equal(EventVerdict.Duplicate, Offer(1002, 1, 2001));
        for (ulong time = 1; time <= 2000; time++)
        {
            for (int number = 0; number < (time % 7 == 0 ? 20 : 1); number++)
            {
                Assert.Equal(EventVerdict.Duplicate, Offer(time, number, 2001));
            }
        }

        events.CopyTo(replay, 0, 2001);
        Assert.Equal(501, replay.Count);

        // The window moves over what shrank as over the rest.
        Assert.Equal(EventVerdict.New, Offer(Limits.EventTimeCount + 1200, 0, Limits.EventTimeCount + 1201));
        Assert.Equal(EventVerdict.TooOld, Offer(1200, 0, Limits.EventTimeCount + 1201));
        Assert.Equal(EventVerdict.Duplicate, Offer(1201, 0, Limits.EventTimeCount + 1201));

        EventVerdict Offer(ulong time, int number, ulong clock) =>
            events.Offer(time, "e"u8, BitConverter.GetBytes(number), clock, out _);
    }

    [Fact]
    public void Old_events_shrink_while_nobody_is_missing_and_stay_whole_while_somebody_is()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 9);
        SerfHost host = world.Hosts[0];
        ulong clock = 0;
        for (; clock < 2000; clock++)
        {
            host.HearEvent("e", clock + 1);
        }

        world.Run(60);
        world.Kill(world.Hosts[1]);
        world.Run(60);
        Assert.Equal(512, Times(SentState.Write(host.Serf, join: true)).Count);
        for (; clock < 4000; clock++)
        {
            host.HearEvent("e", clock + 1);
        }

        world.Run(300);
        Assert.Equal(2512, Times(SentState.Write(host.Serf, join: true)).Count);
        int before = host.CountOf("user e");
        host.HearEvent("e", 700);
        Assert.Equal(before, host.CountOf("user e"));
    }

    [Fact]
    public void All_there_is_is_replayed_in_a_join_when_somebody_is_missing_and_else_what_peers_take()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 2);
        SerfHost host = world.Hosts[0];
        for (ulong time = 1; time <= 3000; time++)
        {
            host.HearEvent("e", time);
        }

        List<ulong> times = Times(SentState.Write(host.Serf, join: false));
        Assert.Equal(512, times.Count);
        Assert.Equal(2489UL, times[0]);
        Assert.Equal(512, Times(SentState.Write(host.Serf, join: true)).Count);

        world.Kill(world.Hosts[1]);
        world.Run(60);
        Assert.Equal(MemberStatus.Failed, host.StatusOf("n1"));
        Assert.Equal(512, Times(SentState.Write(host.Serf, join: false)).Count);
        times = Times(SentState.Write(host.Serf, join: true));
        Assert.Equal(3000, times.Count);
        Assert.Equal(times.Order(), times);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Who_comes_back_hears_all_it_missed_and_who_is_new_as_much_as_from_the_original()
    {
        ClusterWorld world = ClusterWorld.Joined(4, 3);
        SerfHost away = world.Hosts[3];
        bool isCut = true;
        world.Net.PacketPasses = (from, to) => !isCut || from == away == (to == away);
        world.Net.StreamPasses = world.Net.PacketPasses;
        world.Run(60);
        Assert.Equal(MemberStatus.Failed, world.Hosts[0].StatusOf("n3"));
        away.Forget();
        for (int number = 0; number < 2000; number++)
        {
            Assert.Null(world.Hosts[0].SendEvent("e" + number));
            world.Run(0.02);
        }

        world.Run(30);
        isCut = false;
        world.Run(120);
        Assert.Equal(
            Enumerable.Range(0, 2000).Select(number => "user e" + number).Order(),
            away.Events.Where(line => line.StartsWith("user")).Order());
        Assert.Empty(away.Serf.Losses());

        SerfHost fresh = world.Add("fresh");
        fresh.Join([world.Hosts[0]]);
        world.Run(60);
        Assert.Equal(512, fresh.Delivered.OfType<UserEvent>().Count());
        Assert.Empty(fresh.Serf.Losses());
    }

    [Fact]
    public void Events_of_one_push_pull_are_handled_in_the_order_of_their_times()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 4);
        SerfHost host = world.Hosts[0];
        int[] order = [7, 3, 9, 1, 8, 2];
        EventBucket?[] buckets = [null, .. order.Select(Bucket), Bucket(4), Bucket(4), null];
        buckets[7]!.Entries.Add(new EventEntry(ByteString.FromText("again"), null));
        Merge(host, buckets, clock: 20);
        Assert.Equal(
            ["user e1", "user e2", "user e3", "user e4", "user again", "user e7", "user e8", "user e9"],
            host.Events);
    }

    [Fact]
    public void Gossip_that_a_state_exchange_has_overtaken_is_forwarded_once()
    {
        SerfHost host = ClusterWorld.Joined(2, 5, swim: ClusterWorld.ByTicks).Hosts[0];
        EventBucket bucket = new(1);
        bucket.Entries.Add(new EventEntry(ByteString.FromText("deploy"), [1]));
        bucket.Entries.Add(new EventEntry(ByteString.FromText("deploy"), [2]));
        Merge(host, [bucket], clock: 2);
        Assert.Equal("0", host.Stat("event_queue"));

        host.HearEvent("deploy", 1, [2]);
        Assert.Equal("1", host.Stat("event_queue"));

        Merge(host, [bucket], clock: 2);
        host.HearEvent("deploy", 1, [2]);
        Assert.Equal("1", host.Stat("event_queue"));
        Assert.Equal(2, host.CountOf("user deploy"));
    }

    [Fact]
    public void A_replay_that_does_not_reach_back_is_told_once_what_is_missing_is_known()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 5);
        SerfHost host = world.Hosts[0];
        Merge(host, [.. Enumerable.Range(2000, 400).Select(Bucket)], clock: 2400);
        host.HearEvent("late", 900);
        Assert.Empty(host.Serf.Losses());
        world.Run(61);

        // Times 1 to 1999, but for the one that came after all.
        Assert.Equal([new("missed_events", "1998")], host.Serf.Losses());
        Assert.Single(host.Lines, line => line.Contains("user events were missed: 1998 Lamport times"));
        world.Run(120);
        Assert.Single(host.Lines, line => line.Contains("user events were missed"));
    }

    [Theory]
    [InlineData(800, 1)]
    [InlineData(512, 0)]
    [InlineData(100, 0)]
    public void A_loss_is_reported_although_other_events_have_the_same_times(int peerCount, int lossCount)
    {
        SerfHost host = ClusterWorld.Joined(2, 5).Hosts[0];
        for (ulong time = 1; time <= 300; time++)
        {
            host.HearEvent("own", time);
        }

        Merge(host, [.. Enumerable.Range(1, peerCount).TakeLast(512).Select(Bucket)], clock: (ulong)peerCount + 1);

        Assert.Equal(lossCount, host.Serf.Losses().Count);
    }

    [Fact]
    public void A_step_of_the_clock_beyond_the_window_is_loss_and_a_smaller_gap_that_fills_is_none()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 6, ClusterWorld.Plain with { EventBufferCount = 2000 });
        SerfHost host = world.Hosts[0];
        host.HearEvent("e", 1000);
        for (ulong time = 1; time < 1000; time++)
        {
            host.HearEvent("e", time);
        }

        world.Run(61);
        Assert.Empty(host.Serf.Losses());
        host.HearEvent("far", 50_000);
        host.HearEvent("old", 47_000);
        world.Run(61);
        Assert.Equal(
            [new("late_events", "1"), new("missed_events", (50_000 - 1001).ToString())], host.Serf.Losses());
    }

    [Fact]
    public void What_the_full_buffer_refuses_is_counted()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 7);
        SerfHost host = world.Hosts[0];
        for (int number = 0; number < 1000; number++)
        {
            host.HearEvent("fat", 10, [.. new byte[9000], (byte)number, (byte)(number >> 8)]);
        }

        int kept = host.CountOf("user fat");
        Assert.InRange(kept, 900, 999);
        Assert.Contains(new("refused_events", (1000 - kept).ToString()), host.Serf.Losses());
        Assert.InRange(host.Lines.Count(line => line.Contains("event buffer is full")), 1, 5);
    }

    [Fact]
    public void What_a_join_was_told_to_leave_out_is_not_missed()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 8);
        SerfHost other = world.Add("other");
        other.Join([world.Add("another")]);
        world.Run(1);
        other.HearEvent("e", 5000);
        world.Hosts[0].Join([other], ignoreOld: true);
        world.Run(61);
        Assert.Equal("5001", world.Hosts[0].Stat("event_time"));
        Assert.Empty(world.Hosts[0].Serf.Losses());
    }

    [Fact]
    public void What_happened_while_a_node_was_down_and_is_replayed_by_nobody_is_told()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 9);
        SerfHost back = world.Add("n9", snapshot: new MemorySnapshot("clock: 5\nevent-clock: 42\n").Open());
        world.Hosts[0].HearEvent("e", 5000);
        back.Join([world.Hosts[0]]);
        world.Run(61);
        Assert.Equal(["user e"], back.Events.Where(line => line.StartsWith("user", StringComparison.Ordinal)));

        // Times 43 to 4999.
        Assert.Equal([new("missed_events", (5000 - 43).ToString())], back.Serf.Losses());
    }

    [Fact]
    public void What_gossip_missed_in_a_burst_is_asked_for_although_no_other_exchange_reaches_back_to_it()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 10);
        SerfHost host = world.Hosts[0];
        foreach (SerfHost other in world.Hosts.Skip(1))
        {
            // Events from a state exchange are not gossiped.
            Merge(other, [.. Enumerable.Range(1, 1500).Select(Bucket)], clock: 1501);
        }

        for (ulong time = 1; time <= 1500; time++)
        {
            if (time is < 100 or >= 110)
            {
                host.HearEvent("e" + time, time);
            }
        }

        world.Run(12);
        Assert.Equal(
            Enumerable.Range(1, 1500).Select(time => "user e" + time).Order(), host.Events.Order());
        world.Run(60);
        Assert.DoesNotContain(host.Serf.Losses(), loss => loss.Key == "missed_events");
    }

    [Fact]
    public void A_time_that_nobody_has_an_event_of_is_no_loss()
    {
        // The original steps over a time when two events begin at once.
        ClusterWorld world = ClusterWorld.Joined(3, 11);
        for (ulong time = 1; time <= 40; time++)
        {
            if (time != 20)
            {
                world.Hosts[0].HearEvent("e", time);
            }
        }

        world.Run(100);
        Assert.All(world.Hosts, host => Assert.Equal(39, host.CountOf("user e")));
        Assert.All(world.Hosts, host => Assert.Empty(host.Serf.Losses()));
    }

    [Fact]
    public void The_clock_of_an_earlier_life_of_the_cluster_is_no_loss()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 12);
        SerfHost back = world.Add("n9", snapshot: new MemorySnapshot("clock: 5\nevent-clock: 3000\n").Open());
        back.Join([world.Hosts[0]]);
        world.Run(100);
        Assert.All(world.Hosts, host => Assert.Equal("3001", host.Stat("event_time")));
        Assert.All(world.Hosts, host => Assert.Empty(host.Serf.Losses()));
    }

    private static EventBucket Bucket(int time)
    {
        EventBucket bucket = new((ulong)time);
        bucket.Entries.Add(new EventEntry(ByteString.FromText("e" + time), null));
        return bucket;
    }

    private static void Merge(SerfHost host, EventBucket?[] buckets, ulong clock)
    {
        SerfPushPull state = new() { LamportTime = 1, EventTime = clock, QueryTime = 1, Events = buckets };
        byte[] bytes = new byte[WireCodec.SizeOf(state)];
        WireCodec.Write(state, bytes);
        ((ISwimObserver)host.Serf).MergeRemoteState(bytes, join: false, StreamId.None, host.Now);
    }

    private static List<ulong> Times(byte[] state)
    {
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(state.AsSpan(1), out SerfPushPullView view));
        List<ulong> times = [];
        ListReader<EventBucketElement> buckets = new(view.Events);
        while (buckets.TryNext(out EventBucketElement bucket))
        {
            times.Add(bucket.Time);
        }

        return times;
    }
}
