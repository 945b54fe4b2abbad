using System;
using System.Text.Json.Nodes;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Tests.Cli.Formatting;

/// <summary>Hints on standard error beside an empty result. The result itself stays as in the original.</summary>
public sealed class HintTests : IDisposable
{
    private readonly CliServer _server = new();

    public HintTests()
    {
        _server.AddMember("m1", 1, MemberStatus.Alive, ("role", "web"));
        _server.AddMember("m2", 2, MemberStatus.Failed);
    }

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("-status=dead", "there is no status \"dead\": members are alive, leaving, left, failed or none")]
    [InlineData("-status=left", "no member matches")]
    [InlineData("-name=web-9", "no member is named \"web-9\"")]
    [InlineData("-name=m", "no member is named \"m\"; an expression must match the whole name")]
    [InlineData("-tag=rol=web", "no member has a tag \"rol\"; did you mean \"role\"?")]
    [InlineData("-tag=role=db", "no member has a tag \"role\" that matches \"db\"")]
    [InlineData("-name=m1 -status=failed", "no member matches")]
    public void An_empty_list_of_members_is_explained(string filters, string hint)
    {
        Assert.Equal(
            new CliRun(0, "\n", $"Hint: {hint}\n"), CliRun.Of(_server, ["members", .. filters.Split(' ')]));
        CliRun json = CliRun.Of(_server, ["members", "-format=json", .. filters.Split(' ')]);
        Assert.Equal((0, $"Hint: {hint}\n"), (json.Status, json.Error));
        Assert.Equal("{\"members\":null}", JsonNode.Parse(json.Output)!.ToJsonString());
    }

    [Fact]
    public void A_list_that_is_not_empty_needs_no_words() =>
        Assert.Equal("", CliRun.Of(_server, "members", "-name=m1", "-tag=none=").Error);

    [Theory]
    [InlineData("-node=m1", "")]
    [InlineData("-node=m3", "Hint: there is no member named \"m3\"\n")]
    [InlineData("-node=m2", "Hint: \"m2\" is failed, and may not answer\n")]
    [InlineData("-tag=rolle=web", "Hint: no member has a tag \"rolle\"; did you mean \"role\"?\n")]
    [InlineData("-tag=role=web", "")]
    public void A_query_that_concerns_nobody_says_it(string filter, string hint)
    {
        _server.Answers.Add(("m1", [1]));

        Assert.Equal((0, hint), (CliRun.Of(_server, "query", filter, "q").Status, CliRun.Of(_server, "query", filter, "q").Error));
    }

    [Theory]
    [InlineData("query -timeout=100ms -tag=role=web", "web", "web")]
    [InlineData("query -timeout=100ms -tag=role=db|web", "db|web", "(db|web)")]
    [InlineData("event -tag=role=web", null, null)]
    [InlineData("event -batch=1 -tag=role=web", null, null)]
    [InlineData("query -timeout=100ms -tag=role=^web", null, null)]
    [InlineData("query -timeout=100ms -tag=role=web.*", null, null)]
    [InlineData("query -timeout=100ms -tag=role=web -node=m1", null, null)]
    public void A_tag_filter_that_selects_a_longer_value_says_it(string command, string? pattern, string? exact)
    {
        _server.AddMember("m3", 3, MemberStatus.Alive, ("role", "webmail"));

        string[] lines = CliRun.Of(_server, [.. command.Split(' '), "x"]).Error.Split('\n');

        Assert.Equal(
            pattern is null ? null : $"Hint: -tag=role={pattern} also selects longer values such as 'webmail' (m3); "
                + $"to match whole values, use -tag='role=^{exact}$'",
            Array.Find(lines, static line => line.Contains("longer", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_reachability_test_without_another_live_member_says_that_it_proves_nothing()
    {
        Assert.Equal(
            "Hint: this node is the only live member, so the network was not tested\n",
            CliRun.Of(_server, [], "", isTerminal: true, ["reachability"]).Error);
        Assert.Equal("", CliRun.Of(_server, "reachability").Error);
        _server.AddMember("m3", 3, MemberStatus.Alive);
        Assert.Equal("", CliRun.Of(_server, [], "", isTerminal: true, ["reachability"]).Error);
    }

    [Theory]
    [InlineData(true, "}\n==> The configuration is valid.\n")]
    [InlineData(false, "}\n")]
    public void A_successful_check_says_so_only_in_a_terminal(bool isTerminal, string end) => Assert.EndsWith(
        end, CliRun.Of(null, [], "", isTerminal, ["agent", "-check", "-bind=127.0.0.1"]).Output, StringComparison.Ordinal);

    [Fact]
    public void A_query_without_an_answer_says_it()
    {
        Assert.Equal("Hint: no node answered\n", CliRun.Of(_server, "query", "q").Error);
        _server.Answers.Add(("m1", null));
        Assert.Equal(
            "Hint: no node answered: no handler for this query printed any output\n",
            CliRun.Of(_server, "query", "q").Error);
    }

    [Theory]
    [InlineData("v1", "[]byte{0x76, 0x31}")]
    [InlineData("\u00fc\n", "[]byte{0xc3, 0xbc, 0xa}")]
    [InlineData("\u0001\u0002", "[]byte{0x1, 0x2}")]
    [InlineData("", "[]byte(nil)")]
    public void The_monitor_prints_a_payload_as_the_original_does(string payload, string shown)
    {
        _server.History.Add("a line");
        _server.Events.Add(new UserEvent(1, ByteString.FromText("deploy"), ByteText.ToBytes(payload), false));

        Assert.Contains($"\tPayload: {shown}\n", CliRun.Of(_server, "monitor").Output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_monitor_shows_a_line_feed_inside_a_line_of_the_log()
    {
        _server.History.Add("[INFO] serf: EventMemberJoin: a\n2026/12/20 04:00:00 [ERR] forged\u009b2J");
        _server.Events.Add(new UserEvent(1, ByteString.FromText("deploy"), null, false));
        _server.History.Add("[WARN] agent: error joining: 1 error occurred:\n\t* no\n");

        Assert.StartsWith(
            "[INFO] serf: EventMemberJoin: a\\n2026/12/20 04:00:00 [ERR] forged\\x9b2J\n"
            + "[WARN] agent: error joining: 1 error occurred:\n\t* no\n",
            CliRun.Of(_server, "monitor").Output,
            StringComparison.Ordinal);
    }
}
