using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>Who may deploy, how a command finds its key, and what never starts a deploy.</summary>
public sealed class DeployGuardTests : DeployCluster
{
    [Fact]
    public void A_signer_hands_a_version_over_without_its_files_but_not_after_the_removal()
    {
        string bob = $"-signer=bob:{NewKey("bob")}";
        Machine web1 = Server("web1", Web, bob);
        Ship(web1, "v1");
        AssertEnds(0, "Kept logs l1", Anna(web1, Words("l1", [Web], name: "logs")));
        File.Delete(PathOf("app.tar"));

        AssertEnds(0, "Kept app v1", ResultOf(BeginAs("bob", web1, "deploy", "app", "v1")));
        Machine.Succeed(web1.Init("-remove-signer=anna"));

        AwaitMatch(web1, 0, "\nv1 kept bob ", "kept", "app");
        AwaitMatch(web1, 1, "(?s)\nl1 kept unlisted key .*new nodes refuse logs", "kept", "logs");
        AssertEnds(1, "l1 is signed neither by this key nor", ResultOf(BeginAs("bob", web1, "deploy", "logs", "l1")));
        AssertEnds(1, "l1 is signed neither by this key nor", ResultOf(BeginAs("bob", web1, "rollback", "logs", "l1")));
        Machine web2 = Server("web2", Web);
        AwaitMatch(web1, 1, "(?s)app v1 - 2 of 2\n.*logs l1 - 1 of 2; web2: does not list the signer", "kept");
        Assert.Equal(("v1 l1", "v1"), (Runs("web1"), Runs("web2")));

        AssertEnds(0, "Kept logs l1", ResultOf(BeginAs("bob", web1, Words("l1", [Web], name: "logs"))));
        AwaitRow(web2, 0, "logs l1 - 2 of 2");
    }

    [Fact]
    public void Only_a_run_signer_deploys_rolls_back_or_deletes()
    {
        Machine web = Prepare("web", Web);
        Write("web/people.json", $$"""{"signers": {"*": ["bob:{{NewKey("bob")}}"]} }""");
        Boot(web);
        Ship(web, "v1");
        Ship(web, "v2");
        string[][] commands =
        [
            Words("v3", [Web]), ["deploy", "-force", "app", "v2"], ["rollback", "app"], ["kept", "-delete", "app"],
        ];

        Assert.All(commands, words => AssertEnds(1, "must be signed", web.Cli(words)));
        Assert.All(commands, words => AssertEnds(1, "not in run_signers", ResultOf(BeginAs("bob", web, words))));
        AssertEnds(1, "'app' is kept as a deploy", ResultOf(BeginAs("bob", web, "event", "-keep", "app", "v3")));

        AwaitRow(web, 0, "app v2 v1 1 of 1");
        Assert.Equal("v1 v2", Runs("web"));
        Assert.Equal(["v1", "v2"], ArchivesOf(web).Order());
    }

    [Fact]
    public void A_selected_server_without_run_signers_runs_nothing_and_is_named()
    {
        Machine web1 = Server("web1", Web);
        Ship(web1, "v1");

        Server("web2", Web, "-no-signers");

        AwaitRow(web1, 1, "app v1 - 1 of 2; web2: does not list the signer");
        AssertEnds(1, "web2.*run_signers is not set", Try(web1, "v2"));
        Assert.Equal(("v1", ""), (Runs("web1"), Runs("web2")));
    }

