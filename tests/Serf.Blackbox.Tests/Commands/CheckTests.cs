using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary><c>-check</c>, <c>-restart</c>, <c>-reboot</c> and <c>-pause</c>.</summary>
public sealed class CheckTests : CommandCluster
{
    private readonly Dictionary<string, string> _addresses = [];

    public CheckTests() => Directory.CreateDirectory(PathOf("bin"));

    private string SearchPath => $"{PathOf("bin")}:{Environment.GetEnvironmentVariable("PATH")}";

    [Fact]
    public void A_node_keeps_its_place_until_its_check_passes_and_the_entry_node_goes_last_and_alone()
    {
        Agent[] webs = Webs(4);
        string check = $"-check=echo $SERF_SELF_NAME >> {PathOf("checks")}; echo noise; [ -e {PathOf("up")} ]";

        SerfProcess run = BeginAsAnna(webs[0], "-batch=2", check, Mark);
        AwaitRecorded("checks", 4, Patience);
        Assert.Equal(["web2", "web3"], Recorded("runs").Order());
        Write("up", "");
        CliResult result = ResultOf(run);

        AssertEnds(0, "(?s)for web2, web3 to pass the check.*2 of 3: web4\n.*3 of 3: web1\n.*4 of 4 nodes", result);
        Assert.Equal(["web4", "web1"], Recorded("runs")[2..]);
        Assert.DoesNotContain("noise", result.Output + result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_stop_does_not_report_the_end_of_a_command_whose_check_goes_on()
    {
        Agent[] webs = Webs(2);
        string check = $"-check=echo $SERF_EVENT_ID >> {PathOf("checks")}; false";
        SerfProcess run = BeginAsAnna(webs[0], "-batch=1", check, "true");
        AwaitRecorded("checks", 1, Patience);
        string stop = $"-stop={Recorded("checks")[0]}";

        AssertEnds(1, "Still being checked on 1 node: web2", RunAsAnna(webs[0], stop));

        AssertEnds(0, "2 of 2", RunAsAnna(webs[0], "-batch=1", "true"));
        Assert.Equal(1, ResultOf(run).ExitCode);
        AssertEnds(0, "Was not running on 1 node: web2", RunAsAnna(webs[0], stop));
    }

    [Fact]
    public void A_failed_check_costs_one_batch_and_prints_its_last_output_and_a_failed_command_is_not_checked()
    {
        Agent[] webs = Webs(3);
        string[] flags = ["-batch=1", "-check-timeout=2s", "-check=echo refused; [ $SERF_SELF_NAME != web2 ]"];

        AssertEnds(
            1,
            @"web2: failed: check not passed after 2s \(exit status 1\)\nweb2 \| refused\n"
                + "0 of 1 nodes succeeded, 2 not begun(?s).*serf run .*-check-timeout=2s",
            RunAsAnna(webs[0], [.. flags, Mark]));
        Assert.Equal(["web2"], Recorded("runs"));

        CliResult json = RunAsAnna(webs[0], [.. flags, "-failures=1", "-format=json", "true"]);
        Assert.Equal(1, json.ExitCode);
        Assert.Equal(["web2 False", "web3 True", "web1 True"], Verdicts(json));
        AssertEnds(1, "web2: failed: exit status 3", RunAsAnna(webs[0], "-batch=1", $"-check={Mark}", "exit 3"));
        Assert.Single(Recorded("runs"));
    }

    [Fact]
    public void The_old_agent_passes_no_check_and_the_client_returns_to_its_own_agent_through_ssh()
    {
        Agent web1 = Machine("web1", null);
        Agent web2 = Machine("web2", web1);
        File.CreateSymbolicLink(PathOf("bin/serf"), Binaries.Ours);
        WriteProgram("bin/ssh", $"""
            #!/bin/sh
            for command; do :; done
            export SERF_RPC_ADDR={web1.Rpc}
            eval "exec $command"
            """);
        string check = $"-check=echo $PPID >> {PathOf("checks")}";
        SerfProcess run = Keep(new SerfProcess(
            Binaries.Ours,
            ["run", "-rpc-addr=ssh://web1", $"-sign={PathOf("anna")}", "-batch=2", "-restart", check, Mark],
            new Dictionary<string, string> { ["PATH"] = SearchPath }));

        AwaitText(() => run.Error, "for web2 to restart");
        End(web2, Signal.Interrupt);
        Assert.Equal(["web2"], Recorded("runs"));
        web2 = Machine("web2", web1);
        AwaitText(() => run.Error, "for web1 to restart");
        End(web1, Signal.Interrupt);
        web1 = Machine("web1", web2);

        AssertEnds(0, "(?s)web2: restarted after.*web1: restarted after.*2 of 2 nodes succeeded", ResultOf(run));
        Assert.Equal(["web2", "web1"], Recorded("runs"));
        Assert.Equal([$"{web2.Process.Id}", $"{web1.Process.Id}"], Recorded("checks").Distinct());
    }

    [Fact]
    public void A_node_that_does_not_restart_or_stays_away_stops_the_rollout()
    {
        Agent[] webs = Webs(3);

        AssertEnds(
            1,
            "web2: failed: has not restarted after 1s\n0 of 1 nodes succeeded, 2 not begun",
            RunAsAnna(webs[0], "-batch=1", "-restart", "-check-timeout=1s", "true"));
        AssertEnds(
            1,
            "web2: failed: not back after 8s.*\n0 of 1 nodes succeeded, 2 not begun",
            RunAsAnna(webs[0], "-batch=1", "-restart", "-check-timeout=8s", $"{Mark}; kill -INT $PPID"));
        Assert.Equal(["web2"], Recorded("runs"));
    }

    [Fact]
    public void A_reboot_needs_another_boot_ID_and_may_cut_the_command_off()
    {
        Agent web1 = Machine("web1", null);
        Agent web2 = Machine("web2", web1);
        string[] flags = ["-batch=1", "-reboot", "-format=json"];
        SerfProcess run = BeginAsAnna(web1, [.. flags, $"{Mark}; kill $$"]);

        foreach (string name in (string[])["web2", "web1"])
        {
            AwaitText(() => run.Error, $"for {name} to reboot");
            End(name == "web1" ? web1 : web2, Signal.Kill);
            Write("boot." + name, "second-" + name);
            (web1, web2) = name == "web1" ? (Machine(name, web2), web2) : (web1, Machine(name, web1));
        }

        CliResult result = ResultOf(run);
        AssertEnds(0, "web1: rebooted after .*its exit code is unknown", result);
        Assert.Equal(["web2 True", "web1 True"], Verdicts(result));
        Assert.Contains("\"cut_off\":true", result.Output, StringComparison.Ordinal);

        run = BeginAsAnna(web1, "-batch=1", "-reboot", "-check-timeout=15s", "true");
        AwaitText(() => run.Error, "for web2 to reboot");
        End(web2, Signal.Kill);
        Machine("web2", web1);
        AssertEnds(1, "web2: failed: has not rebooted after 15s", ResultOf(run));
    }

    [Fact]
    public void A_crash_during_the_command_is_no_restart()
    {
        Agent web1 = Machine("web1", null);
        Agent web2 = Machine("web2", web1);
        SerfProcess run = BeginAsAnna(web1, "-batch=1", "-restart", $"{Mark}; {Await("never")}");

        AwaitRecorded("runs", 1, Patience);
        End(web2, Signal.Kill);
        Machine("web2", web1);

        AssertEnds(1, "web2: failed: it has crashed during the command.*\n0 of 1 nodes succeeded", ResultOf(run));
    }

    [Fact]
    public void A_resumed_rollout_waits_for_the_node_that_is_still_away()
    {
        Agent web1 = Machine("web1", null);
        Agent web2 = Machine("web2", web1);
        Machine("web3", web1);
        string[] flags = ["-batch=1", "-restart", "-node=web2,web3"];
        SerfProcess run = BeginAsAnna(web1, [.. flags, Mark]);
        AwaitText(() => run.Error, "for web2 to restart");
        End(web2, Signal.Kill);
        run.Send(Signal.Interrupt);
        flags = [.. flags, .. Regex.Matches(ResultOf(run).Error, @"-(resume|after|also)=\S+").Select(one => one.Value)];

        AssertEnds(1, "web2: failed: not back after 2s", RunAsAnna(web1, [.. flags, "-check-timeout=2s", Mark]));
        Assert.Equal(["web2"], Recorded("runs"));

        run = BeginAsAnna(web1, [.. flags, Mark]);
        AwaitText(() => run.Error, "for web2 to restart");
        Machine("web2", web1);
        AwaitText(() => run.Error, "for web3 to restart");
        Assert.Equal(["web2", "web3"], Recorded("runs"));
    }

    [Fact]
    public void A_node_that_is_interrupted_before_its_check_has_passed_has_not_succeeded()
    {
        Agent[] webs = Webs(2);
        SerfProcess run = BeginAsAnna(webs[0], "-batch=1", "-check=false", Mark);

        AwaitText(() => run.Error, "to pass the check");
        run.Send(Signal.Interrupt);

        AssertEnds(1, "(?s)0 of 1 nodes succeeded, 1 not begun\nTo resume.*-also=web2", ResultOf(run));
        Assert.Equal(["web2"], Recorded("runs"));
    }

    [Fact]
    public void A_newer_rollout_ends_the_wait_for_a_check()
    {
        Agent[] webs = Webs(2);
        SerfProcess run = BeginAsAnna(webs[0], "-batch=1", "-check=false", "-check-timeout=1h", Mark);
        AwaitText(() => run.Error, "to pass the check");

        AssertEnds(0, "2 of 2", RunAsAnna(webs[1], "-batch=1", "true"));

        AssertEnds(1, "stopped by a newer rollout from web2.*\nTo resume from the first node", ResultOf(run));
    }

    [Fact]
    public void A_hanging_check_gets_only_the_rest_of_the_time()
    {
        Agent web = Webs(1)[0];

        AssertEnds(1, "check not passed", RunAsAnna(web, "-batch=1", $"-check={Sleep}", "-check-timeout=2s", "true"));

        AwaitNoChildren();
        AwaitText(() => web.Run("history"), "within 2s");
    }

    [Fact]
    public void A_broken_entry_node_goes_alone_before_those_that_serve()
    {
        Agent[] webs = Webs(4);
        string check = "-check=case $SERF_SELF_NAME in web1 | web3) false; esac";
        AssertEnds(1, "2 of 4", RunAsAnna(webs[0], "-batch=4", "-failures=2", check, "-check-timeout=1s", "true"));

        SerfProcess run = BeginAsAnna(webs[0], "-batch=2", "-restart", Mark);
        foreach (int index in (int[])[2, 0, 1, 3])
        {
            AwaitText(() => run.Error, index % 2 == 0 ? $"for web{index + 1} to restart" : "for web2, web4 to restart");
            End(webs[index], Signal.Kill);
            webs[index] = Return($"web{index + 1}", webs[index == 0 ? 1 : 0]);
        }

        AssertEnds(0, "(?s)1 of 3: web3\n.*2 of 3: web1\n.*3 of 3: web2, web4\n.*4 of 4", ResultOf(run));
    }

    [Fact]
    public void An_entry_node_that_stays_away_is_reported_once()
    {
        Agent web = Webs(1)[0];
        SerfProcess run = BeginAsAnna(web, "-batch=1", "-restart", "-check-timeout=5s", "true");
        AwaitText(() => run.Error, "for web1 to restart");
        End(web, Signal.Kill);
        CliResult result = ResultOf(run);

        AssertEnds(1, "(?s)web1: failed: not back.*To resume", result);
        Assert.DoesNotContain("Error", result.Output + result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("run", "true")]
    [InlineData("event", "deploy")]
    [InlineData("query", "load")]
    public void A_pause_comes_only_between_batches_and_can_be_interrupted(string command, string word)
    {
        Agent[] webs = Webs(2, "-event-handler=user:deploy,query:load=true");
        string[] flags = [.. command == "run" ? [$"-sign={PathOf("anna")}"] : Array.Empty<string>(), "-batch=1"];

        CliResult result = ResultOf(Begin(webs[0], command, [.. flags, "-pause=10ms", word]));
        SerfProcess paused = Begin(webs[0], command, [.. flags, "-pause=1h", word]);
        AwaitText(() => paused.Error, "Pausing for 1h");
        paused.Send(Signal.Interrupt);

        AssertEnds(0, "Pausing for 10ms before the next batch\nBatch 2 of 2", result);
        Assert.Single(result.Error.Split('\n'), line => line.StartsWith("Pausing", StringComparison.Ordinal));
        AssertEnds(1, "(?s)1 of 1 nodes succeeded, 1 not begun.*-pause=1h", ResultOf(paused));
    }

    [Fact]
    public void What_cannot_work_is_refused_before_any_command_and_a_dry_run_shows_the_wait()
    {
        Agent[] webs = Webs(2);

        AssertEnds(1, "-reboot would end this client.* web1, web2", RunAsAnna(webs[0], "-batch=1", "-reboot", Mark));
        AssertEnds(1, "need -batch", RunAsAnna(webs[0], "-restart", Mark));
        AssertEnds(1, "-pause needs -batch", RunAsAnna(webs[0], "-pause=1s", Mark));
        AssertEnds(1, "Is a variable empty", RunAsAnna(webs[0], "-batch=1", "-check=", Mark));
        AssertEnds(1, "may be given once", RunAsAnna(webs[0], "-batch=1", "-check=false", "-check=true", Mark));
        AssertEnds(1, "-check needs a command", RunAsAnna(webs[0], "-batch=1", "-check", "-reboot", Mark));
        AssertEnds(1, "'app' is not a flag", RunAsAnna(webs[0], "-batch=1", "-restart", "app", "--", $"; {Mark}"));
        AssertEnds(1, "'batch=1' is not a flag", RunAsAnna(webs[0], "batch=1", "--", $"; {Mark}"));
        AssertEnds(1, "-check-timeout needs", RunAsAnna(webs[0], "-batch=1", "-check-timeout=1s", Mark));
        AssertEnds(1, "-check is too long", RunAsAnna(webs[0], "-batch=1", "-check=" + new string('x', 500), Mark));
        AssertEnds(
            0,
            "restart the agent and pass the check\nCheck: true\nBatch 1 of 2: web2\nBatch 2 of 2: web1\n",
            RunAsAnna(webs[0], "-batch=2", "-restart", "-check=true", "-dry-run", Mark));
        Assert.Empty(Recorded("runs"));
    }

    private static string[] Verdicts(CliResult result) =>
    [
        .. result.Output.Split('\n')[..^1].Select(line => JsonSerializer.Deserialize<JsonElement>(line))
            .Where(json => json.TryGetProperty("success", out _))
            .Select(json => $"{json.GetProperty("node")} {json.GetProperty("success")}"),
    ];

    /// <summary>Starts an agent with a boot ID of its own, or starts it again.</summary>
    private Agent Machine(string name, Agent? other)
    {
        Require.MountNamespaces();
        if (_addresses.TryAdd(name, NextAddress()))
        {
            Write("boot." + name, "first-" + name);
        }

        string[] flags = [AllowsAnna, $"-event-store={PathOf(name + ".store")}"];
        string mount = $"mount --bind {PathOf("boot." + name)} /proc/sys/kernel/random/boot_id";
        string[] inside = ["unshare", "-m", "sh", "-c", mount + " && exec \"$@\"", "sh"];
        return Joined(new Agent(Binaries.Ours, name, _addresses[name], flags, inside: inside), other);
    }
}
