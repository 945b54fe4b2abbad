using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>What <c>serf run</c> and <c>serf deploy</c> do with their stdin.</summary>
[Trait("Client", "Native")]
public sealed class InputTests : CommandCluster
{
    private const string Keep = "'cat >$D/$SERF_SELF_NAME.in; ls'";

    [Theory]
    [InlineData("run -stdin -- KEEP <app.tar")]
    [InlineData("{ sleep 1.5; cat app.tar; } | run -stdin -batch=1 -- KEEP")]
    public void All_bytes_arrive_on_each_node_and_leave_no_file_in_the_directory(string script)
    {
        Agent[] webs = Webs(2);
        Archive();

        CliResult result = Shell(webs[0], script.Replace("KEEP", Keep, StringComparison.Ordinal));

        AssertEnds(0, "2 of 2", result);
        Assert.Equal("", result.Output);
        Assert.All(webs, web => Assert.Equal(File.ReadAllBytes(PathOf("app.tar")), File.ReadAllBytes(PathOf($"{web.Name}.in"))));
    }

    [Theory]
    [InlineData("run", "--", "Add -stdin.* -n ")]
    [InlineData("deploy", "app v1 --", "serf deploy -n -rpc-addr=.* app v1 -- ")]
    public void Input_without_a_flag_is_refused_whoever_the_caller_is(string command, string words, string advice)
    {
        Agent web = Webs(1)[0];
        Write("text", "one\ntwo\n");
        Write("put.sh", $"{Program(web, command)} {words} '{Mark}'\n");
        string[] scripts =
        [
            "sh put.sh <text",
            "cat text | sh put.sh",
            "{ sleep 1; cat text; } | sh put.sh",
            "sh put.sh <<END\ntext\nEND",
            "while read -r line; do sh put.sh || exit; done <text",
            "cat put.sh text | bash -e",
        ];

        Assert.All(scripts, script => AssertEnds(1, "nothing was sent.*" + advice, Shell(web, script)));

        using Process open = StartWithOpenInput("put.sh");
        Assert.True(open.WaitForExit(Patience));
        AssertEnds(1, advice, new CliResult("", open.StandardError.ReadToEnd(), open.ExitCode));
        Assert.Empty(Recorded("runs"));
    }

    [Theory]
    [InlineData("run -n", "--")]
    [InlineData("deploy -n -force", "app v1 --")]
    public void With_n_a_loop_keeps_its_list_and_sends_none_of_it(string command, string words)
    {
        Agent web = Webs(1)[0];
        string line = $"{Program(web, command)} {words} '{{ echo ran; cat; }} >>$D/runs'";

        AssertEnds(0, "", Shell(web, $"seq 2 | while read -r number; do {line} || exit; done"));

        Assert.Equal(["ran", "ran"], Recorded("runs"));
    }

    [Fact]
    public void A_handler_runs_a_command_with_n_and_keeps_its_payload()
    {
        string run = $"{Binaries.Ours} run -n -sign={PathOf("anna")} -- '{Mark}'";
        Agent web = Webs(1, $"-event-handler=user:release={run} && grep v2")[0];

        AssertEnds(0, "1 of 1", web.Cli("event", "-wait", "release", "v2"));

        Assert.Equal(["web1"], Recorded("runs"));
    }

    [Fact]
    public void An_empty_pipe_is_not_sent_as_input()
    {
        Agent web = Webs(1)[0];

        AssertEnds(1, "stdin is empty", Shell(web, $"run -stdin -- {Keep} </dev/null"));
        AssertEnds(1, "stdin is empty", Shell(web, $"false | run -stdin -- {Keep}"));
        Assert.False(File.Exists(PathOf("web1.in")));
    }

    [Fact]
    public void An_ended_or_closed_input_is_none_and_neither_a_key_nor_declined_input_is_sent()
    {
        Agent web = Webs(1)[0];
        Write("script", $"{Program(web)} -- cat\n");
        Write("empty", "");
        string[] scripts =
        [
            "true | sh script", "sleep 1 | sh script", "sh script <&-", "sh script </dev/null", "sh script <empty",
            "echo text | run -n -- cat", "run -sign=/dev/stdin -- cat <anna",
        ];

        Assert.All(
            scripts.Select(script => Shell(web, script)),
            result => Assert.Matches(@"^1 of 1 nodes succeeded \S+\n$", result.Output + result.Error));
    }

    [Fact]
    public void The_command_that_resumes_a_rollout_asks_for_the_input_again()
    {
        Agent[] webs = Webs(2);

        CliResult result = Shell(webs[0], "echo 'exit 3' | run -stdin -batch=1 -- sh");

        AssertEnds(1, "exit status 3", result);
        Assert.Matches("^  serf run .* -stdin ", result.Error.Split('\n').Last(line => line.Length > 0));
    }

    private static string Program(Agent agent, string command = "run") =>
        $"{Binaries.Ours} {command} -rpc-addr={agent.Rpc} -sign=anna";

    // As sshd or a CI runner does.
    private Process StartWithOpenInput(string script)
    {
        string[] words = [.. TestUser.Apply(["sh", script])];
        return Process.Start(new ProcessStartInfo(words[0], words[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Folder,
        })!;
    }

    private CliResult Shell(Agent agent, string script) => CliResult.Of(
        "sh",
        "-c",
        $"cd {Folder}; alias run='{Program(agent)}'\n"
            + script.Replace("$D", Folder, StringComparison.Ordinal));
}
