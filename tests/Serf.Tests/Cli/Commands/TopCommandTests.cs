using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Top;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Cli.Commands;

public sealed class TopCommandTests
{
    private const long Now = 1_000_000_000;

    [Fact]
    public void Those_who_are_gone_come_first_with_the_latest()
    {
        TopState state = new(
            "web1",
            [
                Member("db1", "failed", Now - 130_000, "no answer to pings"),
                Member("db2", "left", Now - 5_000, "left the cluster"),
                Member("web1", "alive"),
            ],
            [new HandlerState("user:deploy", "./deploy.sh", false, true, 12, 0, "exit status 3")],
            2.5);

        Assert.Equal(
            """
            web1: 1 alive, 1 failed, 1 left, 2.5 events/s, 12 waiting for handlers

            GONE  STATUS  SINCE  ADDRESS         REASON
            db2   left    5s     127.0.0.1:7946  left the cluster
            db1   failed  2m     127.0.0.1:7946  no answer to pings

            WAITING  LAST RUN                    EVENTS       HANDLER
            12       exit status 3, running now  user:deploy  ./deploy.sh

            ALIVE  ADDRESS         TAGS
            web1   127.0.0.1:7946  role=web
            """,
            string.Join('\n', TopLayout.Draw(state, Now).Select(row => row.Text)));
    }

