using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Http.Endpoints;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Http;

public sealed class EventFeedTests
{
    [Fact]
    public void Events_changes_and_runs_come_as_they_are_wanted()
    {
        HttpFixture all = new();
        all.Get("/v1/events?type=*,run");
        UserEvent deploy = NewEvent(1, "deploy", "v1");
        all.Deliver(deploy);
        all.Feeds.Publish(SerfEventKind.MemberFailed, Member("db1"));
        all.Feeds.Publish(new HistoryEntry(5, HistoryEntry.Run, "", deploy.Id, Command: "./deploy.sh"));
        Assert.Equal(["user deploy", "member-failed db1", "run ./deploy.sh"], Read(all));

        HttpFixture some = new();
        some.Get("/v1/events?type=user:deploy,member-join");
        some.Deliver(NewEvent(1, "deploy"));
        some.Deliver(NewEvent(2, "other"));
        some.Feeds.Publish(SerfEventKind.MemberFailed, Member("db1"));
        some.Feeds.Publish(SerfEventKind.MemberJoin, Member("db1"));
        some.Feeds.Publish(new HistoryEntry(5, HistoryEntry.Run, "", deploy.Id, Command: "./deploy.sh"));
        Assert.Equal(["user deploy", "member-join db1"], Read(some));
    }

    [Theory]
    [InlineData("", new[] { "user mine", "user web" })]
    [InlineData("&all=true", new[] { "user mine", "user theirs", "user web", "user db" })]
    public void Events_for_other_nodes_come_only_on_request(string parameter, string[] expected)
    {
        static Tags Role(string role) => Tags.From([new(ByteString.FromText("role"), ByteString.FromText(role))]);
        HttpFixture bed = new();
        bed.Feeds.OwnTags = static () => Role("web");
        bed.Get("/v1/events?type=user" + parameter);
        (string Name, EventTarget Target)[] sent =
        [
            ("mine", new([bed.Feeds.Node], Tags.Empty)), ("theirs", new([ByteString.FromText("other")], Tags.Empty)),
            ("web", new([], Role("web"))), ("db", new([], Role("db"))),
        ];

        Array.ForEach(sent, one => bed.Deliver(new(1, one.Target.AddTo(ByteString.FromText(one.Name)), null, false)));

        Assert.Equal(expected, Read(bed));
    }

    [Fact]
    public void A_pattern_is_refused() => Assert.Equal(400, new HttpFixture().Get("/v1/events?type=user:cache.*").Status);

    [Fact]
    public void A_client_that_was_away_goes_on_behind_its_last_event()
    {
        HttpFixture bed = new();
        UserEvent[] events = [.. Enumerable.Range(1, 4).Select(time => NewEvent((ulong)time, $"e{time}"))];
        Array.ForEach(events, bed.Deliver);
        string begun = bed.Get("/v1/events", $"Last-Event-ID: {events[1].Id}\n").Body;
        bed.Deliver(NewEvent(5, "e5"));
        Assert.Equal(["members", "user e3", "user e4", "user e5"], Read(bed, begun));
    }

    [Fact]
    public void A_new_client_may_begin_with_the_last_events()
    {
        HttpFixture bed = new();
        Array.ForEach([1, 2, 3], time => bed.Deliver(NewEvent((ulong)time, $"e{time}")));
        string begun = bed.Get("/v1/events?members=true&recent=2").Body;
        bed.Deliver(NewEvent(4, "e4"));
        Assert.Equal(["members", "user e2", "user e3", "user e4"], Read(bed, begun));
        Assert.Equal(400, new HttpFixture().Get("/v1/events?recent=1001").Status);
    }

    [Theory]
    [InlineData("deploy", 1, "user deploy")]
    [InlineData("deploy", 2, "user deploy,user deploy")]
    [InlineData("deploy", 9, "user deploy,user deploy,user deploy")]
    [InlineData("restart", 1, "")]
    public void Recent_counts_only_the_events_that_pass_the_filter(string name, int count, string expected)
    {
        HttpFixture bed = new();
        Array.ForEach([1, 2, 3, 4, 5, 6], time => bed.Deliver(NewEvent((ulong)time, time % 2 == 1 ? "deploy" : "other")));
        string begun = bed.Get($"/v1/events?type=user:{name}&recent={count}").Body;
        bed.Deliver(NewEvent(7, name));
        Assert.Equal([.. expected.Split(',', StringSplitOptions.RemoveEmptyEntries), $"user {name}"], Read(bed, begun));
    }

    [Theory]
    [InlineData("per_name=1", "deploy,job")]
    [InlineData("per_name=2&recent=3", "deploy,deploy,job,job,job")]
    [InlineData("per_name=10&type=user:deploy", "deploy,deploy,deploy")]
    public void Other_names_do_not_hide_the_last_events_of_a_name(string query, string expected)
    {
        HttpFixture bed = new();
        for (ulong time = 1; time <= 3 * Limits.HistoryCountMax; time++)
        {
            bed.Deliver(NewEvent(time, time <= 3 ? "deploy" : "job"));
        }

        string begun = bed.Get("/v1/events?" + query).Body;
        bed.Deliver(NewEvent(9000, "deploy"));
        Assert.Equal([.. expected.Split(',').Select(name => "user " + name), "user deploy"], Read(bed, begun));
    }

