using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>The scripts of <c>serf completion</c>, run by their shells.</summary>
public sealed class CompletionTests : BlackboxTest
{
    // Sets the variables that readline sets: the words, which are also split at "=", the number of the current word,
    // and the line. The time limit of one second for the list of members is removed, because a busy machine needs
    // longer.
    private const string Ask = """
        set -u
        serf() { "$SERF" "$@"; }
        timeout() { shift; "$@"; }
        source <(serf completion bash)
        COMP_WORDS=(serf "$@") COMP_CWORD=$# COMP_LINE="serf $*"
        [[ $(complete -p serf) == 'complete -F _serf serf' ]] || echo 'not registered'
        _serf "$SERF" "${@: -1}" ''
        [[ ${#COMPREPLY[@]} -eq 0 ]] || printf '%s\n' "${COMPREPLY[@]}"
        """;

    [Theory]
    [InlineData("members", "mem")]
    [InlineData("kept keygen keys", "ke")]
    [InlineData("rollback", "ro")]
    [InlineData("-auto-rollback", "deploy", "-a")]
    [InlineData("-help", "-h")]
    [InlineData("-format=", "members", "-f")]
    [InlineData("--format=", "members", "--f")]
    [InlineData("--protocol= --profile=", "agent", "--pro")]
    [InlineData("--help --version", "--")]
    [InlineData("text json", "members", "-format", "")]
    [InlineData("text json", "members", "-format", "=")]
    [InlineData("json", "members", "-format", "=", "j")]
    [InlineData("json", "query", "--format", "j")]
    [InlineData("true false", "event", "-coalesce", "=")]
    [InlineData("", "event", "-coalesce", "")]
    [InlineData("", "event", "-coalesce", "=", "x")]
    [InlineData("debug", "agent", "-node", "me", "-log-level", "d")]
    [InlineData("lan local", "agent", "-profile", "=", "l")]
    [InlineData("-rpc-addr= -rpc-auth= -rpc-auth-file=", "leave", "-r")]
    [InlineData("-install=", "keys", "-rpc-addr", "=", "127.0.0.1", ":", "1", "-i")]
    [InlineData("bash zsh fish", "completion", "")]
    [InlineData("/dev/null", "agent", "-config-file", "/dev/nul")]
    [InlineData("/dev/null", "info", "-rpc-auth-file", "=", "/dev/nul")]
    [InlineData("/dev/null", "keygen", "-public", "/dev/nul")]
    [InlineData("", "bogus", "")]
    [InlineData("", "rtt", "")]
    public void Bash_completes_commands_flags_values_and_files(string expected, params string[] words) =>
        Assert.Equal(expected, InBash($"{NextAddress()}:1", words));

    [Fact]
    public void Bash_completes_a_line_as_it_is_typed()
    {
        Directory.CreateDirectory(PathOf("a folder"));
        Write("a folder/my file", "");

        // With -i bash uses the key bindings of readline, also for input from a file.
        string typed = Write("typed", $$"""
            source <('{{Binaries.Ours}}' completion bash)
            serf() { printf '%s|' "$@"; }
            cd '{{Folder}}'
            serf members -f\tj\t
            serf agent -prof\tw\t-config-file=a\tm\t-tags-file a\tm\tx
            """.Replace("\\t", "\t") + "\n");
        CliResult result = CliResult.Of(
            "/bin/bash", "-c", $"unset HISTFILE; TERM=dumb exec bash --norc -i < '{typed}' 2> /dev/null");

        Assert.Equal(
            "members|-format=json|agent|-profile=wan|-config-file=a folder/my file|-tags-file|a folder/my file|x|",
            result.Output);
    }

    [Fact]
    public void Zsh_completes_commands_flags_values_and_files()
    {
        Require.Tool("zsh");
        string script = Write("script", $$"""
            zmodload zsh/zpty
            zpty shell TERM=dumb zsh -f -i
            zpty -w shell "autoload -U compinit; compinit -u -D; source <('{{Binaries.Ours}}' completion zsh)"
            zpty -w shell "serf() { printf '%s|' \"\$@\"; } >> '{{PathOf("given")}}'"
            zpty -w shell $'serf members -f\tj\t'
            zpty -w shell $'serf members --f\tj\t; exit'
            while zpty -r shell; do; done
            """);

        CliResult.Of("zsh", "-f", script);

        Assert.Equal("members|-format=json|members|--format=json|", File.ReadAllText(PathOf("given")));
    }

