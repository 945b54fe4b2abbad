using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary><c>serf deploy</c>: its flags, and what <c>serf kept</c> then shows.</summary>
public sealed class DeployTests : DeployCluster
{
    [Fact]
    public void A_dry_run_changes_nothing_and_a_changed_filter_takes_no_server_out_of_service()
    {
        Machine web = Server("web", Web);
        Machine api = Server("api", "-tag=role=webapi");

        AssertEnds(
            0, "(?s)Command: sh install.sh\n.*Batch 1 of 1: web\nDry run", web.Cli(Words("v1", [Web, "-dry-run"])));
        Assert.Equal((new CliResult("", "", 0), 0), (web.Cli("kept"), ArchivesOf(web).Length));

        Ship(web, "v1");
        AssertEnds(0, "1 of 1 nodes succeeded", Anna(web, Words("v2", [])));
        AssertEnds(1, "selects none of those nodes. Use another name", Anna(web, Words("v3", ["-tag=role=webapi"])));
        AssertEnds(0, "it gains api and loses no node", Anna(web, "deploy", "-tag=role=web.*", "app", "v2"));

        Assert.Equal(("v1 v2", "v2", "v2", "v2"), (Runs("web"), Runs("api"), TagOf(web), TagOf(api)));
        AssertEnds(0, "all nodes lose the tag kept.app. A load balancer", Anna(web, "kept", "-delete", "app"));
        AwaitMatch(web, 0, "no member has a tag", "members", "-tag=kept.app=.+");
    }

    [Fact]
    public void Force_repairs_a_server_that_has_lost_the_application()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1");
        File.Delete(PathOf("web2.build"));

        AssertEnds(0, "web2 . already has this version; -force runs it again", Try(web1, "v1"));
        AssertEnds(1, "-node only runs the kept version again", Try(web1, "v2", "-force", "-node=web2"));
        AssertEnds(0, "1 of 1 nodes succeeded", Anna(web1, "deploy", "-force", "-node=web2", "app", "v1"));

