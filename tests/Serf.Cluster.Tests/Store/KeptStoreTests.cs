using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.IO.Hashing;
using System.Linq;
using System.Text;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Jobs;
using Serf.Jobs.WorkQueue;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>
/// Event stores that released programs have written, for each version and revision of the format
/// (<c>docs/protocol/event-store.md#versions</c>). They must open for ever, so never write their files again.
/// </summary>
public class KeptStoreTests
{
    [Fact]
    public void A_store_of_version_1_opens_whole()
    {
        MemoryDirectory folder = Load("version1");
        List<string> lines = [];
        EventStore store = Open(folder, "kept", lines);
        List<UserEvent> events = EventsOf(store);

        Assert.Empty(lines);
        Assert.Single(store.Lineages);
        Assert.Equal(Enumerable.Range(0, 471), events.Select(one => (int)one.Position));
        Assert.Equal(["deploy", "first", "größer"], events.Take(3).Select(one => one.Name.ToString()));
        Assert.Equal([false, true, false], events.Take(3).Select(one => one.Coalesce));
        Assert.Equal(("v1", (byte[]?)null), (Encoding.UTF8.GetString(events[0].Payload!), events[1].Payload));
        Assert.Equal((3600u, EventOrigin.HashOf("kept"u8)), (events[2].Origin.Lifetime, events[2].Origin.Sender));
        Assert.Equal(9004, events[468].Payload!.Length);
        Assert.Equal(events[2].LamportTime, events[3].Origin.PreviousTime);

        List<HandlerResult> results = [];
        Assert.NotNull(store.Find(events[0].Id, results));
        HandlerResult result = Assert.Single(results);
        Assert.Equal(("sh ok.sh", 1, "exit status 3", true), (result.Command, result.Attempt, result.Failure, result.IsOver));
    }

    // Release 1.12.33 wrote this store, and was killed while it ran the item "slow".
    [Fact]
    public void A_queue_of_version_1_opens_whole()
    {
        MemoryDirectory folder = Load("version1-queue");
        List<string> lines = [];
        EventStore store = Open(folder, "web1", lines);
        List<UserEvent> events = EventsOf(store);

        Assert.Equal(
            ["queue early", "queue good", "queue bad", "mail letter", "queue slow", "queue next", "queue last"], events.Select(Describe));
        Assert.Equal(
            [
                "event|1|queue|early|web1", "run|1|sh work.sh", "done|1|ok", "member-join|web1", "done|6|ok", "member-join|web2",
                "event|7|queue|good|web1", "run|7|sh work.sh", "done|7|ok",
                "event|8|queue|bad|web1", "run|8|sh work.sh|exit status 3", "done|8|failed",
                "event|9|mail|letter|web1", "done|9|ok",
                "query|ping|hello|web1", "query-run|ping|web1|echo pong",
                "event|10|queue|slow|web1", "event|11|queue|next|web1", "event|12|queue|last|web1",
            ],
            HistoryOf(store).Select(Describe));

        // The first item was an early event: its mark has moved to the new time. The last three items are open.
        (uint web1, uint web2) = (EventOrigin.HashOf("web1"u8), EventOrigin.HashOf("web2"u8));
        List<JobCompletion> marks = MarksOf(store);
        Assert.Equal(
            [
                (events[0].Id, JobOutcome.Ok, web1), (events[0].Id with { Time = 6 }, JobOutcome.Ok, web1),
                (events[1].Id, JobOutcome.Ok, web1), (events[2].Id, JobOutcome.Failed, web1), (events[3].Id, JobOutcome.Ok, web2),
            ],
            marks.Where(mark => mark.Outcome != JobOutcome.Retimed).Select(mark => (mark.Id, mark.Outcome, mark.Node)));
        JobCompletion retimed = Assert.Single(marks, mark => mark.Outcome == JobOutcome.Retimed);
        Assert.Equal((events[0].Id, 6L), (retimed.Id, retimed.At));

        HandlerProgress progress = ProgressOf(folder, "one:queue\nsh work.sh");
        Assert.Equal(5UL, progress.Next);
        Assert.Equal([4UL], progress.Open.Keys);
        Assert.Equal(new OpenEvent(1, IsRunning: true), progress.Open[4]);
        Assert.Equal(7UL, ProgressOf(folder, "query:ping\necho pong").Next);
        Assert.Equal(["web2"], VotersOf(folder, lines));
        Assert.Empty(lines);
    }

