using System.Text.Json.Nodes;
using Serf.Blackbox.Deploys;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Once;

public sealed class VoterNoticeTests : DeployCluster
{
    [Fact]
    public void Top_has_a_notice_only_while_two_voters_are_in_use_and_cron_gets_no_mail()
    {
        Machine web1 = Server("web1");
        Machine web2 = Server("web2");
        AwaitMatch(web1, 0, "voters = web1, web2", "info");
        Assert.DoesNotMatch("voters", web1.Run("top"));

        Assert.Equal(new CliResult("", "", 0), web1.Cli("once", "report", "--", "true"));

        Assert.Empty(AwaitMatch(web2, 0, "only two voters, web1 and web2, .* unless both are up", "top").Error);
        JsonNode state = JsonNode.Parse(web2.Run("top", "-format=json"))!;
        Assert.Equal((true, "voters"), ((bool?)state["ok"], (string?)state["notices"]![0]!["kind"]));

        Server("lb1");
        AwaitMatch(web2, 0, @"(?s)\A(?!.*voters)", "top");
    }
}
