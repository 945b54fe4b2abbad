using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Invites;

/// <summary>Agents that get their token as containers do (<c>docs/protocol/invites.md#tokens-in-settings</c>).</summary>
public sealed class TokenSettingTests : InviteTest
{
    private const string Running = "Log data will now stream";

    private string Address => field ??= NextAddress();

    private string Sign => $"-sign={PathOf("anna")}";

    [Theory]
    [InlineData("SERF_JOIN_TOKEN")]
    [InlineData("SERF_JOIN_TOKEN_FILE")]
    [InlineData("SERF_AGENT_JOIN_TOKEN")]
    public void A_token_is_used_once_after_a_wait_for_the_inviter_and_is_shown_nowhere(string variable)
    {
        Machine web = First();
        string token = web.Invite();
        File.WriteAllText(PathOf("token"), token + "\n");
        Dictionary<string, string> variables =
            new() { [variable] = variable.EndsWith("_FILE", StringComparison.Ordinal) ? PathOf("token") : token };
        CliResult check = CliResult.Of(Binaries.Ours, variables, [.. Flags(), "-check"], Machine.Patience);
        AssertHidden(token, Machine.Succeed(check) + check.Error);
        web.Kill();

        SerfProcess agent = Container(variables, $"-event-handler=member-join=env >> {PathOf("env")}; echo > {PathOf("ran")}");
        Eventually.True("the wait", Machine.Patience, () => agent.Error.Contains("Waiting for the inviting node", StringComparison.Ordinal));
        web.Start().AwaitAlive(2);
        Eventually.True("the handler", Machine.Patience, () => File.Exists(PathOf("ran")));
        string info = Machine.Succeed(CliResult.Of(Binaries.Ours, "info", $"-rpc-addr={Address}:{Agent.RpcPort}"));
        AssertHidden(token, agent.Output + agent.Error + info + File.ReadAllText(PathOf("env")));
        Assert.False(File.Exists(PathOf("snapshot.keyring.join")));

        // The token is used up, its file is gone, and then the variable is gone too.
        File.Delete(PathOf("token"));
        foreach (Dictionary<string, string> later in (Dictionary<string, string>[])[variables, []])
        {
            agent.Send(Signal.Kill);
            _ = agent.WaitForExit();
            agent = Container(later);
            agent.WaitForOutput(Running, Machine.Patience);
            Assert.Contains("Encrypted: true", agent.Output, StringComparison.Ordinal);
            Machine.Succeed(CliResult.Of(Binaries.Ours, "wait", $"-rpc-addr={Address}:{Agent.RpcPort}", "-alive=2"));
        }
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("true", false)]
    [InlineData("false", true)]
    public void The_inviters_signers_may_run_commands_only_if_the_agent_is_told_so(string noSigners, bool runs)
    {
        Machine web = WithSigner();
        Container(new() { ["SERF_JOIN_TOKEN"] = web.Invite(), ["SERF_AGENT_JOIN_NO_SIGNERS"] = noSigners });
        web.AwaitAlive(2);

        CliResult named = web.Cli("run", Sign, "-node=app", "true");
        CliResult all = web.Cli("run", Sign, "true");

        Assert.True(named.ExitCode == (runs ? 0 : 1), named.Error);
        Machine.Succeed(all);
        Assert.Equal(!runs, all.Error.Contains("left out: app", StringComparison.Ordinal));
    }

    [Fact]
    public void An_agent_that_runs_commands_still_does_after_a_restart_and_after_a_new_key()
    {
        Machine web = WithSigner();
        SerfProcess agent = Container(new() { ["SERF_JOIN_TOKEN"] = web.Invite(), ["SERF_AGENT_JOIN_NO_SIGNERS"] = "false" });
        agent.WaitForOutput(Running, Machine.Patience);

        foreach (bool losesKey in (bool[])[false, true])
        {
            agent.Send(Signal.Interrupt);
            _ = agent.WaitForExit(Machine.Patience);
            Eventually.True("the leave", Machine.Patience, () => web.Run("members", "-status=left").Length > 0);
            if (losesKey)
            {
                File.Delete(PathOf("snapshot.keyring"));
            }

            agent = Container(new() { ["SERF_JOIN_TOKEN"] = web.Invite() });
            web.AwaitAlive(2);
            web.Run("run", Sign, "-node=app", "true");
        }
    }