    // The last two rollouts ended while a member ran 1.19, so their closing events have no position.
    [Fact]
    public void A_store_of_revision_7_has_its_signers_and_verdicts_without_any_key()
    {
        List<string> lines = [];
        EventStore store = Open(Load("version1-revision7"), "ops", lines);
        List<HistoryEntry> entries = [];
        HistoryCursor place = default;

        Assert.True(store.ReadNext(ref place, new HistoryFilter(since: 0, ByteString.FromText("run")), entries));

        Assert.Equal(
            ["command me ", "rollout me ok", "command me ", "rollout me failed", "command me ", "rollout me ok"],
            entries.Select(entry => $"{entry.Kind} {entry.Signer} {entry.Verdict?.State}"));
        Assert.Equal("down\n"u8.ToArray(), entries[3].Verdict!.Output);
        Assert.Equal(4, EventsOf(store).Count);
        Assert.Empty(lines);

        (place, entries) = (default, []);
        Assert.True(store.ReadNext(ref place, new HistoryFilter(since: 0, time: 3), entries));
        Assert.Equal("echo two"u8.ToArray(), Assert.Single(entries).Payload);

        (place, entries) = (default, []);
        Assert.False(store.ReadNext(ref place, new HistoryFilter(since: 0, ByteString.FromText("ru")), entries));
    }

    // A build between the releases 1.12 and 1.18 wrote this store.
    [Fact]
    public void A_store_of_revision_2_opens_whole()
    {
        MemoryDirectory folder = Load("version1-revision2");
        List<string> lines = [];
        EventStore store = Open(folder, "web1", lines);
        List<UserEvent> events = EventsOf(store);

        Assert.Equal(["early one", "early two", "deploy v1"], events.Select(Describe));
        Assert.Equal(
            [
                "event|1|early|one|web1", "member-join|web1", "event|2|early|two|web1", "member-join|web2",
                "event|8|deploy|v1|web1", "run|8|sh deploy.sh|exit status 3", "run|8|sh deploy.sh|bob",
                "install-key|web1|requested from 127.0.0.1:7946",
                "use-key|web1|requested from 127.0.0.1:7946",
                "remove-key|web1|requested from 127.0.0.1:7946",
                "member-join|web3", "force-leave|web3|requested by web1", "member-failed|web3|connection refused, confirmed by web1",
                "member-leave|web3|given up after it had failed", "member-leave|web1|left",
            ],
            HistoryOf(store).Select(Describe));

        List<HandlerResult> results = [];
        Assert.NotNull(store.Find(events[2].Id, results));
        Assert.Equal(
            [(1, "not ready\n", true, ""), (2, "deployed\n", true, "bob")],
            results.Select(one => (one.Attempt, Encoding.UTF8.GetString(one.Output), one.IsOver, one.RetrySigner)));

        // Opening the store has rewritten the head, which must still contain the range.
        StoreHeader head = StoreHeader.Parse(folder.Files[StoreHeader.File])!;
        Assert.Equal(new RetimedRange(EventOrigin.HashOf("web1"u8), From: 6, End: 8, Shift: 5), Assert.Single(head.Retimed));
        Assert.Equal((6UL, new StoreLineage(0x98ca78a4501b0211, 6)), (store.Since, Assert.Single(store.Lineages)));
        Assert.Equal([events[0].Id, events[1].Id], store.Withdrawn(0).OrderBy(id => id.Time));
        Assert.Equal(
            [(events[0].Id, JobOutcome.Retimed, 6L), (events[1].Id, JobOutcome.Retimed, 7L)],
            MarksOf(store).Select(mark => (mark.Id, mark.Outcome, mark.At)));

        Assert.Equal(3UL, ProgressOf(folder, "user:deploy\nsh deploy.sh").First);
        FileContent signatures = new Journal(folder, "signatures", new SignatureFormat()).Open(new ListLog(lines));
        Assert.Equal(2UL, new UsedSignatures(signatures, null, 0).Find(events[2].Signature!));
        Assert.Equal(["web2"], VotersOf(folder, lines));
        Assert.Empty(lines);
    }

