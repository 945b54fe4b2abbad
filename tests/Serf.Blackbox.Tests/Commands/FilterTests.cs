using System;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>Which nodes the filters of commands and events select, and which of them count.</summary>
public sealed class FilterTests : CommandCluster
{
    private const int SignatureSize = 76;

    [Fact]
    public void A_filter_matches_the_whole_value_except_in_a_query()
    {
        Agent live = Pair("env=prod", "env=preprod");
        using HttpPort port = new(live.Address);

        AssertEnds(0, "1 of 1", RunAsAnna(live, "-tag=env=prod", "--", Mark));
        AssertEnds(0, "1 of 1", live.Cli("event", "-wait", "-tag=env=prod|test", "mark"));
        Assert.Contains("\"counted\":1,", port.Post("/v1/event/mark?tag=env=prod&wait=30s&counts=true", "").Body, StringComparison.Ordinal);
        Assert.Equal(["one", "one", "one"], Recorded("runs"));

        AssertEnds(0, "Total Acks: 2", live.Cli("query", "-tag=env=prod", "load"));
    }

    [Theory]
    [InlineData("role=web", "role=web,db", "(.*,)?web(,.*)?", 2)]
    [InlineData("role=db", "role=webmail", ".*web.*", 1)]
    public void A_word_that_seems_to_mean_a_part_is_refused_and_the_advice_works(
        string first, string second, string advice, int count)
    {
        Agent agent = Pair(first, second);
        using HttpPort port = new(agent.Address);
        CliResult[] results =
        [
            RunAsAnna(agent, "-tag=role=web", "--", Mark),
            agent.Cli("event", "-tag=role=web", "mark"),
            agent.Cli("event", "-tag=role=web", "-batch=1", "mark"),
            agent.Cli("event", "-tag=role=web", "-keep", "mark"),
        ];
        (int status, string body) = port.Post("/v1/event/mark?tag=role=web", "");

        Assert.All(results, result => AssertEnds(1, "leaves out two", result));
        Assert.All(results, result => Assert.Contains($"-tag='role={advice}'", result.Output + result.Error, StringComparison.Ordinal));
        Assert.Equal(400, status);
        Assert.Contains($"tag=role={advice}", body, StringComparison.Ordinal);

        AssertEnds(0, $"{count} of {count}", agent.Cli("event", "-wait", $"-tag=role={advice}", "mark"));
        Assert.Equal(count, Recorded("runs").Length);
    }

    [Fact]
    public void Http_adds_no_anchors_to_what_a_signature_covers_and_refuses_an_empty_expression()
    {
        using HttpPort port = new(Node("one", null, "-tag=role=web").Address);
        string signature = new('0', 2 * SignatureSize);

        (int status, string body) = port.Post($"/v1/event/mark?tag=role=web&signature={signature}", "");

        Assert.Equal(400, status);
        Assert.Contains("tag=role=^web$", body, StringComparison.Ordinal);
        Assert.Equal(400, port.Post("/v1/event/mark?tag=zone=", "").Status);
        Assert.NotEqual(400, port.Post($"/v1/event/mark?tag=zone=%5E$&signature={signature}", "").Status);
    }

    [Fact]
    public void A_named_node_counts_although_it_has_no_handler()
    {
        Agent one = Node("one", null, $"-event-handler=user:mark={Mark}", "-event-handler=one:job=true");
        Node("two", one);
        using HttpPort port = new(one.Address);

        AssertEnds(1, "no handler for 'mark' on two", one.Cli("event", "-batch=1", "-node=one,two", "mark"));
        AssertEnds(0, "would fail", one.Cli("event", "-dry-run", "-wait", "-node=one,two", "mark"));
        Assert.Empty(Recorded("runs"));
        AssertEnds(1, "(?s)two: no handler.*1 of 2", one.Cli("event", "-wait", "-node=one,two", "mark"));
        Assert.Contains(
            "\"counted\":2,\"succeeded\":1,",
            port.Post("/v1/event/mark?node=one&node=two&wait=30s&counts=true", "").Body,
            StringComparison.Ordinal);

        AssertEnds(0, "1 of 2", one.Cli("event", "-wait", "-expect=1", "-node=one,two", "mark"));
        AssertEnds(0, "1 of 1", one.Cli("event", "-wait", "mark"));
        AssertEnds(0, "1 of 1", one.Cli("event", "-wait", "-node=one,two", "job"));
    }

    [Fact]
    public void A_named_node_without_a_handler_also_counts_for_whoever_asks_later()
    {
        Agent one = Node("one", null, $"-event-handler=user:mark={Mark}");
        Agent two = Node("two", one);
        string id = one.Run("event", "-print-id", "-node=one,two", "mark").Trim();
        using HttpPort port = new(one.Address);

        AssertEnds(1, "(?s)two: no handler.*1 of 2", one.Cli("history", $"-id={id}", "-follow"));
        AssertEnds(1, "(?s)two: no handler.*1 of 2", two.Cli("event", $"-retry={id}"));
        Assert.Equal(424, port.Get($"/v1/events/{id}?wait=30s").Status);

        // A batch names its nodes too, but the user has not.
        AssertEnds(0, "1 of 1", one.Cli("event", "-batch=1", "mark"));
    }

    [Fact]
    public void A_named_node_that_a_filter_leaves_out_is_an_error()
    {
        Agent one = Pair("env=prod", "env=preprod");
        using HttpPort port = new(one.Address);
        string[] flags = ["-node=one,two", "-tag=env=prod"];
        CliResult[] results =
        [
            RunAsAnna(one, [.. flags, "--", Mark]),
            one.Cli(["event", .. flags, "mark"]),
            one.Cli(["deploy", $"-sign={PathOf("anna")}", .. flags, "app", "v1", "--", Mark]),
        ];

        Assert.All(results, result => AssertEnds(1, @"named, but do not match env=\^prod\$: two", result));
        Assert.Equal(400, port.Post("/v1/event/mark?node=one&node=two&tag=env=prod", "").Status);
        Assert.Empty(Recorded("runs"));
    }

    private Agent Pair(string firstTag, string secondTag)
    {
        string[] flags = [AllowsAnna, $"-event-handler=user:mark={Mark}"];
        Agent first = Node("one", null, [$"-tag={firstTag}", .. flags]);
        Node("two", first, [$"-tag={secondTag}", .. flags]);
        return first;
    }
}
