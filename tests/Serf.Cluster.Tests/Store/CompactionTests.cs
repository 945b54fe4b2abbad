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

/// <summary>A full event store keeps only the IDs of finished jobs, before it drops any other event.</summary>
public sealed class CompactionTests
{
    private const long Now = 1_800_000_000_000;
    private const string FirstFile = "00000000000000000000.lz4";
    private const string FirstIds = "00000000000000000000.ids";

    private static readonly ByteString _sender = ByteString.FromText("web2");
    private static readonly StoreOptions _options = new()
    {
        Node = ByteString.FromText("web1"), SizeMax = 1024 * 1024, SegmentSize = 64 * 1024,
    };

    private readonly MemoryDirectory _folder = new();
    private readonly List<string> _lines = [];
    private readonly List<UserEvent> _sent = [];
    private readonly HashSet<EventId> _finished = [];
    private readonly HashSet<ByteString> _handledNames = new(ByteString.Comparer);
    private readonly Random _random = new(1);
    private EventStore _store;

    public CompactionTests() => _store = Open();

    [Fact]
    public void Other_events_and_open_jobs_keep_their_positions_senders_and_sums()
    {
        List<UserEvent> kept = [];
        for (int round = 0; round < 10; round++)
        {
            kept.Add(Send("revoke", 10));
            Finish(50);
            kept.Add(Send("mail", 8000));
            Finish(50);
        }

        Assert.Equal((0UL, 0UL), (_store.Floor, _store.Start));
        Assert.InRange(_folder.Files.Values.Sum(static file => file.Length), 0, _options.SizeMax);
        Assert.All(new[] { _store, Open() }, store =>
        {
            store.Verify();
            Assert.Equal(kept.Select(Describe), Unfinished(store).Select(Describe));
            Assert.Equal(_sent.Aggregate(0UL, static (sum, one) => sum + one.Id.Mixed), store.Sums.Total);
            Assert.Empty(store.SelectNew([.. _sent]));
        });
        Assert.Empty(_lines);
    }

    [Fact]
    public void A_reader_of_the_history_skips_nothing_of_a_file_that_is_compacted_meanwhile()
    {
        List<UserEvent> kept = [];
        for (int round = 0; round < 20; round++)
        {
            kept.Add(Send("revoke", 10));
            Finish(1);
        }

        Assert.True(_folder.Files.ContainsKey(FirstFile));
        HistoryCursor place = default;
        List<HistoryEntry> entries = [];
        _store.ReadNext(ref place, since: 0, entries);
        Assert.False(_store.IsCompactedAt(0));
        Finish(200);
        Assert.True(_store.IsCompactedAt(0));
        entries.Clear();

        while (_store.ReadNext(ref place, since: 0, entries))
        {
        }

        // The old position means nothing among the new chunks, so the reader begins the file again.
        Assert.Equal(
            kept.Select(static one => one.Id),
            entries.Where(static one => one.Name == "revoke").Select(static one => one.Id));
    }

    [Fact]
    public void A_job_that_finishes_late_is_compacted_then()
    {
        UserEvent[] slow = [.. Enumerable.Range(0, 20).Select(_ => Send("mail", 8000))];
        Finish(300);
        Assert.All(slow, job => Assert.NotNull(_store.Find(job.Id, [])));

        _finished.UnionWith(slow.Select(static job => job.Id));
        Finish(300);

        Assert.Equal(0UL, _store.Start);
        Assert.All(slow, job => Assert.Null(_store.Find(job.Id, [])));
    }

    [Fact]
    public void The_output_of_a_job_goes_with_it_and_that_of_another_event_stays()
    {
        UserEvent missed = Send("revoke", 10);
        Record(missed);
        for (int count = 0; count < 1000; count++)
        {
            Finish(1, size: 10);
            Record(_sent[^1]);
        }

        List<HandlerResult> results = [];
        Assert.NotNull(_store.Find(missed.Id, results));
        Assert.Single(results);
    }

