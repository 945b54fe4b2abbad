using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Tests.Cli.Commands;

public sealed class HistoryCommandTests : IDisposable
{
    private const string Time = "1970-01-01 00:00:00Z";

    private readonly CliServer _server = new();

    public void Dispose() => _server.Dispose();

    [Fact]
    public void A_deploy_begins_with_its_verdict_and_the_JSON_names_its_version()
    {
        _server.Entries.Add(new(1, HistoryEntry.RolloutEnd, "app", new(9, 1), "./install"u8.ToArray(), Detail: "web2: exit status 127")
        {
            IsCommand = true,
            Rollout = new(5, 6),
            SenderName = "web1",
            Signer = "anna",
            Version = "v2",
            Verdict = new(RolloutVerdict.Failed, 0, 1, 2, [ByteString.FromText("web2")], "curl: not found\n"u8.ToArray()),
        });

        Assert.Equal(
            $"""
            {Time}  rollout        failed: deploy app v2, signed by anna, 0 of 1 nodes succeeded, 2 not begun (5-0000000000000006)
                web2: exit status 127
                web2 | curl: not found
                from web1, with the command ./install

            """,
            InTerminal().Output);
        Assert.Equal(InTerminal().Output, Piped().Output);
        Assert.Matches("\"version\":\"v2\".*\"verdict\":\"failed\"", Piped("-format=json").Output);
    }

    [Fact]
    public void Only_a_terminal_leaves_out_the_changes_of_the_tags_of_Serf()
    {
        _server.Entries.Add(new(1, HistoryEntry.MemberUpdate, "web1", Detail: "Serf's tags: kept.app=v2"));
        Assert.Equal(new(0, "", "Hint: only Serf's own tags have changed in that time. To see them, add -all\n"), InTerminal());

        _server.Entries.Add(new(2, HistoryEntry.MemberUpdate, "web1", Detail: "tags: role=db"));
        Assert.Equal(new(0, $"{Time}  member-update  web1: tags: role=db\n", ""), InTerminal());
        Assert.All(
            [InTerminal("-all"), InTerminal("-format=json"), Piped()],
            run => Assert.Contains("kept.app=v2", run.Output, StringComparison.Ordinal));
    }

    [Fact]
    public void An_empty_history_says_how_to_find_more()
    {
        Assert.Contains("add -since=7d", InTerminal().Error, StringComparison.Ordinal);
        Assert.Contains("'serf kept' lists", InTerminal("-name=deploy").Error, StringComparison.Ordinal);
        Assert.Equal(new(0, "", ""), Piped());
    }

    [Fact]
    public void The_runs_of_several_nodes_name_their_node_and_the_last_line_of_a_failure()
    {
        foreach (string node in (string[])["a", "b", "c"])
        {
            _server.AddMember(node, 1, MemberStatus.Alive);
            HandlerResult check = new(HealthWait.VerdictName, 1, "check not passed", default, 1, "x\n\e[31mno curl\n"u8.ToArray(), true);
            _server.Entries.Add(HistoryEntry.Of(new EventId(5, 6), check) with { SenderName = node });
        }

        Assert.Equal(
            $"""
            {Time}  run            a: the check or wait: failed: check not passed: no curl (5-0000000000000006)
            {Time}  run            c: the check or wait: failed: check not passed: no curl (5-0000000000000006)

            """,
            Piped("-node=a,c").Output);
        Assert.Matches("^.*\"node\":\"a\".*\"last_line\".*\n.*\"node\":\"b\".*\n$", Piped("-node=a", "-node=b", "-format=json").Output);
        Assert.EndsWith("no member is named 'x'\n", Piped("-node=a,x").Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_stopped_command_has_not_failed()
    {
        HandlerResult stopped = new("tail -f log", 1, "stopped by anna", TimeSpan.FromSeconds(3), 1, [], IsOver: true);
        _server.Entries.Add(HistoryEntry.Of(new EventId(5, 6), stopped));
        _server.Reports.Add(("a", new EventReport(RunState.Ended, [stopped])));

        Assert.Contains("tail -f log: stopped by anna after 3s (", Piped().Output, StringComparison.Ordinal);
        Assert.Equal("a: stopped by anna after 3s (tail -f log)\n", Piped("-id=5-0000000000000006").Output);
    }

    [Fact]
    public void A_terminal_names_a_migration_by_its_deploy()
    {
        const string Text = "export SERF_DEPLOY_NAME=app SERF_DEPLOY_VERSION='v2;'; cd db; ./migrate";
        const string Shown = "migration for app 'v2;': cd db; ./migrate";
        HandlerResult run = new(Text, 1, "exit status 1", default, 1, [], IsOver: true);
        _server.Entries.Add(new(1, HistoryEntry.CommandEvent, "run", new(5, 6), ByteText.ToBytes(Text)) { IsCommand = true });
        _server.Entries.Add(HistoryEntry.Of(new EventId(5, 6), run));
        _server.Entries.Add(new(1, HistoryEntry.RolloutEnd, "app", new(9, 1))
        {
            Rollout = new(7, 8),
            Version = "v2;",
            Verdict = new(RolloutVerdict.Failed, 0, 0, 2, [], []),
        });
        _server.Reports.Add(("a", new EventReport(RunState.Ended, [run])));

        Assert.Matches($"command +{Shown},.*\n.*run +{Shown}: failed.*\n.*before any node began", InTerminal().Output);
        Assert.Contains(Shown, InTerminal("-id=5-0000000000000006").Output, StringComparison.Ordinal);
        Assert.All([Piped(), InTerminal("-format=json")], one => Assert.Contains(Text, one.Output, StringComparison.Ordinal));
    }

    private CliRun Piped(params string[] flags) => CliRun.Of(_server, ["history", .. flags]);

    private CliRun InTerminal(params string[] flags) => CliRun.Of(_server, [], "", isTerminal: true, ["history", .. flags]);
}
