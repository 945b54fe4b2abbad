using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

public class EventStoreTests
{
    private const long Now = 1_800_000_000_000;

    private readonly MemoryDirectory _folder = new();
    private readonly List<string> _lines = [];

    [Fact]
    public void Events_are_read_in_the_order_of_their_acceptance_also_after_a_restart()
    {
        EventStore store = Open();
        UserEvent[] sent = [Event(7, "deploy", "v1"), Event(9, "deploy", null), Event(8, "late", "")];
        Assert.Null(store.Append(sent, Now));
        Assert.Equal([0UL, 1, 2], sent.Select(one => one.Position));
        foreach (EventStore each in new[] { store, Open() })
        {
            Assert.Equal(["0 7 deploy v1", "1 9 deploy nil", "2 8 late "], ReadAll(each).Select(Show));
            Assert.Equal((0UL, 3UL, 9UL), (each.Start, each.End, each.TimeMax));
        }

        Assert.Empty(_lines);
    }

    [Fact]
    public void What_the_sender_says_of_an_event_is_kept()
    {
        EventStore store = Open();
        EventOrigin origin = new(EventOrigin.HashOf("web1"u8), Now - 5, 41, 600);
        UserEvent sent = new(42, ByteString.FromText("reboot"), null, coalesce: true) { Origin = origin };
        Assert.Null(store.Append([sent], Now));
        UserEvent read = Assert.Single(ReadAll(Open()));
        Assert.Equal((origin, Now, true), (read.Origin, read.AcceptedAt, read.Coalesce));
        Assert.Equal(sent.Id, read.Id);
    }

    [Theory]
    [InlineData(7U, 1UL)]
    [InlineData(0U, 1UL)]
    [InlineData(8U, 2UL)]
    public void The_copy_of_a_dropped_event_is_new_only_if_that_was_of_another_sender(uint sender, ulong count)
    {
        EventStore store = Open(Options with { SizeMax = 1 });
        ByteString name = ByteString.FromText("deploy");
        UserEvent first = new(5, name, null, coalesce: false) { Origin = sender == 0 ? default : new(sender, Now, 0, 0) };
        Assert.Null(store.Append([first], Now));
        store.Tidy(Now);
        Assert.Equal(6UL, store.Floor);

        UserEvent copy = new(40, name, null, coalesce: false) { Origin = new(7, Now, 0, 0) { FirstTime = 5 } };
        Assert.Null(store.Append([copy], Now));

        Assert.Equal(count, store.End);
    }

    [Fact]
    public void An_unreadable_event_of_a_file_without_identities_is_not_accepted_again()
    {
        Filled(3000).Tidy(Now);
        ForgetIdentities();
        _folder.Files[StoreSegment.NameOf(0, isPacked: true)][100] ^= 1;
        EventStore store = Open();
        Assert.DoesNotContain(ReadAll(store), one => one.LamportTime == 7);

        Assert.Null(store.Append([Event(7, "deploy", "release 7 of the same application"), Event(3001, "deploy", "")], Now));

        Assert.Equal(3001UL, store.End);
    }

    [Fact]
    public void Every_event_keeps_its_own_sender_in_all_chunks_and_in_copies_for_peers()
    {
        EventStore store = Open();
        UserEvent[] sent = [.. Enumerable.Range(1, 6000).Select(number =>
            new UserEvent((ulong)number, ByteString.FromText("deploy"), new byte[number % 7], coalesce: false)
            {
                Sender = number % 9 == 0 ? default : ByteString.FromText($"web{number % 4}"),
            })];
        Assert.Null(store.Append(sent, Now));

        Assert.Equal(sent.Select(one => one.Sender), ReadAll(store).Select(one => one.Sender));
        Assert.Equal(sent.Select(one => one.Sender), ReadAll(Open()).Select(one => one.Sender));
        Assert.Equal("web2", store.Find(sent[1].Id, [])!.Sender.ToString());
        ReadOnlySpan<byte> copy = Copy(store, 3, 4);
        Assert.True(StoreRecord.TryRead(ref copy, out StoreRecord record));
        Assert.True(EventRecord.TryRead(record, out EventRecord copied));
        Assert.Equal("web3"u8, copied.Sender);
    }

