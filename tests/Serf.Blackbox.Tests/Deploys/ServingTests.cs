using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>A version that fails costs one batch, and a server that is out of service holds up no other.</summary>
public sealed class ServingTests : DeployCluster
{
    [Fact]
    public void Repeating_a_rollback_takes_no_further_server_until_the_advised_flag_allows_it()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1", "-batch=1");
        Ship(web1, "v2");
        Write("fail-web1-v1", "");
        AssertEnds(1, "web1: failed", Anna(web1, "rollback", "app"));

        AssertEnds(1, "may have taken web1 out of service.*add -expect=1\n", Anna(web1, "rollback", "app"));

        Assert.Equal("v1 v2", Runs("web2"));
        AssertEnds(0, "(?s)no other server is in service.*Kept app v1", Anna(web1, "rollback", "-expect=1", "app"));
    }

    [Fact]
    public void A_repeat_warns_of_a_server_that_has_crashed_in_its_batch_also_after_the_others_have_restarted()
    {
        Machine web2 = Server("web2", Web);
        Machine web1 = Server("web1", Web);
        Ship(web2, "v1");
        Write("hold-web1-v2", "");
        SerfProcess first = BeginAs("anna", web2, Words("v2", [Web, "-batch=1"]));
        AwaitRun("web1", "v2");
        web1.Process.Send(Signal.Kill);
        AssertEnds(1, "1 not begun", ResultOf(first));
        web2.Process.Send(Signal.Terminate);
        web2.Process.WaitForExit(Patience);
        web2.Start();

        AssertEnds(0, "Warning: an earlier try of this version may have taken down web1", Try(web2, "v2", "-batch=1"));

        Assert.Equal("v1 v2", Runs("web2"));
    }

    [Fact]
    public void A_version_that_is_kept_while_most_servers_are_down_gets_a_warning()
    {
        Machine web1 = Server("web1", Web);
        Machine[] others = [Server("web2", Web), Server("web3", Web)];
        Assert.DoesNotContain("most servers", Try(web1, "v1").Error, StringComparison.Ordinal);
        Array.ForEach(others, static one => one.Process.Send(Signal.Kill));
        Eventually.True(
            "both have failed", Patience, () => Regex.Count(web1.Cli("members").Output, " failed ") == 2, web1.Process.Describe);

        AssertEnds(0, "Warning: most servers are down", Try(web1, "v2"));
    }

    [Theory]
    [InlineData("-batch=1")]
    [InlineData("-batch=100%")]
    public void A_new_server_gets_the_version_of_a_rollback_that_waits_only_for_a_broken_server(string batch)
    {
        SerfProcess rollback = RollBackBesideHungServer(Server("web1", Web), batch);
        Server("web4", Web);
        AwaitRun("web4", "v1");
        File.Delete(PathOf("hold-web3-v1"));

        CliResult result = ResultOf(rollback);
        AssertEnds(0, "Only the exit code waits for web3", result);
        Assert.DoesNotContain("did not confirm", result.Error, StringComparison.Ordinal);
        Assert.Equal("v1", Runs("web4"));

        // If the client is slow, web3 retries the kept v2 before the rollback.
        Assert.Matches("^v1( v2)+ v1$", Runs("web3"));
    }

    [Fact]
    public void A_server_that_still_hangs_when_the_client_of_a_kept_rollback_has_died_has_an_alarm()
    {
        Machine web1 = Server("web1", Web);

        RollBackBesideHungServer(web1, "-batch=1").Send(Signal.Kill);

        // A server that has just joined gets a minute.
        Eventually.True(
            "it has an alarm", Patience + TimeSpan.FromMinutes(1),
            () => Anna(web1, "kept").Error.Contains("web3: still installing", StringComparison.Ordinal), web1.Process.Describe);
    }

    [Theory]
    [InlineData("text")]
    [InlineData("json")]
    public void A_rollback_goes_on_beside_a_slow_broken_server_and_shows_its_output_and_result_once(string format)
    {
        string script = File.ReadAllText(PathOf("install.sh"));
        Write("install.sh", $"seq 3000; printf 'begun on %s' \"$SERF_SELF_NAME\"\n{script}\necho ', and ended'");
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Server("web3", Web);
        Ship(web1, "v1", "-batch=1");
        Write("fail-web3-v2", "");
        Ship(web1, "v2", "-expect=2");
        string hold = Write("hold-web3-v1", "");

        SerfProcess rollback = BeginAs("anna", web1, "rollback", $"-format={format}", "app");
        Eventually.True("the others are back", Patience, () => Runs("web2") == "v1 v2 v1", rollback.Describe);
        File.Delete(hold);

        CliResult result = ResultOf(rollback);
        AssertEnds(0, "3 of 3 nodes succeeded", result);
        string[] lines = [.. result.Output.Split('\n').Where(static line => line.Contains("web3", StringComparison.Ordinal))];
        Assert.Contains("begun on web3, and ended", lines[3000], StringComparison.Ordinal);
        Assert.Equal(format == "json" ? [true] : [], lines[3001..].Select(static line => (bool)JsonNode.Parse(line)!["success"]!));
    }

    // Returns when the version is kept.
    private SerfProcess RollBackBesideHungServer(Machine web1, string batch)
    {
        Server("web2", Web);
        Server("web3", Web);
        Ship(web1, "v1", "-batch=1");
        Write("fail-web3-v2", "");
        Ship(web1, "v2", "-expect=2");
        Write("hold-web3-v1", "");
        SerfProcess rollback = BeginAs("anna", web1, "rollback", batch, "app");
        Eventually.True(
            "v1 is kept", 2 * Patience, () => Regex.IsMatch(Anna(web1, "kept", "app").Output, "v1 +kept"), rollback.Describe);
        return rollback;
    }
}
