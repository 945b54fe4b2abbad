using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>A command ends when it should, and its result is true, whatever happens to the client and the nodes.</summary>
public sealed class RunFaultTests : CommandCluster
{
    [Theory]
    [InlineData(Signal.Interrupt)]
    [InlineData(Signal.Terminate)]
    public void A_signal_stops_the_command_on_all_nodes(Signal signal)
    {
        SerfProcess run = BeginAsAnna(Webs(2)[0], $"[ $SERF_SELF_NAME = web1 ] || trap '' TERM; {Sleep}");
        AwaitRecorded("children", 2, Patience);

        run.Send(signal);

        AssertEnds(1, "Stopped on 2 nodes: web1, web2", ResultOf(run));
        Assert.DoesNotContain(Recorded("children"), IsRunning);
    }

    [Fact]
    public void A_stalled_agent_sends_the_stop_after_the_client_has_gone()
    {
        Agent[] webs = Webs(2, "-profile=wan");
        SerfProcess run = BeginAsAnna(webs[0], $"echo begun; {Sleep}");
        run.WaitForOutput("web2 | begun");
        AwaitRecorded("children", 2, Patience);
        webs[0].Process.Send(Signal.Stop);

        run.Send(Signal.Interrupt);
        AwaitText(() => run.Error, "Stopping ");
        run.Send(Signal.Kill);
        run.WaitForExit();
        webs[0].Process.Send(Signal.Continue);

        AwaitNoChildren();
    }

    [Fact]
    public void SIGTERM_ends_a_client_whose_output_is_not_read()
    {
        Agent web = Webs(1)[0];
        string client = $"{Binaries.Ours} run -rpc-addr={web.Rpc} -sign={PathOf("anna")} 'seq 200000; {Sleep}'";
        SerfProcess run = Keep(new SerfProcess("sh", ["-c", $"mkfifo {PathOf("pipe")}; exec {client} 1<> {PathOf("pipe")}"]));
        AwaitRecorded("children", 1, Patience);
        AwaitText(() => File.ReadAllText($"/proc/{run.Id}/wchan"), "pipe_write");

        run.Send(Signal.Terminate);

        AssertEnds(1, "Stopped on 1 node: web1", ResultOf(run));
        AwaitNoChildren();
    }

    [Fact]
    public void A_node_that_is_replaced_during_a_batch_may_have_run_the_command()
    {
        Agent[] webs = Webs(2, "-profile=wan");
        SerfProcess run = BeginAsAnna(webs[0], "-node=web2", "-batch=1", $"echo begun; {Await("go")}");
        run.WaitForOutput("web2 | begun");

        End(webs[1], Signal.Kill);
        Directory.Delete(PathOf("web2.store"), recursive: true);
        Return("web2", webs[0]);

        AssertEnds(1, "may run the command twice if you resume with them: web2", ResultOf(run));
        Assert.Equal(1, Regex.Count(run.Output, "output skipped"));
    }

    [Fact]
    public void A_stop_reaches_a_program_that_has_made_its_own_process_group()
    {
        SerfProcess run = BeginAsAnna(Webs(1)[0], $"timeout 900 sh -c '{Sleep}'; echo");
        AwaitRecorded("children", 1, Patience);

        run.Send(Signal.Interrupt);

        AssertEnds(1, "Stopped on 1 node", ResultOf(run));
        AwaitNoChildren();
    }

    [Fact]
    public void Output_that_cannot_be_written_is_a_failure() => AssertEnds(1, "Error writing the output", CliResult.Of(
        "sh", "-c", $"{Binaries.Ours} run -rpc-addr={Webs(1)[0].Rpc} -sign={PathOf("anna")} echo hi > /dev/full"));

    [Fact]
    public void A_closed_pipe_stops_the_command()
    {
        Agent web = Webs(2)[0];

        CliResult result = CliResult.Of(
            "sh", "-c", $"{Binaries.Ours} run -rpc-addr={web.Rpc} -sign={PathOf("anna")} yes | head -1");

        AssertEnds(0, "Stopped on 2 nodes", result);
    }

    [Fact]
    public void A_command_outlives_its_terminal_and_can_be_followed_and_stopped_from_another_node()
    {
        Agent[] webs = Webs(2);
        NewKey("bob");
        SerfProcess run = BeginAsAnna(webs[0], $"echo begun; {Sleep}");
        AwaitRecorded("children", 2, Patience);

        run.Send(Signal.Hangup);
        string hint = ResultOf(run).Error;
        string id = Regex.Match(hint, @"serf history -id=(\S+) -follow").Groups[1].Value;
        Assert.Matches($"serf run -stop={id} .*-sign={Regex.Escape(PathOf("anna"))}", hint);
        SerfProcess follow = Begin(webs[1], "history", $"-id={id}", "-follow");
        follow.WaitForOutput("web1 | begun");
        AssertEnds(1, "Still running on 2 nodes", webs[1].Cli("run", $"-sign={PathOf("bob")}", $"-stop={id}"));
        Assert.All(Recorded("children"), process => Assert.True(IsRunning(process)));

        AssertEnds(0, "Stopped on 2 nodes", RunAsAnna(webs[1], $"-stop={id}"));
        AssertEnds(1, "web1: failed: stopped by anna", ResultOf(follow));
        AssertEnds(1, "a command is never repeated", webs[0].Cli("event", $"-sign={PathOf("anna")}", $"-retry={id}"));
        Assert.Equal(2, Recorded("children").Length);
    }

