using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>What <c>serf run</c> does with its stdin.</summary>
[Trait("Client", "Native")]
public sealed class InputTests : CommandCluster
{
    private const string Keep = "'cat >$D/$SERF_SELF_NAME.in; ls'";

    // Under another name, a shell stands for any program that builds a pipeline.
    private const string Pipes = "ln -s /bin/sh program; ./program -c ";

    [Theory]
    [InlineData("run -stdin -- KEEP <app.tar")]
    [InlineData("{ sleep 1.5; cat app.tar; } | run -stdin -batch=1 -- KEEP")]
    [InlineData("run -- KEEP <app.tar")]
    [InlineData("{ sleep 1.5; cat app.tar; } | limited run -- KEEP")]
    [InlineData("deploy() { run -timeout=$(echo 1h) -- KEEP; exit; }; { sleep 1.5; cat app.tar; } | deploy")]
    [InlineData("deploy() { run -- KEEP; exit; }; deploy <app.tar")]
    [InlineData("sh put.sh <app.tar")]
    [InlineData(Pipes + "'{ sleep 1.5; cat app.tar; } | sh -c \"exec $(cat put.sh)\"'")]
    [InlineData("echo text >app.tar; run -- KEEP <<END\ntext\nEND\nexit")]
    public void All_bytes_arrive_on_each_node_and_leave_no_file_in_the_directory(string script)
    {
        Agent[] webs = Webs(2);
        Archive();
        WritePut(webs[0]);

        CliResult result = Shell(webs[0], script.Replace("KEEP", Keep, StringComparison.Ordinal));

        AssertEnds(0, script.Contains("-stdin", StringComparison.Ordinal) ? "2 of 2" : "from stdin", result);
        Assert.Equal("", result.Output);
        Assert.All(webs, web => Assert.Equal(File.ReadAllBytes(PathOf("app.tar")), File.ReadAllBytes(PathOf($"{web.Name}.in"))));
    }

    [Theory]
    [InlineData("cat names | while read -r name; do run -node=$name -- \"$MARK\" || exit; done")]
    [InlineData("while read -r name; do run -node=$name -- \"$MARK\" || exit; done <names")]
    [InlineData("export MARK; bash -ec 'while read -r name; do sh one $name; done <names | cat'")]
    [InlineData("export MARK; cat names | while read -r name; do sh one $name || exit; done")]
    [InlineData("{ cat names; until [ -e end ]; do sleep 0.1; done; } | "
        + "{ while read -r name; do run -node=$name -- \"$MARK\" || exit; [ $name != web2 ] || touch end; done; }")]
    public void A_loop_that_reads_the_same_input_reaches_every_node_and_sends_none_of_it(string script)
    {
        Agent[] webs = Webs(2);
        Write("names", "web1\nweb2\n");
        Write("one", $"{Program(webs[0])} -node=$1 -- \"$MARK\"\n");

        AssertEnds(0, "-stdin.* -n ", Shell(webs[0], $"MARK='{{ echo $SERF_SELF_NAME; cat; }} >>$D/runs'; {script}"));

        Assert.Equal(["web1", "web2"], Recorded("runs"));
    }

    [Theory]
    [InlineData("flock", "flock lock bash script")]
    [InlineData("flock", "flock . sh script")]
    [InlineData("bash", "bash script 3<script")]
    [InlineData("make", "MAKEFLAGS= make -j2")]
    public void A_loop_keeps_its_list_beside_an_inherited_descriptor(string tool, string start)
    {
        Require.Tool(tool);
        Agent web = Webs(1)[0];
        Write("script", $"seq 3 | while read -r n; do {Program(web)} -- \"(echo $n; cat) >>{PathOf("runs")}\"; done\n");
        Write("Makefile", "all:\n\t+bash script\n");

        AssertEnds(0, "does not get stdin", Shell(web, start));

        Assert.Equal(["1", "2", "3"], Recorded("runs"));
    }

    [Theory]
    [InlineData("bash <script")]
    [InlineData("cat script | bash")]
    [InlineData("cat script | bash -eo pipefail -s argument")]
    [InlineData("sh script <script")]
    [InlineData("sed '1s/^/exec /' script >last; bash <last")]
    public void The_input_of_a_script_is_not_sent(string start)
    {
        Agent web = Webs(1)[0];
        Write("script", $"{Program(web)} -- 'cat >{PathOf("received")}'\nPASSWORD=secret\n");

        AssertEnds(0, "does not get stdin", Shell(web, start));

        Assert.Equal("", File.ReadAllText(PathOf("received")));
    }

