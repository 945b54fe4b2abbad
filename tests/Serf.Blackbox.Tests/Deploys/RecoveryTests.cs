using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>The way to a good version after a server, a file, a key or a database has failed.</summary>
public sealed class RecoveryTests : DeployCluster
{
    [Fact]
    public void A_rollback_passes_a_sick_server_and_has_a_line_of_JSON_for_each()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Server("web3", Web);
        Ship(web1, "v1", "-batch=3");
        Write("fail-web2-v2", "");
        Write("fail-web2-v1", "");
        AssertEnds(1, "Cause on web2: .*\n.*-expect=2", Try(web1, "v2"));

        CliResult rollback = Anna(web1, "rollback", "-batch=1", "-format=json", "app");

        AssertEnds(1, "app is rolled back, except on web2\nCause on web2", rollback);
        Assert.Equal(
            ["web1 true", "web2 false", "web3 true"],
            rollback.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)
                .Where(line => line["node"] is not null && line["success"] is not null)
                .Select(line => $"{line["node"]} {line["success"]}").Order(StringComparer.Ordinal));
        Assert.Equal(("v1 v2 v1", "v1"), (Runs("web1"), Runs("web3")));
        Assert.DoesNotContain("not finished", AwaitRow(web1, 1, "app v1 - 2 of 3; web2: failed").Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-file=absent.tar", "absent.tar")]
    public void After_a_missing_file_or_a_typo_a_rollback_needs_its_version(string flag, string error)
    {
        Machine web = Server("web", Web);
        Ship(web, "v1");
        Ship(web, "v2");
        AssertEnds(1, error, Try(web, "v3", flag));

        AssertEnds(1, "v2 stays. To go back to v1: serf rollback app v1\n", Anna(web, "rollback", "app"));

        Assert.Equal("v1 v2", Runs("web"));
        AssertEnds(0, "Kept app v1", Anna(web, "rollback", "app", "v1"));
    }

    [Fact]
    public void Signing_a_version_again_lets_a_rollback_work_without_the_old_key()
    {
        Machine web = Server("web", Web, $"-signer=bob:{NewKey("bob")}");
        Ship(web, "v1");
        Ship(web, "v2");

        AssertEnds(0, "Signed app v1 too", ResultOf(BeginAs("bob", web, "deploy", "app", "v2")));
        Machine.Succeed(web.Init("-remove-signer=anna"));

        AssertEnds(0, "Kept app v1", ResultOf(BeginAs("bob", web, "rollback", "app")));
        Assert.Equal("v1 v2 v1", Runs("web"));
    }

    [Fact]
    public void A_server_whose_check_has_failed_in_its_batch_recovers_without_another_run()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        string outage = Write("sick-web2-v1", "");
        AssertEnds(0, "(?s)web2: failed.*Kept app v1", Try(web1, "v1", "-batch=2", "-expect=1", Check, "-check-timeout=2s"));

        File.Delete(outage);

        AwaitRow(web1, 0, "app v1 - 2 of 2");
        Assert.Equal("v1", Runs("web2"));
    }
}