    [Fact]
    public void Fish_completes_commands_flags_values_and_files()
    {
        Require.Tool("fish");
        CliResult result = CliResult.Of(
            "fish", "--no-config", "-c",
            $"'{Binaries.Ours}' completion fish | source; complete -C 'serf members -f'; complete -C 'serf members --f'; "
            + "complete -C 'serf event -coalesce=f'");

        Assert.Equal(
            ["-format", "--format", "-coalesce=false"],
            result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('\t')[0]));
    }

    [Fact]
    public void Bash_completes_names_of_members_where_an_agent_answers()
    {
        Agent agent = Start("alpha");

        Assert.Equal("alpha", InBash(agent.Rpc, "force-leave", "al"));
        Assert.Equal("alpha", InBash(agent.Rpc, "rtt", "alpha", ""));
        Assert.Equal("alpha", InBash(agent.Rpc, "query", "-node", "=", "a"));
        Assert.Equal("", InBash(agent.Rpc, "query", "-node", "=", "b"));
        string[] address = agent.Rpc.Split(':');
        CliResult other = Bash(
            $"{NextAddress()}:1",
            Ask.Replace("COMP_LINE=\"serf $*\"", $"COMP_LINE='serf rtt -rpc-addr={agent.Rpc} '"),
            "rtt", "-rpc-addr", "=", address[0], ":", address[1], "");
        Assert.Equal(("alpha\n", ""), (other.Output, other.Error));
    }

    [Fact]
    public void Bash_completes_tags_and_events()
    {
        Agent agent = Start("alpha", "-tag=role=web", "-tag=dc=eu", "-event-handler=user=true");
        string id = agent.Run("event", "-wait", "-coalesce=false", "deploy").Split('\n')[0]["Event ".Length..];

        Assert.Equal("dc=eu role=web", InBash(agent.Rpc, "members", "-tag", "="));
        Assert.Equal("web", InBash(agent.Rpc, "members", "-tag", "=", "role", "="));
        Assert.Equal("eu", InBash(agent.Rpc, "query", "--tag", "dc", "=", "e"));
        Assert.Equal("role", InBash(agent.Rpc, "tags", "-delete", "r"));
        Assert.Equal(id, InBash(agent.Rpc, "event", "-retry", "="));
    }

    [Fact]
    public void Bash_runs_nothing_that_stands_in_the_name_of_a_member()
    {
        Agent agent = Start($"a$(touch${{IFS}}{PathOf("ran")})`touch${{IFS}}{PathOf("ran")}` b;*");

        string quoted = InBash(agent.Rpc, "force-leave", "a");

        Assert.Equal(InBash(agent.Rpc, "query", "-node", "=", "a\\$"), quoted);
        Assert.Equal(agent.Name + "\n", CliResult.Of("/bin/bash", "-c", $"printf '%s\\n' {quoted}").Output);
        Assert.False(File.Exists(PathOf("ran")));
    }

    [Theory]
    [InlineData("/bin/bash", "bash")]
    [InlineData("/usr/bin/zsh", "zsh")]
    [InlineData("/usr/bin/fish", "fish")]
    public void A_shell_that_is_there_finds_no_fault_in_its_script(string shell, string name)
    {
        string script = Write("script", CliResult.Of(Binaries.Ours, "completion", name).Output);
        if (File.Exists(shell))
        {
            Assert.Equal(new CliResult("", "", 0), CliResult.Of(shell, "-n", script));
        }
    }

    private static string InBash(string address, params string[] words)
    {
        CliResult result = Bash(address, Ask, words);
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        return result.Output.TrimEnd('\n').Replace('\n', ' ');
    }

    private static CliResult Bash(string address, string script, params string[] words) => CliResult.Of(
        "/bin/bash",
        new Dictionary<string, string>
        {
            ["SERF"] = Binaries.Ours,
            ["SERF_RPC_ADDR"] = address,
        },
        ["--norc", "-c", script, "bash", .. words]);
}
