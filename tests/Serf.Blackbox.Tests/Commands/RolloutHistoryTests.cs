using System;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>What <c>serf history</c> says about rollouts.</summary>
public sealed class RolloutHistoryTests : CommandCluster
{
    [Fact]
    public void A_failed_rollout_is_one_entry_on_every_node_and_each_of_its_IDs_leads_there()
    {
        Agent[] webs = Webs(3);
        Write("app", "v1");
        const string Check = "-check=echo status $((499 + 1)); [ $SERF_SELF_NAME != web3 ]";
        CliResult run = RunAsAnna(webs[0], "-batch=1", "-check-timeout=2s", Check, $"-file={PathOf("app")}", "echo installed");
        Assert.Equal(1, run.ExitCode);
        const string Entry = @"rollout +failed: command echo installed, signed by anna, 1 of 2 nodes succeeded, 1 not begun \(\S+\)\n"
            + @" +web3: check not passed.*\n +web3 \| status 500\n +from web1, on web2, web3, with the check .*\n";

        AwaitOutput(webs[1], "1 not begun", "history");
        Assert.Matches($@"^\S+ \S+ +{Entry}$", webs[1].Run("history", "-name=run"));
        string json = webs[1].Run("history", "-name=run", "-format=json");
        Assert.Equal(2, Regex.Count(json, "\"kind\":\"command\""));
        Assert.Matches("\"kind\":\"rollout\".*\"verdict\":\"failed\".*\"failed\":\\[\"web3\"\\]", json);
        foreach (string id in Regex.Matches(run.Error + json, @"\b[1-9]\d*-[0-9a-f]{16}").Select(one => one.Value).Distinct())
        {
            Assert.Matches(Entry + @"web2: ok(?s).*web3: failed: check not passed", webs[1].Run("history", $"-id={id}"));
        }

        Assert.DoesNotContain("serf-rollout", webs[1].Run("queue"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Signal.Kill, "no verdict: command .* after 1 of 2 nodes began")]
    [InlineData(Signal.Interrupt, "stopped: command .*, 0 of 1 nodes succeeded, 1 not begun")]
    public void A_rollout_whose_client_is_ended_is_not_ok(Signal signal, string state)
    {
        Agent[] webs = Webs(2);
        SerfProcess run = BeginAsAnna(webs[0], "-batch=1", "-check=false", Mark);
        AwaitRecorded("runs", 1, Patience);

        run.Send(signal);
        run.WaitForExit(Patience);

        Eventually.True($"the history shows {state}", Patience, () => Regex.IsMatch(webs[0].Run("history"), state));
    }
}