    [Fact]
    public void Each_node_enforces_the_timeout_without_the_client()
    {
        Agent[] webs = Webs(2);
        SerfProcess run = BeginAsAnna(webs[0], "-timeout=3s", Sleep);
        AwaitRecorded("children", 2, Patience);

        run.Send(Signal.Kill);

        AwaitNoChildren();
        AwaitOutput(webs[1], "not finished within 3s", "history");
    }

    [Fact]
    public void A_crash_ends_the_command_and_does_not_repeat_it()
    {
        Agent[] webs = Webs(2);
        SerfProcess run = BeginAsAnna(webs[0], "-node=web2", $"echo begun; {Sleep}");
        run.WaitForOutput("web2 | begun");
        AwaitRecorded("children", 1, Patience);

        End(webs[1], Signal.Kill);
        Agent again = Return("web2", webs[0]);

        AssertEnds(1, "web2: (failed: the agent ended during the run|went down during)", ResultOf(run));
        AwaitNoChildren();
        string id = Regex.Match(run.Error, @"\((\d+-\w+)\)").Groups[1].Value;
        AssertEnds(1, @"(?s)web2 \| begun.*the agent ended during the run", again.Cli("history", $"-id={id}", "-follow"));
        Assert.Equal(0, RunAsAnna(webs[0], "true").ExitCode);
        Assert.Single(Recorded("children"));
        Eventually.True("the directory is removed", Patience, () => Directory.GetFileSystemEntries(PathOf("web2.store/commands")).Length == 0);
    }

    [Fact]
    public void Commands_end_with_an_agent_that_is_killed_and_services_do_not()
    {
        Agent web = Webs(1)[0];
        string service = PathOf("service");
        AssertEnds(0, "1 of 1", RunAsAnna(web, $"cd /; sh -c 'sleep 600 & echo $! > {service}' > /dev/null 2>&1"));
        KillGuardOf(web);
        _ = BeginAsAnna(web, $"trap '' TERM; {Sleep}");
        _ = BeginAsAnna(web, $"trap 'echo > {PathOf("cleaned")}' TERM; timeout 900 sh -c '{Sleep}' & wait");
        AwaitRecorded("children", 2, Patience);

        End(web, Signal.Kill);

        AwaitNoChildren();
        Assert.True(File.Exists(PathOf("cleaned")));
        Assert.True(IsRunning(Recorded("service")[0]));
        _ = CliResult.Of("sh", "-c", $"kill {Recorded("service")[0]}");
    }

    // With TMOUT from a login, bash would give up its wait, and end the commands.
    [Fact]
    public void The_shell_that_ends_the_commands_gets_only_the_path()
    {
        Agent web = Webs(1)[0];
        AssertEnds(0, "1 of 1", RunAsAnna(web, "true"));

        CliResult variables = CliResult.Of("sh", "-c", $"cut -z -d = -f 1 </proc/$({FindGuardOf(web)})/environ");

        Assert.Equal("PATH\0", variables.Output);
    }

    [Fact]
    public void A_restart_ends_a_command_whose_process_was_not_recorded()
    {
        Agent[] webs = Webs(2);
        _ = BeginAsAnna(webs[0], "-node=web2", $"cd /; {Sleep}");
        AwaitRecorded("children", 1, Patience);
        KillGuardOf(webs[1]);
        End(webs[1], Signal.Kill);

        // The record as it is if the agent ends just after the start.
        string record = Assert.Single(Directory.GetFiles(PathOf("web2.store/commands")));
        File.WriteAllText(record, "serf-command 1\n0\n0\nsleep");
        Agent again = Return("web2", webs[0]);

        AwaitNoChildren();
        AwaitOutput(again, "the agent ended during the run", "history");
    }

    [Fact]
    public void Removing_the_node_that_has_failed_does_not_make_the_command_a_success()
    {
        Agent[] webs = Webs(2);
        string id = Regex.Match(RunAsAnna(webs[0], "[ $SERF_SELF_NAME = web1 ]").Error, @"\((\d+-\w+)\)").Groups[1].Value;
        End(webs[1], Signal.Kill);
        AwaitStatus(webs[0], webs[1], "failed");
        webs[0].Run("force-leave", "-prune", "web2");

        AssertEnds(1, "web2: down\n1 of 2 nodes", webs[0].Cli("history", $"-id={id}", "-follow"));
        End(webs[0], Signal.Terminate);
        AssertEnds(0, "covers web1, and no node that was removed", Return("web1", null).Cli("history", $"-id={id}", "-follow"));
    }

