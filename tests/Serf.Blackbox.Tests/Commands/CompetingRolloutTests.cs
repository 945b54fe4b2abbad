using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>Exit code 0 never stands over mixed versions.</summary>
public sealed class CompetingRolloutTests : CommandCluster
{
    [Theory]
    [InlineData("web1", "-batch=1")]
    [InlineData("web1", "-batch=100%")]
    [InlineData("web3", "-batch=1")]
    public void A_rollback_stops_a_rollout_and_waits_for_its_command(string slow, string batch)
    {
        Agent[] webs = Webs(3);
        SerfProcess deploy = PausedOn(slow, webs[0]);
        SerfProcess rollback = BeginAsAnna(webs[1], batch, Install("v1"));
        AwaitText(() => rollback.Error, $"Waiting for an older rollout's command on {slow}");
        AwaitText(() => webs[0].Run("history", "-name=run"), "from web2");

        Write("go", "");

        CliResult stopped = ResultOf(deploy);
        Assert.Contains("stopped by a newer rollout from web2", stopped.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("-after=", stopped.Error, StringComparison.Ordinal);
        Assert.Equal((1, 0), (stopped.ExitCode, ResultOf(rollback).ExitCode));
        Assert.Equal("v1 v1 v1", Versions(3));
    }

    [Theory]
    [InlineData("-node=web2")]
    [InlineData("-node=web3", "-batch=1")]
    public void A_plain_command_or_a_rollout_on_other_nodes_does_not_interfere(params string[] flags)
    {
        Agent[] webs = Webs(3);
        SerfProcess deploy = PausedOn("web1", webs[0], "-node=web1,web2");

        Assert.Equal(0, RunAsAnna(webs[1], [.. flags, "true"]).ExitCode);
        Write("go", "");

        Assert.Equal(0, ResultOf(deploy).ExitCode);
    }

    [Theory]
    [InlineData("run")]
    [InlineData("event")]
    public void Of_two_rollouts_that_start_together_none_succeeds_over_mixed_versions(string command)
    {
        Agent[] webs = Webs(3, $"-event-handler=user:deploy={Install("$(cat)")}");
        SerfProcess Roll(int index, string batch, string version) => command == "run"
            ? BeginAsAnna(webs[index], batch, Install(version))
            : Begin(webs[index], "event", batch, "deploy", version);

        for (int round = 0; round < 6; round++)
        {
            SerfProcess[] both = [Roll(0, $"-batch={1 + (round % 3)}", $"a{round}"), Roll(2, "-batch=3", $"b{round}")];
            CliResult[] results = [.. both.Select(ResultOf)];

            string[] versions = Versions(3).Split(' ');
            Assert.True(
                versions.Distinct().Count() == 1 || results.All(result => result.ExitCode == 1),
                string.Join('\n', [.. versions, .. results.Select(result => $"{result.ExitCode}: {result.Error}")]));
        }
    }

    [Theory]
    [InlineData("-batch=1", false, "v2", 1)]
    [InlineData("-batch=1", true, "v2", 1)]
    [InlineData("-wait", true, "v2", 1)]
    [InlineData("-batch=1", true, "v1", 0)]
    [InlineData("-coalesce=false", true, "v2", 0)]
    public void The_retry_of_an_outdated_version_is_refused(string flag, bool restarts, string next, int exitCode)
    {
        string handler = $"-event-handler=user:deploy=test -e {PathOf("fixed")} && {Install("$(cat)")}";
        Agent web = Node("web1", null, handler);
        string id = web.Cli("event", "-wait", flag, "deploy", "v1").Output.Split('\n', ' ')[1];
        Write("fixed", "");
        web.Run("event", "-wait", flag, "deploy", next);
        if (restarts)
        {
            web.Process.Send(Signal.Terminate);
            web.Process.WaitForExit(Patience);
            web = Return("web1", null);
        }

        CliResult retry = web.Cli("event", $"-retry={id}");

        Assert.Equal((exitCode, exitCode == 0 ? "v1" : "v2"), (retry.ExitCode, Versions(1)));
        Assert.Equal(exitCode == 1, retry.Output.Contains("has run here", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("-wait", false, "web1=v2", true)]
    [InlineData("-wait", true, "web1=v2", true)]
    [InlineData("-batch=1", true, "web1=v2", true)]
    [InlineData("-wait", true, "web1=v2 web1=v1", false)]
    [InlineData("-wait", true, "web3=v2", false)]
    [InlineData("-coalesce=false", false, "web1=v2", false)]
    public void A_node_that_the_newer_version_has_not_reached_refuses_the_retry_of_any_client(
        string flag, bool restarts, string later, bool isRefused)
    {
        string handler = $"-event-handler=user:deploy=test ! -e {Folder}/$SERF_SELF_NAME.broken && {Install("$(cat)")}";
        string socket = PathOf("http.sock");
        Agent first = Node("web1", null, handler, $"-http-addr=unix://{socket}");
        Agent[] webs = [first, Node("web2", first, handler), Node("web3", first, handler)];
        Array.ForEach(webs, one => Array.ForEach(webs, other => AwaitStatus(one, other, "alive")));
        Write("web2.broken", "");
        string id = first.Cli("event", "-wait", flag, "-node=web1", "-node=web2", "deploy", "v1").Output
            .Split("Event ")[^1].Split('\n')[0];
        File.Delete(PathOf("web2.broken"));
        foreach (string[] sent in later.Split(' ').Select(one => one.Split('=')))
        {
            webs[1].Run("event", "-wait", $"-node={sent[0]}", "deploy", sent[1]);
        }

        if (restarts)
        {
            End(webs[1], Signal.Terminate);
            webs[1] = Return("web2", first);
            Array.ForEach(webs, one => Array.ForEach(webs, other => AwaitStatus(one, other, "alive")));
        }

        using HttpPort port = new(socket);
        string answer = port.Post($"/v1/events/{id}/retry?wait=60s&counts=true", "").Body;

        Assert.Contains(isRefused ? "was sent to web1;" : "\"success\":true", answer, StringComparison.Ordinal);
        Assert.Equal(isRefused ? 1 : 0, first.Cli("event", $"-retry={id}").ExitCode);
        Assert.Equal(!isRefused, File.Exists(PathOf("web2.version")));
    }

    [Fact]
    public void Other_files_with_the_same_payload_are_another_version()
    {
        Agent web = Node("web1", null, "-event-handler=user:deploy=grep -q good $SERF_FILE");
        Write("app", "bad");
        string id = web.Cli("event", "-wait", $"-file={PathOf("app")}", "deploy").Output.Split("Event ")[1].Split('\n')[0];
        Write("app", "good");
        web.Run("event", "-wait", $"-file={PathOf("app")}", "deploy");

        Assert.Contains("has run here", web.Cli("event", $"-retry={id}").Output, StringComparison.Ordinal);
    }

    private string Install(string version) => $"echo {version} >{Folder}/$SERF_SELF_NAME.version";

    private string Versions(int count) =>
        string.Join(' ', Enumerable.Range(1, count).Select(number => File.ReadAllText(PathOf($"web{number}.version")).Trim()));

    // It installs its version after the pause, so a rollback that did not wait would be undone.
    private SerfProcess PausedOn(string node, Agent agent, params string[] flags)
    {
        Write("deploy.sh", $"[ $SERF_SELF_NAME != {node} ] || {{ {Mark}; {Await("go")}; }}; {Install("v2")}");
        SerfProcess deploy = BeginAsAnna(agent, ["-batch=1", .. flags, $"sh {PathOf("deploy.sh")}"]);
        AwaitRecorded("runs", 1, Patience);
        return deploy;
    }
}