    [Fact]
    public void The_name_that_was_used_least_recently_is_forgotten()
    {
        HttpFixture bed = new();
        string[] others = [.. Enumerable.Range(1, LastEventsByName.NameCountMax).Select(number => $"e{number}")];
        string[] names = ["deploy", .. others[..^1], "deploy", others[^1]];
        for (int index = 0; index < names.Length; index++)
        {
            bed.Deliver(NewEvent((ulong)index + 1, names[index]));
        }

        Assert.Equal(names[2..].Select(name => "user " + name), Read(bed, bed.Get("/v1/events?per_name=1").Body));
    }

    [Fact]
    public void A_past_event_has_the_time_at_which_it_came()
    {
        HttpFixture bed = new();
        bed.Deliver(NewEvent(1, "deploy"));
        string begun = bed.Get("/v1/events?recent=1").Body;
        Assert.Contains("\"time\":\"1970-01-01T00:00:00.005Z\"", begun, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_client_that_has_got_no_event_goes_on_where_it_was(int earlierCount)
    {
        HttpFixture bed = new();
        Array.ForEach([.. Enumerable.Range(1, earlierCount)], time => bed.Deliver(NewEvent((ulong)time, "old")));
        string begun = bed.Get("/v1/events?type=user&members=true").Body;
        string id = begun.Split("id: ")[1].Split('\n')[0];
        bed.Session.Closed();

        HttpFixture again = new(bed);
        again.Deliver(NewEvent(7, "missed"));
        Assert.Equal(["user missed"], Read(again, again.Get("/v1/events?type=user", $"Last-Event-ID: {id}\n").Body));
    }

    [Fact]
    public void A_client_learns_how_far_it_is_from_events_that_it_does_not_want()
    {
        HttpFixture bed = new();
        bed.Get("/v1/events?type=user:deploy");
        UserEvent other = NewEvent(3, "other");
        bed.Deliver(other);
        bed.Pass(TimeSpan.FromSeconds(1));
        Assert.Contains($"\r\nid: {other.Id}\n\n\r\n", bed.Take(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_gap_is_an_event_of_its_own()
    {
        HttpFixture bed = new();
        for (ulong time = 10; time < 10 + Limits.HistoryCountMax; time++)
        {
            bed.Deliver(NewEvent(time, $"e{time}"));
        }

        string begun = bed.Get("/v1/events?type=user", $"Last-Event-ID: {NewEvent(5, "old").Id}\n").Body;
        List<string> found = Read(bed, begun);
        Assert.Equal(["gap", "user e10"], found[..2]);
        Assert.Equal(Limits.HistoryCountMax + 1, found.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_client_that_catches_up_too_slowly_learns_of_the_gap(bool isLastKnown)
    {
        const int Count = Limits.HistoryCountMax + 3;
        HttpFixture bed = new();
        UserEvent last = NewEvent(5, "old");
        for (ulong time = 10; time < 10 + Count; time++)
        {
            UserEvent userEvent = NewEvent(time, "before");
            bed.Deliver(userEvent);
            last = isLastKnown ? userEvent : last;
        }

        bed.Output.PendingSize = Limits.RpcStreamSizeKept;
        List<string> begun = Read(bed, bed.Get("/v1/events?type=user", $"Last-Event-ID: {last.Id}\n").Body);
        Assert.Equal(isLastKnown ? 0 : 1, begun.Count(record => record == "gap"));
        for (ulong time = 2000; time < 2000 + Count; time++)
        {
            bed.Deliver(NewEvent(time, "after"));
        }

        bed.Output.PendingSize = 0;
        bed.Session.SendLate(bed.Now);
        string late = bed.Take();
        Assert.Contains("""{"event":"gap","lost":3}""", late, StringComparison.Ordinal);
        Assert.Equal(["gap", .. Enumerable.Repeat("user after", Limits.HistoryCountMax)], Read(bed, late));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_client_learns_how_many_compacted_jobs_followed_its_last_event(int earlierJobCount)
    {
        HttpFixture bed = new(new CompactedEvents("job"));
        string[] names = [.. Enumerable.Repeat("job", earlierJobCount), "last", "job", "job", "job", "next"];
        UserEvent[] events = [.. names.Select(static (name, index) => NewEvent((ulong)index + 1, name))];
        Array.ForEach(events, bed.Deliver);

        string begun = bed.Get("/v1/events?type=user", $"Last-Event-ID: {events[earlierJobCount].Id}\n").Body;

        Assert.Contains("""{"event":"gap","lost":3}""", begun, StringComparison.Ordinal);
        Assert.Equal(["gap", "user next"], Read(bed, begun));
    }

    [Fact]
    public void A_sender_is_named_as_soon_as_it_is_a_member()
    {
        HttpFixture bed = new();
        EventOrigin origin = new(EventOrigin.HashOf("db1"u8), 0, 0, 0);
        bed.Get("/v1/events?type=user");
        bed.Deliver(new UserEvent(1, ByteString.FromText("a"), null, coalesce: false) { Origin = origin });
        Assert.DoesNotContain("sender", bed.Take(), StringComparison.Ordinal);

        bed.Agent.MemberList.Add(Member("db1"));
        bed.Feeds.Publish(SerfEventKind.MemberJoin, Member("db1"));
        bed.Deliver(new UserEvent(2, ByteString.FromText("b"), null, coalesce: false) { Origin = origin });
        Assert.Contains("\"sender\":\"db1\"", bed.Take(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_event_that_came_in_another_order_elsewhere_is_sent_again()
    {
        HttpFixture bed = new();
        UserEvent last = NewEvent(7, "last");
        bed.Deliver(NewEvent(6, "before"));
        bed.Deliver(NewEvent(7, "beside"));
        bed.Deliver(last);
        string begun = bed.Get("/v1/events?type=user", $"Last-Event-ID: {last.Id}\n").Body;
        Assert.Equal(["user beside"], Read(bed, begun));
    }

    [Fact]
    public void A_slow_client_gets_everything_later_and_the_members_as_they_are()
    {
        HttpFixture bed = new();
        bed.Get("/v1/events");
        bed.Output.PendingSize = Limits.RpcStreamSizeKept;
        bed.Deliver(NewEvent(1, "a"));
        bed.Feeds.Publish(SerfEventKind.MemberJoin, Member("db1"));
        bed.Feeds.Publish(SerfEventKind.MemberFailed, Member("db1"));
        bed.Deliver(NewEvent(2, "b"));
        Assert.False(bed.Session.SendLate(bed.Now));
        Assert.Equal("", bed.Take());

        bed.Output.PendingSize = 0;
        Assert.True(bed.Session.SendLate(bed.Now));
        bed.Deliver(NewEvent(3, "c"));
        Assert.Equal(["members", "user a", "user b", "user c"], Read(bed));
    }

    [Fact]
    public void A_silent_stream_shows_that_it_lives()
    {
        HttpFixture bed = new();
        bed.Get("/v1/events");
        bed.Pass(TimeSpan.FromSeconds(1));
        bed.Take();
        bed.Pass(TimeSpan.FromSeconds(10));
        Assert.Equal("", bed.Take());
        bed.Pass(TimeSpan.FromSeconds(5));
        Assert.Equal("18\r\nid: 0-0000000000000000\n\n\r\n", bed.Take());
        bed.Pass(TimeSpan.FromHours(1));
        Assert.False(bed.Output.IsClosed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_slow_client_learns_how_many_results_it_has_lost(bool isIdle)
    {
        HttpFixture bed = new();
        bed.Get("/v1/events?type=run,done");
        bed.Output.PendingSize = Limits.RpcStreamSizeKept;
        bed.Feeds.Publish(new HistoryEntry(5, HistoryEntry.Run, "", Command: "lost"));
        bed.Feeds.Publish(new HistoryEntry(5, HistoryEntry.Done, ""));
        Assert.False(bed.Session.SendLate(bed.Now));

        bed.Output.PendingSize = 0;
        Assert.True(!isIdle || bed.Session.SendLate(bed.Now));
        string early = bed.Take();
        Assert.Equal(isIdle, early.Length > 0);
        bed.Feeds.Publish(new HistoryEntry(5, HistoryEntry.Run, "", Command: "next"));
        string text = early + bed.Take();
        Assert.Contains("""{"event":"gap","lost_results":2}""", text, StringComparison.Ordinal);
        Assert.Equal(["gap", "run next"], Read(bed, text));
    }

    // The kind of each record, with its name.
    private static List<string> Read(HttpFixture bed, string begun = "")
    {
        List<string> found = [];
        foreach (string line in (begun + bed.Take()).Split('\n').Where(line => line.StartsWith("data: ", StringComparison.Ordinal)))
        {
            JsonElement record = JsonDocument.Parse(line["data: ".Length..]).RootElement;
            string kind = record.GetProperty("event").GetString()!;
            found.Add(kind switch
            {
                "members" or "gap" => kind,
                "run" => $"{kind} {record.GetProperty("command")}",
                "user" => $"{kind} {record.GetProperty("name")}",
                _ => $"{kind} {record.GetProperty("members")[0].GetProperty("name")}",
            });
        }

        return found;
    }

    private static UserEvent NewEvent(ulong time, string name, string payload = "") =>
        new(time, ByteString.FromText(name), payload.Length == 0 ? null : ByteText.ToBytes(payload), coalesce: false);

    private static MemberInfo Member(string name) => new(
        ByteString.FromText(name), NodeAddress.FromIPv4(0x7F000001, 7946), Tags.Empty, MemberStatus.Alive,
        new(1, 5, 2, 2, 5, 4));
}
