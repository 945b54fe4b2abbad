using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>An event store drops events for their age, for its size, and for a full disk.</summary>
public class StoreLimitTests
{
    private const long Now = 1_800_000_000_000;
    private const long Day = 86_400_000;

    private static readonly StoreOptions _options = new() { Node = ByteString.FromText("web1"), SegmentSize = 64 * 1024 };

    private readonly MemoryDirectory _folder = new();
    private readonly List<string> _lines = [];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_wall_clock_that_is_wrong_for_less_than_an_hour_drops_nothing(bool isRestarted)
    {
        EventStore store = Open();
        Fill(store, 0, 3000, Now);
        store = isRestarted ? Open() : store;
        for (int minute = 0; minute < 600; minute++)
        {
            bool isWrong = minute % 60 != 0;
            store.Tidy(Now + (minute * 60_000) + (isWrong ? 30 * Day : 0), At(minute));
        }

        Assert.Equal((0UL, 0UL, 3000UL), (store.Floor, store.Start, store.End));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Old_files_go_after_a_start_when_the_clock_has_been_steady_for_an_hour(bool isShort)
    {
        Fill(Open(), 0, 3000, Now);
        EventStore store = Open(_options with { AgeMax = isShort ? TimeSpan.FromMinutes(2) : TimeSpan.FromDays(7) });
        int patience = isShort ? 2 : 60;
        for (int minute = 0; minute < patience; minute++)
        {
            store.Tidy(Now + (8 * Day) + (minute * 60_000), At(minute));
            Assert.Equal(0UL, store.Floor);
        }

        store.Tidy(Now + (8 * Day) + (patience * 60_000), At(patience));
        Assert.Equal((3000UL, 3000UL), (store.Start, store.End));
    }

    [Theory]
    [InlineData(false, -8)]
    [InlineData(true, -8)]
    [InlineData(false, -20_000)]
    [InlineData(true, 400)]
    public void The_age_of_an_event_is_the_time_that_this_node_has_had_it(bool isFetched, int days)
    {
        // Either a peer whose clock is wrong had the events first, or the clock of this node was wrong when it
        // got them, and is set now.
        long wrong = Now + (days * Day);
        EventStore store = Open();
        if (isFetched)
        {
            EventStore peer = StoreLoader.Open(new MemoryDirectory(), _options, new ListLog(_lines));
            Fill(peer, 0, 300, wrong);
            using ByteBuffer piece = new();
            peer.CopyTimes(0, 1000, int.MaxValue, piece);
            Assert.Null(store.Merge(piece.Written, []));
        }
        else
        {
            Fill(store, 0, 300, wrong);
        }

        store.Tidy(Now, At(0));
        store = Open();
        for (int hour = 0; hour < 6 * 24; hour++)
        {
            store.Tidy(Now + (hour * 3_600_000), At(hour * 60));
        }

        Assert.Equal(0UL, store.Floor);
        store.Tidy(Now + (8 * Day), At(8 * 24 * 60));
        store.Tidy(Now + (9 * Day), At(9 * 24 * 60));
        Assert.Equal((300UL, 300UL), (store.Start, store.End));
    }

    [Fact]
    public void A_piece_for_a_peer_needs_no_memory_for_a_whole_block_of_long_events()
    {
        const int Count = 1000;
        EventStore store = StoreLoader.Open(_folder, new StoreOptions { Node = _options.Node }, new ListLog(_lines));
        for (ulong time = 1; time <= Count; time++)
        {
            Assert.Null(store.Append([new UserEvent(time, ByteString.FromText("long"), new byte[8500], false)], Now));
        }

        EventStore peer = StoreLoader.Open(new MemoryDirectory(), store.Options, new ListLog(_lines));
        using ByteBuffer piece = new();
        for (ulong from = 0; from < 2 * Count;)
        {
            piece.Clear();
            long before = GC.GetAllocatedBytesForCurrentThread();
            from = store.CopyTimes(from, 2 * Count, 256 * 1024, piece);

            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Count * 8500 / 2);
            Assert.Null(peer.Merge(piece.Written, []));
        }

        Assert.Equal((ulong)Count, peer.End);
    }

    [Fact]
    public void One_call_brings_a_store_below_its_size_and_packs_before_it_drops()
    {
        EventStore store = Open(_options with { SizeMax = 300_000 });
        Fill(store, 0, 40_000, Now);
        Assert.True(store.Size > 5 * 300_000);
        store.Tidy(Now);
        Assert.InRange(store.Size, 150_000, 300_000);
        Assert.False(store.IsTidyDue);
        Assert.All(_folder.Files.Keys.Where(name => name.StartsWith('0')).SkipLast(1), name => Assert.False(name.EndsWith(".log", StringComparison.Ordinal)));
        Assert.Equal((store.Start, store.Floor), (Open().Start, Open().Floor));
    }

