using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Invites;

/// <summary>A container beside a server (<c>docs/protocol/extensions.md#nodes-without-commands</c>).</summary>
public sealed class SidecarTests : InviteTest
{
    private const string LeftOut = "are left out: side\n";

    private Machine _web = null!;
    private SerfProcess _sidecar = null!;
    private string _key = "";

    private string Address => field ??= NextAddress();

    private string Sign => $"-sign={PathOf("anna")}";

    private string WithFile => $"-file={PathOf("secret")}";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Commands_deploys_and_rollbacks_leave_it_out_and_name_it(bool isDown)
    {
        StartBoth();
        if (isDown)
        {
            _sidecar.Send(Signal.Kill);
            Eventually.True("the failure", Machine.Patience, () => _web.Run("members", "-status=failed").Length > 0);
        }

        string[][] commands =
        [
            ["run", "-dry-run", "true"],
            ["run", Sign, "true"],
            ["run", Sign, WithFile, "true"],
            ["run", Sign, "-batch=1", "true"],
            ["deploy", Sign, WithFile, "app", "v1", "--", "true"],
            ["deploy", Sign, "app", "v2", "--", "true"],
            ["rollback", Sign, "app"],
        ];
        foreach (string[] command in commands)
        {
            CliResult result = _web.Cli(command);
            string text = Machine.Succeed(result) + result.Error;
            Assert.Contains(LeftOut, text, StringComparison.Ordinal);
            Assert.DoesNotMatch(@"\bside\b", text.Replace(LeftOut, "", StringComparison.Ordinal));
        }

        Assert.DoesNotMatch(@"\bside\b", _web.Run("kept", "-format=json"));
        _web.Run("kept", Sign, "-delete", "app");
    }

    [Fact]
    public void What_names_it_or_selects_nothing_else_fails()
    {
        StartBoth("-tag=role=app");

        Machine.Fail(_web.Cli("run", Sign, "-tag=role=app", "true"), LeftOut);
        Machine.Fail(_web.Cli("deploy", Sign, "-tag=role=app", "app", "v1", "--", "true"), "side. Nothing was sent");

        _web.Run("deploy", Sign, "app", "v1", "--", "true");
        AssertRefused(_web.Cli("run", Sign, "-node=web1,side", "true"));
        AssertRefused(_web.Cli("deploy", Sign, "-node=web1,side", "app", "v2", "--", "true"));
    }

    [Fact]
    public void A_server_that_lacks_signers_still_fails_a_deploy()
    {
        StartBoth();
        Machine other = Blank("web2");
        Machine.Succeed(other.Join(_web.Invite(), "-no-signers"));
        other.Start();
        _web.AwaitAlive(3);

        AssertRefused(_web.Cli("deploy", Sign, "app", "v1", "--", "true"));
    }

    [Fact]
    public void It_counts_for_kept_events_and_holds_their_files_but_not_those_of_a_deploy()
    {
        StartBoth("-event-handler=user:config=true");
        _web.Run("deploy", Sign, WithFile, "-spare-copies", "app", "v1", "--", "true");
        File.WriteAllText(PathOf("page"), "text");

        _web.Run("event", "-keep", "config", "v1");
        _web.Run("event", "-keep", "-tag=role=web", $"-file={PathOf("page")}", "site", "v1");

        Assert.Contains("\"side\"", _web.Run("kept", "-format=json", "config"), StringComparison.Ordinal);
        Eventually.True("the spare copy", Machine.Patience, () => SidecarHas("page"));
        Assert.False(SidecarHas("secret"));
    }

    [Fact]
    public void It_deletes_a_secret_that_was_deployed_through_it()
    {
        StartBoth();

        CliResult result = OnSidecar("deploy", Sign, WithFile, "app", "v1", "--", "true");

        Machine.Succeed(result);
        Assert.Contains("the files pass through side", result.Error, StringComparison.Ordinal);
        Eventually.True("the deletion", Machine.Patience, () => !SidecarHas("secret"));
    }

    [Fact]
    public void It_catches_up_when_a_reload_adds_signers_and_is_left_out_when_they_go()
    {
        StartBoth();
        _web.Run("deploy", Sign, WithFile, "app", "v1", "--", "true");

        Reload($$"""{"run_signers": ["anna:{{_key}}"]}""");
        _web.Run("wait", "-name=side", "-tag=kept.app=v1");
        string onlyOnServer = "test $SERF_SELF_NAME = web1";
        Machine.Fail(_web.Cli("deploy", Sign, "app", "v2", "--", onlyOnServer));

        Reload("{}");
        _web.Run("wait", "-name=side", "-tag=serf.commands=none");
        _web.Run("deploy", Sign, "app", "v2", "--", onlyOnServer);
        _web.Run("kept");
    }

    [Fact]
    public void The_tag_gives_way_to_others_and_returns_and_is_not_saved()
    {
        StartBoth($"-tags-file={PathOf("tags")}");

        Machine.Succeed(OnSidecar("tags", "-set=long=" + new string('x', 490)));
        _sidecar.WaitForOutput("No room for the tag serf.commands", Machine.Patience);
        Machine.Succeed(OnSidecar("tags", "-delete=long", "-delete=serf.commands", "-set=short=1"));

        _web.Run("wait", "-name=side", "-tag=short=1", "-tag=serf.commands=none");
        Assert.DoesNotContain("serf.commands", File.ReadAllText(PathOf("tags")), StringComparison.Ordinal);
    }

    private static void AssertRefused(CliResult result) => Machine.Fail(result, "run_signers is not set");

    private void StartBoth(params string[] flags)
    {
        File.WriteAllText(PathOf("secret"), "for servers");
        File.WriteAllText(PathOf("side.json"), "{}");
        _key = Machine.Succeed(CliResult.Of(Binaries.Ours, "keygen", Sign)).Trim();
        _web = Blank("web1");
        Machine.Succeed(_web.Init($"-signer=anna:{_key}", "-tag=role=web", "-event-handler=user:site=true"));
        Dictionary<string, string> variables = new() { ["SERF_JOIN_TOKEN"] = _web.Start().Invite() };
        string[] arguments =
        [
            "agent", "-node=side", $"-bind={Address}:{Agent.GossipPort}", $"-rpc-addr={Address}:{Agent.RpcPort}",
            $"-snapshot={PathOf("snapshot")}", $"-event-store={PathOf("events")}",
            $"-config-file={PathOf("side.json")}", .. flags,
        ];
        _sidecar = Keep(new SerfProcess(Binaries.Ours, arguments, variables));
        _web.AwaitAlive(2);
    }

    private CliResult OnSidecar(string command, params string[] arguments) =>
        _web.Cli([command, $"-rpc-addr={Address}:{Agent.RpcPort}", .. arguments]);

    private void Reload(string configuration)
    {
        File.WriteAllText(PathOf("side.json"), configuration);
        Machine.Succeed(OnSidecar("reload"));
    }

    private bool SidecarHas(string file) =>
        Directory.GetFiles(PathOf("events"), file, SearchOption.AllDirectories).Length > 0;
}
