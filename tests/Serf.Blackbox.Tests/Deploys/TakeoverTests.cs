using System;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>What <c>-auto-rollback</c> does after a failed <c>-before</c> depends on what the deploy has found.</summary>
public sealed class TakeoverTests : DeployCluster
{
    [Fact]
    public void A_failed_migration_rolls_back_the_deploy_that_it_has_displaced_but_no_trial()
    {
        string[] failing = ["-before=false", "-auto-rollback"];
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1", "-batch=1");
        Assert.DoesNotContain("Rolling app back", Try(web1, "v2", failing).Error, StringComparison.Ordinal);

        SerfProcess displaced = BeginAs("anna", web1, Words("v3", [Web, Check, "-batch=1", "-pause=1h", "-auto-rollback"]));
        AwaitMatch(web1, 0, "web2", "members", "-tag=kept.app=v3");
        AssertEnds(1, "(?s)-before has failed.*Rolling app back to v1", Try(web1, "v4", failing));
        Assert.Equal("v1 v3 v1", Runs("web2"));
        displaced.Send(Signal.Kill);

        AssertEnds(0, "on trial on web2", Try(web1, "v5", "-node=web2"));
        AwaitMatch(web1, 1, "v5 trial", "kept", "app");
        AssertEnds(1, "-before has failed", Try(web1, "v6", failing));
        Assert.Equal("v1 v3 v1 v5", Runs("web2"));
    }
}
