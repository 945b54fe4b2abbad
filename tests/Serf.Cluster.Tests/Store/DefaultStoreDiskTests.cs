using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Repair;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A default store on a disk that fails.</summary>
public sealed class DefaultStoreDiskTests
{
    private const long Now = 1_800_000_000_000;

    private readonly StoreDisk _disk = new(SimCluster.NewWorld(seed: 1, machineCountMax: 1).Random);
    private readonly List<string> _log = [];

    [Fact]
    public void Events_stay_in_memory_until_the_disk_has_room()
    {
        EventStore store = Open();
        Assert.Null(store.Append([Event(1)], Now));
        _disk.IsFull = true;

        Assert.Null(store.Append([Event(2)], Now));
        Assert.Null(store.Append([Event(3)], Now));
        Assert.Null(store.Sync());

        Assert.Equal(StoreDisk.Full, store.DiskError);
        Assert.Equal([1UL, 2, 3], TimesIn(store));
        _disk.IsFull = false;
        Assert.Null(store.Sync());
        Assert.Null(store.DiskError);
        Assert.Equal([1UL, 2, 3], TimesIn(Open()));
        Assert.False(Open().IsStale);
        Assert.Single(_log);
    }

    [Fact]
    public void An_own_event_that_may_be_coalesced_is_synced_before_it_is_confirmed()
    {
        UserEvent own = new(1, ByteString.FromText("purge"), null, coalesce: true) { IsOwn = true };
        Assert.Null(Open().Append([own], Now));

        _disk.LosePower();

        Assert.Equal([1UL], TimesIn(Open()));
    }

    [Fact]
    public void Only_the_job_of_a_batch_is_refused()
    {
        EventStore store = Open();
        _disk.IsFull = true;
        UserEvent job = new(2, ByteString.FromText("mail"), null, coalesce: false) { IsOwn = true };
        job.Origin = new EventOrigin(1, Now, 0, 0) with { Class = EventClass.Job };

        Assert.Null(store.AppendWithJobs([Event(1), job, Event(3)], Now, out string? refusal));

        Assert.Equal(StoreDisk.Full, refusal);
        Assert.False(job.IsStored);
        Assert.Equal([1UL, 3], TimesIn(store));
    }

    [Fact]
    public void A_store_that_lacks_an_unknown_number_of_events_is_stale_until_the_node_has_met_its_cluster()
    {
        Assert.Null(Open().Sync());
        Assert.False(Open().IsStale);
        Assert.Null(_disk.Append(UnsavedLog.File, []));
        Assert.True(Open().IsStale);
        Assert.True(Open().IsStale);

        Assert.Null(Open().Arrive(5));

        Assert.False(Open().IsStale);
    }

