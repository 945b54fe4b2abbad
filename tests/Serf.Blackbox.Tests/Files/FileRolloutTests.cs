using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Files;

/// <summary>A rollout spreads its files first, and nobody takes that step for the deploy.</summary>
public sealed class FileRolloutTests : FileCluster
{
    [Fact]
    public void No_handler_starts_if_a_node_cannot_fetch()
    {
        Agent ci = Cluster();

        AssertEnds(1, "web1: failed.*file_store_size", ci.Cli("event", "-batch=1", Archive(), "deploy", "v1"));

        AssertEnds(0, "3 of 3", Deploy(ci, "deploy", "v2"));
        Assert.Equal(["web1 v2 1", "web2 v2 1", "web3 v2 1"], Recorded("runs").Order());
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_node_that_goes_down_during_the_spread_counts_as_failed(bool leaves, int failureCount)
    {
        Agent ci = Node("ci", null, "-profile=local");
        Node("web1", ci, Handler(), "-profile=local");
        Agent web2 = Node("web2", ci, Handler(), "-profile=local");

        // The fetch of web2 waits behind this run.
        Write("hold-v0", "");
        ci.Run("event", "-node=web2", "-coalesce=false", "deploy", "v0");
        AwaitRecorded("runs", 1, Patience);
        SerfProcess rollout = Keep(new SerfProcess(
            Binaries.Ours, ["event", $"-rpc-addr={ci.Rpc}", "-batch=1", $"-failures={failureCount}", Archive(), "deploy", "v1"]));
        AwaitOutput(web2, "fetch", "history");
        web2.Process.Send(leaves ? Signal.Interrupt : Signal.Kill);
        int exitCode = rollout.WaitForExit(Patience);
        File.Delete(PathOf("hold-v0"));

        AssertEnds(1, "(?s)web2: down\n.*on 1 of 2 nodes.*To resume", new CliResult(rollout.Output, rollout.Error, exitCode));
        Assert.Equal(failureCount == 0 ? [] : ["web1 v1 1 app.tar"], Recorded("runs").Skip(1));
    }

    [Fact]
    public void A_run_with_files_is_stored_where_earlier_releases_do_not_look()
    {
        Agent web = Node("web", null, Handler("user:deploy,retries:50"));
        Write("after.sh", "exit 3");
        web.Run("event", Archive(), "deploy", "v1");
        AwaitOutput(web, "exit status 3", "history");
        End(web, Signal.Interrupt);

        byte[] progress = File.ReadAllBytes(Directory.GetFiles(PathOf("web.store"), "handler-*").Single());
        Assert.Equal([0, 1], new[] { progress[28], progress[32] });
        byte[] log = File.ReadAllBytes(Directory.GetFiles(PathOf("web.store"), "*.log").Single());
        for (int start = 0; start < log.Length; start += 8 + System.BitConverter.ToInt32(log, start))
        {
            Assert.NotEqual(3, log[start + 8]);
        }
    }

    [Fact]
    public void The_resume_command_includes_a_node_that_could_not_fetch()
    {
        Agent ci = Cluster();
        Write("after.sh", "[ $SERF_SELF_NAME != web2 ] || exit 3");

        CliResult stopped = ci.Cli("event", "-batch=1", "-failures=1", Archive(), "deploy", "v1");
        AssertEnds(1, "-also=web1", stopped);
        Assert.Equal(["web2 v1 1 app.tar"], Recorded("runs"));

        File.Delete(PathOf("after.sh"));
        string resume = $"SERF_RPC_ADDR={ci.Rpc} {Binaries.Ours} {stopped.Error.Split("\n  serf ")[1]}";
        AssertEnds(1, "web1: failed.*file_store_size", CliResult.Of("sh", "-c", resume));
        Assert.Equal(["web2 v1 1 app.tar", "web3 v1 1 app.tar"], Recorded("runs").Skip(1));
    }

    [Fact]
    public void Only_clients_that_ask_for_them_get_events_with_files_and_a_fetch_is_no_run()
    {
        Agent ci = Node("ci", null);
        Agent web = Node("web", ci, Handler());
        HttpPort port = Keep(new HttpPort(web.Address)).Follow("/v1/events?type=user:deploy");
        HttpPort aware = Keep(new HttpPort(web.Address)).Follow("/v1/events?type=user:deploy,run&files=true");
        using RpcConnection client = web.Connect();
        client.Call("stream", new() { ["Type"] = "user:deploy" });

        AssertEnds(0, "app.tar: on 1 of 1 nodes", ci.Cli("event", "-node=web", "-batch=1", Archive(), "deploy", "v1"));
        Deploy(ci, "deploy", "last");

        Assert.Equal(port.Await("\"last\""), port.Records.Single());
        aware.Await("\"last\"");
        Assert.Matches("""^.*"files":"fetch".*\n.*"files":"run".*\n.*"event":"run".*\n.*"last".*$""", string.Join('\n', aware.Records[..4]));
        AssertEnds(0, @"^.* rollout +ok: deploy v1, 1 of 1 .*\n +from ci, on web\n.* event +deploy last", web.Cli("history", "-name=deploy"));
        AssertEnds(0, "^.*\"fetch\".*\n.*\"fetch-run\".*\n.*\"event\"", web.Cli("history", "-name=deploy", "-format=json"));
        object? first = client.Receive(hasBody: true).Body!["Payload"];
        Assert.Equal("last", first as string ?? System.Text.Encoding.UTF8.GetString((byte[])first!));
    }

    [Fact]
    public void The_dashboard_shows_a_fetch_and_joins_it_to_its_rollout()
    {
        Require.Browser();
        Agent ci = Node("ci", null, "-profile=wan");
        Agent web = Node("web", ci, Handler(), "-profile=wan");
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{web.Address}:{HttpPort.Port}/");
        browser.AwaitText("#verdict", "All 2 members alive");

        StallFetch(ci, web);
        browser.AwaitText("#timeline", "1 fetching (0%)");
        ci.Process.Send(Signal.Continue);
        AssertEnds(0, "1 of 1", ci.Cli("event", "-batch=1", Archive(), "deploy", "v2"));

        browser.AwaitText("#timeline button", "Rollout deploy v2\n✓ 1 ok");
        browser.Click("#timeline button");
        browser.AwaitText("#event-facts", "Files: app.tar, 700 kB");
        Assert.Empty(browser.Surprises);
    }

    private Agent Cluster()
    {
        Agent ci = Node("ci", null);
        Node("web1", ci, Handler(), Setting("\"file_store_size\": \"100KiB\""));
        Node("web2", ci, Handler());
        Node("web3", ci, Handler());
        return ci;
    }
}
