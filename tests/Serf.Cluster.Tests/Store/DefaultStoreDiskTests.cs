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
        Assert.Null(_disk.Append(FallbackDirectory.MarkerFile, []));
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

    [Fact]
    public void A_store_stays_stale_through_a_restart_on_a_disk_that_is_still_full()
    {
        Assert.Null(Open().Sync());
        Assert.Null(_disk.Append(FallbackDirectory.MarkerFile, []));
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
