using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Cli;
using Serf.Cli.Completion;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Xunit;

namespace Serf.Tests.Cli;

/// <summary>What all commands do alike. The tests walk the table of commands, so they cover a new one too.</summary>
public sealed class SiblingTests : IDisposable
{
    // They answer a mistake with their whole help.
    private static readonly string[] _ofHashiCorp =
    [
        "agent", "event", "force-leave", "info", "join", "keygen", "keys", "leave", "members", "monitor", "query",
        "reachability", "rtt", "tags", "version",
    ];

    private readonly CliServer _server = new();

    public SiblingTests()
    {
        _server.AddMember("a", 1, MemberStatus.Alive, ("role", "web"));
        _server.AddMember("b", 2, MemberStatus.Alive);
        _server.AddMember("c", 3, MemberStatus.Alive);
        _server.AddMember("b,c", 4, MemberStatus.Alive);
    }

    public static TheoryData<string> Names => [.. Program.Commands.Select(entry => entry.Name)];

    public static TheoryData<string> OwnNames => [.. Program.Commands.Select(entry => entry.Name).Except(_ofHashiCorp)];

    public void Dispose() => _server.Dispose();

    [Theory]
    [MemberData(nameof(OwnNames))]
    public void A_wrong_flag_prints_its_reason_and_not_the_help(string name)
    {
        foreach (string[] words in (string[][])[[name, "-nope"], ["-nope", name]])
        {
            CliRun run = CliRun.Of(_server, words);

            Assert.Equal((1, ""), run.Result);
            Assert.InRange(run.Error.Count(letter => letter == '\n'), 4, 6);
            Assert.Contains($"\"serf help {name}\"", run.Error, StringComparison.Ordinal);
            Assert.Matches(@"(not defined: -nope.*|after the subcommand\.)\n\z", run.Error);
        }
    }

    [Theory]
    [InlineData("-tag follows the name", "deploy app v1 -tag=role=web -- true")]
    [InlineData("-dry-run follows the name", "rollback app -dry-run")]
    [InlineData("-delete follows the name", "kept app -delete")]
    [InlineData("-node follows the command", "run reboot -node=a")]
    [InlineData("-node follows the event's name", "event purge -node=a")]
    [InlineData("-expect follows the query's name", "query load now -expect=1")]
    public void A_misplaced_flag_prints_its_reason_and_not_the_help(string reason, string line)
    {
        CliRun run = CliRun.Of(_server, line.Split(' '));

        Assert.Equal((1, ""), run.Result);
        Assert.Contains(reason, run.Error, StringComparison.Ordinal);
        Assert.InRange(run.Error.Count(letter => letter == '\n'), 1, 6);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_time_may_be_in_days_and_no_help_counts_them_in_hours(string name)
    {
        foreach (HelpOption option in OptionsOf(name).Where(option => option.Operand is "TIME" or "DURATION"))
        {
            Assert.Null(Create(name).Flags.Parse([$"-{option.Name}=1d12h"]));
        }

        Assert.DoesNotMatch(@"\d{3}h\b", Create(name).Help);
    }

    [Fact]
    public void Days_reach_the_agent()
    {
        CliRun.Of(_server, "query", "-timeout=2d", "load");
        CliRun.Of(_server, "event", "-expires=1d", "purge");

        Assert.Equal(["query load nil [] [] True 0 2.00:00:00", "event purge nil True 86400s"], _server.Calls);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_command_that_selects_by_tags_also_selects_by_a_list_of_nodes(string name)
    {
        List<HelpOption> options = OptionsOf(name);
        HelpOption? nodes = options.Find(option => option is { Name: "node", Operand: not "NAME" });

        Assert.True(nodes is not null || !options.Exists(option => option.Operand == "KEY=EXPRESSION"));
        if (nodes is not null)
        {
            Assert.Matches(@",\.\.\.|list with commas", $"{nodes.Operand} {nodes.Text}");
            Assert.Equal("nodes", CommandOptions.Complete(nodes.Operand, "", list => list, words => words));
        }
    }

    [Theory]
    [InlineData("a c", "-node=a,c")]
    [InlineData("a c", "-node=a", "-node=c")]
    [InlineData("a b", "-node=a b")]
    [InlineData("b,c", "-node=b,c")]
    public void A_list_of_nodes_is_split_unless_it_is_a_name(string selected, params string[] flags)
    {
        foreach (string command in (string[])["members", "wait"])
        {
            CliRun run = CliRun.Of(_server, [command, .. flags]);
            Assert.Equal((0, selected + " ", ""), (run.Status, Regex.Replace(run.Output, " .*\n", " "), run.Error));
        }

        CliRun query = CliRun.Of(_server, ["query", .. flags, "load"]);
        Assert.DoesNotContain("no member", query.Error, StringComparison.Ordinal);
        Assert.StartsWith(
            $"query load nil [{selected.Replace(' ', ',')}]", Assert.Single(_server.Calls), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a ", "no member is named \"x\"", "-node=a,x")]
    [InlineData("\n", "no member is named \"\"", "-node=")]
    [InlineData("\n", "no member matches", "-node=b", "-tag=role=web")]
    public void Members_says_why_a_named_node_is_not_listed(string listed, string hint, params string[] flags)
    {
        CliRun run = CliRun.Of(_server, ["members", .. flags]);

        Assert.Equal((0, listed, $"Hint: {hint}\n"), (run.Status, Regex.Replace(run.Output, " .*\n", " "), run.Error));
    }

    [Fact]
    public void A_rotation_allows_a_list_of_nodes()
    {
        CliRun.Of(_server, "keys", "-rotate", "-allow=a b");

        Assert.Equal(["rotate-keys False a,b"], _server.Calls);
    }

    private static List<HelpOption> OptionsOf(string name) => HelpOption.Read(Create(name).Help);

    private static Command Create(string name) =>
        Program.Commands.Single(entry => entry.Name == name).Create(new FlagSet());
}
