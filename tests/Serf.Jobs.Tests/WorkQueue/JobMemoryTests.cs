using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Repair;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>The memory of a table follows its open jobs (<c>docs/protocol/queue.md#memory</c>).</summary>
public sealed class JobMemoryTests
{
    private const int Count = 20_000;

    private static readonly ByteString _name = new SenderMark(1).AddTo("mail"u8);

    private readonly JobTable _table = new(room: 8 * 1024 * 1024);
    private readonly JobQueue _queue;
    private ulong _time;

    public JobMemoryTests()
    {
        _queue = _table.QueueOf(ByteString.FromText("mail"))!;
        _table.SetEpoch(_queue, 1);
    }

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 24)];

    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(Seeds))]
    public void Any_mix_keeps_no_more_than_its_open_jobs_need(int seed)
    {
        // From now on, the table has an index of its keys.
        Assert.Null(_table.Keys.Find(KeyOf(0), payload: null));
        JobMix mix = new(seed, _table);
        for (int round = 0; round < 3; round++)
        {
            mix.Send(_queue, countMax: 8000);
            AssertBounded(mix);
            mix.EndSome();
            AssertBounded(mix);

            // This also finds a job whose name or payload has changed on its way to another page.
            _table.Verify();
        }
    }

    // The first row is what release 1.23 took.
    [Theory]
    [InlineData(60, 1, false, false, 156)]
    [InlineData(60, 24, false, false, 210)]
    [InlineData(60, 1, true, false, 280)]
    [InlineData(60, 1, false, true, 310)]
    [InlineData(2000, 1, false, false, 2180)]
    [InlineData(8500, 1, false, false, 8680)]
    public void A_job_of_a_full_queue_takes_little_more_than_its_payload(
        int size, int lifetimeCount, bool hasKey, bool hasFailed, int bytesMax)
    {
        Assert.Null(_table.Keys.Find(KeyOf(0), payload: null));
        while (_table.JobSize < _table.Room && _queue.Open.Count < Count)
        {
            ByteString name = hasKey ? KeyOf(_time) : _name;
            Job job = Add(name, size, (uint)(_time % (ulong)lifetimeCount));
            if (hasFailed)
            {
                _table.SetState(job, JobMix.FailureAt(_time, JobPhase.Waiting));
            }
        }

        Assert.InRange(HeapSize.Of(_table) / _queue.Open.Count, size, bytesMax);
    }

    [Fact]
    public void Jobs_in_long_pauses_take_no_more_than_senders_count()
    {
        while (_table.HasRoomFor(_queue, _table.Room, isDelayed: false))
        {
            Job job = Add(_name, size: 60);
            _table.SetState(job, JobMix.FailureAt(_time, JobPhase.Waiting) with { BackoffSeconds = 3600 });
        }

        Assert.InRange(HeapSize.Of(_table), _table.Room / 2, _table.Room * 3 / 2);
    }

    [Fact]
    public void A_backlog_that_pauses_at_once_grows_by_little_more_than_its_states()
    {
        List<Job> jobs = [.. Enumerable.Range(0, Count).Select(_ => Add(_name, size: 60))];
        long before = HeapSize.Of(_table);

        foreach (Job job in jobs)
        {
            _table.SetState(job, JobMix.FailureAt(job.Id.Time, JobPhase.Waiting) with { BackoffSeconds = 3600 });
            job.AskAt = Instant.Never;
        }

        _queue.Delayed.Retries.Schedule(wallTime: 0, Instant.LongAgo);

        Assert.InRange((HeapSize.Of(_table) - before) / Count, 1, 125);
        Assert.All(jobs, static job => Assert.True(job is { NeedsClaim: true, State.BackoffSeconds: 3600 }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_full_backlog_that_pauses_keeps_few_reasons_unless_they_are_equal(bool areEqual)
    {
        List<Job> jobs = [];
        while (_table.HasRoomFor(_queue, _table.Room, isDelayed: false))
        {
            jobs.Add(Add(_name, size: 60));
        }

        long before = HeapSize.Of(_table);

        foreach (Job job in jobs)
        {
            ByteString reason = ByteString.FromText($"error 503 from customer {(areEqual ? 0 : job.Id.Time)}".PadRight(100));
            _table.SetState(job, JobMix.FailureAt(job.Id.Time, JobPhase.Waiting) with { BackoffSeconds = 3600, Reason = reason });
        }

        Assert.InRange((HeapSize.Of(_table) - before) / jobs.Count, 1, 140);
        Assert.StartsWith("error 503", $"{jobs[0].State.Reason}", StringComparison.Ordinal);
        Assert.StartsWith(areEqual ? "error 503" : "too many jobs pause", $"{jobs[^1].State.Reason}", StringComparison.Ordinal);
    }

    [Fact]
    public void Jobs_that_end_in_order_are_not_moved()
    {
        List<Job> jobs = [.. Enumerable.Range(0, Count).Select(_ => Add(_name, size: 60))];
        List<PackedEvent> packed = jobs.ConvertAll(static job => job.Packed);

        jobs.ForEach(_table.Unlink);

        Assert.Equal(packed, jobs.ConvertAll(static job => job.Packed));
    }

    [Fact]
    public void Quick_jobs_beside_a_backlog_share_their_pages_and_do_not_move_it()
    {
        List<Job> backlog = [.. Enumerable.Range(0, Count).Select(_ => Add(_name, size: 60))];
        List<PackedEvent> packed = backlog.ConvertAll(static job => job.Packed);
        HashSet<EventPage> pages = [];

        for (int index = 0; index < Count; index++)
        {
            Job quick = Add(_name, size: 60);
            pages.Add(quick.Packed.Page);
            _table.Unlink(quick);
        }

        Assert.InRange(pages.Count, 1, Count / 100);
        Assert.Equal(packed, backlog.ConvertAll(static job => job.Packed));
    }

    [Fact]
    public void Moving_the_jobs_that_stay_copies_in_proportion_to_what_was_sent()
    {
        const int Size = 500;
        List<Job> jobs = [.. Enumerable.Range(0, Count).Select(_ => Add(_name, Size))];
        Random random = new(1);
        jobs = [.. jobs.OrderBy(_ => random.Next())];

        long before = GC.GetAllocatedBytesForCurrentThread();
        jobs.ForEach(_table.Unlink);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 1, 5L * Count * Size);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void The_keys_of_ended_jobs_take_a_fixed_amount()
    {
        Assert.Null(_table.Keys.Find(KeyOf(0), payload: null));
        for (ulong time = 1; time <= 3 * KeyIndex.EndedCountMax; time++)
        {
            _table.End(new JobCompletion(EventId.Of(time, KeyOf(time).Span, []), JobOutcome.Ok, Node: 1, At: 1));
        }

        // The index refers to the tombstones, which the table has anyway.
        Assert.InRange(HeapSize.Of(_table.Keys) - HeapSize.Of(_table.Completions), 1, 8 * 1024 * 1024);
    }

    [Fact]
    public void The_journal_of_a_full_table_is_written_in_small_pieces()
    {
        new JobMix(seed: 1, _table).Send(_queue, countMax: 5000);
        foreach (Job job in _queue.Open.Take(1000).ToList())
        {
            _table.End(new JobCompletion(job.Id, JobOutcome.Ok, Node: 1, At: 1));
        }

        using ByteBuffer head = new();
        _queue.Write(head);
        JournalSnapshot snapshot = new(head.Written, _table);
        MemoryDirectory folder = new();
        ListLog log = new([]);
        EventStore store = StoreLoader.Open(folder, new StoreOptions { Node = ByteString.FromText("n0") }, log);

        Assert.All(snapshot.Pieces(), static piece => Assert.InRange(piece.Length, 1, 128 * 1024));
        Assert.Null(((IStoreDirectory)folder).ReplaceInPieces(JobJournal.File, snapshot.Pieces()));

        JobTable read = new(_table.Room);
        Assert.Equal(snapshot.Size, new JobJournalReader(store, read, unhandled: null, log).Read());
        Assert.InRange(snapshot.Size, 256 * 1024, long.MaxValue);
        Assert.Equal((_table.Sum, _table.JobSize), (read.Sum, read.JobSize));
    }

    private static ByteString KeyOf(ulong number) => KeyMark.AddTo("mail"u8, BitConverter.GetBytes(number), []);

    private void AssertBounded(JobMix mix)
    {
        long bytes = mix.Open.Sum(static job => (long)job.Size - Job.JobOverhead);
        long bound = (bytes * 3 / 2) + (mix.Open.Count * 500L) + (mix.KindCount * 700L) + (64 * 1024);
        Assert.InRange(HeapSize.Of(_table), bytes / 2, bound);
    }

    private Job Add(ByteString name, int size, uint lifetime = 0)
    {
        _time++;
        Job job = new(JobMix.EventOf(_time, name, size, lifetime: lifetime), _queue, JobMix.ArrivalAt(_time));
        _table.Link(job);
        return job;
    }
}