    // A build before release 1.18 wrote this store, and was killed while it ran the job "slow".
    [Fact]
    public void A_journal_of_version_1_opens_whole()
    {
        MemoryDirectory folder = Load("version1-jobs");
        List<string> lines = [];
        EventStore store = Open(folder, "web1", lines);
        List<UserEvent> events = EventsOf(store);
        JobTable table = new(room: 1024 * 1024);
        JobJournalReader reader = new(store, table, unhandled: null, new ListLog(lines));

        Assert.Equal(folder.Files["jobs"].Length, reader.Read());

        Assert.Equal(["deploy v1", "queue good", "queue bad", "queue slow", "queue next", "mail letter"], events.Select(Describe));
        Assert.Equal(
            [("deploy", 0UL, 1UL), ("mail", 0UL, 0UL), ("queue", 1UL, 0UL)],
            table.Queues.Select(queue => (queue.Name.ToString(), queue.Epoch, queue.HandledUntil)).Order());
        Assert.Equal(
            [null, null, JobPhase.Failed, JobPhase.Running, null, JobPhase.Waiting],
            events.Select(one => table.Find(one.Id)?.State.Phase));
        Assert.All([events[1], events[4]], one => Assert.Equal(JobOutcome.Ok, table.Completions.Find(one.Id)?.Outcome));
        JobState failed = table.Find(events[2].Id)!.State;
        Assert.Equal((2, 2, "exit status 3: broken"), (failed.RunCount, failed.FailureCount, failed.Reason.ToString()));
        Assert.Equal([EventOrigin.HashOf("web1"u8)], failed.FailedOn);
        Assert.Equal((6UL, false), (reader.Progress.Position, reader.IsMissing));
        Assert.Empty(lines);
    }

    // The first journal has a copy of its event without a handler, and the second, of release 1.20, has ranges.
    // The third, of release 1.21, also has withdrawn times, and a copy from a member that has left.
    [Theory]
    [InlineData("version1-jobs", "letter")]
    [InlineData("version1-waiting", "first second")]
    [InlineData("version1-revision8", "first second")]
    public void Events_without_a_handler_still_become_jobs(string name, string payloads)
    {
        MemoryDirectory folder = Load(name, new() { Limits = new StoreOptions { Node = default, AgeMax = TimeSpan.FromDays(36_500) } });
        ClusterWorld world = new(51);
        SerfHost host = world.Add("web1", store: folder);
        world.Run(90);
        world.Kill(host);
        host = world.Add("web1", store: folder);
        world.Run(90);

        Assert.Null(host.Serf.Jobs.Queues.Create(ByteString.FromText("mail"), world.Now));
        world.Run(1);

        List<JobInfo> jobs = host.Serf.Jobs.Queues.List(ByteString.FromText("mail"), JobPhase.Waiting, 9);
        Assert.Equal(payloads, string.Join(' ', jobs.Select(static job => ByteString.Copy(job.Event.Payload))));
        Assert.All(jobs, static job => Assert.Equal(0, job.KeptUntil));
    }

    // Release 1.24 has compacted the nine jobs of this file.
    [Fact]
    public void A_compacted_file_of_revision_9_has_its_other_events_at_their_positions()
    {
        List<string> lines = [];
        EventStore store = Open(Load("version1-revision9"), "web1", lines);

        Assert.Equal(["0 revoke anna", "4 revoke ben"], EventsOf(store).Select(one => $"{one.Position} {Describe(one)}"));
        Assert.Equal(11, store.ListIds(0, ulong.MaxValue, enoughCount: 99).Count);
        Assert.Empty(lines);
    }

    [Fact]
    public void A_packed_file_of_revision_10_has_the_summaries_of_its_chunks()
    {
        List<string> lines = [];
        MemoryDirectory folder = Load("version1-revision10");
        EventStore store = Open(folder, "web1", lines);
        long before = folder.ReadSize;

        Assert.Equal(["event|1|revoke|anna|web1", "run|1|true", "event|282|revoke|ben|web1", "run|282|true"], Named("revoke"));
        Assert.InRange(folder.ReadSize - before, 1, folder.Files["00000000000000000000.lz4"].Length + 92);
        before = folder.ReadSize;
        Assert.Empty(Named("other"));
        Assert.Equal(before, folder.ReadSize);
        Assert.Equal(282, EventsOf(store).Count);
        Assert.Empty(lines);

        IEnumerable<string> Named(string name) =>
            HistoryOf(store, new HistoryFilter(since: 0, ByteString.FromText(name))).Select(Describe);
    }