    [Fact]
    public void The_names_that_need_a_signature_on_the_inviter_need_one_here_unless_an_own_entry_decides()
    {
        Machine web = WithSigner();
        string own = Write("own.json", """{"signers": {"local": ["unsigned"]}}""");
        Container(new() { ["SERF_JOIN_TOKEN"] = web.Invite() }, "-event-handler=user=true", $"-config-file={own}");
        web.AwaitAlive(2);

        Machine.Fail(web.Cli("event", "-wait", "-node=app", "wipe"), "app: refused: it is not signed");
        Assert.Contains("signed by anna", web.Run("event", Sign, "-wait", "-node=app", "wipe"), StringComparison.Ordinal);
        web.Run("event", "-wait", "-node=app", "mail");
        web.Run("event", "-wait", "-node=app", "local");
        Assert.Contains("* = anna:", web.Run("info", $"-rpc-addr={Address}:{Agent.RpcPort}"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_signer_whom_the_inviter_removes_loses_the_right_here_too_and_for_good()
    {
        Machine web = WithSigner();
        Dictionary<string, string> variables = new() { ["SERF_JOIN_TOKEN"] = web.Invite(), ["SERF_AGENT_JOIN_NO_SIGNERS"] = "false" };
        SerfProcess agent = Container(variables, "-event-handler=user=true");
        web.AwaitAlive(2);
        web.Run("event", Sign, "-wait", "-node=app", "wipe");
        web.Run("run", Sign, "-node=app", "true");

        Write("web1/signers.json", """{"signers": {"*": []}}""");
        web.Run("reload");
        agent.WaitForOutput("Reload complete", Machine.Patience);

        Machine.Fail(web.Cli("event", Sign, "-wait", "-node=app", "wipe"), "not among the signers");
        Machine.Fail(web.Cli("run", Sign, "-node=app", "true"), "run_signers is not set");
        web.Run("event", "-wait", "-node=app", "mail");
        Assert.DoesNotContain("anna", File.ReadAllText(PathOf("snapshot.keyring.cluster")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_name_that_the_inviter_closes_needs_a_signature_here_too()
    {
        Machine web = WithSigner();
        SerfProcess agent = Container(new() { ["SERF_JOIN_TOKEN"] = web.Invite() }, "-event-handler=user=true");
        web.AwaitAlive(2);
        web.Run("event", "-wait", "-node=app", "mail");

        Machine.Succeed(web.Init("-require-signed=mail"));
        agent.WaitForOutput("Reload complete", Machine.Patience);

        Machine.Fail(web.Cli("event", "-wait", "-node=app", "mail"), "sign");
        web.Run("event", Sign, "-wait", "-node=app", "mail");
    }

    [Fact]
    public void An_agent_does_not_start_with_a_token_that_is_empty_damaged_or_used()
    {
        Machine web = First();
        string token = web.Invite();
        Add("web2", web, token);

        foreach ((string text, string error) in ((string, string)[])
            [("", "SERF_JOIN_TOKEN is empty"), (token[..^5], "it is incomplete"), (token, "Error joining with the token")])
        {
            CliResult result = CliResult.Of(Binaries.Ours, new Dictionary<string, string> { ["SERF_JOIN_TOKEN"] = text }, Flags(), Machine.Patience);
            Machine.Fail(result, error);
            AssertHidden(token, result.Output + result.Error);
            Assert.False(File.Exists(PathOf("snapshot.keyring")));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_volume_keeps_its_data_only_with_a_token_of_its_cluster(bool isSameCluster)
    {
        Machine web = First();
        SerfProcess agent = Container(new() { ["SERF_JOIN_TOKEN"] = web.Invite() });
        web.AwaitAlive(2);
        agent.WaitForOutput(Running, Machine.Patience);
        agent.Send(Signal.Interrupt);
        _ = agent.WaitForExit(Machine.Patience);
        File.Delete(PathOf("snapshot.keyring"));
        if (!isSameCluster)
        {
            web = Blank("other");
            Machine.Succeed(web.Init());
            web.Start();
        }

        Container(new() { ["SERF_JOIN_TOKEN"] = web.Invite() }, "-node=recreated").WaitForOutput(Running, Machine.Patience);

        Assert.Equal(!isSameCluster, File.Exists(PathOf("events.other-cluster/head")));
    }

    [Fact]
    public void A_token_in_the_wrong_place_is_refused_and_not_shown()
    {
        string token = First().Invite();
        File.WriteAllText(PathOf("token"), token);
        File.WriteAllText(PathOf("tags.json"), $$$"""{"tags": {"a": "{{{token}}}"}}""");
        File.WriteAllText(PathOf("key.json"), $$"""{"{{token}}": 1}""");
        string[] variables =
        [
            "SERF_AGENT_RETRY_JOIN", "SERF_AGENT_START_JOIN", "SERF_ENCRYPT_KEY", "SERF_AGENT_LABEL", "SERF_AGENT_GRACE_PERIOD",
            "SERF_AGENT_MIN_MEMBERS", "SERF_AGENT_EVENT_HANDLERS", "SERF_AGENT_ENCRYPT_KEY_FILE", "SERF_JOIN_TOKEN_FILE",
        ];
        string[] arguments =
        [
            token, $"-join={token}", $"-protocol={token}", $"-encrypt-file={PathOf("token")}",
            $"-config-file={PathOf("tags.json")}", $"-config-file={PathOf("key.json")}",
        ];

        Assert.All(variables, name => AssertRefused(new() { [name] = token }));
        Assert.All(arguments, argument => AssertRefused([], argument));

        void AssertRefused(Dictionary<string, string> environment, params string[] more)
        {
            CliResult result = CliResult.Of(Binaries.Ours, environment, [.. Flags(), .. more], Machine.Patience);
            Machine.Fail(result);
            AssertHidden(token, result.Output + result.Error);
        }
    }

    private static void AssertHidden(string token, string text) =>
        Assert.DoesNotContain(token[50..90], text, StringComparison.Ordinal);

    private Machine WithSigner()
    {
        string key = Machine.Succeed(CliResult.Of(Binaries.Ours, "keygen", Sign)).Trim();
        Machine web = Blank("web1");
        Machine.Succeed(web.Init($"-signer=anna:{key}", "-allow-unsigned=mail"));
        Write("web1/signers.json", $$$"""{"signers": {"*": ["anna:{{{key}}}"]}}""");
        return web.Start();
    }

    private string[] Flags() =>
    [
        "agent", "-node=app", $"-bind={Address}:{Agent.GossipPort}", $"-rpc-addr={Address}:{Agent.RpcPort}",
        $"-snapshot={PathOf("snapshot")}", $"-event-store={PathOf("events")}", "-log-level=debug",
    ];

    private SerfProcess Container(Dictionary<string, string> variables, params string[] flags) =>
        Keep(new SerfProcess(Binaries.Ours, [.. Flags(), .. flags], variables));
}
