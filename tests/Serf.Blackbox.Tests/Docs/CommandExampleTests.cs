using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>
/// The examples of docs/commands.md and of the pages that assume the same cluster. Blocks marked "sh" are run. Blocks
/// marked "bash" set a node up, end it or run for ever, so only their commands and flags are checked.
/// </summary>
public sealed partial class CommandExampleTests : BlackboxTest
{
    // The servers, handlers and files that the examples assume. web3 has left.
    private const string Cluster = """
        mkdir photos
        touch prices.csv photos/1.jpg photos/2.jpg
        for name in deploy check purge backup; do
            printf '#!/bin/sh\n' > $name.sh
            chmod +x $name.sh
        done
        export SERF_SIGN="$PWD/signing.key"
        echo "{\"run_signers\": [\"anna:$(serf keygen -sign="$SERF_SIGN")\"]}" > signers.json
        key=$(serf keygen)
        start() {
            echo "[\"$key\"]" > $1.keyring
            serf agent -node=$1 -tag=role=$2 -bind=$3 -rpc-addr=$3:7373 -http-addr=$3:7374 -retry-join=127.0.0.1 \
                -config-file=signers.json -keyring-file=$1.keyring -event-store=$1.store \
                -event-handler=user:purge=./purge.sh -event-handler=user:import,user:reindex,user:log-level=cat \
                -event-handler=one:resize,one:remind=cat -event-handler='query:load=echo 0.25' > $1.log 2>&1 &
            serf wait -rpc-addr=$3:7373 -alive=$4 > /dev/null
        }
        start web1 web 127.0.0.1 1
        start web2 web 127.0.0.2 2
        start db1 db 127.0.0.3 3
        start web3 web 127.0.0.4 4
        serf wait -alive=4 > /dev/null
        serf leave -rpc-addr=127.0.0.4:7373 > /dev/null
        until serf members -status=left | grep -q web3; do sleep 0.1; done
        until serf rtt web2 db1 > /dev/null 2>&1; do sleep 0.1; done
        """;

    [Fact]
    public void Every_command_has_an_example()
    {
        string[] commands = Commands();
        string page = Page("commands.md");

        Assert.Contains("members", commands);
        Assert.DoesNotContain(commands, command => !HasExample(page, command));
    }

    [Theory]
    [InlineData("## tags\n\n```sh\nserf tags -set=a=b\n```\n", true)]
    [InlineData("## tags\n\n`serf tags` changes tags.\n", false)]
    [InlineData("## tags\n\n```sh\nserf members\n```\n", false)]
    [InlineData("## tags\n\n## keys\n\n```sh\nserf tags -set=a=b\n```\n", false)]
    public void An_example_must_call_the_command_in_its_own_section(string page, bool expected) =>
        Assert.Equal(expected, HasExample(page, "tags"));

    [Fact]
    public void The_examples_name_only_commands_and_flags_that_exist() =>
        Assert.Empty(Unknown(Page("commands.md")));

    [Theory]
    [InlineData("sudo ./serf member", "member")]
    [InlineData("id=$(serf event -wait -bogus=1 purge)", "event -bogus")]
    [InlineData("serf members -status='failed|left' -bogus", "members -bogus")]
    [InlineData("serf members | serf event -detailed", "event -detailed")]
    [InlineData("serf run -group -- uname -r", null)]
    [InlineData("serf members | sort -r    # or -u", null)]
    public void An_unknown_command_or_flag_is_found(string example, string? expected) =>
        Assert.Equal(expected, Unknown($"```bash\n{example}\n```\n").SingleOrDefault());

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("commands.md")]
    [InlineData("run.md")]
    [InlineData("cron.md")]
    public void The_examples_succeed_on_a_cluster(string page)
    {
        Require.Isolation();
        string[] examples =
        [
            .. Block().Matches(Page(page))
                .Where(block => block.Groups["kind"].Value == "sh")
                .Select(block => block.Groups["text"].Value),
        ];
        using PageShell shell = new(Folder);

        Assert.NotEmpty(examples);
        Assert.Equal(string.Empty, shell.Run(Cluster));
        foreach (string example in examples)
        {
            string output = shell.Run($"(\nset -e\n{example}echo END\n)");
            Assert.True(output.EndsWith("END\n", StringComparison.Ordinal), $"{example}prints\n{output}");
        }
    }

    private static string Page(string name) => File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "docs", name));

    private static string[] Commands() => Names(ListedCommand(), CliResult.Of(Binaries.Ours, "-h").Output);

    private static bool HasExample(string page, string command)
    {
        string section = Regex.Match(page, $@"(?ms)^## {command}\n.*?(?=^## |\z)").Value;
        return Calls(section).Any(call => call.Groups["name"].Value == command);
    }

    private static IEnumerable<string> Unknown(string page)
    {
        string[] commands = Commands();
        foreach (IGrouping<string, Match> calls in Calls(page).GroupBy(call => call.Groups["name"].Value))
        {
            if (!commands.Contains(calls.Key))
            {
                yield return calls.Key;
                continue;
            }

            // Every command takes -v, so no help lists it.
            string[] known = ["v", .. Names(ListedFlag(), CliResult.Of(Binaries.Ours, calls.Key, "-h").Output)];
            IEnumerable<string> used = calls.SelectMany(call => Names(UsedFlag(), call.Groups["words"].Value));
            foreach (string flag in used.Except(known))
            {
                yield return $"{calls.Key} -{flag}";
            }
        }
    }

    private static IEnumerable<Match> Calls(string page) => Block().Matches(page)
        .SelectMany(block => Call().Matches(Quoted().Replace(block.Groups["text"].Value, "TEXT")));

    private static string[] Names(Regex pattern, string text) =>
        [.. pattern.Matches(text).Select(match => match.Groups["name"].Value)];

    [GeneratedRegex(@"^```(?<kind>sh|bash)\n(?<text>.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex(@"'[^'\n]*'|""[^""\n]*""|#.*")]
    private static partial Regex Quoted();

    // The words of a call end where another program begins.
    [GeneratedRegex(@"\bserf (?<name>[\w-]+)(?<words>((?! -- )[^|&;)\n])*)")]
    private static partial Regex Call();

    [GeneratedRegex(@" --?(?<name>[\w-]+)")]
    private static partial Regex UsedFlag();

    [GeneratedRegex(@"^    (?<name>[a-z-]+) ", RegexOptions.Multiline)]
    private static partial Regex ListedCommand();

    [GeneratedRegex(@"^  -(?<name>[\w-]+)", RegexOptions.Multiline)]
    private static partial Regex ListedFlag();
}
