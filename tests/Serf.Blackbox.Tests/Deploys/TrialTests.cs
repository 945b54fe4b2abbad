using System;
using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>Trials, <c>-before</c>, and the check as a part of the release.</summary>
public sealed class TrialTests : DeployCluster
{
    [Fact]
    public void A_trial_is_not_kept_and_is_undone_or_finished_without_its_files()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Ship(web1, "v1");

        AssertEnds(0, "app v2 is on trial on web2; v1 stays kept. Finish: serf deploy app v2 ", Try(web1, "v2", "-node=web2"));
        AwaitMatch(web1, 1, "v2 +trial", "kept", "app");
        AssertEnds(0, "Kept app v1", Anna(web1, "rollback", "app"));
        AwaitMatch(web1, 0, "v2 +undone", "kept", "app");
        ShutDown(web1, web2);
        AwaitMatch(Boot(web1), 0, "v2 +undone", "kept", "app");
        AssertEnds(1, "no version 'v2'", Anna(web1, "deploy", "app", "v2"));

        AssertEnds(0, "on trial", Try(web2, "v3", "-node=web2"));
        File.Delete(PathOf("app.tar"));
        AwaitMatch(web1, 1, "(?s)web2: v3.*Finish: serf deploy app v3", "kept");
        AssertEnds(0, "web1: v1 -> v3\nweb2: has v3 already\n", web1.Cli("deploy", "-dry-run", "app", "v3"));
        AssertEnds(0, "(?s)v3 in place of v1.*Kept app v3.* Took ", Anna(web1, "deploy", "app", "v3"));
        Assert.Equal(("v1 v3", "v1 v2 v1 v3"), (Runs("web1"), Runs("web2")));