        Assert.Equal(("v1", "v1 v1", "v1"), (Runs("web1"), Runs("web2"), Recorded("web2.build").Single()));
        Ship(web1, "v1", "-force");
        Assert.Equal(("v1 v1", "v1 v1 v1"), (Runs("web1"), Runs("web2")));
        AwaitRow(web1, 0, "app v1 - 2 of 2");
    }

    [Fact]
    public void Another_build_of_a_label_shows_in_the_list_as_text_as_JSON_and_over_HTTP()
    {
        Machine web1 = Prepare("web1", Web);
        Write("web1/http.json", $$"""{"http_addr": "{{web1.Address}}:{{HttpPort.Port}}"}""");
        Boot(web1);
        Server("web2", Web);
        long start = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        AssertEnds(0, "Kept app latest", Anna(web1, Words("latest", [Web], "build41")));
        Write("fail-web2-build42", "");

        AssertEnds(1, "has failed on web2", Anna(web1, Words("latest", [Web], "build42")));

        AwaitMatch(
            web1,
            1,
            """
            ^VERSION STATE BY WHEN NODES
            (latest#\w+) failed anna (just now|\d min ago) installed on web1
            latest kept anna (just now|\d min ago) 0 of 2; web1: \1; web2: failed
            """,
            "kept", "app");
        JsonNode listed = JsonNode.Parse(web1.Cli("kept", "-format=json", "app").Output)!;
        JsonNode app = listed["kept"]![0]!;
        JsonArray versions = app["versions"]!.AsArray();
        Assert.Equal((true, false), ((bool)app["deploy"]!, (bool)app["healthy"]!));
        Assert.Equal(
            ["failed anna 1", "kept anna 0"], versions.Select(one => $"{one!["state"]} {one["signer"]} {one["node_count"]}"));
        Assert.All(versions, one => Assert.InRange((long)one!["time"]!, start, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
        using HttpPort port = web1.SignIn();
        Assert.Equal(listed.ToJsonString(), JsonNode.Parse(port.Get("/v1/kept").Body)!.ToJsonString());
        AwaitMatch(web1, 0, "rollout failed: deploy app latest, signed by anna(?s).*on web1, web2, ", "history");
    }

    [Fact]
    public void With_restart_the_version_is_kept_only_when_the_next_agent_runs()
    {
        Machine ops = Server("ops");
        Machine web = Server("web", Web);
        SerfProcess deploy = BeginAs("anna", ops, Words("v1", [Web, "-restart", Check]));
        AwaitText(() => deploy.Error, "for web to restart");
        Assert.Null(TagOf(web));
        Assert.Empty(Recorded("checks"));

        ShutDown(web, ops);
        Boot(web);

        AssertEnds(0, "(?s)web: restarted after.*Kept app v1", ResultOf(deploy));
        AwaitRow(ops, 0, "app v1 - 1 of 1");
        Assert.Equal(("v1", "web"), (Runs("web"), Recorded("checks").Single()));
    }

    [Fact]
    public void Ctrl_C_stops_the_command_and_leaves_the_way_back_to_the_user()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1");
        SerfProcess deploy = BeginAs("anna", web1, "deploy", "-auto-rollback", "app", "v2", "--", Sleep);
        AwaitRecorded("children", 1);

        deploy.Send(Signal.Interrupt);

        AssertEnds(1, "(?s)This version is not kept.*web2 still runs v1.\nTo go back: serf rollback app v1\n$", ResultOf(deploy));
        AwaitNoChildren();
        AwaitMatch(web1, 1, "(?s)app v1 - 1 of 2; web1: failed\n.*serf rollback app", "kept");
        AssertEnds(0, "Rolling app back to v1", Anna(web1, "rollback", "app"));
        Assert.Equal(("v1 v1", "v1", 1), (Runs("web1"), Runs("web2"), Recorded("children").Length));
    }

    [Fact]
    public void A_script_does_not_run_if_its_agent_is_killed_before_it_is_guarded()
    {
        Require.Tool("strace");
        Machine ops = Server("ops");
        Machine web = Prepare("web", Web);

        // The agent makes this call just after the start of a process.
        Boot(web, "strace", "-D", "-f", "-o", "/dev/null", "-e", "trace=pidfd_open", "-e", "inject=pidfd_open:signal=KILL");
        int tracer = web.Process.Tracer;
        _ = BeginAs("anna", ops, Words("v1", [Web]));

        Eventually.True("the agent and all its children end", Patience, () => !HasProgram($"{tracer}", "strace"));
        Assert.Single(Directory.GetFiles(PathOf("web/events/commands")));
        Assert.Empty(Recorded("web.build"));
    }

    [Fact]
    public void A_success_is_neither_reported_nor_remembered_before_the_disks_are_synced()
    {
        Require.Tool("strace");
        Machine ops = Server("ops");
        Machine web = Prepare("web", Web);

        // As a power cut would, this ends the agent after the script, and before its files are on the disk.
        Boot(web, "strace", "-D", "-f", "-o", "/dev/null", "-e", "trace=sync", "-e", "inject=sync:error=EIO:signal=KILL");
        SerfProcess deploy = BeginAs("anna", ops, Words("v1", [Web]));
        web.Process.WaitForExit(Patience);
        Assert.Equal(["v1"], Recorded("web.build"));
        File.Delete(PathOf("web.build"));
        Boot(web);

        AssertEnds(1, "app v1 has failed on web", ResultOf(deploy));
        Assert.Null(TagOf(web));
        Ship(ops, "v1");
        Assert.Equal(["v1"], Recorded("web.build"));
    }

    [Fact]
    [Trait("Client", "Native")]
    public void A_terminal_shows_the_progress_of_a_slow_reading_upload_and_fetch()
    {
        Require.Tool("strace");
        Require.Tool("script");
        string[] words = Words("v1", [Web, $"-sign={PathOf("anna")}"], size: 300_000);
        Node("probe", null).Run("event", words[1], words[2], "probe");
        string id = Path.GetFileName(Directory.GetDirectories(PathOf("probe.store/files")).Single());
        Machine Stalled(string name, params string[] flags) => Boot(
            Prepare(name, flags), Delay("pwrite64", PathOf($"{name}/events/files/{id}/app.tar"), "delay_enter=600s"));
        (Machine ops, Machine web) = (Stalled("ops"), Stalled("web", Web));
        string[] command = [.. Delay("pread64", PathOf("app.tar"), "delay_enter=300ms:when=2"), Binaries.Ours, .. words];

        SerfProcess deploy = Keep(new SerfProcess(
            "script", ["-qec", $"SERF_RPC_ADDR=unix://{ops.Socket} {string.Join(' ', command)}", "/dev/null"]));

        deploy.WaitForOutput("Uploading install.sh and 1 more: ");
        SerfProcess.Send(ops.Process.Tracer, Signal.Kill);
        deploy.WaitForOutput("on 0 of 1 nodes; 1 fetching, ");
        SerfProcess.Send(web.Process.Tracer, Signal.Kill);
        AssertEnds(0, @"(?s)Reading \S+app.tar: 262 kB of 300 kB.*Kept app v1", ResultOf(deploy));
    }

    /// <summary>A prefix for a program, which delays one of its system calls on a file.</summary>
    private static string[] Delay(string call, string file, string how) =>
        ["strace", "-D", "-f", "-o", "/dev/null", "-P", file, "-e", $"trace={call}", "-e", $"inject={call}:{how}"];
}
