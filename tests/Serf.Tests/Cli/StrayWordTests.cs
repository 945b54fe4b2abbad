using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Commands;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Cli;

/// <summary>No command ignores a word, or takes one of its flags for an argument.</summary>
public sealed class StrayWordTests : IDisposable
{
    // Whole command lines, to which no argument can be added. Every other command needs none.
    private static readonly Dictionary<string, string> _arguments = new()
    {
        ["completion"] = "bash",
        ["deploy"] = "app v1",
        ["dial-stdio"] = "/run/serf.sock",
        ["event"] = "purge all",
        ["force-leave"] = "web2",
        ["join"] = "-",
        ["kept"] = "app",
        ["keys"] = "-list",
        ["once"] = "-forget backup",
        ["query"] = "load now",
        ["queue"] = "mail",
        ["rollback"] = "app v1",
        ["rtt"] = "web1 web2",
        ["run"] = "-stop=1-0000000000000001",
        ["settings"] = "bind",
        ["tags"] = "-set role=db",
        ["watch"] = "-changes",
    };

    private readonly CliServer _server = new();

    public StrayWordTests()
    {
        _server.AddMember("web1", 1, MemberStatus.Alive);
        _server.AddMember("web2", 2, MemberStatus.Alive);
        _server.Sections.Add(new("agent", Tags.From([new(ByteString.FromText("name"), ByteString.FromText("web1"))])));
    }

    // The agent writes to the process's own stdout, so ConfigurationParityTests runs it.
    public static TheoryData<string> Names => [.. Program.Commands.Select(entry => entry.Name).Except(["agent"])];

    public void Dispose() => _server.Dispose();

    [Theory]
    [MemberData(nameof(Names))]
    public void Each_command_refuses_a_stray_word(string name)
    {
        string[] arguments = _arguments.GetValueOrDefault(name, "").Split(' ', StringSplitOptions.RemoveEmptyEntries);

        CliRun run = CliRun.Of(_server, [name, .. arguments, "stray"]);

        Assert.Equal(1, run.Status);
        Assert.Matches(@"not a flag|takes no name|(?m)^Usage: serf ", run.Output + run.Error);
        Assert.DoesNotContain("not defined", run.Error, StringComparison.Ordinal);
        Assert.Empty(_server.Calls.Except(["stats"]));
    }

    [Fact]
    public void Tags_deletes_a_key_with_an_equals_sign_only_if_there_is_such_a_tag()
    {
        _server.Sections.Add(new("tags", Tags.From([new(ByteString.FromText("a=b"), ByteString.FromText("c"))])));

        CliRun run = CliRun.Of(_server, ["tags", "-set", "x=y", "-delete", "role=web"]);

        Assert.Equal(1, run.Status);
        Assert.Contains("Write -delete=role\n", run.Output + run.Error, StringComparison.Ordinal);
        Assert.Empty(_server.Calls.Except(["stats"]));
        Assert.Equal(0, CliRun.Of(_server, ["tags", "-delete", "a=b"]).Status);
    }