    [Fact]
    public void The_records_of_senders_and_queries_keep_their_bytes()
    {
        HistoryEntry query = new(1000, HistoryEntry.Query, "up", Payload: [(byte)'x']) { SenderName = "web1", QueryTime = 7 };
        HistoryEntry run = query with
        {
            Kind = HistoryEntry.QueryRun, Payload = null, Command = "w", Detail = "no", Duration = TimeSpan.FromMilliseconds(5),
        };
        using ByteBuffer records = new();
        EventRecord.WriteDetails(300, "web1"u8, firstTime: 0, records);
        AuxiliaryRecords.Write(query, records);
        AuxiliaryRecords.Write(run, records);
        Assert.Equal(
            "07000000a9800ba209ac0277656231"
            + "17000000a5ccec780ae8070571756572790275700007047765623100000178"
            + "1d000000f9d119f50ae8070971756572792d72756e027570026e6f07047765623101770500",
            Convert.ToHexStringLower(records.Written));

        Assert.Null(Open().AddNotes(records.Written));
        HistoryCursor place = default;
        List<HistoryEntry> entries = [];
        Assert.True(Open().ReadNext(ref place, 0, entries));
        Assert.Equal(query.Payload, entries[0].Payload);
        Assert.Equal([query with { Payload = entries[0].Payload }, run], entries);
    }

    [Fact]
    public void A_write_that_was_cut_off_anywhere_loses_nothing_before_it()
    {
        EventStore store = Open();
        Assert.Null(store.Append([Event(1, "a", "first")], Now));
        string file = Assert.Single(_folder.Files.Keys, name => name.EndsWith(".log", StringComparison.Ordinal));
        int whole = _folder.Files[file].Length;
        string identities = file.Replace(".log", ".ids", StringComparison.Ordinal);
        byte[] written = _folder.Files[identities];
        Assert.Null(store.Append([Event(2, "b", "second")], Now));
        byte[] content = _folder.Files[file];
        for (int size = whole; size < content.Length; size++)
        {
            foreach (byte[] tail in new byte[][] { [], new byte[20] })
            {
                _folder.Files[file] = [.. content[..size], .. tail];
                _folder.Files[identities] = written;
                EventStore again = Open();
                Assert.Equal(["0 1 a first"], ReadAll(again).Select(Show));
                Assert.Equal(whole, _folder.Files[file].Length);
                Assert.Null(again.Append([Event(3, "c", null)], Now));
                Assert.Equal(["0 1 a first", "1 3 c nil"], ReadAll(Open()).Select(Show));
            }
        }
    }

    [Fact]
    public void A_full_disk_fails_the_write_and_changes_nothing()
    {
        EventStore store = Open();
        Assert.Null(store.Append([Event(1, "a", null)], Now));
        _folder.Fault = "no space left on device";
        UserEvent refused = Event(2, "b", null);
        Assert.Equal(_folder.Fault, store.Append([refused], Now));
        Assert.Equal(EventStore.NoPosition, refused.Position);
        Assert.Equal((1UL, 1UL), (store.End, store.TimeMax));
        _folder.Fault = null;
        Assert.Null(store.Append([refused], Now));
        Assert.Equal(["0 1 a nil", "1 2 b nil"], ReadAll(store).Select(Show));
    }

