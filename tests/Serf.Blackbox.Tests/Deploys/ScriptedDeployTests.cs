using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>Command lines that must change nothing, and scripts that must not be refused or held up.</summary>
public sealed class ScriptedDeployTests : DeployCluster
{
    [Fact]
    public void Help_a_dry_run_and_a_usage_error_send_nothing()
    {
        Machine web = Server("web", Web);
        Ship(web, "v1");
        Ship(web, "v2");
        string[] lines =
        [
            "app --help", "app v3 --dry-run", "app", "-bacth=1 app v3 -- true", "-format=xml app v3 -- true",
            "-tag=role app v3 -- true", "-dry-run -file=missing app v3 -- true",
        ];

        Assert.All(lines, line => Assert.Equal(1, Anna(web, ["deploy", .. line.Split(' ')]).ExitCode));

        AssertEnds(0, "Kept app v1", Anna(web, "rollback", "app"));
    }

    [Fact]
    public void A_check_gets_new_copies_of_the_files_if_the_command_has_moved_its_directory()
    {
        Machine web = Server("web", Web);

        CliResult result = Anna(
            web, "deploy", $"-file={Write("app", "v1")}", $"-check=cmp app {PathOf("current/app")}", "app", "v1", "--",
            $"mv \"$PWD\" {PathOf("current")}");

        AssertEnds(0, "Kept app v1", result);
    }

    [Theory]
    [Trait("Client", "Native")]
    [InlineData("env -i")]
    [InlineData("exec env -i")]
    public void A_deploy_without_the_variables_does_not_wait_for_the_rollout_that_has_started_it(string start)
    {
        Machine web = Server("web", Web);
        string script = Write(
            "inner", $"'{Binaries.Ours}' deploy -rpc-addr=unix://{web.Socket} -sign={PathOf("anna")} app v1 -- true");

        AssertEnds(0, "1 of 1", Anna(web, "run", "-batch=1", "--", $"{start} /bin/sh {script}; exit"));

        AwaitMatch(web, 0, "app v1", "kept");
    }
}
