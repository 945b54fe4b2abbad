using System;
using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>A persistent handler runs the code that is installed. Here that is the build which it reads at its start.</summary>
public sealed class WorkerUpdateTests : DeployCluster
{
    public WorkerUpdateTests()
    {
        Write("web.build", "v0\n");
        Write("worker.sh", $"""
            cd '{Folder}'
            build=$(cat web.build)
            while read -r _; do
                echo "$build" >> begun
                while [ -e hold ]; do sleep 0.05; done
                echo "ok $build"
            done
            echo "$build" >> ended
            """);
    }

    [Theory]
    [InlineData("one:mail")]
    [InlineData("user:mail")]
    public void A_reload_replaces_the_process_after_its_current_run(string filter)
    {
        Agent agent = Start("web", $"-event-store={PathOf("store")}", $"-event-worker={filter}=sh {PathOf("worker.sh")}");
        Write("hold", "");
        agent.Run("event", "-coalesce=false", "mail", "first");
        agent.Run("event", "-coalesce=false", "mail", "second");
        AwaitRecorded("begun", 1);
        Write("web.build", "v1\n");

        CliResult reload = agent.Cli("reload");
        File.Delete(PathOf("hold"));

        Assert.Equal((0, ""), (reload.ExitCode, reload.Error));
        Assert.Equal(["v0", "v1"], AwaitRecorded("begun", 2));
        Assert.Equal(["v0"], Recorded("ended"));

        // An idle process ends without a further event.
        agent.Run("reload");
        Assert.Equal(["v0", "v1"], AwaitRecorded("ended", 2));
        Assert.Empty(agent.Errors);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_deploy_that_has_succeeded_replaces_the_process(bool hasCheck)
    {
        Machine web = Server("web", Web, "-allow-unsigned=mail", $"-event-worker=one:mail=sh {PathOf("worker.sh")}");
        string[] flags = hasCheck ? [Check, "-check-timeout=2s"] : [];
        AssertRuns(web, "v0");

        Ship(web, "v1", flags);
        AssertRuns(web, "v1");

        Write(hasCheck ? "sick-web-v2" : "fail-web-v2", "");
        Assert.NotEqual(0, Try(web, "v2", flags).ExitCode);
        AssertRuns(web, "v1");
        Assert.Equal(["v0"], Recorded("ended"));
    }

    private static void AssertRuns(Machine server, string build) =>
        Assert.Contains("): " + build, server.Run("event", "-wait", "mail", "letter"), StringComparison.Ordinal);
}
