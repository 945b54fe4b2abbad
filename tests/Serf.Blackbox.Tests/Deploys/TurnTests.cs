using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using System.Threading;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>A deploy holds its turn for as long as its client lives.</summary>
public sealed class TurnTests : DeployCluster
{
    private const string AnnasDeploy = "the deploy of app v2 by anna through web1";
    private const string Advice = "app has not finished, and has stopped.*serf rollback app";

    private static readonly TimeSpan _beyondLease = TimeSpan.FromSeconds(12);

    [Theory]
    [InlineData("batch", Signal.Stop)]
    [InlineData("pause", Signal.Kill)]
    public void A_deploy_waits_for_a_slow_colleague_but_not_for_a_dead_client(string slowStep, Signal signal)
    {
        Machine web1 = Server("web1", Web, $"-signer=bob:{NewKey("bob")}");
        Machine web2 = Server("web2", Web);
        Ship(web1, "v1", "-batch=2");
        if (slowStep == "batch")
        {
            Write("hold-web2-v2", "");
        }

        SerfProcess app = BeginAs("anna", web1, Words("v2", [Web, "-batch=1", "-pause=1h", Check]));
        AwaitRun("web2", "v2");
        SerfProcess config = BeginAs("bob", web2, "deploy", "-batch=2", "config", "c1", "--", "true");
        Thread.Sleep(_beyondLease);

        const string Lines = $"(?s)Running: {AnnasDeploy}\n.*Waiting: [^\n]*config c1 by bob through web2, for {AnnasDeploy}";
        Assert.DoesNotContain("rollback", AwaitMatch(web2, 1, Lines, "kept").Error, StringComparison.Ordinal);
        Assert.DoesNotContain("rollback", AwaitMatch(web2, 0, Lines, "top").Output, StringComparison.Ordinal);
        JsonArray turns = JsonNode.Parse(web1.Cli("kept", "-format=json").Output)!["turns"]!.AsArray();
        Assert.Equal(
            ["deploy app v2 running anna ", $"deploy config c1 waiting bob {AnnasDeploy}"],
            turns.Take(2).Select(one => $"{one!["kind"]} {one["name"]} {one["version"]} {one["state"]} {one["signer"]} {one["waits_for"]}"));

        app.Send(signal);
        File.Delete(PathOf("hold-web2-v2"));

        AssertEnds(0, $"(?s)Waiting for {AnnasDeploy}.*Kept config c1", ResultOf(config));
        AwaitMatch(web2, 1, Advice, "kept");
        AwaitMatch(web2, 0, Advice, "top");
        AwaitMatch(web2, 0, """stopped":\s*\[\s*"app"\s*\]""", "top", "-format=json");
    }

    [Fact]
    public void A_server_that_joins_during_the_first_deploy_shows_it_running_and_then_unfinished()
    {
        Machine web1 = Server("web1", Web);
        _ = Server("web2", Web);
        Write("hold-web2-v2", "");
        SerfProcess app = BeginAs("anna", web1, Words("v2", [Web, "-batch=1", Check]));
        AwaitRun("web2", "v2");

        Machine late = Server("db1");

        CliResult running = AwaitMatch(late, 0, $"Running: {AnnasDeploy}", "top");
        Assert.DoesNotContain("has not finished", running.Output, StringComparison.Ordinal);
        app.Send(Signal.Kill);
        File.Delete(PathOf("hold-web2-v2"));

        // A recent batch holds the alarm back.
        Thread.Sleep(TimeSpan.FromMinutes(1));
        AwaitMatch(late, 0, "The first rollout of app has not finished.*serf kept -delete app", "top");
        Assert.DoesNotContain("unselected", late.Run("top", "-format=json"), StringComparison.Ordinal);
        AssertEnds(0, "app", Anna(late, "kept", "-delete", "app"));
        AwaitMatch(late, 0, "^db1: 3 alive, [0-9.]+ events/s", "top");
    }
}