    [Theory]
    [InlineData("", "ALIVE", "rows 1-21 of 501")]
    [InlineData("jj\e[B\eOBk", "n2 ", "rows 4-24 of 501")]
    [InlineData("\e[6~ \e[5~", "n20 ", "rows 22-42 of 501")]
    [InlineData("\e[F", "n479 ", "rows 481-501 of 501")]
    [InlineData("G\e[Hk", "ALIVE", "rows 1-21 of 501")]
    [InlineData("G/N4q\x7f\rj", "n4 ", "rows 2-22 of 112  ↑↓ scroll  /N4 ")]
    [InlineData("/nothing", "No matching rows.", "/nothing_")]
    [InlineData("/nothing\r\e", "ALIVE", "rows 1-21 of 501")]
    public void Keys_scroll_and_filter(string keys, string first, string last)
    {
        TopScreen screen = new(hasColours: false);
        screen.Draw(Crowd(), null, Now, 24, 80);
        Assert.True(screen.Press(keys));
        List<string> rows = screen.Draw(Crowd(), null, Now, 24, 80);

        Assert.Equal((24, "n0: 500 alive"), (rows.Count, rows[0]));
        Assert.StartsWith(first, rows[2], StringComparison.Ordinal);
        Assert.StartsWith(last, rows[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("q")]
    [InlineData("/a\rq")]
    [InlineData("/a\x03")]
    public void Keys_quit(string keys) => Assert.False(new TopScreen(hasColours: false).Press(keys));

    [Fact]
    public void Text_of_nodes_is_cut_and_has_no_colours_of_its_own()
    {
        TopState state = new("a", [Member("\e[5m" + new string('x', 99), "failed", Now, "no answer")], null, null);

        Assert.Equal(
            "\e[31m\\x1b[5mxxxxxxxxxxxxx…  failed  0s    …\e[m", new TopScreen(hasColours: true).Draw(state, null, Now, 9, 39)[3]);
        Assert.DoesNotContain(new TopScreen(hasColours: false).Draw(state, "\e", Now, 9, 39), row => row.Contains('\e'));
        Assert.Equal(("abcd", "abc…", "日…"), (ScreenText.Cut("abcd", 4), ScreenText.Cut("abcde", 4), ScreenText.Cut("日本語", 4)));
    }

    [Fact]
    public void The_last_events_have_the_results_of_all_nodes()
    {
        using CliServer server = new();
        server.Entries.AddRange(Enumerable.Range(1, 7).Select(
            number => new HistoryEntry(Now, HistoryEntry.Event, $"e{number}", new EventId((ulong)number, 6))));
        server.Reports.AddRange(
            [("a", Ended("")), ("b", Ended("exit status 3")), ("c", new(RunState.Down, [])), ("d", new(RunState.NoHandler, []))]);
        using RpcClient client = RpcClient.Connect(server.Address, "");
        TopEvents events = new(client);

        List<TopEvent> last = events.Poll(7, 0, memberCount: 1000, []);

        Assert.Equal(["e7", "e6", "e5", "e4", "e3"], last.Select(one => one.Entry.Name));
        Assert.Equal(("1 failed, 1 ok, 1 down; b: exit status 3: no space", Colour.Bad), (last[0].Result, last[0].Colour));
        Assert.Single(server.Calls, call => call.StartsWith("runs ", StringComparison.Ordinal));
        server.Calls.Clear();
        Assert.Empty(events.Poll(9007, 9000, memberCount: 1000, []));
        Assert.Empty(server.Calls);
    }

    [Fact]
    public void A_stopped_command_has_not_failed()
    {
        HistoryEntry entry = new(Now, HistoryEntry.CommandEvent, "", new EventId(1, 6));

        TopEvent shown = TopEvents.Judge(
            entry, new() { ["a"] = Ended("stopped by anna"), ["b"] = Ended(FailureText.StoppedBeforeStart) });

        Assert.Equal(("2 stopped", Colour.None), (shown.Result, shown.Colour));
    }

    [Fact]
    public void The_first_row_is_green_only_while_the_agent_says_that_all_is_well()
    {
        TopState unknown = new("web1", [Member("web1", "alive")], null, null);
        TopState known = unknown with { Alarms = new AlarmReport([], []) };
        string First(TopState state, string? error) => new TopScreen(hasColours: true).Draw(state, error, Now, 9, 80)[0];

        Assert.Equal(ScreenText.Paint("web1: 1 alive", Colour.Good), First(known, null));
        Assert.Equal(ScreenText.Paint("web1: 1 alive", Colour.Warning), First(known, "timeout"));
        Assert.Equal("web1: 1 alive", First(unknown, null));
    }

    [Fact]
    public void An_empty_screen_says_what_to_do_next()
    {
        TopState state = new("web1", [Member("web1", "alive")], null, 0) { Alarms = new AlarmReport([], []) };
        TopState used = state with { Events = [new(new(Now, HistoryEntry.Event, "deploy"))] };
        static string Text(List<ScreenRow> rows) => string.Join('\n', rows.Select(row => row.Text));

        Assert.Matches("NEXT STEPS.*\n.*serf invite\n.*serf run .*\n.*serf deploy ", Text(TopLayout.Draw(state, Now)));
        Assert.EndsWith("serf invite", Text(TopLayout.Draw(used, Now)), StringComparison.Ordinal);
        Assert.DoesNotContain("NEXT", Text(TopLayout.Draw(state, Now, isForScript: true)), StringComparison.Ordinal);
    }

    [Fact]
    public void An_event_whose_nodes_are_all_down_is_not_said_to_lack_a_handler()
    {
        HistoryEntry entry = new(Now, HistoryEntry.Event, "deploy", new EventId(1, 6));

        Assert.Equal("1 down", TopEvents.Judge(entry, new() { ["a"] = new(RunState.Down, []) }).Result);
    }

    [Theory]
    [InlineData(RunState.Foreign, true, "1 ok", true)]
    [InlineData(RunState.Foreign, false, "1 ok, 1 unknown", false)]
    [InlineData(RunState.Queued, false, "queued, 1 ok", false)]
    internal void An_event_is_green_only_if_waiting_for_it_succeeds(RunState other, bool isItem, string text, bool isGreen)
    {
        HistoryEntry entry = new(Now, HistoryEntry.Event, "job", new EventId(1, 6));
        EventReport ended = new(RunState.Ended, []) { IsJob = isItem };

        TopEvent shown = TopEvents.Judge(
            entry, new() { ["a"] = new(other, []) { IsJob = other == RunState.Queued }, ["b"] = ended });

        Assert.Equal((text, isGreen ? Colour.Good : Colour.Warning), (shown.Result, shown.Colour));
    }

    [Fact]
    public void The_first_rows_stay_in_a_tiny_window()
    {
        TopState state = new("web1", [Member("db1", "failed", Now, "no answer"), Member("web1", "alive")], null, null);
        List<string> rows = new TopScreen(hasColours: false).Draw(state, null, Now, 5, 80);
        Assert.Equal(5, rows.Count);
        Assert.Single(new TopScreen(hasColours: false).Draw(state, null, Now, 1, 1));
        Assert.StartsWith("web1: 1 alive, 1 failed", rows[0], StringComparison.Ordinal);
        Assert.StartsWith("db1", rows[3], StringComparison.Ordinal);
    }

    [Fact]
    public void Voters_that_block_once_are_named_as_text()
    {
        TopState state = new("web1", [Member("web1", "alive")], null, null) { MissingVoters = "db1, db\e2" };

        List<ScreenRow> rows = TopLayout.Draw(state.WithMemberAlarms(), Now);

        Assert.Equal((Colour.Bad, "serf once is blocked"), (rows[0].Colour, rows[3].Text));
        Assert.StartsWith("- missing voters: db1, db", rows[4].Text, StringComparison.Ordinal);
        Assert.DoesNotContain('\e', rows[4].Text);
    }

    [Fact]
    public void Only_an_agent_without_alarms_is_second_guessed()
    {
        TopState state = new("web1", [Member("db1", "failed"), Member("web1", "alive")], null, null);

        Assert.False(state.WithMemberAlarms().IsOk);
        Assert.True((state with { Alarms = new([], []) }).WithMemberAlarms().IsOk);
    }

    [Fact]
    public void A_pipe_gets_the_state_once()
    {
        using CliServer server = new();
        server.HandlerList.Add(new HandlerState("*", "./all", false, false, 3, -1, "ok"));
        CliRun run = CliRun.Of(server, "top", "-format=json");
        JsonElement state = JsonDocument.Parse(run.Output).RootElement;
        Assert.Equal(0, run.Status);
        Assert.Equal(3, state.GetProperty("waiting").GetInt32());
        Assert.Equal("./all", state.GetProperty("handlers")[0].GetProperty("command").GetString());
        Assert.Equal(0, state.GetProperty("events_per_second").GetDouble());
        Assert.Equal(1, CliRun.Of(server, "top", "-format=xml").Status);
    }

    [Fact]
    public void A_member_that_fails_during_the_survey_of_the_alarms_is_shown()
    {
        using CliServer server = new();
        server.OnSurvey = () => server.AddMember($"db{server.MemberList.Count}", 7946, MemberStatus.Failed);

        JsonElement state = JsonDocument.Parse(CliRun.Of(server, "top", "-format=json").Output).RootElement;

        Assert.Equal(server.MemberList.Count, state.GetProperty("members").GetProperty("failed").GetInt32());
    }

    [Fact]
    public void The_command_that_ends_an_alarm_is_not_cut_off()
    {
        Alarm alarm = new(Alarm.Rollout, "app", "It has failed", "no room", []) { Remedy = "Repeat it, or run: serf rollback app" };
        TopState state = new("web1", [], null, null) { Alarms = new([alarm], []) };

        Assert.Equal(
            ["It has failed", "- no room", "- Repeat it, or run:", "serf rollback app"],
            new TopScreen(hasColours: false).Draw(state, null, Now, 9, 30)[3..7]);
        Assert.Single(new TopScreen(hasColours: false).Draw(state, null, Now, 1, 1));
    }

    [Fact]
    public void The_troubled_name_comes_first_and_old_versions_on_request()
    {
        TopState state = new("web1", [], null, null)
        {
            Kept = [Kept("app"), Kept("shop")],
            Alarms = new([new(Alarm.Once, "app", "A job", "", []), new(Alarm.Rollout, "shop", "A rollout", "", [])], []),
        };
        TopScreen screen = new(hasColours: false);
        string Shown() => string.Join('\n', screen.Draw(state, null, Now, 24, 100));
        List<ScreenRow> all = TopLayout.Draw(state, Now, isForScript: true, showsOldVersions: true)[^4..];

        Assert.Matches("shop +v2 .* installed on 1 of 1\napp +v2 .*\n\n", Shown());
        screen.Press("v");
        Assert.Matches("shop +v2 .*\nshop +v1 .*\napp +v2 .*\napp +v1 ", Shown());
        Assert.Equal([Colour.Bad, Colour.Faint, Colour.Good, Colour.Faint], all.Select(row => row.Colour));
    }

    private static KeptStatus Kept(string name)
    {
        RememberedVersion Version(ulong serial)
        {
            EventTarget target = new EventTarget([], Tags.Empty).With(new RemoteCommand(60))
                .With(new KeepMark(KeepStep.Record, serial)).With(new KeptDetails { Label = $"v{serial}" });
            return new(new(serial, target.AddTo(ByteString.FromText(name)), [1], false), "anna");
        }

        return new(ByteString.FromText(name), 2, false, [Version(2), Version(1)], "", [new("web1", KeptNode.Current, "v2")]);
    }

    private static TopState Crowd() => new(
        "n0", [.. Enumerable.Range(0, 500).Select(number => Member($"n{number}", "alive"))], null, null);

    private static EventReport Ended(string failure) =>
        new(RunState.Ended, [new HandlerResult("./d", 1, failure, TimeSpan.Zero, 0, "a\nno space\n"u8.ToArray(), IsOver: true)]);

    internal static RpcMember Member(string name, string status, long since = 0, string reason = "") => new(
        ByteString.FromText(name),
        NodeAddress.FromIPv4(0x7F000001, 7946),
        Tags.From([new(ByteString.FromText("role"), ByteString.FromText("web"))]),
        status,
        new(1, 5, 2, 2, 5, 4))
    {
        Since = since,
        Reason = reason,
    };

    [Theory]
    [InlineData("wrong\e key", "web1: not joined, 1 alive, 1 alarm", "web1 has not joined its cluster|- wrong\\x1b key")]
    [InlineData("leaving", "web1: leaving the cluster, 1 alive, 1 alarm", "web1 is leaving its cluster|")]
    public void A_node_that_is_not_ready_says_so_first(string obstacle, string summary, string table)
    {
        TopState state = new("web1", [Member("web1", "alive")], null, null) { NotReadyReason = obstacle };

        List<ScreenRow> rows = TopLayout.Draw(state.WithMemberAlarms(), Now);

        Assert.Equal((summary, Colour.Bad), (rows[0].Text, rows[0].Colour));
        Assert.StartsWith(table, $"{rows[3].Text}|{rows[4].Text}", StringComparison.Ordinal);
    }
}