    [Fact]
    [Trait("Client", "Native")]
    public void A_stop_reaches_a_node_that_was_cut_off_after_the_client_has_exited()
    {
        Require.Isolation("ip", "nft");
        Servers servers = Keep(new Servers(Folder, 2));
        servers.On(1, $"serf agent -node=web1 -bind=10.0.0.1 -event-store=store {AllowsAnna} > log 2>&1 & serf wait -alive=1");
        servers.On(2, $"serf agent -node=web2 -bind=10.0.0.2 -event-store=store {AllowsAnna} -join=10.0.0.1 > log 2>&1 & serf wait -alive=2");
        servers.On(1, $"serf wait -alive=2; serf run -sign={PathOf("anna")} '{Sleep}' > out 2>&1 & echo $! > pid");
        AwaitRecorded("children", 2, Patience);
        servers.On(2, "nft 'table ip t { chain c { type filter hook input priority 0; ip saddr 10.0.0.1 drop; }; }'");

        string output = servers.On(1, "kill -INT $(cat pid); until grep -q serf.run.-stop out; do sleep 0.1; done; cat out");

        Assert.Matches("Stopped on 1 node: web1\nNot confirmed by 1 node: web2", output);
        servers.On(2, "nft flush ruleset");
        AwaitText(() => servers.On(2, "serf history"), "stopped by anna");
    }

    [Theory]
    [InlineData("drop")]
    [InlineData("reject with tcp reset")]
    public void A_long_result_arrives_although_TCP_is_blocked(string verdict)
    {
        Require.Isolation("ip", "nft");
        Servers servers = Keep(new Servers(Folder, 2));
        string handlers = string.Join(' ', Enumerable.Range(0, 3).Select(n => $"-event-handler='user=seq 2000; exit {n % 2} # {new string('x', 500)}{n}'"));
        servers.On(1, "serf agent -node=web1 -bind=10.0.0.1 > log 2>&1 & serf wait -alive=1");
        servers.On(2, $"serf agent -node=web2 -bind=10.0.0.2 {handlers} -join=10.0.0.1 > log 2>&1 & serf wait -alive=2");
        servers.On(1, $"serf wait -alive=2; nft 'table ip t {{ chain c {{ type filter hook input priority 0; tcp dport 7946 {verdict}; }}; }}'");

        string output = servers.On(1, "serf event -wait=40s -coalesce=false deploy || true");

        Assert.Equal(2, Regex.Count(output, "web2: ok .*: 2000\n"));
        Assert.Matches("web2: failed: exit status 1 .*: 2000\n", output);
    }

    [Fact]
    public void Nodes_that_leave_or_change_their_tags_between_batches_get_none()
    {
        Agent[] webs = Webs(4, "-tag=role=web");
        SerfProcess run = BeginAsAnna(webs[0], "-tag=role=web", "-batch=1", "-failures=1", $"{Mark}; {Await("go")}");
        AwaitRecorded("runs", 1, Patience);
        webs[1].Run("leave");
        webs[2].Run("tags", "-set=role=db");
        AwaitStatus(webs[0], webs[1], "left");
        AwaitOutput(webs[0], "role=db", "members");
        Write("go", "");

        AssertEnds(1, "(?s)get no command, and count as failed: web2\nBatch 2 of 2: web4\n.*2 of 4 nodes", ResultOf(run));
        Assert.DoesNotContain("twice", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_summary_of_batches_follows_the_stop()
    {
        SerfProcess run = BeginAsAnna(Webs(2)[0], "-batch=1", Sleep);
        AwaitRecorded("children", 1, Patience);

        run.Send(Signal.Interrupt);

        AssertEnds(1, "Stopping .*\nStopped on 1 node: web1\nTo read .*\n.*\n0 of 1 nodes succeeded, 1 not begun\nTo resume", ResultOf(run));
    }

    [Fact]
    public void A_failed_fetch_is_said_not_to_be_the_result()
    {
        Agent web = Webs(1)[0];
        Node("db", web);

        AssertEnds(1, "try the fetch again with the command, and that result counts: db\n", RunAsAnna(web, Archive(), "true"));
    }

    [Fact]
    public void The_fetch_of_the_files_does_not_pass_for_a_successful_command()
    {
        Agent web = Webs(2)[0];
        Assert.Equal(1, RunAsAnna(web, Archive(), "exit 7").ExitCode);
        string fetch = Regex.Match(web.Run("history", "-format=json"), @"\d+-[0-9a-f]{16}").Value;

        AssertEnds(1, "(?s)web2: has fetched the files.*only fetches files", web.Cli("history", $"-id={fetch}", "-follow"));
    }

    private static void KillGuardOf(Agent agent) =>
        Assert.Equal(0, CliResult.Of("sh", "-c", $"kill -KILL $({FindGuardOf(agent)})").ExitCode);

    private static string FindGuardOf(Agent agent)
    {
        string isChild = $"grep -qs '^PPid:.{agent.Process.Id}$' $path/status";
        return $"for path in /proc/[0-9]*; do {isChild} && grep -qsa 'agent is killed' $path/cmdline && echo ${{path#/proc/}}; done";
    }
}
