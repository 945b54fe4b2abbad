using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Store.Format;
using Serf.Hosts.History;
using Serf.Http.Endpoints;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Tests.Host;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Results;

/// <summary>
/// A view reads the chunks that it shows, also right after a restart. Each test has some megabytes of jobs, which
/// are about 100 chunks.
/// </summary>
public sealed class HistoryCostTests
{
    private const int JobCount = 20_000;

    private readonly StoredPast _past = new();

    [Fact]
    public void The_last_moments_are_read_alone_and_an_old_event_among_them_hides_nothing()
    {
        _past.RunJobs(JobCount);
        long since = _past.Now + 1;
        _past.Send("purge", "web");
        UserEvent fetched = new(_past.Store.TimeMax + 1, Text("fetched"), null, false) { AcceptedAt = since - 99_000 };
        Assert.Null(_past.Store.Append([fetched], _past.Now));

        Assert.Equal(["event purge"], Lines(Read(new(since, "", false), chunkCountMax: 1)));
    }

    [Fact]
    public void A_name_is_read_with_its_late_run_its_query_and_its_job_of_once()
    {
        _past.RunJobs(JobCount / 2);
        UserEvent purge = _past.Send("purge", "web");
        _past.RunJobs(JobCount / 4);
        _past.Run(purge);
        _past.RunJobs(JobCount / 4);
        _past.Add(new HistoryEntry(0, HistoryEntry.Query, "purge"));
        _past.RunJobs(1000);
        _past.Add(new HistoryEntry(0, HistoryEntry.Once, "purge@monday", Detail: "ended on db: exit status 0"));

        Assert.Equal(
            ["event purge", "run ", "query purge", "once purge@monday"], Lines(Read(new(0, "purge", false), 10)));
        Assert.Empty(Read(new(0, "nothing", false), chunkCountMax: 0));
    }

    [Fact]
    public void A_node_is_read_without_the_jobs_of_others()
    {
        _past.Add(new HistoryEntry(0, "member-join", "db"));
        _past.RunJobs(JobCount / 2);
        _past.Run(_past.Send("purge", "db"));
        _past.RunJobs(JobCount / 2);
        _past.Add(new HistoryEntry(0, HistoryEntry.Once, "backup", Detail: "ended on db: exit status 0"));

        Assert.Equal(
            ["member-join db", "event purge", "once backup"],
            Lines(Read(new(0, "", false) { Folds = true }, chunkCountMax: 4, "db")));
    }

    [Fact]
    public void A_client_that_folds_gets_the_rollouts_of_others_and_the_jobs_in_their_completions()
    {
        _past.RunJobs(JobCount);
        UserEvent job = _past.Send("print", "web", "letter", EventClass.Job);
        _past.RunJobs(1000);
        _past.End(job, "db");
        _past.RunJobs(1000);
        Tags mark = Tags.From([KeyValuePair.Create(RolloutMark.TagName, RolloutMark.TagValue(new EventId(7, 7)))]);
        _past.Send(new EventTarget([Text("db")], mark).AddTo(Text("app")).ToString(), "web");

        List<HistoryEntry> entries = Read(new(0, "", false) { Folds = true }, chunkCountMax: 45, "db");

        Assert.Equal(["done print", "event app"], Lines(entries));
        Assert.Equal("letter", Encoding.UTF8.GetString(entries[0].Payload!));
        Assert.Equal(["done "], Lines(Read(new(0, "", false), chunkCountMax: 1, "db")));
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("", "worker")]
    [InlineData("mail", null)]
    public void The_newest_entries_are_the_end_of_the_whole_history(string name, string? node)
    {
        _past.RunJobs(JobCount);
        List<HistoryEntry> whole = Read(new(0, name, false), int.MaxValue, node);

        List<HistoryEntry> newest = Read(new(0, name, false) { Last = 300 }, chunkCountMax: 6, node);

        Assert.Equal(whole[^300..].Select(entry => (entry.At, entry.Id)), newest.Select(entry => (entry.At, entry.Id)));
    }

