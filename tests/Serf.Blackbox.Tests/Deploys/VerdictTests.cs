using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>The last lines of a deploy or a rollback, and the short view in a terminal.</summary>
public sealed class VerdictTests : DeployCluster
{
    [Fact]
    public void A_bad_release_shows_all_of_its_check_and_ends_as_a_failure_after_its_rollback()
    {
        Machine web1 = TwoServers();
        string trace = Write("trace", "no key\n" + string.Concat(Enumerable.Repeat("\tfrom launcher.rb\n", 60)));

        CliResult undone = Try(web1, "v2", "-auto-rollback", $"-check=cat {trace}; false", "-check-timeout=1s");

        AssertEnds(1, "web2 \\| no key\nweb2 \\| \tfrom", undone);
        AssertEnds(1, "\nError: app v2 has failed on web2, and is rolled back. All 2 servers run v1.\nDetails: .*\n$", undone);
        Assert.DoesNotContain("-expect", undone.Error, StringComparison.Ordinal);
        Assert.Contains("no key", Follow(web1, undone).Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_repeat_of_the_kept_version_that_fails_its_check_names_only_force()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        string alive = PathOf("alive-$SERF_SELF_NAME");
        AssertEnds(
            0, "\napp v1 has succeeded. All 2 servers run v1.\n$",
            Anna(web1, "deploy", $"-check=test -e {alive}", "-check-timeout=1s", "app", "v1", "--", $"touch {alive}"));
        Array.ForEach(Directory.GetFiles(Folder, "alive-*"), File.Delete);

        CliResult repeat = Anna(web1, "deploy", "app", "v1");

        AssertEnds(1, "its check on web2. web1 has v1, unchecked.\nTo install it again: serf deploy -force app v1\n$", repeat);
        Assert.DoesNotMatch("not kept|rollback|-expect", repeat.Error);
        AwaitMatch(web1, 0, "app v1 has not passed its last check on web2. If an outage is the cause, mend that first. Only if there is none", "top");
        AssertEnds(
            1, "its check on web2. web1 has v1, unchecked.\nTo install it again: serf deploy -force app v1\n$",
            Anna(web1, "deploy", "-auto-rollback", "app", "v1"));
        AssertEnds(0, "All 2 servers run v1.\n$", Follow(web1, repeat));
        AwaitMatch(web1, 0, @"(?s)\A(?!.*its last check)", "top");
    }

    [Fact]
    public void A_rollback_that_restores_no_server_has_failed()
    {
        Machine web1 = TwoServers();
        Write("fail-web2-v1", "");
        Write("fail-web2-v2", "");

        CliResult undone = Try(web1, "v2", "-auto-rollback", "-check=true");

        AssertEnds(1, "and its rollback to v1 has failed on web2.*\nMend web2, then run: serf rollback app v1\n$", undone);
        AwaitMatch(web1, 1, "and run: serf rollback app v1", "kept");
    }

    [Fact]
    public void A_sick_server_has_one_warning_and_a_success_without_it_names_the_next_step()
    {
        Machine web1 = TwoServers();
        string fault = Write("fail-web2-v2", "");
        AssertEnds(1, "has failed on web2", Try(web1, "v2"));
        AwaitMatch(web1, 0, "(?s)failed on web2.*has not finished, and has stopped", "top");
        Assert.Single(Regex.Matches(web1.Cli("kept").Error, "Warning: "));

        CliResult partial = Try(web1, "v2", "-expect=1");

        AssertEnds(0, "\nMend web2, then run: serf deploy app v2\n$", partial);
        File.Delete(fault);
        AssertEnds(0, "All 2 servers run v2.\n$", Follow(web1, partial));
    }

    [Fact]
    public void A_deploy_with_an_unlisted_key_file_ends_with_the_way_out()
    {
        Machine web1 = Server("web1", Web);
        string sign = "-sign=" + PathOf("unlisted");
        Machine.Succeed(CliResult.Of(Binaries.Ours, "keygen", sign));

        CliResult refused = Try(web1, "v1", sign);

        AssertEnds(1, "serf keygen -public=(?s:.*)\nHave your key added to run_signers.*\n$", refused);
        Assert.DoesNotContain("ssh-add", refused.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_migration_is_reported_as_failed_as_half_done_or_as_not_undone()
    {
        Machine web1 = TwoServers();

        CliResult failed = Try(web1, "v2", @"-before=printf 'no such column\nLINE 1: SELECT x\n  ^\n'; false");
        AssertEnds(1, "so nothing was deployed: no such column\n", failed);
        AssertEnds(1, "v2 has failed in its -before on web1. All 2 servers run v1.\nMend the cause.*\n$", failed);
        AwaitMatch(web1, 0, "Rollout of app v2 failed\n- .*: no such column\n", "top");
        Assert.DoesNotContain("0 of 0", failed.Error, StringComparison.Ordinal);

        SerfProcess deploy = BeginAs("anna", web1, Words("v2", [Web, "-before=echo begun; sleep 600"]));
        deploy.WaitForOutput("web1 | begun");
        deploy.Send(Signal.Interrupt);
        AssertEnds(1, "Last known: all 2 servers run v1.\n-before may be half done.*\n$", ResultOf(deploy));
        AwaitMatch(web1, 0, "app v2 was stopped before its first batch", "top");
        AssertEnds(0, "All 2 servers run v1", Anna(web1, "rollback", "app", "v1"));
        AwaitMatch(web1, 0, @"(?s)\A(?!.*before its first batch)", "top");

        Write("fail-web1-v2", "");
        AssertEnds(1, "-before has run on web1, and no rollback undoes that", Try(web1, "v2", "-before=true"));
    }

    [Fact]
    public void A_rollback_to_another_build_of_its_label_ends_with_the_way_to_the_last_other_version()
    {
        Machine web1 = TwoServers();
        Ship(web1, "v2");
        AssertEnds(0, "Kept app v2", Anna(web1, Words("v2", [Web], "rebuilt")));

        CliResult rollback = Anna(web1, "rollback", "app");

        AssertEnds(0, "another build of v2", rollback);
        AssertEnds(0, "\napp is rolled back. All 2 servers run v1.\n$", Follow(web1, rollback));
    }

    [Fact]
    [Trait("Client", "Native")]
    public void A_terminal_has_a_row_for_each_server_and_a_live_line_that_leaves_no_trace()
    {
        Require.Tool("script");
        Machine web1 = TwoServers();
        Write("fail-web2-v2", "");

        string sent = InTerminal(web1, Words("v2", [Web, "-auto-rollback"]));

        Assert.Contains("Waiting for web2 to install v2 (batch 2 of 2)\r\x1b[K", sent, StringComparison.Ordinal);
        Assert.Matches(
            """
            ^Deploying app v2 in place of v1, one server at a time
            web1  v1 -> v2  ok +\S+s
            web2 \| the package database is locked
            web2  v1 -> v2  failed  exit status 100: the package database is locked
            Rolling app back to v1, one server at a time
            web2  v2 -> v1  ok +\S+s
            web1  v2 -> v1  ok +\S+s
            Cause on web2: exit status 100: the package database is locked
            Error: app v2 has failed on web2, and is rolled back. All 2 servers run v1.
            Details: serf history -id=\S+$
            """,
            Regex.Replace(Regex.Replace(sent, ".*\r\x1b\\[K|\r", ""), "Hint: .*\n", ""));
    }

    [Fact]
    [Trait("Client", "Native")]
    public void A_terminal_calls_a_trial_so_and_names_one_command()
    {
        Require.Tool("script");
        Machine web1 = TwoServers();

        Assert.EndsWith("\nFinish: serf deploy app v2\r\n", InTerminal(web1, Words("v2", ["-node=web2"])), StringComparison.Ordinal);

        AwaitMatch(web1, 0, "ok: trial of app v2", "history");
        AwaitMatch(web1, 0, "(?s)\nNOTICES\n.*trial.*Finish", "top");
        Assert.Matches("(?s)ok: deploy app v1.*ok: trial of app v2", InTerminal(web1, "history"));
        Machine.Succeed(Anna(web1, "rollback", "app"));
        SerfProcess top = Keep(new SerfProcess("script", ScriptArguments(web1, ["top"])));
        top.WaitForOutput("trial of app v2 by anna");
        top.WaitForOutput("1 ok, finished on 2 of 2 nodes");
    }

    [Fact]
    [Trait("Client", "Native")]
    public void In_a_terminal_a_rollback_that_leaves_a_server_out_names_one_command()
    {
        Require.Tool("script");
        Machine web1 = Server("web1", Web);
        Server("db", "-tag=role=db");
        Ship(web1, "v1");
        Machine.Succeed(Anna(web1, Words("v2", ["-tag=role=web|db"])));

        Assert.Matches("has left out db.*\nTo see how .*: serf kept app\r\n$", InTerminal(web1, "rollback", "app"));

        AwaitMatch(web1, 1, "To install v1 there too: .*\nTo leave what is installed there: ", "kept", "app");
    }

    [Fact]
    public void A_shell_gets_a_hint_only_in_a_terminal()
    {
        Machine web = Server("web", Web);

        Assert.Contains("gets no terminal", InTerminal(web, "run", "--", "sh"), StringComparison.Ordinal);
        Assert.DoesNotMatch("terminal", InTerminal(web, "run", "--", "sh", "-c", "true"));
        Assert.DoesNotMatch("terminal", InTerminal(web, "run", "--", "sh", "<" + Write("script", "true\n")));
        Assert.DoesNotMatch("terminal", Anna(web, "run", "-n", "--", "sh").Error);
    }

    private string InTerminal(Machine server, params string[] words) => CliResult.Of("script", ScriptArguments(server, words)).Output;

    private string[] ScriptArguments(Machine server, string[] words)
    {
        string command = $"stty cols 100 rows 24; TERM=xterm NO_COLOR=1 SERF_RPC_ADDR=unix://{server.Socket} "
            + $"SERF_SIGN={PathOf("anna")} {Binaries.Ours} {string.Join(' ', words)}";
        return ["-qefc", command, "/dev/null"];
    }

    private Machine TwoServers()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1");
        return web1;
    }

    /// <summary>Runs the command with which a verdict ends.</summary>
    private CliResult Follow(Machine server, CliResult verdict) =>
        Anna(server, Regex.Match(verdict.Error, ": serf (.*)\n$").Groups[1].Value.Split(' '));
}