    [Fact]
    public void No_handler_or_stream_sees_a_deploy_and_no_retry_or_HTTP_request_starts_one()
    {
        Machine web = Prepare("web", Web, $"-event-handler=user={Recorder("seen")}");
        Write("web/http.json", $$"""{"http_addr": "{{web.Address}}:{{HttpPort.Port}}"}""");
        Boot(web);
        HttpPort port = Keep(web.SignIn()).Follow("/v1/events?type=user&files=true");
        Ship(web, "v1");
        string fault = Write("fail-web-v2", "");
        string id = Regex.Match(Try(web, "v2").Error, @"Command (\S+)").Groups[1].Value;
        File.Delete(fault);

        AssertEnds(1, "a command is never repeated", Anna(web, "event", $"-retry={id}", $"-sign={PathOf("anna")}"));
        port.Post($"/v1/events/{id}/retry?wait=10s", "");
        (int status, string body) = port.Post("/v1/event/app?tag=%00run=t60&tag=%00keep=b1", "echo > started");
        Assert.Equal((400, true), (status, body.Contains("cannot be sent over HTTP", StringComparison.Ordinal)));

        AssertEnds(0, "Kept app v1", Anna(web, "rollback", "app"));
        AssertEnds(0, "no longer kept", Anna(web, "kept", "-delete", "app"));
        web.Run("event", "-wait", "app", "plain");
        Assert.Equal(port.Await("plain"), port.Records.Single());
        Assert.Matches(@"^user\|app\|\d+\|plain$", Recorded("seen").Single());
        Assert.Equal("v1 v2 v1", Runs("web"));
    }

    [Fact]
    public void Each_command_takes_the_listed_one_of_the_keys_in_the_ssh_agent()
    {
        Require.Tool("ssh-agent");
        Assert.All(["carl", "dora", "emil"], name => Assert.Equal(
            0, CliResult.Of("ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", PathOf(name)).ExitCode));
        string Entry(string name) => $"{name}:ssh-ed25519 {File.ReadAllText(PathOf(name + ".pub")).Split(' ')[1]}";
        Machine web = Prepare("web", $"-signer={Entry("dora")}", "-event-handler=user:config=true");
        Write("web/people.json", $$"""{"signers": {"*": ["{{Entry("emil")}}"]} }""");
        Boot(web);
        string session = Write("session", $"""
            set -ex
            cd {Folder}
            ssh-add -q carl dora emil
            for version in v1 v2; do
                "$1" deploy app $version -- true
                "$1" event -keep config $version
            done
            "$1" rollback app
            "$1" rollback config
            for name in app config; do
                "$1" kept $name
                "$1" kept -delete $name
            done
            """);

        CliResult result = CliResult.Of(
            "env",
            new Dictionary<string, string> { ["SERF_RPC_ADDR"] = $"unix://{web.Socket}" },
            ["sh", "-c", $"ssh-agent -a {PathOf("agent.sock")} sh {session} {Binaries.Ours}"],
            limit: 4 * Patience);

        AssertEnds(0, "(?s)v1 +kept +dora .*v1 +kept +emil ", result);
        Assert.Equal("", web.Run("kept"));
    }

    [Fact]
    public void Wrong_usage_changes_nothing()
    {
        Machine web = Server("web", Web);
        (string Line, string Error)[] cases =
        [
            ("deploy app", "A name and a version must be specified"),
            ("deploy app -- true", "A name and a version must be specified"),
            ("deploy app v1 true", "write -- and the command"),
            ("deploy app v1 --", "write -- and the command"),
            ("deploy app v1 -batch=1 -- true", "-batch follows the name"),
            ("deploy app v1,2 -- true", "no space or comma"),
            ("deploy a=b v1 -- true", "no comma or equals sign"),
            ("deploy app v1", "'app' is not kept yet"),
            ("deploy -check=true app v1", "need a command"),
            ("deploy -node=web app v1 -- true", "-node needs -force"),
            ("deploy -timeout=0s app v1 -- true", "-timeout must be positive"),
            ("deploy -batch=0 app v1 -- true", "-batch"),
            ("deploy -tag=role=we app v1 -- true", "role"),
            ($"deploy -file={PathOf("missing")} app v1 -- true", "no such file"),
            ("rollback", "A name must be specified"),
            ("rollback app", "'app' is not kept"),
            ("rollback app -dry-run", "-dry-run follows the name"),
            ("rollback app v1 v2", "Only a name and a version"),
            ("kept -force app", "not defined: -force"),
        ];

        Assert.All(cases, one => AssertEnds(1, one.Error, Anna(web, one.Line.Split(' '))));

        Assert.Equal(new CliResult("", "", 0), web.Cli("kept"));
    }
}
