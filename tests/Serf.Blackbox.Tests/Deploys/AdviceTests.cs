using System;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>What a deploy or a rollback advises on a bad day, and what it does not.</summary>
public sealed class AdviceTests : DeployCluster
{
    [Fact]
    public void An_automatic_rollback_drops_a_goal_that_is_out_of_reach_of_which_the_deploy_has_warned()
    {
        Machine web = Server("web", Web);
        Ship(web, "v1");

        CliResult undone = Try(web, "v2", "-expect=2", "-auto-rollback", "-format=json");
        Write("fail-web-v1", "");
        CliResult stuck = Try(web, "v2", "-expect=2", "-auto-rollback");

        AssertEnds(1, "(?s)Warning: -expect=2 is more than the live servers.*Batch 1.*Rolling app back", undone);
        Assert.EndsWith("\n{\"rolled_back\":true,\"version\":\"v1\"}\n", undone.Output, StringComparison.Ordinal);
        AssertEnds(1, "To finish the rollback: serf rollback app v1\n", stuck);
    }

    [Fact]
    public void The_last_line_of_a_failed_rollback_leads_back_to_the_kept_version()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1");
        Ship(web1, "v2");
        Write("fail-web1-v1", "");

        string command = Regex.Match(Anna(web1, "rollback", "app").Error, ": serf (.*)\n$").Groups[1].Value;

        AssertEnds(0, "All 2 servers run v2", Anna(web1, command.Split(' ')));
    }

    [Fact]
    public void The_alarm_of_a_failed_deploy_advises_a_repeat_only_after_a_repair()
    {
        Machine web = Server("web", Web);
        Ship(web, "v1");
        Write("fail-web-v2", "");

        AssertEnds(1, "has failed on web", Try(web, "v2"));

        AwaitMatch(web, 1, "has stopped. Mend the cause, and repeat its command. To give it up: serf rollback app\n", "kept");
        AwaitMatch(web, 0, "has stopped. Mend the cause, and repeat its command. To give it up: serf rollback app\n", "top");
    }

    [Fact]
    public void Neither_servers_that_go_down_in_their_batch_nor_a_refusal_get_the_advice_to_repeat()
    {
        Machine web3 = Server("web3", Web);
        Machine[] others = [Server("web1", Web), Server("web2", Web)];
        Array.ForEach(others, one => Write($"hold-{one.Name}-v1", ""));
        SerfProcess deploy = BeginAs("anna", web3, Words("v1", [Web, "-batch=2"]));
        Array.ForEach(others, one => AwaitRun(one.Name, "v1"));
        Array.ForEach(others, static one => one.Process.Send(Signal.Kill));

        CliResult crashed = ResultOf(deploy);
        CliResult refused = Try(web3, "v1", "-batch=1");

        AssertEnds(1, "v1 may have taken down web1, web2", crashed);
        AssertEnds(1, "more than one batch", refused);
        Assert.DoesNotMatch("repeat|again|-expect", crashed.Error + refused.Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Top_in_a_pipe_advises_no_repeat_of_a_deploy_that_has_taken_a_server_down(bool isClientKilled)
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Ship(web1, "v1");
        Write("hold-web2-v2", "");
        SerfProcess deploy = BeginAs("anna", web1, Words("v2", [Web, "-batch=1"]));
        AwaitRun("web2", "v2");
        if (isClientKilled)
        {
            deploy.Send(Signal.Kill);
            AwaitMatch(web1, 0, @"(?s)\A(?!.*\nweb2 [^\n]*kept.app=v1).*Finish: serf deploy app v2", "top");
        }

        web2.Process.Send(Signal.Kill);

        CliResult top = AwaitMatch(web1, 0, "has stopped. Find out what has taken web2 down", "top");

        Assert.DoesNotMatch("(?i)repeat|Finish: ", top.Output);
    }
}
