using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>
/// Damage of every kind to the files of a store. The events come back from another store to the positions that they
/// had, so that each handler continues where it was.
/// </summary>
public class DamagedStoreTests
{
    private const long Now = 1_800_000_000_000;
    private const int Count = 5000;

    private readonly MemoryDirectory _folder = new();
    private readonly List<string> _lines = [];
    private readonly byte[] _peer;
    private readonly string[] _all;

    public DamagedStoreTests()
    {
        EventStore store = Open();
        for (int start = 0; start < Count; start += 50)
        {
            UserEvent[] events = [.. Enumerable.Range(start + 1, 50).Select(number => new UserEvent(
                (ulong)number, ByteString.FromText("deploy"), Encoding.UTF8.GetBytes($"release {number} of this"), false))];
            Assert.Null(store.Append(events, Now));
            store.Tidy(Now);
        }

        for (int turn = 0; turn < 100; turn++)
        {
            store.Tidy(Now);
        }

        _all = [.. ReadAll(store).Select(Show)];
        using ByteBuffer copy = new();
        store.CopyTimes(0, Count + 1, int.MaxValue, copy);
        _peer = copy.Written.ToArray();
        Assert.Equal(Count, _all.Length);
    }

    /// <summary>The file by its place among all, and what happens to it.</summary>
    public static TheoryData<int, string> Faults()
    {
        TheoryData<int, string> data = [];
        foreach (int file in (int[])[0, 1, -1])
        {
            foreach (string fault in (string[])["flip", "flip table", "page", "empty", "half", "gone", "unreadable"])
            {
                data.Add(file, fault);
            }
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(Faults))]
    public void Events_of_a_damaged_file_come_back_to_their_positions(int which, string fault)
    {
        Damage(which, fault);
        EventStore store = Open();
        Assert.Equal((ulong)Count, store.End);

        // Damage in a packed file shows when somebody reads it.
        _ = ReadAll(store);
        string word = fault == "gone" ? "missing" : "damaged";
        Assert.Contains(_lines, line => line.Contains(word, StringComparison.Ordinal));
        Assert.Equal(store.HasDamage, store.WaitFor((ulong)(which < 0 ? Count - 1 : which * 1500), () => { }));
        List<UserEvent> added = [];
        Assert.Null(store.Merge(_peer, added));
        Assert.Empty(added);
        Assert.False(store.HasDamage);
        UserEvent next = new(Count + 1, ByteString.FromText("next"), null, coalesce: false);
        Assert.Null(store.Append([next], Now));
        foreach (EventStore each in new[] { store, Open() })
        {
            Assert.Equal([.. _all, $"{Count} {Count + 1} next "], ReadAll(each).Select(Show));
        }
    }

    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(Faults))]
    public void Events_that_nobody_has_any_more_leave_the_others_where_they_are(int which, string fault)
    {
        Damage(which, fault);
        EventStore store = Open();
        _ = ReadAll(store);
        bool isCalled = false;
        bool isMissing = store.MissingCount > 0;
        int missing = store.MissingCount;
        _ = store.WaitFor((ulong)(which < 0 ? Count - 1 : which * 1500), () => isCalled = true);
        store.GiveUpMissing();
        Assert.Equal(isMissing, isCalled);
        for (int start = 0; start < 2; start++)
        {
            List<string> left = [.. ReadAll(store).Select(Show)];
            Assert.Equal(Count - missing, left.Count);
            Assert.Subset(_all.ToHashSet(), left.ToHashSet());

            // Handlers have passed their positions.
            List<UserEvent> added = [];
            Assert.Null(store.Merge(_peer, added));
            Assert.Empty(added);
            Assert.False(store.HasDamage);
            store = Open();
        }
    }

    [Fact]
    public void A_handler_that_waits_for_a_damaged_file_goes_on_when_the_file_is_dropped()
    {
        Damage(0, "gone");
        StoreOptions small = new() { Node = ByteString.FromText("web1"), SegmentSize = 64 * 1024, SizeMax = 64 * 1024 };
        EventStore store = StoreLoader.Open(_folder, small, new ListLog(_lines));
        bool isCalled = false;
        Assert.True(store.WaitFor(0, () => isCalled = true));

        store.Tidy(Now);

        Assert.Equal((true, false), (isCalled, store.HasDamage));
    }

    [Fact]
    public void Events_of_a_damaged_file_need_not_wait_for_earlier_ones_of_their_sender()
    {
        List<UserEvent> early = ReadAll(Open());
        Damage(which: 0, "empty");
        EventStore store = Open();
        Assert.True(store.HasDamage);
        store.Repair(early);
        Assert.Null(store.Merge([], []));
        Assert.False(store.HasDamage);
        Assert.Equal(_all, ReadAll(store).Select(Show));
    }

    [Fact]
    public void Events_that_a_killed_agent_has_left_to_the_kernel_are_synced_by_the_next_one()
    {
        _folder.SyncFault = "input/output error";
        EventStore store = Open();
        Assert.NotNull(store.Sync());
        _folder.SyncFault = null;
        Assert.Null(store.Sync());
        Assert.Equal(_all, ReadAll(Open()).Select(Show));
    }

    [Theory]
    [InlineData("half")]
    [InlineData("gone")]
    public void A_power_failure_does_not_cut_the_identities_of_a_damaged_file(string fault)
    {
        string ids = _folder.Files.Keys.Last(name => name.EndsWith(".ids", StringComparison.Ordinal));
        Assert.Contains(ids, _folder.Unsynced);
        Damage(which: -1, fault);
        Assert.True(Open().HasDamage);
        Assert.DoesNotContain(ids, _folder.Unsynced);
    }

    [Fact]
    public void Identities_that_a_full_disk_refused_at_the_start_are_written_when_it_has_room()
    {
        string ids = _folder.Files.Keys.Last(name => name.EndsWith(".ids", StringComparison.Ordinal));
        _folder.Remove(ids);
        _folder.Capacity = 0;
        EventStore store = Open();
        Assert.False(_folder.Files.ContainsKey(ids));
        _folder.Capacity = long.MaxValue;
        Assert.Null(store.Sync());
        Damage(which: -1, "half");
        store = Open();
        Assert.Equal((ulong)Count, store.End);
        Assert.True(store.HasDamage);
        Assert.Null(store.Merge(_peer, []));
        Assert.Equal(_all, ReadAll(store).Select(Show));
    }

    [Theory]
    [InlineData("")]
    [InlineData("\0\0\0\0\0\0\0\0")]
    [InlineData("something else")]
    [InlineData("serf event store 1\nfloor x\n")]
    [InlineData("serf event store 1\nnode 77656232\nfloor 0\nstart 0\nfinished 0\ncheck 00000000\n")]
    [InlineData(null)]
    public void A_damaged_head_is_taken_from_its_copy_or_from_the_other_files(string? head)
    {
        StoreLineage[] lineages = [new(7, 5)];
        Assert.Null(Open().SetLineages(lineages));
        foreach (string name in (string[])["head", "head-copy"])
        {
            _folder.Files.Remove(name);
            if (head is not null)
            {
                _folder.Files[name] = Encoding.UTF8.GetBytes(head);
            }

            EventStore store = Open();
            Assert.Equal(_all, ReadAll(store).Select(Show));
            Assert.Equal(lineages, store.Lineages);
            Assert.Equal(head is not null, _lines.Exists(line => line.Contains("head", StringComparison.Ordinal)));
            Assert.Null(store.SetLineages(lineages));
            _lines.Clear();
        }

        _folder.Files.Remove("head");
        _folder.Files.Remove("head-copy");
        _folder.Remove(_folder.Files.Keys.First(name => name.StartsWith('0')));
        _folder.Remove(_folder.Files.Keys.First(name => name.StartsWith('0')));
        EventStore rest = Open();
        Assert.Equal(_all[(int)rest.Start..], ReadAll(rest).Select(Show));
        List<UserEvent> added = [];
        Assert.Null(rest.Merge(_peer, added));
        Assert.Empty(added);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_head_that_has_lost_its_end_is_taken_from_its_copy(bool isZeroed)
    {
        Assert.Null(Open().SetLineages([new(7, 123)]));
        byte[] whole = _folder.Files["head"];
        for (int size = 0; size < whole.Length - 1; size++)
        {
            _folder.Files["head"] = [.. whole[..size], .. new byte[isZeroed ? whole.Length - size : 0]];

            _ = StoreHeader.Read(_folder, new ListLog(_lines));

            Assert.Equal(whole, _folder.Files["head"]);
        }
    }

    [Fact]
    public void A_head_and_a_copy_that_have_both_lost_their_end_are_not_believed()
    {
        Assert.Null(Open().SetLineages([new(7, 123)]));
        byte[] whole = _folder.Files["head"];
        for (int size = 0; size < whole.Length - 1; size++)
        {
            _folder.Files["head"] = whole[..size];
            _folder.Files["head-copy"] = whole[..size];

            Assert.Null(StoreHeader.Read(_folder, new ListLog(_lines)));
        }
    }

    [Fact]
    public void A_damaged_note_hides_none_of_the_events_after_it()
    {
        EventStore store = Open();
        using ByteBuffer note = new();
        RecordContent.Write(StoreRecord.ExcludedKind, new EventId(Count, 0xa1b2c3d4e5f69788), note);
        Assert.Null(store.AddNotes(note.Written));
        for (ulong time = Count + 1; time <= 2 * Count; time++)
        {
            Assert.Null(store.Append([Later(time)], Now));
            store.Tidy(Now);
        }

        byte[] hash = note.Written[^6..].ToArray();
        (string file, byte[] content) = Assert.Single(_folder.Files, one => one.Value.AsSpan().IndexOf(hash) >= 0);
        Assert.EndsWith(".lz4", file, StringComparison.Ordinal);
        content[content.AsSpan().IndexOf(hash)] ^= 4;

        store = Open();
        List<UserEvent> events = [];
        ulong position = Count;
        store.Read(ref position, events);
        Assert.Contains(events, static one => one.Position == Count);
        Assert.Null(store.Append([Later(Count + 1)], Now));
        Assert.Equal(2 * Count, ReadAll(Open()).Count);

        static UserEvent Later(ulong time) => new(time, ByteString.FromText("later"), new byte[30], coalesce: false);
    }

    [Fact]
    public void Events_whose_pages_were_lost_by_a_failed_sync_are_written_again()
    {
        EventStore store = Open();
        string file = _folder.Files.Keys.Last(name => name.EndsWith(".log", StringComparison.Ordinal));
        Assert.Null(store.Sync());
        UserEvent[] last = [.. Enumerable.Range(Count + 1, 9).Select(
            number => new UserEvent((ulong)number, ByteString.FromText("last"), null, coalesce: false))];
        Assert.Null(store.Append(last, Now));
        _folder.SyncFault = "sync: input/output error";
        Assert.NotNull(store.Sync());

        // The disk says nothing more of the pages that it has lost.
        _folder.Files[file].AsSpan(_folder.Files[file].Length - 100, 60).Clear();
        _folder.SyncFault = null;
        Assert.Null(store.Sync());
        Assert.Contains(_lines, line => line.Contains("Rewrote the last events", StringComparison.Ordinal));
        Assert.Equal(Count + 9, ReadAll(Open()).Count);
    }

    private static string Show(UserEvent userEvent) =>
        $"{userEvent.Position} {userEvent.LamportTime} {userEvent.Name} {Encoding.UTF8.GetString(userEvent.Payload ?? [])}";

    private static List<UserEvent> ReadAll(EventStore store)
    {
        List<UserEvent> all = [];
        List<UserEvent> events = [];
        for (ulong position = 0; position < store.End;)
        {
            store.Read(ref position, events);
            all.AddRange(events);
        }

        store.Verify();
        return all;
    }

    private void Damage(int which, string fault)
    {
        string[] files = [.. _folder.Files.Keys.Where(name =>
            name.EndsWith(".log", StringComparison.Ordinal) || name.EndsWith(".lz4", StringComparison.Ordinal))];
        string file = files[which < 0 ? files.Length + which : which];
        byte[] content = _folder.Files[file];
        switch (fault)
        {
            case "flip":
                content[content.Length / 2] ^= 4;
                break;
            case "flip table":
                content[^30] ^= 4;
                break;
            case "page":
                content.AsSpan(content.Length / 2, 512).Clear();
                break;
            case "empty":
                _folder.Files[file] = [];
                break;
            case "half":
                _folder.Files[file] = content[..(content.Length / 2)];
                break;
            case "gone":
                _folder.Remove(file);
                break;
            default:
                _folder.Unreadable = (file, content.Length / 2);
                break;
        }
    }

    private EventStore Open() => StoreLoader.Open(
        _folder, new StoreOptions { Node = ByteString.FromText("web1"), SegmentSize = 64 * 1024 }, new ListLog(_lines));
}