    [Fact]
    public void A_small_store_keeps_its_newest_events()
    {
        EventStore store = Open(new StoreOptions { Node = _options.Node, SizeMax = 1024 * 1024 });
        for (int start = 0; start < 60_000; start += 1000)
        {
            Fill(store, start, 1000, Now);
            store.Tidy(Now);
            Assert.InRange(store.End - store.Start, Math.Min((ulong)start, 3000), ulong.MaxValue);
        }

        Assert.InRange(store.Size, 1, 1024 * 1024);
    }

    [Fact]
    public void A_full_disk_loses_its_oldest_file_and_takes_new_events()
    {
        _folder.Capacity = 300_000;
        EventStore store = Open();
        int count = 0;
        string? fault = null;
        while (fault is null)
        {
            fault = Append(store, count, 50, Now);
            count += fault is null ? 50 : 0;
        }

        // There is no room for a new head either.
        _folder.Capacity = _folder.Files.Sum(file => (long)file.Value.Length);

        // A handler has not finished the first event.
        store.FirstNeeded = () => 0;
        Assert.False(store.MakeRoom(dropsNeeded: false));
        store.FirstNeeded = () => (ulong)count;
        Assert.True(store.MakeRoom(dropsNeeded: false));
        Assert.Null(Append(store, count, 50, Now));
        Assert.False(store.MakeRoom(dropsNeeded: false));
        Assert.Contains(
            _lines, line => line.Contains($"The {store.Start} oldest events were dropped", StringComparison.Ordinal));
        Assert.Equal((ulong)count + 50, store.End);
        EventStore again = Open();
        Assert.Equal((store.Start, store.End, store.Floor), (again.Start, again.End, again.Floor));
    }

    [Fact]
    public void Old_events_go_though_the_disk_has_no_room_for_a_new_head()
    {
        EventStore store = Open(_options with { AgeMax = TimeSpan.FromSeconds(20) });
        Fill(store, 0, 3000, Now);
        store.Tidy(Now, At(0));
        _folder.Capacity = _folder.Files.Sum(file => (long)file.Value.Length);
        store.Tidy(Now + 60_000, At(1));
        Assert.Equal((3000UL, 3001UL), (store.Start, store.Floor));
        EventStore again = Open();
        Assert.Equal((store.Start, store.End, store.Floor), (again.Start, again.End, again.Floor));
    }

    [Fact]
    public void A_store_begins_on_a_full_disk_and_takes_events_when_there_is_room()
    {
        _folder.Capacity = 0;
        EventStore store = Open();
        Assert.NotNull(Append(store, 0, 50, Now));
        Assert.NotNull(store.SetLineages([new StoreLineage(7, 1)]));
        _folder.Capacity = long.MaxValue;
        Assert.Null(Append(store, 0, 50, Now));
        Assert.Null(store.Sync());
        EventStore again = Open();
        Assert.Equal((50UL, 1), (again.End, again.Lineages.Count));
        Assert.Contains(_lines, line => line.EndsWith("no space left on device", StringComparison.Ordinal));
    }

    [Fact]
    public void A_disk_that_others_fill_does_not_cost_the_events_of_a_small_store()
    {
        EventStore store = Open();
        Fill(store, 0, 50, Now);
        _folder.Capacity = 0;
        Assert.NotNull(Append(store, 50, 50, Now));
        Assert.False(store.MakeRoom(dropsNeeded: false));
        Assert.Equal((0UL, 50UL), (store.Start, store.End));
    }

    private static Instant At(int minutes) => default(Instant) + TimeSpan.FromMinutes(minutes);

    private static string? Append(EventStore store, int start, int count, long at) => store.Append(
        [.. Enumerable.Range(start + 1, count).Select(number => new UserEvent(
            (ulong)number,
            ByteString.FromText("deploy"),
            Encoding.UTF8.GetBytes($"release {number} of the same application"),
            coalesce: false))],
        at);

    private static void Fill(EventStore store, int start, int count, long at)
    {
        for (int done = 0; done < count; done += 50)
        {
            Assert.Null(Append(store, start + done, Math.Min(50, count - done), at));
        }
    }

    private EventStore Open(StoreOptions? options = null) =>
        StoreLoader.Open(_folder, options ?? _options, new ListLog(_lines));
}
