using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Hosts.History;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Tests.Host;
using Xunit;

namespace Serf.Tests.Agent.Results;

public sealed class HistorySubscriptionsTests
{
    private readonly RecentEvents _past = new();
    private readonly HistorySubscriptions _book;

    public HistorySubscriptionsTests() => _book = new HistorySubscriptions(_past, new SystemClock());

    [Fact]
    public void A_follower_that_was_too_slow_gets_the_number_of_entries_that_it_has_missed()
    {
        Sink sink = new();
        _book.Read(new HistoryRequest(0, "", Follow: true), sink);
        Happen("a");
        sink.HasRoom = false;
        Happen("b");
        Happen("c");
        _book.Advance(_book.NextDeadline);
        Assert.Equal(["event a"], sink.Lines);
        sink.HasRoom = true;
        _book.Advance(_book.NextDeadline);
        Happen("d");
        Assert.Equal(["event a", "gap 2", "event d"], sink.Lines);
        Assert.Equal(Instant.Never, _book.NextDeadline);
    }

    [Fact]
    public void The_past_is_read_no_faster_than_the_client_takes_it()
    {
        Sink sink = new() { HasRoom = false };
        Happen("a");
        _book.Read(new HistoryRequest(0, "", Follow: false), sink);
        _book.Advance(_book.NextDeadline);
        _book.Advance(_book.NextDeadline);
        Assert.Equal(["event a"], sink.Lines);
        sink.HasRoom = true;
        _book.Advance(_book.NextDeadline);
        Assert.Equal(["event a", "end: "], sink.Lines);
    }

    [Fact]
    public void A_follower_of_one_name_also_gets_the_runs_for_events_from_before()
    {
        Sink sink = new();
        UserEvent early = Happen("deploy");
        for (int number = 0; number < Limits.HistoryCountMax; number++)
        {
            Happen("other");
        }

        _book.Read(new HistoryRequest(0, "deploy", Follow: true), sink);
        Run(early);
        Run(Happen("other"));
        Run(Happen("deploy"));
        Assert.Equal(["run deploy", "event deploy", "run deploy"], sink.Lines);
    }

    [Fact]
    public void A_follower_of_the_newest_entries_gets_those_and_all_later_ones()
    {
        Sink sink = new();
        Array.ForEach(["a", "b", "c"], name => Happen(name));
        _book.Read(new HistoryRequest(0, "", Follow: true) { Last = 2 }, sink);
        Array.ForEach(["d", "e", "f"], name => Happen(name));
        Assert.Equal(["event b", "event c", "event d", "event e", "event f"], sink.Lines);
    }

    [Fact]
    public void A_full_set_forgets_its_oldest_item()
    {
        RecentSet<int> set = new(countMax: 2);
        Assert.True(set.Add(1) && set.Add(2) && !set.Add(1) && set.Add(3));
        Assert.Equal((false, true, true), (set.Contains(1), set.Contains(2), set.Contains(3)));
    }

    private UserEvent Happen(string name)
    {
        UserEvent userEvent = new(1, ByteString.FromText(name), null, coalesce: false);
        _past.Add(userEvent, now: 5);
        _book.Follow(HistoryEntry.Of(userEvent, now: 5));
        return userEvent;
    }

    private void Run(UserEvent userEvent)
    {
        HandlerResult result = new("script", 1, "", TimeSpan.Zero, 5, [], IsOver: true);
        HistoryEntry run = HistoryEntry.Of(userEvent.Id, result, userEvent.Name.ToString());
        _past.Add(run);
        _book.Follow(run);
    }

    private sealed class Sink : IHistorySink
    {
        public List<string> Lines { get; } = [];

        public bool HasRoom { get; set; } = true;

        public void Add(HistoryEntry entry) => Lines.Add($"{entry.Kind} {entry.Name}");

        public void Ended(string error = "") => Lines.Add("end: " + error);
    }
}