        web2.Run("tags", "-set=role=worker");
        AwaitMatch(web1, 0, "app was installed on web2, which it no longer selects", "kept");
        AssertEnds(0, "v1 is an earlier version", Try(web1, "v1", "-dry-run"));
        AssertEnds(0, "v1 is an earlier version", Try(web1, "v1"));
    }

    [Fact]
    public void A_migration_runs_once_before_the_batches_and_nothing_gets_past_its_failure()
    {
        string before = $"-before=echo $SERF_DEPLOY_VERSION $(head -n 1 app.tar) >> {PathOf("migrations")}; [ ! -e {PathOf("lock")} ]";
        Machine web1 = Server("web1", Web);
        Ship(web1, "v1");
        string fault = Write("lock", "");

        AssertEnds(1, @"-before has failed on web1 \(exit status 1\)", Try(web1, "v2", before));
        AssertEnds(1, "no version 'v2'", Anna(web1, "deploy", "app", "v2"));
        Assert.Equal(("v1", "v1"), (Runs("web1"), TagOf(web1)));

        File.Delete(fault);
        Ship(web1, "v2", before);
        AssertEnds(0, "-before does not run", Try(web1, "v2", before));
        Server("web2", Web);
        AwaitRow(web1, 0, "app v2 v1 2 of 2");
        AssertEnds(0, "Kept app v1", Anna(web1, "rollback", "app"));
        AssertEnds(0, "Kept app v2", Anna(web1, "rollback", "app", "v2"));
        Assert.Equal(["v2 v2", "v2 v2"], Recorded("migrations"));
    }

    [Fact]
    public void A_failed_migration_without_files_raises_an_alarm_and_an_interrupted_deploy_has_not_failed()
    {
        Machine web = Server("web", Web);
        AssertEnds(0, "Kept app v1", Anna(web, "deploy", "app", "v1", "--", "true"));

        AssertEnds(1, "-before has failed", Anna(web, "deploy", "-before=echo no such column; false", "app", "v2", "--", "true"));
        AwaitMatch(web, 0, "(?s)Rollout of app v2 failed.*no such column", "top");
        AwaitMatch(web, 0, "failed: deploy app v2(?s).*no such column", "history", "-name=app");

        SerfProcess deploy = BeginAs("anna", web, "deploy", "app", "v3", "--", "echo begun; sleep 600");
        deploy.WaitForOutput("web | begun");
        deploy.Send(Signal.Interrupt);
        Assert.Contains("Last known: web has stopped installing v3.", ResultOf(deploy).Error, StringComparison.Ordinal);
        AwaitMatch(web, 1, "v3 +stopped", "kept", "app");
        AwaitMatch(web, 0, "0 of 1; web: unfinished", "top");
        Require.Tool("script");
        string kept = $"'{Binaries.Ours}' kept -rpc-addr=unix://{web.Socket}";
        AssertEnds(1, "", CliResult.Of("script", "-qec", kept, PathOf("screen")));
        Assert.Contains("0 of 1; web: unfinished", File.ReadAllText(PathOf("screen")), StringComparison.Ordinal);

        SerfProcess migration = BeginAs("anna", web, "deploy", "-before=echo begun; sleep 600", "app", "v4", "--", "true");
        migration.WaitForOutput("web | begun");
        migration.Send(Signal.Interrupt);
        Assert.Equal(1, ResultOf(migration).ExitCode);
        AwaitMatch(web, 1, "v4 +stopped", "kept", "app");
        CliResult history = AwaitMatch(web, 0, "stopped: deploy app v4", "history", "-name=app");
        Assert.DoesNotContain("kept-attempt", history.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_deploy_that_ends_a_trial_says_so_and_a_rollback_names_a_server_that_it_no_longer_selects()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Ship(web1, "v1");
        AssertEnds(0, "(?s)on trial.*\nTook ", Try(web1, "v2", "-node=web2"));
        AwaitMatch(web1, 1, "v2 +trial", "kept", "app");
        AwaitMatch(web1, 0, "ok: trial of app v2.*\\n +a trial", "history", "-name=app");

        AssertEnds(0, "this ends the trial of v2 on web2", Try(web1, "v3", "-node=web2"));
        web2.Run("tags", "-set", "role=db");
        AwaitMatch(web1, 1, "installed on web2, which it no longer selects", "kept");
        AssertEnds(0, "this version is not for web2", Anna(web1, "rollback", "app"));

        AwaitMatch(web1, 0, "web2 .*kept-failed=app", "members");
        ShutDown(web2, web1);
        AwaitMatch(web1, 0, "installed on web2, which it no longer selects", "kept");
    }

    [Fact]
    public void A_deploy_waits_for_the_migration_of_a_killed_client()
    {
        string hold = Write("hold", "");
        string before = $"-before=cd {Folder}; echo begin >> steps; while [ -e hold ]; do sleep 0.05; done; echo end >> steps";
        Machine web = Server("web", Web);
        SerfProcess killed = BeginAs("anna", web, Words("v1", [Web, before]));
        AwaitRecorded("steps", 1);
        killed.Send(Signal.Kill);

        SerfProcess next = BeginAs("anna", web, Words("v1", [Web, before]));
        AwaitText(() => next.Error, "Waiting for the -before of app on web");
        File.Delete(hold);

        AssertEnds(0, "Kept app v1", ResultOf(next));
        Assert.Equal(["begin", "end", "begin", "end"], Recorded("steps"));
    }

    [Fact]
    public void A_check_has_its_files_after_a_restart_and_a_failure_after_the_pause_stops_the_deploy()
    {
        string script = Write("check.sh", $"""
            [ ! -e {PathOf("outage")} ] || ! echo "$SERF_DEPLOY_NAME $SERF_DEPLOY_VERSION has no database" || exit
            mkdir {PathOf("passed")}
            """);
        Machine ops = Server("ops");
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        string outage = Write("outage", "");
        SerfProcess deploy = BeginAs("anna", ops, Words("v1", [Web, $"-file={script}", "-check=sh check.sh", "-pause=10ms"]));
        AwaitText(() => deploy.Error, "web1: the check fails so far: app v1 has no database");

        web1.Kill();
        File.Delete(outage);
        Boot(web1);

        AssertEnds(1, "(?s)web1: check passed.*web1: failed: after the pause", ResultOf(deploy));
        AwaitMatch(ops, 1, "web1: failed", "kept");
        Assert.Equal(("v1", "", null), (Runs("web1"), Runs("web2"), TagOf(web1)));
        Eventually.True(
            "no directory is left", Patience, () => Directory.GetFileSystemEntries(PathOf("web1/events/commands")).Length == 0);
    }
}