    [Fact]
    public void The_last_events_are_found_behind_jobs_and_waiting_events()
    {
        _past.Send("purge", "web");
        _past.RunJobs(JobCount);
        for (int number = 0; number < JobCount; number++)
        {
            _past.Send("import", "web", $"{number}", EventClass.Waiting);
        }

        List<HistoryEntry> entries = Read(
            new(0, "", false) { OnlyEvents = true, Last = 10, LeftOut = [Text("mail")], OnlyNewest = [Text("import")] },
            chunkCountMax: 2);

        Assert.Equal(["event purge", "event import"], Lines(entries));
        Assert.Equal($"{JobCount - 1}", Encoding.UTF8.GetString(entries[1].Payload!));
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("mail", 0)]
    public void The_events_before_the_newest_are_counted_without_being_read(string name, int otherCount)
    {
        _past.RunJobs(1000);
        long since = _past.Now + 1;
        _past.Send("purge", "web");
        _past.RunJobs(JobCount);
        NewestEntries events = new(_past, new(since, name, false) { OnlyEvents = true, Last = 200 }) { CountsOlder = true };

        AssertReads(chunkCountMax: 4, () => events.Find(() => { }));

        Assert.Equal((200, JobCount - 200L + otherCount), (events.Found.Count, events.OlderCount));
    }

    [Fact]
    public void The_first_page_after_a_restart_reads_the_last_events_of_each_name()
    {
        _past.Send("purge", "web");
        _past.RunJobs(JobCount);
        List<LastEventsByName.Entry> found = [];

        AssertReads(chunkCountMax: 11, () => new LastEventsByName(_past).Find(2, found.AddRange));

        Assert.Equal(
            ["purge 0", $"mail {JobCount - 1}", $"mail {JobCount}"], found.Select(one => $"{one.Event.Name} {one.Position}"));
    }

    [Fact]
    public void A_retry_looks_for_newer_events_of_its_name_only()
    {
        UserEvent failed = _past.Send("deploy", "web", "v1");
        _past.RunJobs(JobCount / 2);
        UserEvent newer = _past.Send("deploy", "web", "v2");
        _past.RunJobs(JobCount / 4);
        _past.Run(newer);
        _past.RunJobs(JobCount / 4);

        AssertReads(chunkCountMax: 14, () => Assert.Equal(newer.Id, _past.Store.FindNewerRun(failed, _ => { })));
    }

    [Fact]
    public void The_results_of_neighbouring_jobs_cost_one_read_of_their_chunks()
    {
        List<UserEvent> jobs = [.. Enumerable.Range(0, 200).Select(number => _past.Send("mail", "web", $"{number}"))];
        jobs.ForEach(_past.Run);
        _past.RunJobs(JobCount / 4);

        AssertReads(chunkCountMax: 1, () => jobs.ForEach(job => Assert.NotNull(_past.Store.Find(job.Id, []))));
    }

    [Fact]
    public void A_chunk_with_more_names_than_its_summary_holds_is_read_for_each()
    {
        for (int number = 0; number < 1000; number++)
        {
            _past.Send($"name{number}", $"node{number}");
        }

        _past.RunJobs(JobCount / 4);

        Assert.Equal(["event name500"], Lines(Read(new(0, "name500", false), chunkCountMax: 7)));
        Assert.Equal(["event name500"], Lines(Read(new(0, "", false), chunkCountMax: 2, "node500")));
    }

    private static ByteString Text(string text) => ByteString.FromText(text);

    private static IEnumerable<string> Lines(List<HistoryEntry> entries) => entries.Select(one => $"{one.Kind} {one.Name}");

    private List<HistoryEntry> Read(HistoryRequest request, int chunkCountMax, string? node = null)
    {
        Sink sink = new();
        AssertReads(
            chunkCountMax, () => new HistorySubscriptions(_past, new SystemClock()).Read(request, sink, node is null ? null : [StoredPast.HashOf(node)]));
        Assert.True(sink.HasEnded);
        return sink.Entries;
    }

    private void AssertReads(int chunkCountMax, Action view)
    {
        _past.Restart();
        long before = _past.ReadSize;
        view();
        Assert.InRange(_past.ReadSize - before, 0, (long)chunkCountMax * (StoreSegment.ChunkSize + 1024));
    }

    private sealed class Sink : IHistorySink
    {
        public List<HistoryEntry> Entries { get; } = [];

        public bool HasEnded { get; private set; }

        public bool HasRoom => true;

        public void Add(HistoryEntry entry) => Entries.Add(entry);

        public void Ended(string error = "") => HasEnded = true;
    }
}