    [Fact]
    public void Finished_segments_are_packed_and_read_the_same()
    {
        EventStore store = Filled(5000);
        List<string> before = [.. ReadAll(store).Select(Show)];
        long size = store.Size;
        List<(ulong, ulong)> sums = SumsOf(store);
        for (int turn = 0; turn < 100; turn++)
        {
            store.Tidy(Now);
        }

        Assert.True(store.Size < size * 2 / 3, $"{size} bytes became {store.Size}");
        Assert.Single(_folder.Files.Keys, name => name.EndsWith(".log", StringComparison.Ordinal));
        Assert.Equal(before, ReadAll(store).Select(Show));
        EventStore again = Open();
        Assert.Equal(before, ReadAll(again).Select(Show));
        Assert.Equal(sums, SumsOf(again));
        Assert.Equal(5000UL, again.End);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Events_of_a_damaged_file_are_passed_over_and_not_taken_again(bool isPacked)
    {
        EventStore store = Filled(5000);
        for (int turn = 0; turn < 100 && isPacked; turn++)
        {
            store.Tidy(Now);
        }

        byte[] all = Copy(store, 0, 6000);
        ForgetIdentities();
        string damaged = _folder.Files.Keys.Where(name => name.StartsWith('0')).ElementAt(1);
        _folder.Files[damaged][^30] ^= 1;
        EventStore again = Open();
        Assert.Equal(5000UL, again.End);
        Assert.InRange(ReadAll(again).Count, 3000, isPacked ? 4500 : 4999);
        Assert.Equal(isPacked, _folder.Files.ContainsKey("damaged-" + damaged));
        List<UserEvent> added = [];
        Assert.Null(again.Merge(all, added));
        Assert.Empty(added);
        Assert.Single(_lines);
        Assert.Equal(ReadAll(again).Select(Show), ReadAll(Open()).Select(Show));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_store_is_read_though_nothing_is_left_of_the_file_after_a_damaged_one(bool isPacked)
    {
        EventStore store = Filled(5000);
        for (int turn = 0; turn < 100 && isPacked; turn++)
        {
            store.Tidy(Now);
        }

        ForgetIdentities();
        string[] files = [.. _folder.Files.Keys.Where(name => name.StartsWith('0'))];
        int damaged = isPacked ? files.Length - 2 : 1;
        _folder.Files[files[damaged]][^30] ^= 1;
        _folder.Files[files[damaged + 1]][10] ^= 1;
        EventStore again = Open();
        List<string> left = [.. ReadAll(again).Select(Show)];
        Assert.InRange(left.Count, 2000, 4998);
        UserEvent next = Event(9000, "next", null);
        Assert.Null(again.Append([next], Now));
        Assert.Equal([.. left, Show(next)], ReadAll(Open()).Select(Show));
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, true)]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    [Trait("Category", "Long")]
    public void Events_of_a_damaged_file_are_not_taken_again_whatever_follows_it(
        bool hasNotes, bool hasEvent, bool isPacked)
    {
        EventStore store = Open();
        ulong time = 1;
        while (_folder.List().All(file => file.Size < Options.SegmentSize))
        {
            Assert.Null(store.Append([Event(time++, "deploy", "a release of the same application")], Now));
        }

        byte[] all = Copy(store, 0, 6000);
        Assert.Null(store.AddNotes(Run(ReadAll(store)[5].Id, Now)));
        if (hasEvent)
        {
            Assert.Null(store.Append([Event(time++, "next", null)], Now));
        }

        if (isPacked)
        {
            store.Tidy(Now);
        }

        ForgetIdentities();
        string[] files = [.. _folder.Files.Keys.Where(name => name.StartsWith('0'))];
        Assert.Equal(2, files.Length);
        _folder.Files[files[0]][isPacked ? ^30 : 30] ^= 1;
        if (!hasNotes)
        {
            _folder.Files.Remove(files[1]);
        }

        // The second start finds no trace of the damaged file.
        for (int start = 0; start < 2; start++)
        {
            EventStore again = Open();
            List<UserEvent> added = [];
            Assert.Null(again.Merge(all, added));
            Assert.Empty(added);

            // The clock of the node continues after the highest time.
            UserEvent next = Event(again.TimeMax + 1, "next", null);
            Assert.Null(again.Append([next], Now));
            Assert.NotEqual(EventStore.NoPosition, next.Position);
        }
    }

    [Fact]
    public void A_recent_run_is_in_the_history_though_old_events_were_fetched_after_it()
    {
        const long Day = 86_400_000;
        EventStore peer = Filled(5000, new MemoryDirectory());
        EventStore store = Open();
        UserEvent first = Event(9000, "first", null);
        Assert.Null(store.Append([first], Now));
        Assert.Null(store.AddNotes(Run(first.Id, Now + Day)));
        List<UserEvent> added = [];
        for (ulong from = 0; from < 6000;)
        {
            using ByteBuffer piece = new();
            from = peer.CopyTimes(from, 6000, 20_000, piece);
            Assert.Null(store.Merge(piece.Written, added));
        }

        List<HistoryEntry> entries = [];
        HistoryCursor place = default;
        while (store.ReadNext(ref place, Now + Day, entries))
        {
        }

        Assert.Equal((HistoryEntry.Run, first.Id), (Assert.Single(entries).Kind, entries[0].Id));
    }

    [Fact]
    public void A_finished_file_that_cannot_be_read_whole_does_not_keep_later_ones_from_being_packed()
    {
        EventStore store = Filled(5000);
        ForgetIdentities();
        string[] files = [.. _folder.Files.Keys.Where(name => name.StartsWith('0'))];
        _folder.Files[files[1]] = _folder.Files[files[1]][..^10];
        for (int turn = 0; turn < 100; turn++)
        {
            store.Tidy(Now);
        }

        Assert.Equal(
            [files[1], files[^1]], _folder.Files.Keys.Where(name => name.EndsWith(".log", StringComparison.Ordinal)));
        Assert.InRange(ReadAll(store).Count, 4990, 4999);
    }

    [Fact]
    public void Done_marks_are_kept_though_no_event_begins_a_new_file()
    {
        EventStore store = Open();
        for (ulong hash = 0; hash < 20_000; hash++)
        {
            using ByteBuffer record = new();
            AuxiliaryRecords.Write(new JobCompletion(new EventId(1, hash), JobOutcome.Ok, 7, Now), isAgain: false, record);
            Assert.Null(store.AddNotes(record.Written));
        }

        int count = 0;
        Open().VisitCompletions(0, _ => count++);

        Assert.True(store.Size > 2 * Options.FileSize);
        Assert.Equal(20_000, count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_file_without_events_does_not_keep_later_ones_from_being_dropped(bool hasNotes)
    {
        EventStore store = Open();
        Assert.Null(store.AddNotes(Run(new EventId(1, 1), Now)));
        int size = hasNotes ? (int)store.Size : 0;
        Filled(5000);
        ForgetIdentities();
        string first = _folder.Files.Keys.First(name => name.StartsWith('0'));
        _folder.Files[first] = _folder.Files[first][..size];
        store = Open();
        for (int turn = 0; turn < 100; turn++)
        {
            store.Tidy(Now);
        }

        Assert.Equal(ReadAll(store).Select(Show), ReadAll(Open()).Select(Show));
        Assert.DoesNotContain(_lines, line => line.Contains("damaged", StringComparison.Ordinal));
        long before = store.Size;
        store = Open(Options with { SizeMax = before / 2 });
        for (int turn = 0; turn < 100; turn++)
        {
            store.Tidy(Now);
        }

        Assert.InRange(store.Size, 1, before / 2);
    }

    [Fact]
    public void A_crash_before_the_open_form_was_removed_leaves_one_of_both()
    {
        EventStore store = Filled(3000);
        Dictionary<string, byte[]> open = new(_folder.Files);
        store.Tidy(Now);
        foreach ((string name, byte[] content) in open)
        {
            _folder.Files.TryAdd(name, content);
        }

        Assert.Equal(3000, ReadAll(Open()).Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_oldest_segments_are_dropped_beyond_the_limits_and_nothing_older_is_accepted(bool isByAge)
    {
        EventStore store = Filled(5000);
        for (int turn = 0; turn < 100; turn++)
        {
            store.Tidy(Now);
        }

        StoreOptions options = isByAge
            ? Options with { AgeMax = TimeSpan.FromHours(1) }
            : Options with { SizeMax = store.Size / 2 };
        store = Open(options);
        Assert.Null(store.Append([Event(6000, "new", null)], Now + 7_200_000));
        store.Tidy(Now + 7_200_000, At(0));
        store.Tidy(Now + 10_800_000, At(1));
        Assert.InRange(store.Floor, 1000UL, 6000UL);
        Assert.Equal(5001UL, store.End);
        List<UserEvent> left = ReadAll(store);
        Assert.Equal(store.Start, left[0].Position);
        Assert.Equal(EventStore.NoPosition - store.End, EventStore.NoPosition - left[^1].Position - 1);
        List<UserEvent> added = [];
        Assert.Null(store.Merge(Copy(Filled(10, new MemoryDirectory()), 0, 100), added));
        Assert.Empty(added);
        EventStore again = Open(options);
        Assert.Equal((store.Start, store.End, store.Floor), (again.Start, again.End, again.Floor));
        Assert.Equal(SumsOf(store), SumsOf(again));
    }

    [Fact]
    public void Positions_go_on_when_every_event_was_dropped()
    {
        Filled(10);
        EventStore store = Open();
        store.Tidy(Now + 1_000_000_000, At(0));
        store.Tidy(Now + 1_003_600_000, At(1));
        Assert.Equal((10UL, 10UL), (store.Start, store.End));
        Assert.Empty(ReadAll(store));
        store = Open();
        UserEvent next = Event(99, "next", null);
        Assert.Null(store.Append([next], Now));
        Assert.Equal(10UL, next.Position);
    }

    [Fact]
    public void Equal_sums_mean_equal_events_in_any_order()
    {
        EventStore store = Open();
        EventStore other = StoreLoader.Open(new MemoryDirectory(), Options, new ListLog(_lines));
        UserEvent[] events = [.. Enumerable.Range(1, 3000).Select(number => Event((ulong)number, "x", $"{number}"))];
        Assert.Null(store.Append(events, Now));
        Assert.Null(other.Append([.. events.Reverse().Skip(1)], Now));
        Assert.NotEqual(SumsOf(store), SumsOf(other));
        Assert.Equal(SumsOf(store)[..2], SumsOf(other)[..2]);
        Assert.Null(other.Append([events[^1]], Now));
        Assert.Equal(SumsOf(store), SumsOf(other));
    }

    [Fact]
    public void An_event_that_was_withdrawn_stays_for_handlers_and_no_peer_gets_it()
    {
        EventStore whole = Filled(20, new MemoryDirectory());
        List<UserEvent> all = ReadAll(whole);
        EventStore rest = Open();
        Assert.Null(rest.Append([.. all.Where((_, index) => index != 7)], Now));
        Assert.Null(whole.Rename([(all[7], Event(5000, "x", "renamed"))]));
        Assert.Equal(SumsOf(rest), SumsOf(whole)[..^1]);
        Assert.Equal(Copy(rest, 0, 4000), Copy(whole, 0, 4000));
        Assert.Equal(20, ReadAll(whole).Count);

        // Peers get it under its other time.
        Assert.Null(rest.Append([Event(5000, "x", "renamed")], Now));
        List<UserEvent> added = [];
        Assert.Null(rest.Merge(Copy(whole, 4000, 6000), added));
        Assert.Empty(added);
        EventStore other = StoreLoader.Open(new MemoryDirectory(), Options, new ListLog(_lines));
        Assert.Null(other.Merge(Copy(whole, 4000, 6000), added));
        Assert.Equal("renamed", Encoding.UTF8.GetString(Assert.Single(added).Payload!));
        Assert.Equal([all[7].Id], whole.Withdrawn(all[7].LamportTime));
    }

    [Fact]
    public void A_store_takes_from_a_peer_only_the_events_that_it_lacks()
    {
        EventStore peer = Filled(3000, new MemoryDirectory());
        EventStore store = Open();
        List<UserEvent> all = ReadAll(peer);
        Assert.Null(store.Append([.. all.Where((_, index) => index % 3 != 0)], Now));
        List<UserEvent> added = [];
        ulong from = 0;
        int pieces = 0;
        List<ulong> times = [];
        while (from < 4000)
        {
            using ByteBuffer piece = new();
            from = peer.CopyTimes(from, 4000, 20_000, piece);
            Assert.InRange(piece.Length, 1, 20_000);
            Assert.Null(store.Merge(piece.Written, added));
            times.AddRange(added.Select(one => one.LamportTime));
            pieces++;
        }

        Assert.True(pieces > 5);
        Assert.Equal(times.Order(), times);
        Assert.Equal(1000, times.Count);
        Assert.Equal(SumsOf(peer), SumsOf(store));
        Assert.Equal(all.Select(one => one.Id).Order(ById), ReadAll(Open()).Select(one => one.Id).Order(ById));
        Assert.Null(store.Merge(Copy(peer, 0, 4000), added));
        Assert.Empty(added);
    }

    [Fact]
    public void A_store_belongs_to_its_folder_whatever_the_node_is_called()
    {
        string[] all = [.. ReadAll(Filled(10)).Select(Show)];
        _folder.Files["aside-head"] = [1];
        Assert.Equal(all, ReadAll(Open(Options with { Node = ByteString.FromText("localhost") })).Select(Show));
        Assert.Contains(_lines, line => line.EndsWith(
            "The event store belonged to node web1. Node localhost takes it over", StringComparison.Ordinal));
        _lines.Clear();
        Assert.Equal(all, ReadAll(Open(Options with { Node = ByteString.FromText("localhost") })).Select(Show));
        Assert.Empty(_lines);

        // Files that a released program has set aside are kept.
        Assert.Equal(["aside-head"], _folder.Files.Keys.Where(name => name.StartsWith("aside", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_store_of_a_later_version_stops_the_start()
    {
        Filled(10);
        _folder.Files["head"] = "serf event store 2\n"u8.ToArray();
        SerfException fault = Assert.Throws<SerfException>(() => Open());
        Assert.Contains("later version", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Histories_are_kept()
    {
        StoreLineage[] lineages = [new(0xABCDEF, 5), new(ulong.MaxValue, 77)];
        Assert.Null(Open().SetLineages(lineages));
        Assert.Equal(lineages, Open().Lineages);
    }

    [Fact]
    public void An_identity_has_a_text_form()
    {
        EventId id = EventId.Of(12, "deploy"u8, "v1"u8);
        Assert.True(EventId.TryParse(id.ToString(), out EventId read));
        Assert.Equal(id, read);
        Assert.Equal(EventId.Of(12, "deploy"u8, default), EventId.Of(12, "deploy"u8, []));
        Assert.NotEqual(id, EventId.Of(12, "deployv"u8, "1"u8));
        foreach (string wrong in new[] { "", "12", "12-", "-8f1d0c5be2a94f07", "12-8f1d0c5be2a94f0", "12-8f1d0c5be2a94f0x" })
        {
            Assert.False(EventId.TryParse(wrong, out _), wrong);
        }
    }

    private static Instant At(double hours) => default(Instant) + TimeSpan.FromHours(hours);

    private static StoreOptions Options => new() { Node = ByteString.FromText("web1"), SegmentSize = 64 * 1024 };

    private static Comparer<EventId> ById => Comparer<EventId>.Create(
        (left, right) => (left.Time, left.Hash).CompareTo((right.Time, right.Hash)));

    private static UserEvent Event(ulong time, string name, string? payload) =>
        new(time, ByteString.FromText(name), payload is null ? null : Encoding.UTF8.GetBytes(payload), coalesce: false);

    private static byte[] Run(EventId id, long endedAt)
    {
        using ByteBuffer record = new();
        AuxiliaryRecords.Write(id, new HandlerResult("sh deploy.sh", 1, "", TimeSpan.Zero, endedAt, [], IsOver: true), record);
        return record.Written.ToArray();
    }

    private static string Show(UserEvent userEvent) =>
        $"{userEvent.Position} {userEvent.LamportTime} {userEvent.Name} "
        + (userEvent.Payload is null ? "nil" : Encoding.UTF8.GetString(userEvent.Payload));

    private static List<(ulong Block, ulong Sum)> SumsOf(EventStore store) =>
        [.. Enumerable.Range(0, store.Sums.Count).Select(store.Sums.At).Where(one => one.Sum != 0)];

    private static byte[] Copy(EventStore store, ulong from, ulong to)
    {
        using ByteBuffer copy = new();
        Assert.Equal(to, store.CopyTimes(from, to, int.MaxValue, copy));
        return copy.Written.ToArray();
    }

    private static List<UserEvent> ReadAll(EventStore store)
    {
        List<UserEvent> all = [];
        List<UserEvent> events = [];
        ulong position = 0;
        while (position < store.End)
        {
            store.Read(ref position, events);
            all.AddRange(events);
        }

        store.Verify();
        return all;
    }

    // Earlier versions did not write the identities of a file's events.
    private void ForgetIdentities()
    {
        foreach (string name in _folder.Files.Keys.Where(name => name.EndsWith(".ids", StringComparison.Ordinal)).ToArray())
        {
            _folder.Files.Remove(name);
        }
    }

    private EventStore Open(StoreOptions? options = null) =>
        StoreLoader.Open(_folder, options ?? Options, new ListLog(_lines));

    private EventStore Filled(int count, MemoryDirectory? folder = null)
    {
        EventStore store = StoreLoader.Open(folder ?? _folder, Options, new ListLog(_lines));
        for (int start = 0; start < count; start += 50)
        {
            int size = Math.Min(50, count - start);
            UserEvent[] events = [.. Enumerable.Range(start + 1, size).Select(
                number => Event((ulong)number, "deploy", $"release {number} of the same application"))];
            Assert.Null(store.Append(events, Now));
        }

        return store;
    }
}
