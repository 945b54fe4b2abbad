using System;
using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>A server in service tells an outage from a sick server, by the check of its installed version.</summary>
public sealed class OutageTests : DeployCluster
{
    [Fact]
    public void An_automatic_rollback_leaves_the_last_server_alone_and_is_finished_after_the_outage()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        string check = $"-check=test ! -e {PathOf("outage")} || ! echo no database";
        Ship(web1, "v1", "-batch=1", check, "-check-timeout=1s");
        string hold = Write("hold-web1-v2", "");
        SerfProcess deploy = BeginAs("anna", web1, Words("v2", [Web, "-batch=1", check, "-check-timeout=1s", "-auto-rollback"]));
        AwaitRun("web1", "v2");
        string outage = Write("outage", "");
        File.Delete(hold);

        CliResult stopped = ResultOf(deploy);

        AssertEnds(1, "fails on web2 too, which is in service: exit status 1: no database\n.*looks like an outage", stopped);
        AssertEnds(1, "\nTo finish the rollback: serf rollback app v1\n$", stopped);
        AssertEnds(1, "\nIf v1 works on the others, .* the last server: serf rollback -expect=1 app v1\n", stopped);
        Assert.DoesNotContain("add -expect", stopped.Error, StringComparison.Ordinal);
        Assert.Equal(("v1 v2", "v2"), (Runs("web2"), TagOf(web2)));
        Assert.Null(TagOf(web2, "kept-failed"));
        Assert.DoesNotMatch("failed on [^\"]*web2", web1.Cli("top", "-format=json").Output);
        File.Delete(outage);
        AssertEnds(0, "All 2 servers run v1", Anna(web1, "rollback", "app", "v1"));
    }

    [Fact]
    public void A_sick_server_does_not_stop_it_because_the_check_has_its_directory_and_its_variables()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        string[] flags =
        [
            "-batch=1", "-check-timeout=1s",
            $"-check=echo $SERF_SELF_NAME >> {PathOf("checks")}; test -e $SERF_DEPLOY_VERSION -a ! -e {PathOf("sick-$SERF_SELF_NAME")}",
        ];
        const string Unpack = "touch $SERF_DEPLOY_VERSION";
        AssertEnds(0, "Kept app v1", Anna(web1, ["deploy", "-auto-rollback", .. flags, "app", "v1", "--", Unpack]));
        Assert.Equal(["web2", "web1"], Recorded("checks"));
        Write("sick-web1", "");

        CliResult undone = Anna(web1, ["deploy", "-auto-rollback", .. flags, "app", "v2", "--", Unpack]);

        AssertEnds(1, "(?s)Running the check on web2, which is in service\nweb2: check passed\n.*Kept app v1", undone);
        Assert.Equal("v1", TagOf(web2));
    }

    [Theory]
    [InlineData("echo 1 >port", "cat port")]
    [InlineData("echo exit 0 >check; chmod +x check", "./check")]
    public void A_check_that_needs_what_its_command_has_left_takes_no_further_server(string command, string check)
    {
        CliResult stopped = FailOnSecondOfThree(command, $"{check} && test ! -e {PathOf("sick-$SERF_SELF_NAME")}", "sick-web3");

        AssertEnds(1, "(?s)fails on web1 too, which is in service: .*To finish the rollback", stopped);
        Assert.DoesNotContain("Kept app v1", stopped.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_check_that_needs_only_the_sent_files_shows_an_outage_whatever_its_command_has_unpacked()
    {
        string check = $"ls && grep old settings && test ! -e {PathOf("outage")}";

        CliResult stopped = FailOnSecondOfThree("mkdir app; touch app/port", check, "outage");

        AssertEnds(1, "fails on web1 too, which is in service: .*\n.*looks like an outage", stopped);
    }

    [Fact]
    public void A_server_runs_only_the_check_of_a_version_in_service_and_only_while_both_keys_are_listed()
    {
        Machine web1 = Server("web1", Web, $"-signer=bob:{NewKey("bob")}");
        CliResult AskAs(string person) =>
            ResultOf(BeginAs(person, web1, "run", "-tag=serf-check.app=.*", "--", "# the check of the installed version"));
        AssertEnds(1, "no version with a check is in service", AskAs("bob"));
        Ship(web1, "v1", Check);
        AssertEnds(0, "1 of 1 nodes succeeded", AskAs("bob"));

        Machine.Succeed(web1.Init("-remove-signer=anna"));
        AwaitMatch(web1, 1, "new nodes refuse app", "kept");

        AssertEnds(1, "not in run_signers", AskAs("anna"));
        AssertEnds(1, "not in run_signers", AskAs("bob"));
        Assert.Equal(["web1", "web1"], Recorded("checks"));
    }

    [Fact]
    public void A_restarted_server_answers_with_new_copies_of_the_files_before_a_verdict_names_a_flag()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        string script = Write("check.sh", $"test ! -e {PathOf("outage")}");
        string[] flags = ["-batch=1", $"-file={script}", "-check=sh check.sh", "-check-timeout=1s", "-auto-rollback"];
        Ship(web1, "v1", flags);
        ShutDown(web1, web2);
        Boot(web1);
        AwaitRow(web1, 0, "app v1 - 2 of 2");
        Write("fail-web2-v1", "");
        Write("fail-web2-v2", "");

        CliResult sick = Try(web1, "v2", flags);
        Write("outage", "");
        CliResult outage = Try(web1, "v2", flags);

        AssertEnds(1, "(?s)web1: check passed\n.*add -expect=1\n", sick);
        Assert.DoesNotContain("outage", sick.Error.Replace(Folder, "", StringComparison.Ordinal), StringComparison.Ordinal);
        AssertEnds(1, "(?s)fails on web1 too.*\nAfter the outage, run: serf rollback app v1\n$", outage);
        Assert.DoesNotContain("-expect", outage.Error, StringComparison.Ordinal);
        Assert.Equal("v1", Runs("web1"));
    }

    // web3 makes the file `trouble` while it installs v2. web1 still has v1, and has restarted since its check.
    private CliResult FailOnSecondOfThree(string command, string check, string trouble)
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Server("web3", Web);
        CliResult Deploy(string version) => Anna(
            web1, "deploy", "-batch=1", "-auto-rollback", $"-file={Write("settings", "old")}", $"-check={check}",
            "-check-timeout=2s", "app", version, "--",
            $"{command}; [ $SERF_SELF_NAME-$SERF_DEPLOY_VERSION != web3-v2 ] || touch {PathOf(trouble)}");
        AssertEnds(0, "Kept app v1", Deploy("v1"));
        ShutDown(web1, web2);
        Boot(web1);
        AwaitRow(web1, 0, "app v1 - 3 of 3");
        return Deploy("v2");
    }
}
