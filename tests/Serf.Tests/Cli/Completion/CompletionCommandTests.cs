using System;
using System.Linq;
using Serf.Cli;
using Serf.Cli.Completion;
using Serf.Cli.Parsing;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Xunit;

namespace Serf.Tests.Cli.Completion;

public sealed class CompletionCommandTests
{
    private const string Usage =
        "Usage: serf completion bash|zsh|fish\nFor options and examples, run \"serf help completion\".";

    [Theory]
    [InlineData("", "One shell must be specified: bash, zsh or fish.")]
    [InlineData("bash|zsh", "One shell must be specified: bash, zsh or fish.")]
    public void One_shell_must_be_named(string arguments, string line)
    {
        string[] words = arguments.Split('|', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(
            new CliRun(1, "", $"{Usage}\n\n{line}\n"),
            CliRun.Of(null, ["completion", .. words]));
    }

    [Fact]
    public void An_unknown_shell_or_flag_is_refused()
    {
        Assert.Equal(
            new CliRun(1, "Unknown shell: \"tc\\nsh\". It must be bash, zsh or fish.\n", ""),
            CliRun.Of(null, "completion", "tc\nsh"));
        CliRun run = CliRun.Of(null, "completion", "-x", "bash");
        Assert.Equal((1, $"{Usage}\n\nflag provided but not defined: -x\n"), (run.Status, run.Error));
    }

    [Theory]
    [InlineData("bash")]
    [InlineData("zsh")]
    [InlineData("fish")]
    public void A_script_has_every_command_and_every_flag(string shell)
    {
        CliRun run = CliRun.Of(null, "completion", shell);

        Assert.Equal((0, ""), (run.Status, run.Error));
        Assert.EndsWith("\n", run.Output, StringComparison.Ordinal);
        Assert.StartsWith(shell == "zsh" ? "#compdef serf\n" : "# Completion of serf", run.Output, StringComparison.Ordinal);
        foreach (CommandEntry entry in Program.Commands)
        {
            Assert.Contains(entry.Name, run.Output, StringComparison.Ordinal);
            Assert.All(HelpOption.Read(entry.Create(new FlagSet()).Help), flag => Assert.Contains(
                (shell == "fish" ? "-o " : "-") + flag.Name, run.Output, StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData("bash", "'members -format') kind=words words='text json' ;;")]
    [InlineData("bash", "'event -coalesce') kind=words words='true false' ;;")]
    [InlineData("bash", "'agent -config-file') kind=files ;;")]
    [InlineData("bash", "'force-leave ') kind=list list=nodes ;;")]
    [InlineData("bash", "'completion ') kind=words words='bash zsh fish' ;;")]
    [InlineData("zsh", "'members:List the members of the cluster'")]
    [InlineData("zsh", "'monitor:Stream the agent'\\''s log and cluster events'")]
    [InlineData("zsh", "'-format=[Output format]:value:(text json)'")]
    [InlineData("zsh", "'-coalesce=-[Let nodes skip all but the last of several events with this name]:value:(true false)'")]
    [InlineData("zsh", "'*-node=[Query only this node]:node: _serf_list nodes'")]
    [InlineData("zsh", "'*:node: _serf_list nodes'")]
    [InlineData("zsh", "'-node=[Unique name of this node]:name:'")]
    [InlineData("fish", "complete -c serf -n '__fish_seen_subcommand_from members' -o format -l format -x -a 'text json' -d 'Output format'")]
    [InlineData("fish", "-l config-file -r -F -d 'JSON configuration file'")]
    [InlineData("fish", "complete -c serf -n '__fish_seen_subcommand_from rtt' -a '(__serf_list nodes)'")]
    [InlineData("fish", "-d 'Stream the agent\\'s log and cluster events'")]
    public void Values_are_offered_in_the_words_of_the_shell(string shell, string line) =>
        Assert.Contains(line, CliRun.Of(null, "completion", shell).Output, StringComparison.Ordinal);

    [Theory]
    [InlineData("nodes", "a  b\nc\n")]
    [InlineData("tags", "role=web\nv=1.2\\+3\n")]
    [InlineData("tag-keys", "role\nv\nx\n")]
    [InlineData("events", "2-0000000000000006\tnew\\n v1\n1-0000000000000006\told\n")]
    public void An_agent_gives_the_values_that_can_be_typed(string list, string expected)
    {
        using CliServer server = new();
        server.AddMember("c", 1, MemberStatus.Alive, ("role", "web"), ("v", "1.2+3"));
        server.AddMember("a  b", 2, MemberStatus.Failed, ("role", "web"));
        server.AddMember("d\ne", 3, MemberStatus.Alive, ("x", "\e[5m"));
        server.Entries.Add(new HistoryEntry(1, HistoryEntry.Event, "old", new EventId(1, 6)));
        server.Entries.Add(new HistoryEntry(2, "member-join", "c"));
        server.Entries.Add(new HistoryEntry(3, HistoryEntry.Event, "new\n", new EventId(2, 6), "v1"u8.ToArray()));

        Assert.Equal(new CliRun(0, expected, ""), CliRun.Of(server, "completion", list));
    }

    [Fact]
    public void A_flag_takes_the_next_word_unless_it_is_Boolean()
    {
        CommandOptions query = CommandOptions.Of(Program.Commands.Single(entry => entry.Name == "query"));

        Assert.All(query.Options, option => Assert.Equal(option.Option.Name != "no-ack", option.TakesNext));
        Assert.Equal("PAYLOAD", query.Positional);
    }
}
