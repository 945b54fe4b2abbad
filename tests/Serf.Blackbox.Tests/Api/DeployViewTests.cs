using System;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>How the dashboard and <c>serf top</c> name the steps of a deploy.</summary>
public sealed class DeployViewTests : CommandCluster
{
    [Fact]
    public void A_rollback_is_finished_a_migration_has_its_deploy_and_a_trial_is_no_alarm()
    {
        Require.Browser();
        Agent web = Webs(2)[0];
        int Deploy(params string[] words) => web.Cli(["deploy", $"-sign={PathOf("anna")}", "-batch=1", .. words]).ExitCode;
        Assert.Equal(0, Deploy("app", "v1", "--", "true"));
        Assert.Equal(0, Deploy("shop", "v1", "--", "true"));
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{web.Address}:{HttpPort.Port}/");

        Assert.Equal(1, Deploy("-auto-rollback", "shop", "v2", "--", "false"));
        browser.AwaitText("#timeline button:not(:has(.progress))", "Rollback to shop v1 by anna\n✓ 1 ok, finished on 2 of 2 nodes");
        AwaitOutput(web, "1 ok (1 of 2 nodes)", "top");
        AwaitOutput(web, "1 ok (1 of 2 nodes)", "top", "-format=json");
        browser.AwaitText("#kept-list > li", "app v1");

        Assert.Equal(1, Deploy("-before=exit 3", $"-file={Write("code", "v3")}", "shop", "v3", "--", "true"));
        browser.AwaitText("#timeline .alarm", "Migration for shop v3 by anna\n✕ 1 failed");
        AwaitOutput(web, "migration for shop v3 by anna: exit 3", "top");
        browser.AwaitText("#kept-list > li", "✕ shop v1");
        browser.AwaitText("#alarms .remedy", "serf rollback shop");
        browser.Click("#alarms button");
        browser.AwaitText("#results .bad", "exit status 3");

        Assert.Equal(0, Deploy("-node=web2", "shop", "v4", "--", "true"));
        browser.AwaitText("#kept-list > li", "shop v4 is on trial on web2");
        browser.AwaitText("header:not(.alarm)", "only when it installs it");
        Assert.DoesNotContain("✕", browser.Text("#kept"), StringComparison.Ordinal);
        Assert.Empty(browser.Surprises);
    }
}