    [Fact]
    public void Jobs_that_a_handler_names_are_dropped_like_other_events()
    {
        _handledNames.Add(ByteString.FromText("mail"));
        Finish(300);

        Assert.NotEqual(0UL, _store.Start);
        Assert.Equal((int)(_store.End - _store.Start), SimStore.ReadAll(_store).Count);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void The_IDs_leave_half_of_the_store_to_whole_events()
    {
        Finish(14_000, size: 400);

        Assert.NotEqual(0UL, _store.Start);
        Assert.InRange(_store.Size, 0, _options.SizeMax);
        Assert.InRange(SimStore.ReadAll(_store).Count, 900, 1500);
    }

    [Fact]
    public void A_peer_gets_the_other_events_and_need_not_wait_for_a_compacted_job()
    {
        Send("revoke", 10);
        Finish(100);
        Send("revoke", 10);
        Finish(300);
        using ByteBuffer piece = new();
        _ = _store.CopyTimes(0, ulong.MaxValue, int.MaxValue, piece);
        List<UserEvent> fetched = [];

        Assert.Null(StoreLoader.Open(new MemoryDirectory(), _options, new ListLog(_lines)).Merge(piece.Written, fetched));

        Assert.Equal(SimStore.ReadAll(_store).Select(static one => one.Id), fetched.Select(static one => one.Id));
        Assert.InRange(fetched.Count, 50, 150);
        HashSet<ulong> times = [0, .. fetched.Select(static one => one.LamportTime)];
        Assert.All(fetched, one => Assert.Contains(one.Origin.PreviousTime, times));
        Assert.All(fetched, static one => Assert.Equal(_sender, one.Sender));
        Assert.Equal(_sent[^2].LamportTime, fetched[^1].Origin.PreviousTime);
    }

    [Fact]
    public void A_crash_between_the_file_and_its_identities_loses_nothing()
    {
        UserEvent missed = Send("revoke", 10);
        Finish(100);
        byte[] ids = _folder.Files[FirstIds];
        Finish(100);
        Assert.NotEqual(ids, _folder.Files[FirstIds]);

        _folder.Files[FirstIds] = ids;
        ulong total = _store.Sums.Total;
        _store = Open();

        Assert.Equal(total, _store.Sums.Total);
        Assert.Equal(Describe(missed), Describe(Assert.Single(Unfinished(_store))));
        Assert.Empty(_lines);
    }

    [Fact]
    public void A_compacted_file_is_repaired_like_any_other()
    {
        Finish(2);
        UserEvent missed = Send("revoke", 10);
        Finish(200);
        _folder.Files[FirstFile][^1] ^= 1;
        _ = Open();
        Assert.Contains(_lines, static line => line.EndsWith("has been repaired", StringComparison.Ordinal));
        _lines.Clear();

        Assert.Equal(Describe(missed), Describe(Assert.Single(Unfinished(Open()))));
        Assert.Empty(_lines);
    }

    [Fact]
    public void A_compaction_that_cannot_be_written_changes_nothing()
    {
        UserEvent missed = Send("revoke", 10);
        Finish(120);
        Assert.Null(_store.Append([.. Enumerable.Range(0, 20).Select(_ => Make("revoke", 8000))], Now));
        _ = _store.Tidy(Now, mayCompact: true);
        _folder.Fault = "input/output error";

        _store.Compact(FindFinished());

        Assert.Contains(_lines, static line => line.Contains("cannot compact", StringComparison.Ordinal));
        Assert.Equal(_sent.Count, SimStore.ReadAll(_store).Count);
        _folder.Fault = null;
        Tidy();
        Assert.False(_store.IsOverfull);
        Assert.NotNull(_store.Find(missed.Id, []));
    }

    private static string Describe(UserEvent one) => $"{one.Position} {one.Id} {one.Sender} {one.Origin}";

    private List<UserEvent> Unfinished(EventStore store) =>
        SimStore.ReadAll(store).FindAll(one => !_finished.Contains(one.Id));

    private void Finish(int count, int size = 8000)
    {
        for (int index = 0; index < count; index++)
        {
            _finished.Add(Send("mail", size).Id);
        }
    }

    private UserEvent Send(string name, int size)
    {
        UserEvent sent = Make(name, size);
        Assert.Null(_store.Append([sent], Now));
        Tidy();
        return sent;
    }

    private UserEvent Make(string name, int size)
    {
        ulong previous = (ulong)_sent.Count;
        _sent.Add(new UserEvent(previous + 1, ByteString.FromText(name), Noise(size), coalesce: false)
        {
            Origin = new EventOrigin(EventOrigin.HashOf(_sender.Span), Now, previous, 0),
            Sender = _sender,
        });
        return _sent[^1];
    }

    private void Record(UserEvent handled)
    {
        HandlerResult result = new("work", 1, "", TimeSpan.Zero, Now, Noise(4000), IsOver: true);
        using ByteBuffer record = new();
        AuxiliaryRecords.Write(handled.Id, result, record);
        Assert.Null(_store.AddNotes(record.Written));
    }

    private byte[] Noise(int size)
    {
        byte[] bytes = new byte[size];
        _random.NextBytes(bytes);
        return bytes;
    }

    private void Tidy()
    {
        _ = _store.Tidy(Now, mayCompact: true);
        if (_store.IsOverfull)
        {
            _store.Compact(FindFinished());
        }
    }

    private Finished FindFinished()
    {
        Finished finished = new(_finished);
        finished.Files.AddRange(_store.ListOldFiles());
        finished.HandledNames.UnionWith(_handledNames);
        return finished;
    }

    private EventStore Open() => StoreLoader.Open(_folder, _options, new ListLog(_lines));

    private sealed class Finished(HashSet<EventId> ids) : FinishedJobs
    {
        protected override bool HasFinished(EventId id) => ids.Contains(id);
    }
}