    [Fact]
    public void The_next_agent_refuses_only_the_times_that_were_in_memory_also_after_a_start_on_the_full_disk()
    {
        MemoryDirectory disk = new();
        StoreOptions options = new() { Node = ByteString.FromText("web1"), IsDefault = true };
        EventStore store = StoreLoader.Open(disk, options, new ListLog(_log));
        Assert.Null(store.Arrive(1));
        Assert.Null(store.Append([Event(1)], Now));
        Assert.Null(store.Sync());
        disk.Capacity = disk.List().Sum(static file => file.Size);
        Assert.Null(store.Append([Event(2), Event(3)], Now));

        store = StoreLoader.Open(disk, options, new ListLog(_log));
        Assert.Equal((4UL, 3UL, false), (store.Since, store.UnsavedEnd, store.IsStale));
        Assert.Null(store.Append([Event(4)], Now));
        store.EndProgress();
        Assert.Null(store.Append([Event(5)], Now));
        disk.Capacity = long.MaxValue;

        Assert.Equal(5UL, StoreLoader.Open(disk, options, new ListLog(_log)).Since);
        Assert.DoesNotContain(disk.List(), static file => file.Name.StartsWith("unsaved", StringComparison.Ordinal));
        Assert.Equal(5UL, StoreLoader.Open(disk, options, new ListLog(_log)).Since);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Events_from_a_full_disk_survive_restarts_in_its_reserve(bool losesPower)
    {
        EventStore store = Open();
        Assert.Null(store.Arrive(1));
        Assert.Null(store.Append([Event(1)], Now));
        _disk.IsFull = true;
        for (ulong time = 2; time <= 4; time++)
        {
            Assert.Null(store.Append([Event(time)], Now));
            Assert.Null(store.Sync());
            if (losesPower)
            {
                _disk.LosePower();
            }

            store = Open();
            Assert.Equal((time, 0UL, 1UL, false), (store.End, store.UnsavedEnd, store.Since, store.IsStale));
        }

        _disk.IsFull = false;

        Assert.Equal([1UL, 2, 3, 4], TimesIn(Open()));
        Assert.DoesNotContain(_disk.List(), static file => file.Name.StartsWith("unsaved", StringComparison.Ordinal));
        Assert.Equal([1UL, 2, 3, 4], TimesIn(Open()));
    }

    [Fact]
    public void The_reserve_is_renewed_when_the_disk_has_room_again()
    {
        EventStore store = Open();
        Assert.Null(store.Arrive(1));
        _disk.IsFull = true;
        Assert.Null(store.Append([Event(1)], Now));
        _disk.IsFull = false;
        Assert.Null(store.Sync());

        _disk.IsFull = true;
        Assert.Null(store.Append([Event(2)], Now));

        Assert.Equal([1UL, 2], TimesIn(Open()));
    }

    [Fact]
    public void An_event_that_a_power_failure_takes_from_the_reserve_can_be_fetched_again()
    {
        EventStore store = Open();
        Assert.Null(store.Arrive(1));
        _disk.IsFull = true;
        Assert.Null(store.Append([Event(1)], Now));
        Assert.Null(store.Sync());
        long syncedSize = _disk.List().Single(static file => file.Name == UnsavedLog.File).Size;
        Assert.Null(store.Append([Event(2)], Now));
        Assert.Null(_disk.Truncate(UnsavedLog.File, syncedSize));

        store = Open();

        Assert.Equal((1UL, 1UL, false), (store.End, store.Since, store.IsStale));
    }

    [Fact]
    public void The_reserve_of_release_3_0_opens()
    {
        const string Log =
            "310000003B979E17011830303030303030303030303030303030303030302E6C6F67000E0000006586E422010080A0F1C2B1"
            + "3401046E6F74652F00000011C0CBAE011830303030303030303030303030303030303030302E696473000100000000000000"
            + "048E956BFB13638597C48504310000008BB8AC25011830303030303030303030303030303030303030302E6C6F67160E0000"
            + "00CBF470A4010080A0F1C2B13402046E6F74652F000000307C3EAD011830303030303030303030303030303030303030302E"
            + "696473140200000000000000048E956BFB1363858647EDF6";
        Assert.Null(Open().Sync());
        Assert.Null(_disk.Append(UnsavedLog.File, Convert.FromHexString(Log)));

        Assert.Equal([1UL, 2], TimesIn(Open()));
    }

    [Fact]
    public void A_torn_record_in_the_reserve_costs_no_other()
    {
        EventStore store = Open();
        Assert.Null(store.Arrive(1));
        _disk.IsFull = true;
        Assert.Null(store.Append([Event(1)], Now));
        Assert.Null(_disk.Append(UnsavedLog.File, [90, 0, 0, 0, 1, 2]));

        Assert.Equal([1UL], TimesIn(Open()));
    }

    [Fact]
    public void The_next_agent_refuses_the_events_that_have_outgrown_the_reserve()
    {
        EventStore store = Open();
        Assert.Null(store.Arrive(1));
        Assert.Null(store.Append([Event(1)], Now));
        _disk.IsFull = true;
        const ulong LastTime = 300;
        for (ulong time = 2; time <= LastTime; time++)
        {
            Assert.Null(store.Append([new(time, ByteString.FromText("note"), new byte[8000], coalesce: false)], Now));
        }

        store = Open();

        Assert.Equal([1UL], TimesIn(store));
        Assert.Equal((LastTime + 1, LastTime), (store.Since, store.UnsavedEnd));
    }

    [Fact]
    public void Agents_without_events_keep_the_progress_of_the_last_one_that_had_any()
    {
        MemoryDirectory disk = new();
        StoreOptions options = new() { Node = ByteString.FromText("web1"), IsDefault = true };
        EventStore store = StoreLoader.Open(disk, options, new ListLog(_log));
        Assert.Null(store.Arrive(1));
        Assert.Null(store.Sync());
        disk.Capacity = disk.List().Sum(static file => file.Size);
        Assert.Null(store.Append([Event(1), Event(2)], Now));

        for (int start = 0; start < 3; start++)
        {
            Assert.Equal(3UL, StoreLoader.Open(disk, options, new ListLog(_log)).Since);
        }
    }

    [Fact]
    public void A_store_stays_stale_through_a_restart_on_a_disk_that_is_still_full()
    {
        Assert.Null(Open().Sync());
        Assert.Null(_disk.Append(UnsavedLog.File, []));
        _disk.IsFull = true;
        Assert.Null(Open().Sync());

        _disk.IsFull = false;

        Assert.True(Open().IsStale);
    }

    private static UserEvent Event(ulong time) => new(time, ByteString.FromText("note"), null, coalesce: false);

    private static IEnumerable<ulong> TimesIn(EventStore store)
    {
        List<UserEvent> events = [];
        ulong position = 0;
        store.Read(ref position, events);
        return events.Select(static one => one.LamportTime);
    }

    private EventStore Open() => StoreLoader.Open(
        _disk, new StoreOptions { Node = ByteString.FromText("web1"), IsDefault = true }, new ListLog(_log));
}
