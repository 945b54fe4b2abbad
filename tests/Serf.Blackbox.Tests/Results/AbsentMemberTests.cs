using System;
using System.IO;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Results;

/// <summary>What commands and HTTP make of servers that have stopped, and of ephemeral nodes that have vanished.</summary>
public sealed class AbsentMemberTests : CommandCluster
{
    private const string Hints = @"Hint: web3 has been missing since \S+ \S+Z \(stopped \d+\w ago\)\n.*force-leave -prune web3\n";

    private string Lasting => Setting("\"returns_after_stop\": true");

    [Fact]
    public void A_stopped_server_is_shown_and_fails_commands_until_it_is_removed()
    {
        Agent[] webs = Webs(3, Lasting, Handler("user:deploy,query:deploy"));
        using HttpPort http = new(webs[0].Address);
        Stop(webs[0], webs[2]);

        Assert.Matches(@"\nweb3 +\S+ +left +\(stopped\)\n$", webs[0].Run("members"));
        Assert.StartsWith("web1: 2 alive, 1 stopped", webs[0].Run("top"), StringComparison.Ordinal);
        Assert.Contains("\"lifetime\":\"lasting\",\"expected\":true", http.Get("/v1/members/web3").Body, StringComparison.Ordinal);
        Assert.Contains("\nserf_members_missing 1\n", http.Get("/metrics").Body, StringComparison.Ordinal);
        Assert.Contains("\"web3\"", http.Get("/v1/targets?port=1").Body, StringComparison.Ordinal);
        SerfProcess watch = Begin(webs[0], "watch");
        AwaitText(() => watch.Output, "web2");
        Assert.DoesNotContain("web3", watch.Output, StringComparison.Ordinal);
        Func<CliResult>[] commands =
        [
            () => webs[0].Cli("event", "-wait", "-coalesce=false", "deploy"),
            () => webs[0].Cli("event", "-batch=1", "deploy"),
            () => webs[0].Cli("query", "-batch=2", "deploy"),
            () => RunAsAnna(webs[0], "true"),
            () => RunAsAnna(webs[0], "-batch=1", "true"),
        ];
        Assert.All(commands, command => Fails(command()));
        Fails(webs[0].Cli("wait", "-alive=3", "-timeout=1ms"));
        Assert.Equal(0, RunAsAnna(webs[0], "-expect=alive", "true").ExitCode);

        Assert.Equal(200, http.Post("/v1/members/web3/force-leave", "").Status);

        Assert.All(commands, command => Succeeds(command()));
        Assert.DoesNotContain("stopped", webs[0].Run("members"), StringComparison.Ordinal);
        Assert.DoesNotContain("\"web3\"", http.Get("/v1/targets?port=1").Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("event", "-wait")]
    [InlineData("event", "-batch=1")]
    [InlineData("run", "-batch=1")]
    [InlineData("query", "-batch=1")]
    public void An_ephemeral_node_that_has_just_died_fails_no_deploy(string command, string flag)
    {
        string handler = Handler("user:deploy,query:deploy");
        Agent[] webs = Webs(2, Lasting, handler);
        Agent runner = Node("auto", webs[0], "-ephemeral", AllowsAnna, handler);

        // A frozen node looks alive until its probes have timed out.
        runner.Process.Send(Signal.Stop);
        CliResult result = command == "run" ? RunAsAnna(webs[0], flag, "true") : webs[0].Cli(command, flag, "deploy");

        Succeeds(result);
        Assert.Contains("2 of 2 nodes succeeded", result.Output + result.Error, StringComparison.Ordinal);
        Assert.Equal(1, webs[0].Cli("event", "-wait", "-node=auto", "deploy").ExitCode);
    }

    [Fact]
    public void An_ephemeral_node_that_is_stopped_in_its_handler_reports_before_it_leaves()
    {
        Agent[] webs = Webs(1, Lasting, Handler());
        Agent runner = Node("auto", webs[0], "-ephemeral", Handler());
        Write("hold-v1", "");
        SerfProcess deploy = Begin(webs[0], "event", "-wait", "-node=auto", "deploy", "v1");
        AwaitRecorded("runs", 1);

        runner.Process.Send(Signal.Interrupt);
        AwaitText(() => runner.Process.Output, "Waiting for the client of event");
        File.Delete(PathOf("hold-v1"));

        Assert.True(deploy.WaitForExit(Patience) == 0, deploy.Describe());
        Assert.Equal(0, runner.Process.WaitForExit(Patience));
    }

    [Fact]
    public void An_ephemeral_node_that_dies_in_its_handler_fails_the_rollout()
    {
        Agent[] webs = Webs(2, Lasting, Handler());
        Agent runner = Node("auto", webs[0], "-ephemeral", Handler());
        Write("hold-v1", "");
        SerfProcess rollout = Begin(webs[0], "event", "-batch=1", "deploy", "v1");
        AwaitRecorded("runs", 1);
        string id = AwaitId(rollout);
        AwaitText(() => webs[0].Cli("history", "-id=" + id).Output, "not finished");

        runner.Process.Send(Signal.Kill);

        Assert.Equal(1, ResultOf(rollout).ExitCode);
        File.Delete(PathOf("hold-v1"));
    }

    [Fact]
    public void Nodes_that_vanish_or_retire_before_their_batch_are_not_counted()
    {
        Agent[] webs = Webs(3, Lasting, Handler());
        Agent runner = Node("worker", webs[0], "-ephemeral", Handler());
        Write("hold-v1", "");
        SerfProcess rollout = Begin(webs[0], "event", "-batch=1", "deploy", "v1");
        AwaitRecorded("runs", 1);

        runner.Process.Send(Signal.Kill);
        webs[2].Run("leave");
        AwaitStatus(webs[0], runner, "failed");
        AwaitStatus(webs[0], webs[2], "left");
        File.Delete(PathOf("hold-v1"));

        Succeeds(ResultOf(rollout));
        Assert.Contains("are not counted: web3, worker\n", rollout.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_rotation_waits_for_a_stopped_server_that_the_agent_has_never_seen_and_not_for_a_vanished_node()
    {
        Agent first = Node("web1", null, Lasting, Keyring("web1"));
        Stop(first, Node("web3", first, Lasting, Keyring("web3")));
        Agent late = Node("web2", first, Lasting, Keyring("web2"));
        Agent runner = Node("auto", late, "-ephemeral", Keyring("auto"));
        runner.Process.Send(Signal.Kill);
        AwaitStatus(late, runner, "failed");

        CliResult refused = late.Cli("keys", "-rotate");
        Fails(refused);
        Assert.Contains("members are away: web3. ", refused.Output, StringComparison.Ordinal);

        AwaitStatus(late, Return("web3", first), "alive");
        Succeeds(late.Cli("keys", "-rotate"));
        Assert.Equal(File.ReadAllText(PathOf("web1.keys")), File.ReadAllText(PathOf("web3.keys")));
    }

    private static string AwaitId(SerfProcess process)
    {
        AwaitText(() => process.Output, "\n");
        return process.Output.Split(' ', '\n')[1];
    }

    private static void Fails(CliResult result)
    {
        Assert.True(result.ExitCode == 1, result.Output + result.Error);
        Assert.Matches(Hints, result.Error);
    }

    private static void Succeeds(CliResult result) => Assert.True(result.ExitCode == 0, result.Output + result.Error);

    private static void Stop(Agent observer, Agent server)
    {
        server.Process.Send(Signal.Terminate);
        server.Process.WaitForExit(Patience);
        AwaitStatus(observer, server, "left");
    }

    private string Keyring(string name) =>
        "-keyring-file=" + Write(name + ".keys", $"[\"{Convert.ToBase64String(new byte[32])}\"]");
}
