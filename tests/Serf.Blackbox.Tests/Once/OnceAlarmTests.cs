using System;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Once;

/// <summary>What raises and ends the alarm of a job.</summary>
public sealed class OnceAlarmTests : CommandCluster
{
    private const string Period = "-every=3000d";

    [Fact]
    public void Each_refusal_names_a_command_that_runs_and_its_success_ends_the_alarm()
    {
        Agent web = Node("web", null);
        string line = $"serf once -rpc-addr={web.Rpc} {Period} backup -- test -e '{PathOf("is mended")}'";
        for (int count = 0; count < 3; count++)
        {
            AssertEnds(2, "has failed", Type(line));
            line = Regex.Match(Type(line).Output, "is taken by web\r\nTo run it again: (.*)\r").Groups[1].Value;
        }

        AwaitAlarms(web, "exit status 1");
        Write("is mended", "");
        AssertEnds(0, "", Type(line));
        AwaitAlarms(web, "^$");
        Assert.Contains("serf_once_period_seconds{name=\"backup\"} 259200000\n", Metrics(web), StringComparison.Ordinal);

        static CliResult Type(string line) => CliResult.Of("script", "-qec", $"'{Binaries.Ours}'{line[4..]}", "/dev/null");
    }

    [Fact]
    public void A_job_that_dies_with_its_node_has_failed_and_one_that_outlives_its_agent_has_not()
    {
        Agent[] webs = Webs(2);
        SerfProcess dying = Start(webs, "backup");
        SerfProcess living = Start(webs, "mail");
        End(webs[1], Signal.Kill);
        dying.Send(Signal.Kill);
        AwaitAlarms(webs[0], "Job backup failed on web2: no result, because its node is down");

        Return("web2", webs[0]);
        AwaitOutput(webs[0], "lost on web2", "history", "-name=backup");
        AwaitAlarms(webs[0], "^Job backup failed on web2: no result, because its node went down.*$");

        webs[0].Run("once", "-keep=1s", "backup", "--", "true");
        AwaitAlarms(webs[0], "^$");
        Write("go", "");
        Assert.Equal(0, living.WaitForExit(Patience));
    }

    [Fact]
    public void A_node_that_was_down_forgets_a_job_after_all_others_have_restarted()
    {
        Agent[] webs = Webs(2);
        AssertEnds(2, "has failed", webs[0].Cli("once", Period, "backup", "--", "false"));
        Eventually.True("web2 knows the failure", Patience, () => Has(webs[1], "last_failure"));
        End(webs[1], Signal.Terminate);

        AssertEnds(0, "knows no job 'bakup'", webs[0].Cli("once", "-forget", "bakup"));
        AssertEnds(1, "without its period: backup", webs[0].Cli("once", "-forget", "backup@2026-01-01"));
        AssertEnds(1, "and no command", webs[0].Cli("once", "-forget", "backup", "--", "true"));
        AssertEnds(0, "^Job backup is forgotten.*$", webs[0].Cli("once", "-forget", "backup"));
        End(webs[0], Signal.Terminate);
        webs[0] = Return("web1", null);
        webs[1] = Return("web2", webs[0]);

        Eventually.True("both forget it", Patience, () => !webs.Any(web => Has(web, "last_failure|period|first")));
        AwaitAlarms(webs[1], "^$");
        AssertEnds(3, "", webs[1].Cli("once", Period, "backup", "--", "true"));
        Eventually.True("the call brings it back", Patience, () => Has(webs[1], "period"));
    }

    private static bool Has(Agent agent, string series) => Regex.IsMatch(Metrics(agent), $"(?m)^serf_once_({series}).*backup");

    private static string Metrics(Agent agent)
    {
        using HttpPort port = new(agent.Address);
        return port.Get("/metrics").Body;
    }

    private static void AwaitAlarms(Agent agent, string pattern)
    {
        using HttpPort port = new(agent.Address);
        string Read() => string.Join('\n', JsonNode.Parse(port.Get("/v1/alarms").Body)!["alarms"]!.AsArray()
            .Select(alarm => $"{alarm!["text"]}: {alarm["reason"]}"));
        Eventually.True($"the alarms match '{pattern}'", Patience, () => Regex.IsMatch(Read(), pattern), Read);
    }

    private SerfProcess Start(Agent[] webs, string job)
    {
        SerfProcess call = Begin(webs[1], "once", Period, job, "--", "sh", "-c", "echo ready; " + Await("go"));
        call.WaitForOutput("ready\n");
        Assert.All(webs, web => AwaitOutput(web, "started on web2", "history", $"-name={job}"));
        return call;
    }
}
