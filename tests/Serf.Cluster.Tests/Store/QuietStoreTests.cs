using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A store that gets no events keeps recording its history, in a limited space.</summary>
public sealed class QuietStoreTests
{
    private const int FileSize = 256 * 1024;
    private const string Join = "member-join";

    private static readonly StoreOptions _options = new() { Node = ByteString.FromText("web1"), SegmentSize = FileSize };
    private static readonly string _file = StoreSegment.NameOf(0, isPacked: false);

    private readonly MemoryDirectory _folder = new();
    private readonly List<string> _lines = [];

    // Each entry has its number as its time.
    private long _count;

    [Theory]
    [InlineData(Join)]
    [InlineData(HistoryEntry.Query)]
    public void The_newest_entries_stay_through_restarts_and_a_later_event(string kind)
    {
        for (int start = 0; start < 5; start++)
        {
            EventStore store = Open();
            Add(store, 450, kind);
            AssertHasNewest(store);
            Assert.InRange(store.Size, FileSize / 3, FileSize + StoreSegment.ChunkSize);
        }

        Assert.Null(Open().Append([Event(1)], ++_count));
        AssertHasNewest(Open());
        Assert.Empty(_lines);
    }

    [Fact]
    public void Frequent_queries_displace_neither_other_entries_nor_completions()
    {
        EventStore store = Open();
        using ByteBuffer record = new();
        AuxiliaryRecords.Write(new JobCompletion(new EventId(1, 1), JobOutcome.Ok, 7, 1), isAgain: false, record);
        Assert.Null(store.AddNotes(record.Written));
        Add(store, 1);
        Add(store, 2000, HistoryEntry.Query);

        Assert.Equal([HistoryEntry.Done, Join, HistoryEntry.Query], Read(Open()).Take(3).Select(entry => entry.Kind));
    }

    [Fact]
    public void An_excluded_event_stays_excluded_and_in_the_sums()
    {
        EventStore store = Open();
        using ByteBuffer record = new();
        RecordContent.Write(StoreRecord.ExcludedKind, Event(1).Id, record);
        Assert.Null(store.AddNotes(record.Written));
        AddUntilTrimmed(store);

        Assert.All([store, Open()], one =>
        {
            Assert.Equal(Event(1).Id.Mixed, one.Sums.TotalFrom(0));
            Assert.Empty(one.SelectNew([Event(1)]));
        });
    }

    [Fact]
    public void A_power_failure_after_trimming_loses_only_later_entries()
    {
        EventStore store = Open();
        AddUntilTrimmed(store);
        Add(store, 3);
        _folder.LosePower();
        _count -= 3;

        AssertHasNewest(Open());
        Assert.Empty(_lines);
    }

    [Fact]
    public void A_disk_without_room_for_a_second_file_still_records_and_warns_once()
    {
        _folder.Capacity = FileSize + StoreSegment.ChunkSize;
        EventStore store = Open();
        Add(store, 300);

        Assert.Equal(300, Read(store).Count);
        Assert.EndsWith("history: no space left on device", Assert.Single(_lines), StringComparison.Ordinal);
        _folder.Capacity = long.MaxValue;
        AddUntilTrimmed(store);
        AssertHasNewest(Open());
    }

    [Fact]
    public void A_file_that_cannot_be_trimmed_stays_small_enough_for_a_start()
    {
        EventStore store = Open();
        _folder.Unreadable = (_file, 0);
        using ByteBuffer note = new();
        AuxiliaryRecords.Write(new HistoryEntry(1, Join, new string('n', 16_000)), note);
        while (store.AddNotes(note.Written) is null)
        {
            Assert.InRange(store.Size, 0, Limits.StoreFileSizeMax);
        }

        _folder.Unreadable = null;
        Add(store, 1);
        Assert.InRange(store.Size, FileSize / 3, FileSize + StoreSegment.ChunkSize);
    }

    [Fact]
    public void A_damaged_entry_does_not_cost_the_later_ones()
    {
        EventStore store = Open();
        Add(store, 10);
        _folder.Files[_file][100] ^= 1;
        AddUntilTrimmed(store);

        AssertHasNewest(Open());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_reader_misses_no_entry_that_stays(int pieceCount)
    {
        EventStore store = Open();
        Add(store, 240);
        HistoryCursor place = default;
        List<HistoryEntry> entries = [];
        for (int piece = 0; piece < pieceCount; piece++)
        {
            Assert.True(store.ReadNext(ref place, 0, entries));
        }

        AddUntilTrimmed(store);
        entries.AddRange(Read(store, place));

        Assert.Empty(Read(store).Select(entry => entry.At).Except(entries.Select(entry => entry.At)));
    }

    [Theory]
    [InlineData(StoreRecord.ResultKind, FileSize)]
    [InlineData(StoreRecord.HiddenResultKind, FileSize)]
    [InlineData(StoreRecord.SignerKind, FileSize)]
    [InlineData(StoreRecord.ClosingKind, FileSize)]
    [InlineData(StoreRecord.DoneKind, 32 * 1024 * 1024)]
    public void The_other_kinds_are_halved_at_their_limit(byte kind, int limit)
    {
        NoteSizes none = default;

        Assert.Equal(none, none.Add(kind, limit - 1).Excess(FileSize));
        Assert.NotEqual(none, none.Add(kind, limit));
        Assert.Equal(none.Add(kind, limit / 2), none.Add(kind, limit).Excess(FileSize));
    }

    private static UserEvent Event(ulong time) => new(time, ByteString.FromText("deploy"), null, coalesce: false);

    private static List<HistoryEntry> Read(EventStore store, HistoryCursor place = default)
    {
        List<HistoryEntry> entries = [];
        while (store.ReadNext(ref place, 0, entries))
        {
            // Each call adds a piece.
        }

        return entries;
    }

    private void AssertHasNewest(EventStore store)
    {
        List<HistoryEntry> entries = Read(store);
        Assert.InRange(entries.Count, 100, _count - 1);
        Assert.Equal(Enumerable.Range(0, entries.Count).Select(age => _count - age).Reverse(), entries.Select(entry => entry.At));
    }

    private void AddUntilTrimmed(EventStore store)
    {
        long before;
        do
        {
            before = store.Size;
            Assert.InRange(before, 0, 2 * FileSize);
            Add(store, 1);
        }
        while (store.Size > before);
    }

    private void Add(EventStore store, int count, string kind = Join)
    {
        for (int index = 0; index < count; index++)
        {
            using ByteBuffer note = new();
            AuxiliaryRecords.Write(new HistoryEntry(++_count, kind, new string('n', 1000)), note);
            Assert.Null(store.AddNotes(note.Written));
            store.Verify();
        }
    }

    private EventStore Open() => StoreLoader.Open(_folder, _options, new ListLog(_lines));
}
