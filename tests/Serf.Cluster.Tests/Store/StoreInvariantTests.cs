using System;
using System.Collections.Generic;
using System.IO.Hashing;
using System.Linq;
using System.Text;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>Wrong state fails an assertion, and no input does.</summary>
public class StoreInvariantTests
{
    private const long Now = 1_800_000_000_000;

    private readonly MemoryDirectory _folder = new();

    [Fact]
    public void Sums_that_are_in_the_wrong_block_are_found()
    {
        EventStore store = Open();
        UserEvent[] events = [.. Enumerable.Range(1, 3000).Select(Event)];
        Assert.Null(store.Append(events, Now));
        store.Verify();

        store.Sums.Subtract(0, events[0].Id.Mixed);
        store.Sums.Add(1, events[0].Id.Mixed);

        Assert.Throws<InvariantException>(store.Verify);
    }

    [Fact]
    public void Unsent_events_beyond_the_end_of_the_store_are_found()
    {
        EventStore store = Open();
        Assert.Null(store.SetUnsent(new UnsentRange(store.End + 1)));

        Assert.Throws<InvariantException>(store.Verify);
        Open().Verify();
    }

    [Fact]
    public void A_file_whose_chunks_do_not_cover_it_is_found()
    {
        StoreSegment segment = new(first: 0, isPacked: false);
        using ByteBuffer records = new();
        segment.WriteIdOnly(Event(1).Id, records);
        segment.Verify();

        segment.Size++;

        Assert.Throws<InvariantException>(segment.Verify);
    }

    [Fact]
    public void A_change_of_the_sums_that_the_node_has_not_learned_is_found()
    {
        ClusterWorld world = new(51);
        SerfHost host = world.Add("n0", ClusterWorld.Plain, store: _folder);
        host.BeginEvent("first", "");
        world.Run(10);
        host.Serf.Verify();

        Assert.Null(host.Store!.Append([Event(9)], Now));
        Assert.NotNull(host.Store.TakeStatus());
        host.BeginEvent("second", "");
        world.Run(1);

        Assert.Contains(
            "copy of the sums", Assert.Throws<InvariantException>(host.Serf.Verify).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_history_entry_that_is_longer_than_a_record_is_cut()
    {
        // The audit of a retry names the queues of all its jobs.
        string queues = string.Join(", ", Enumerable.Range(0, 8).Select(number => new string('q', 9000) + number));
        using ByteBuffer record = new();
        EventStore store = Open();

        AuxiliaryRecords.Write(new HistoryEntry(Now, "retry-jobs", queues, Detail: queues), record);

        Assert.Null(store.AddNotes(record.Written));
        List<HistoryEntry> entries = [];
        HistoryCursor place = default;
        Assert.True(Open().ReadNext(ref place, since: 0, entries));
        Assert.Equal(new HistoryEntry(Now, "retry-jobs", queues[..16384], Detail: queues[..16384]), entries.Single());
    }

    [Theory]
    [InlineData(63, true)]
    [InlineData(64, false)]
    public void A_table_with_more_events_than_a_file_can_count_is_damaged(int chunkCount, bool isRead)
    {
        using ByteBuffer table = new();
        ulong[] chunk = [1, Limits.StoreChunkSizeMax, Limits.StoreChunkSizeMax];
        ulong[] numbers = [Now, 1, (ulong)chunkCount, .. Enumerable.Repeat(chunk, chunkCount).SelectMany(one => one), 0];
        Array.ForEach(numbers, number => Varint.Write(number, table));

        Assert.Equal(
            isRead,
            SegmentPacker.TryReadTable(table.Written, Crc32.HashToUInt32(table.Written), new(0, isPacked: true)));
    }

    [Theory]
    [InlineData((ulong)long.MaxValue, true)]
    [InlineData(long.MaxValue + 1UL, false)]
    public void A_head_with_a_position_that_no_file_can_have_is_damaged(ulong start, bool isRead)
    {
        byte[] head = Encoding.ASCII.GetBytes($"serf event store 1\nnode 61\nfloor 1\nstart {start}\n");

        Assert.Equal(isRead, StoreHeader.Parse(head) is not null);
    }

    private static UserEvent Event(int time) => new((ulong)time, ByteString.FromText("deploy"), null, coalesce: false);

    private EventStore Open() =>
        StoreLoader.Open(_folder, new StoreOptions { Node = ByteString.FromText("web1") }, new ListLog([]));
}