    [Fact]
    public void A_packed_file_without_summaries_is_read_once_for_a_name_that_it_lacks()
    {
        MemoryDirectory folder = Load("version1");
        EventStore store = Open(folder, "kept", []);
        List<string> deploys = [.. HistoryOf(store, new(since: 0, ByteString.FromText("deploy"))).Select(Describe)];
        long before = folder.ReadSize;

        Assert.Empty(HistoryOf(store, new(since: 0, ByteString.FromText("other"))));

        Assert.Equal(before, folder.ReadSize);
        Assert.NotEmpty(deploys);
        Assert.Equal(deploys, HistoryOf(store, new(since: 0, ByteString.FromText("deploy"))).Select(Describe));
    }

    // Release 1.24 wrote this store on 4 January 2027, and has cancelled a fifth job. The world begins 11 days later.
    [Fact]
    public void Delayed_jobs_keep_their_times()
    {
        StoreOptions limits = new() { Node = default, AgeMax = TimeSpan.FromDays(36_500) };
        ClusterWorld world = new(52);
        SerfHost host = world.Add("web1", store: Load("version1-delayed", new() { Limits = limits }));
        world.Run(90);

        List<JobInfo> jobs = host.Serf.Jobs.Queues.List(ByteString.FromText("mail"), phase: null, countMax: 9);

        Assert.Equal(
            [
                ("mail distant", 2400, "2027-04-14 18:52:07.189", true),
                ("mail hour", 1, "2027-01-04 19:52:07.062", false),
                ("mail now", 0, "1970-01-01 00:00:00.000", false),
                ("mail targeted", 48, "2027-01-06 18:52:07.236", false),
            ],
            jobs.Select(job => (Describe(job.Event), job.Event.Delay.TotalHours, TextOf(job.DueAt), job.IsDelayed))
                .Order());

        static string TextOf(long time) => DateTimeOffset.FromUnixTimeMilliseconds(time)
            .ToString("yyyy-MM-dd HH:mm:ss.fff", CultureInfo.InvariantCulture);
    }

    // Release 1.19 wrote this store, beside a member of release 1.18.
    [Fact]
    public void A_journal_of_revision_5_knows_the_earliest_release_among_the_members()
    {
        MemoryDirectory folder = Load("version1-revision5");
        List<string> lines = [];
        EventStore store = Open(folder, "web1", lines);
        JobTable table = new(room: 1024 * 1024);
        JobJournalReader reader = new(store, table, unhandled: null, new ListLog(lines));

        Assert.Equal(folder.Files["jobs"].Length, reader.Read());

        Assert.Equal(MarkSupport.AsTarget, reader.Progress.MarkSupport);
        UserEvent job = Assert.Single(EventsOf(store));
        Assert.Equal(("queue item", JobPhase.Waiting), (Describe(job), table.Find(job.Id)?.State.Phase));
        Assert.Empty(lines);
    }

    // A build shortly before release 1.18 wrote this store, while a failed run with a file waited for its retry.
    [Fact]
    public void A_store_of_revision_4_opens_whole()
    {
        MemoryDirectory folder = Load("version1-revision4");
        List<string> lines = [];
        EventStore store = Open(folder, "web1", lines);
        UserEvent deploy = Assert.Single(EventsOf(store));
        List<HandlerResult> results = [];

        Assert.NotNull(store.Find(deploy.Id, results)!.Files);
        HandlerResult result = Assert.Single(results);
        Assert.Equal(("exit status 3", "hello\n"), (result.Failure, Encoding.UTF8.GetString(result.Output)));
        Assert.Equal(new OpenEvent(1), ProgressOf(folder, "user:deploy\nsh d.sh").Open[0]);
        Assert.Empty(lines);
    }

    [Fact]
    public void A_store_of_revision_6_opens_whole()
    {
        List<string> lines = [];
        EventStore store = Open(Load("version1-revision6"), "web1", lines);
        UserEvent copy = Assert.Single(EventsOf(store));

        Assert.Equal((40UL, 2UL, "web2"), (copy.LamportTime, copy.Origin.FirstTime, copy.Sender.ToString()));
        Assert.Empty(store.SelectNew([new UserEvent(2, copy.WireName, copy.Payload, coalesce: false)]));
        Assert.Empty(lines);
    }