    [Fact]
    public void The_command_gets_a_copy_of_input_that_may_be_for_it_or_for_its_caller()
    {
        Agent web = Webs(1)[0];
        WritePut(web);
        Write("text", "header\ntext\n");
        Write("header.sh", "read -r header; sh put.sh\n");
        Write("skip.sh", "while read -r line; do break; done\n");
        Write("library.sh", $"put() {{ now=$(date); {Program(web)} -- 'cat >{PathOf("web1.in")}'; }}\n"
            + "while read -r line; do :; done <text\n");
        string[] scripts =
        [
            "cat text | sh put.sh",
            "cat text | sh -c 'sh put.sh; exit'",
            "{ sleep 1.5; cat text; } | { sh put.sh; exit; }",
            "{ echo header; sleep 1.5; echo text; } | sh put.sh",
            Pipes + "'{ sleep 1.5; cat text; } | sh put.sh'",
            "sh header.sh <text",
            "while read -r line; do sh header.sh <text || exit; done <text",
            "cat skip.sh put.sh >script; sh script <text",
            "{ printf 'read -r header; exec '; cat put.sh; } >script; sh script <text",
            "echo \"cat text | while read -u 3 name; do $(cat put.sh) || exit; done 3<text\" >script; bash script",
            "echo \"cat text | while read name <&3; do $(cat put.sh) || exit; done 3<text\" >script; dash script",
            "echo \"cat text | while read name <&3; do $(cat put.sh) || exit; done\" >script; dash script 3<text",
            "echo \"cat text | while read -u 3 name; do $(cat put.sh) || exit; done\" >script; echo one | bash script 3<&0",
            "echo \"while read -u 3 name; do $(cat put.sh) || exit; done 3<text < <(cat text)\" >script; bash script",
            "{ cat skip.sh; echo 'cat text | for name in $(cat text); do sh put.sh || exit; done'; } >script; bash script </dev/null",
            "{ cat library.sh; echo 'cat text | put'; } >script; sh script",
            "{ cat library.sh; echo 'put < <(cat text)'; } >script; bash script",
        ];

        Assert.All(scripts, script =>
        {
            File.Delete(PathOf("web1.in"));
            AssertEnds(0, "gets a copy .* Add -stdin.* -n ", Shell(web, script));
            Assert.EndsWith("text\n", File.ReadAllText(PathOf("web1.in")), StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData("seq 3", "sh put.sh; sh put.sh")]
    [InlineData("seq 100000", "sh put.sh")]
    [InlineData("seq 0 400000", "while read -r line; do sh put.sh; break; done; echo 0 >rest")]
    public void A_script_keeps_what_is_piped_into_it(string producer, string script)
    {
        Agent web = Webs(1)[0];
        WritePut(web);
        Write("script", script + "; cat >>rest\n");

        AssertEnds(0, "1 of 1", Shell(web, $"{producer} | sh -e script && {producer} | cmp - rest"));
    }

    [Fact]
    public void More_than_a_pipe_holds_arrives_through_a_script()
    {
        Agent web = Webs(1)[0];
        WritePut(web);

        AssertEnds(0, "1 of 1", Shell(web, "seq 400000 | sh put.sh && seq 400000 | cmp - web1.in"));
    }

    [Fact]
    public void A_script_with_a_loop_does_not_wait_for_the_end_of_its_list()
    {
        Agent web = Webs(1)[0];
        Write("each", $"while read -r n; do {Program(web)} -- touch {Folder}/ran$n; done\n");

        AssertEnds(0, "does not get stdin", Shell(web, $"{{ seq 2; {Await("ran2")}; }} | sh -e each"));
    }

    [Theory]
    [InlineData("", 1, "gets a copy")]
    [InlineData("", 310, "too long to take it along")]
    [InlineData("-batch=1 -check=true", 270, "too long to take it along")]
    public void A_hook_runs_its_command_and_keeps_its_input(string flags, int length, string pattern)
    {
        Agent web = Webs(1)[0];
        Write("hook", $"{Await("sent")}; {Program(web)} {flags} -- true {new string('x', length)} && grep -q main\n");

        using Process hook = StartWithOpenInput("hook");
        hook.StandardInput.WriteLine("refs/heads/main");
        hook.StandardInput.Close();
        Write("sent", "");

        Assert.True(hook.WaitForExit(Patience));
        AssertEnds(0, pattern, new CliResult("", hook.StandardError.ReadToEnd(), hook.ExitCode));
    }

    [Fact]
    public void A_here_document_of_a_loop_is_not_sent()
    {
        Agent web = Webs(1)[0];
        Write("script", $"while read -r line; do {Program(web)} -- {Keep} || exit; done <<END\none\ntwo\nEND\n"
            .Replace("$D", Folder, StringComparison.Ordinal));

        AssertEnds(1, "nothing was sent. Add -stdin.* -n ", Shell(web, "dash script"));
        Assert.False(File.Exists(PathOf("web1.in")));
        AssertEnds(0, "does not get stdin", Shell(web, "bash script"));
    }

    [Theory]
    [InlineData("source ./library; cat names | each")]
    [InlineData("cat names | while true; do\n read -r name || break; RUN || exit; done")]
    public void A_pipe_from_which_the_script_may_be_reading_is_refused(string script)
    {
        Agent web = Webs(1)[0];
        string run = $"{Program(web)} -- 'cat >{PathOf("received")}'";
        Write("names", "web1\nweb2\n");
        Write("library", $"each() {{ while read -r name; do {run} || exit; done; }}\n");
        Write("script", script.Replace("RUN", run, StringComparison.Ordinal) + "\n");

        AssertEnds(1, "nothing was sent. Add -stdin.* -n ", Shell(web, "bash script"));

        Assert.False(File.Exists(PathOf("received")));
    }

    [Theory]
    [InlineData("deploy <text")]
    [InlineData("deploy <<END\ntext\nEND")]
    public void A_function_gets_its_input_in_a_script_that_is_on_stdin(string call)
    {
        Agent web = Webs(1)[0];
        Write("text", "text\n");
        Write("script", $"deploy() {{ {Program(web)} -- 'cat >{PathOf("received")}'; }}\n{call}\n");

        AssertEnds(0, "from stdin", Shell(web, "bash <script"));

        Assert.Equal("text\n", File.ReadAllText(PathOf("received")));
    }

    [Fact]
    public void Input_that_is_not_sent_is_never_dropped_silently()
    {
        Agent web = Webs(1)[0];

        AssertEnds(1, "stdin is empty", Shell(web, $"run -stdin -- {Keep} </dev/null"));
        AssertEnds(1, "stdin is empty", Shell(web, $"false | run -stdin -- {Keep}"));
        Assert.False(File.Exists(PathOf("web1.in")));
    }

    [Fact]
    public void The_silent_pipe_of_a_runner_is_only_a_warning_and_late_input_is_a_failure()
    {
        Agent web = Webs(1)[0];
        Write("quiet", $"{Program(web)} -- cat\n");
        Write("late", $"{Program(web)} -- 'touch {PathOf("begun")}; {Await("sent")}'\n");

        using Process quiet = StartWithOpenInput("quiet");
        Assert.True(quiet.WaitForExit(Patience));
        Assert.Matches(@"^Warning: .* nothing has arrived.*\n1 of 1 nodes succeeded \S+\n$", quiet.StandardError.ReadToEnd());
        Assert.Equal(0, quiet.ExitCode);

        using Process late = StartWithOpenInput("late");
        Eventually.True("the command begins", Patience, () => File.Exists(PathOf("begun")));
        late.StandardInput.WriteLine("text");
        Write("sent", "");
        Assert.True(late.WaitForExit(Patience));
        AssertEnds(1, "arrived after the start", new CliResult("", late.StandardError.ReadToEnd(), late.ExitCode));
    }

    [Fact]
    public void An_ended_or_closed_input_is_none_and_neither_a_key_nor_declined_input_is_sent()
    {
        Agent web = Webs(1)[0];
        Write("script", $"{Program(web)} -- cat\n");
        string[] scripts = ["true | sh script", "sh script <&-", "echo text | run -n -- cat", "run -sign=/dev/stdin -- cat <anna"];

        Assert.All(
            scripts.Select(script => Shell(web, script)),
            result => Assert.Matches(@"^1 of 1 nodes succeeded \S+\n$", result.Output + result.Error));
    }

    [Fact]
    public void The_command_that_resumes_a_rollout_asks_for_the_input_again()
    {
        Agent[] webs = Webs(2);

        CliResult result = Shell(webs[0], "echo 'exit 3' | run -batch=1 -- sh");

        AssertEnds(1, "exit status 3", result);
        Assert.StartsWith("  serf run -stdin ", result.Error.Split('\n').Last(line => line.Length > 0));
    }

    private static string Program(Agent agent) => $"{Binaries.Ours} run -rpc-addr={agent.Rpc} -sign=anna";

    private void WritePut(Agent agent) =>
        Write("put.sh", $"{Program(agent)} -- {Keep}\n".Replace("$D", Folder, StringComparison.Ordinal));

    // As sshd or a CI runner does, which are no shells.
    private Process StartWithOpenInput(string script)
    {
        string[] words = [.. TestUser.Apply(["sh", script])];
        return Process.Start(new ProcessStartInfo(words[0], words[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardError = true,
            WorkingDirectory = Folder,
        })!;
    }

    // An alias, unlike a function, leaves serf as the direct child of the shell that reads or builds the pipeline.
    private CliResult Shell(Agent agent, string script) => CliResult.Of(
        "sh",
        "-c",
        $"cd {Folder}; alias run='{Program(agent)}' limited='timeout 600 '\n"
            + script.Replace("$D", Folder, StringComparison.Ordinal));
}