    [Fact]
    public void A_flag_that_has_taken_the_next_flag_as_its_value_is_named()
    {
        CliRun run = CliRun.Of(_server, ["members", "-name", "-status", "alive"]);

        Assert.Equal(1, run.Status);
        Assert.Contains("-name has taken -status as its value", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Keys_refuses_force_without_a_rotation()
    {
        CliRun run = CliRun.Of(_server, ["keys", "-list", "-force"]);

        Assert.Equal(1, run.Status);
        Assert.Contains("-force needs -rotate", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("event|mail|-delay=2h", "Put it first: serf event -delay=2h mail\nTo send it as the payload, put --")]
    [InlineData("event|-wait|mail|a b|-node|web2", "serf event -wait -node web2 mail 'a b'\n")]
    [InlineData("event|-coalesce|false|mail", "Write: serf event -coalesce=false mail\n")]
    [InlineData("query|load|x|--rpc-auth=hunter2", "serf query --rpc-auth=")]
    [InlineData("query|-rpc-auth|hunter2|load|-no-ack", " -no-ack load\n")]
    [InlineData("event|mail|-sign|hunter2", "serf event -sign (not shown")]
    [InlineData("event|mail|-sign=/my.key", "serf event -sign=/my.key mail\n")]
    [InlineData("join|10.0.0.2|-replay", "serf join -replay 10.0.0.2\n")]
    [InlineData("force-leave|web2|-prune", "serf force-leave -prune web2\n")]
    [InlineData("once|backup|-every=1m|--|df|-h", "serf once -every=1m backup -- df -h\n")]
    [InlineData("wait|web5", "write -node=web5\n")]
    [InlineData("tags|-set|a=b|c=d", "repeat the flag: -set=c=d")]
    [InlineData("members|alive", "Write -status=alive\n")]
    [InlineData("members|-tag|env=prod|role=web", "repeat the flag: -tag=role=web")]
    [InlineData("members|-detailed|false", "Write -detailed=false\n")]
    [InlineData("members|-detailed|true|-status=failed", "Write -detailed=true\n")]
    [InlineData("members|\u2013rpc-auth=hunter2", "Write -rpc-auth=")]
    [InlineData("event|mail|\u2013delay=2h", "Write -delay=")]
    [InlineData("members|-rpc-auth=|hunter2", "is not a flag")]
    [InlineData("members||-status=failed", "Is a variable empty?")]
    [InlineData("members|--|-status=failed", "Remove the --")]
    [InlineData("tags|role=web", "Write -set=role=web")]
    [InlineData("keygen|hunter2", "takes no arguments")]
    public void The_error_is_short_and_has_the_correction_but_no_secret(string line, string correction)
    {
        CliRun run = CliRun.Of(_server, line.Split('|'));

        Assert.Equal((1, ""), run.Result);
        Assert.Contains(correction, run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", run.Error, StringComparison.Ordinal);
        Assert.InRange(run.Error.Count(letter => letter == '\n'), 1, 2);
        Assert.Empty(_server.Calls);
    }

    [Theory]
    [InlineData("leave|web1")]
    [InlineData("leave|")]
    [InlineData("tags|-set|role=db|web1")]
    [InlineData("members|-detailed|true")]
    [InlineData("members||\r")]
    [InlineData("event|mail|-5")]
    [InlineData("event|mail|--|-wait")]
    [InlineData("event|--|mail|-delay=2h")]
    [InlineData("event|-coalesce|--|false|mail")]
    public void A_line_that_does_what_its_author_meant_still_works(string line)
    {
        CliRun run = CliRun.Of(_server, line.Split('|'));

        Assert.Equal((0, ""), (run.Status, run.Error));
    }

    [Fact]
    public void A_version_flag_in_the_place_of_the_payload_is_sent() => Assert.Equal(
        new CliRun(0, "Event 'compress' dispatched! Coalescing enabled: true\n", ""),
        CliRun.Of(_server, "event", "compress", "-v"));

    [Fact]
    public void A_second_key_to_delete_gets_its_own_advice() => Assert.Contains(
        "repeat -delete", CliRun.Of(_server, "tags", "-delete", "x", "y").Output, StringComparison.Ordinal);

    [Theory]
    [InlineData("web2")]
    [InlineData("10.0.0.2")]
    [InlineData("WEB1")]
    [InlineData("web1|web2")]
    public void Leave_takes_no_word_but_the_own_name(string words)
    {
        Assert.Equal(1, CliRun.Of(_server, ["leave", .. words.Split('|')]).Status);

        Assert.DoesNotContain("leave", _server.Calls);
    }

    [Theory]
    [InlineData("-retry-join|a|b|-encrypt=key", "repeat the flag: -retry-join=b")]
    [InlineData("-rejoin|true|-encrypt=key", "Write -rejoin=true")]
    [InlineData("-event-handler|user:x=echo|hi", "Quote a command that has spaces")]
    [InlineData("-rejoin|true", null)]
    [InlineData("-node=a|", null)]
    public void The_agent_has_the_same_rules(string line, string? correction)
    {
        FlagSet flags = new AgentFlags().Set;
        string[] words = line.Split('|');
        Assert.Null(flags.Parse(words));

        string? error = new StrayWords(flags, words).OfArguments();

        Assert.Equal(correction is null, error is null);
        Assert.Contains(correction ?? "", error ?? "", StringComparison.Ordinal);
    }
}