    [Fact]
    public void A_journal_of_a_later_version_is_refused()
    {
        MemoryDirectory folder = Load("version1-jobs");
        using ByteBuffer head = new();
        int start = StoreRecord.Begin((byte)JobRecordKind.Head, head);
        head.WriteByte(JobJournal.Version + 1);
        StoreRecord.End(start, head);
        folder.Files["jobs"] = head.Written.ToArray();
        JobJournalReader reader = new(Open(folder, "web1", []), new JobTable(room: 1024), unhandled: null, new ListLog([]));

        Assert.Contains("later version", Assert.Throws<SerfException>(() => reader.Read()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_place_of_version_1_is_read()
    {
        byte[] content = Load("version1").Files.Single(file => file.Key.StartsWith("handler-", StringComparison.Ordinal)).Value;
        HandlerProgress progress = new();
        Assert.True(progress.TryRead(content));
        Assert.Equal(471UL, progress.Next);
        Assert.Equal("user:deploy\nsh ok.sh", Encoding.UTF8.GetString(content[HandlerProgress.StoredSize..]));
    }

    [Fact]
    public void A_run_in_a_place_without_marks_counts_as_cut_short()
    {
        HandlerProgress progress = new();
        progress.Take(7);
        progress.Begin(7);
        byte[] content = new byte[HandlerProgress.StoredSize];
        progress.Write(content);

        // The first releases wrote zeros at these places.
        content[5] = 0;
        content.AsSpan(360).Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(content, Crc32.HashToUInt32(content.AsSpan(4)));
        HandlerProgress again = new();
        Assert.True(again.TryRead(content));
        Assert.Equal(new OpenEvent(1, IsRunning: true), again.Open[7]);
    }

    private static EventStore Open(MemoryDirectory folder, string node, List<string> lines) => StoreLoader.Open(
        folder, new StoreOptions { Node = ByteString.FromText(node), AgeMax = TimeSpan.FromDays(100_000) }, new ListLog(lines));

    private static List<UserEvent> EventsOf(EventStore store)
    {
        List<UserEvent> events = [];
        List<UserEvent> piece = [];
        for (ulong position = 0; position < store.End; events.AddRange(piece))
        {
            store.Read(ref position, piece);
        }

        return events;
    }

    private static List<HistoryEntry> HistoryOf(EventStore store, HistoryFilter? filter = null)
    {
        List<HistoryEntry> entries = [];
        HistoryCursor cursor = default;
        filter ??= new HistoryFilter(since: 0);
        for (bool hasMore = true; hasMore;)
        {
            hasMore = store.ReadNext(ref cursor, filter, entries);
        }

        return entries;
    }

    private static List<JobCompletion> MarksOf(EventStore store)
    {
        List<JobCompletion> marks = [];
        store.VisitCompletions(0, marks.Add);
        return marks;
    }

    private static HandlerProgress ProgressOf(MemoryDirectory folder, string handler)
    {
        byte[] content = folder.Files.Single(file => file.Key.StartsWith("handler-", StringComparison.Ordinal)
            && Encoding.UTF8.GetString(file.Value[HandlerProgress.StoredSize..]) == handler).Value;
        HandlerProgress progress = new();
        Assert.True(progress.TryRead(content));
        return progress;
    }

    private static IEnumerable<string> VotersOf(MemoryDirectory folder, List<string> lines) =>
        new VoteStore(folder, (_, _) => { }, () => 0, () => 0, new ListLog(lines)).Voters.Select(name => name.ToString());

    private static string Describe(UserEvent one) => $"{one.Name} {Encoding.UTF8.GetString(one.Payload!)}";

    // The fields of an entry that are not empty.
    private static string Describe(HistoryEntry entry)
    {
        string[] fields =
        [
            entry.Kind, entry.Id == default ? "" : $"{entry.Id.Time}", entry.Name, Encoding.UTF8.GetString(entry.Payload ?? []),
            entry.SenderName, entry.Command, entry.Detail, entry.Signer,
        ];
        return string.Join('|', fields.Where(field => field.Length > 0));
    }

    private static MemoryDirectory Load(string version) => Load(version, new MemoryDirectory());

    private static MemoryDirectory Load(string version, MemoryDirectory folder)
    {
        foreach (string path in Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "Stores", version)))
        {
            folder.Files[Path.GetFileName(path)] = File.ReadAllBytes(path);
        }

        return folder;
    }
}
