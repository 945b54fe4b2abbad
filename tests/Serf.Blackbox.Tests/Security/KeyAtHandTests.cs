using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary><c>serf event</c> and <c>serf query</c> without <c>-sign</c>.</summary>
public sealed class KeyAtHandTests : MixedTest
{
    private const string Refused = "every node would refuse it: it is not signed. Use -sign=KEY, set SERF_SIGN";

    private readonly Dictionary<string, string> _addresses = [];
    private readonly string _strict;

    public KeyAtHandTests()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna")).Output.Trim();
        _strict = "-config-file=" + Write("signers.json", $$"""{"signers": {"*": ["anna:{{key}}"]} }""");
    }

    private string Handler =>
        $"-event-handler=user:deploy,query:deploy=echo $SERF_SELF_NAME $(cat) $SERF_SIGNER | tee -a {PathOf("runs")}";

    [Fact]
    public void Each_form_signs_with_the_key_at_hand()
    {
        Agent web = Node("web", null, _strict, $"-event-handler=user:fail=test -e {PathOf("mended")}");

        CliResult result = Shell(web, """
            export SERF_SIGN=anna
            serf event -coalesce=false deploy plain
            echo line | serf event -stdin deploy
            serf event -coalesce=false -file=signers.json deploy file
            serf event -wait deploy awaited
            serf event -batch=1 deploy batch
            serf query -expect=1 deploy query
            serf query -batch=1 deploy batches
            id=$(serf event -wait fail | sed -n 's/^Event //p')
            touch mended
            serf event -retry="$id"
            """);

        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        Assert.Equal(
            "awaited batch batches file line plain query".Split(' ').Select(payload => $"web {payload} anna"),
            AwaitRecorded("runs", 7).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void What_every_node_would_refuse_is_not_sent_also_while_one_is_down()
    {
        Agent first = Node("first", null, _strict);
        Agent second = Node("second", first, _strict);
        first.AwaitStatuses("first=alive second=alive", Patience);
        second.Process.Send(Signal.Kill);
        first.AwaitStatuses("first=alive second=failed", Patience);

        // This node knows the one that is down only from its peer.
        Agent third = Node("third", first, _strict);
        foreach (Agent agent in (Agent[])[first, third])
        {
            Machine.Fail(agent.Cli("event", "deploy", "lost"), Refused);
        }

        Machine.Fail(first.Cli("event", "-print-id", "-tag=role=web", "deploy", "lost"), Refused);
        Machine.Fail(Shell(first, "echo lost | serf event -stdin deploy"), Refused, "nothing was sent from line 1 on");
        Machine.Fail(Shell(first, "serf keygen -sign=bob; SERF_SIGN=bob serf event deploy lost"), "the key is not among");
        Machine.Fail(Shell(first, "SERF_SIGN=missing serf event deploy lost"), "not signing. Error reading signing key", Refused);
        Assert.DoesNotContain("lost", first.Run("history"), StringComparison.Ordinal);
        Assert.DoesNotContain("serf.signers", first.Run("members") + third.Run("members"), StringComparison.Ordinal);
        Assert.Contains("for this query", first.Cli("query", "-node=first", "deploy").Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_without_signers_still_gets_events_also_while_it_is_down()
    {
        Agent strict = Node("strict", null, _strict);
        Agent open = Node("open", strict);
        strict.AwaitStatuses("open=alive strict=alive", Patience);
        Machine.Fail(strict.Cli("event", "-node=strict", "deploy", "lost"), Refused);
        Assert.Contains("-sign=KEY", open.Cli("event", "other").Error, StringComparison.Ordinal);
        Assert.Equal(0, Shell(open, "SERF_SIGN=anna serf event -wait deploy v1").ExitCode);
        Assert.Empty(Shell(open, "SERF_SIGN=missing serf event -wait -expect=0 -node=open other 2>&1 | grep Warning || :").Output);
        open.Process.Send(Signal.Kill);
        strict.AwaitStatuses("open=failed strict=alive", Patience);

        Assert.Equal(0, Shell(strict, "SERF_SIGN=anna serf event -coalesce=false -expires=1s -node=open deploy late").ExitCode);
        DateTime expired = DateTime.UtcNow.AddSeconds(2);
        Assert.Contains("-sign=KEY", Shell(strict, "serf event -coalesce=false deploy v2").Error, StringComparison.Ordinal);
        Eventually.True("the event has expired", Patience, () => DateTime.UtcNow > expired);
        Node("open", strict);

        Assert.Equal(["open v1", "open v2", "strict v1 anna"], AwaitRecorded("runs", 3).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_sender_without_signers_signs_only_the_names_that_a_member_protects()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("bob")).Output.Trim();
        string some = Write("some.json", $$"""{"signers": {"backup": [], "dep*": ["bob:{{key}}"]} }""");
        Agent open = Node("open", Node("strict", null, "-config-file=" + some));
        open.AwaitStatuses("open=alive strict=alive", Patience);

        Assert.Equal(0, Shell(open, "SERF_SIGN=bob serf event -wait deploy v1").ExitCode);

        Assert.Equal(["open v1", "strict v1 bob"], AwaitRecorded("runs", 2).Order(StringComparer.Ordinal));
        Assert.Contains("-sign=KEY", open.Cli("event", "backup").Error, StringComparison.Ordinal);
        Assert.Empty(Shell(open, "SERF_SIGN=missing serf event other").Error);
    }

    [Fact]
    public void A_sender_signs_for_a_member_that_has_been_down_since_before_its_start()
    {
        Agent first = Node("first", null);
        Agent strict = Node("strict", first, _strict);
        first.AwaitStatuses("first=alive strict=alive", Patience);
        strict.Process.Send(Signal.Kill);
        first.AwaitStatuses("first=alive strict=failed", Patience);

        Assert.Equal(0, Shell(Node("late", first), "SERF_SIGN=anna serf event -coalesce=false deploy v1").ExitCode);
        Node("strict", first, _strict);

        Assert.Contains("strict v1 anna", AwaitRecorded("runs", 3));
    }

    [Theory]
    [InlineData('a', 300)]
    [InlineData('ö', 1)]
    public void A_sender_signs_for_a_member_whose_names_are_unknown(char letter, int count)
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("bob")).Output.Trim();
        string some = Write("some.json", $$"""{"signers": {"{{new string(letter, count)}}": [], "deploy": ["bob:{{key}}"]} }""");
        Agent open = Node("open", Node("strict", null, "-config-file=" + some));
        open.AwaitStatuses("open=alive strict=alive", Patience);

        Assert.Empty(Shell(open, "SERF_SIGN=bob serf event -coalesce=false deploy v1").Error);

        Assert.Contains("strict v1 bob", AwaitRecorded("runs", 2));
        Assert.Equal(0, open.Cli("event", "-node=strict", "other").ExitCode);
    }

    [Fact]
    public void A_sender_chooses_the_key_that_a_member_lists_and_warns_of_another()
    {
        Require.Tool("ssh-agent");
        Agent open = Node("open", null);
        Shell(open, """
            for name in bob carol; do ssh-keygen -q -t ed25519 -N '' -C $name -f $name; done
            echo "{\"signers\": {\"dep*\": [\"bob:$(cat bob.pub)\"]}}" >some.json
            """);
        Node("strict", open, "-config-file=" + PathOf("some.json"));
        open.AwaitStatuses("open=alive strict=alive", Patience);

        Assert.Empty(Shell(open, "ssh-agent -a \"$PWD/socket\" sh -ec 'ssh-add -q carol bob; serf event deploy v1'").Error);

        Assert.Contains("strict v1 bob", AwaitRecorded("runs", 2));
        string[] unlisted = ["SERF_SIGN=anna serf event deploy", "serf event -sign=anna deploy", "echo x | serf event -sign=anna -stdin deploy"];
        Assert.All(unlisted, script => Assert.Contains("no handler runs on strict: the key", Shell(open, script).Error, StringComparison.Ordinal));
        Assert.Empty(Shell(open, "serf event -sign=anna -node=open deploy").Error);
    }

    [Fact]
    public void What_has_no_room_for_an_unasked_signature_goes_unsigned_to_the_nodes_that_need_none()
    {
        Agent open = Node("open", null, SmallEvents());
        Node("strict", open, _strict);
        open.AwaitStatuses("open=alive strict=alive", Patience);
        string text = new('x', 400);
        string[] scripts =
        [
            $"printf '%s\\n' 1 2 3 4{text} 5 6{text} 7 | serf event -stdin deploy",
            $"serf event -coalesce=false deploy 8{text}",
            $"serf event -wait -expect=1 deploy 9{text}",
            $"serf query -timeout=1s other {new string('x', 850)}",
        ];

        Assert.All(scripts, script =>
        {
            CliResult result = Shell(open, "export SERF_SIGN=anna; " + script);
            Assert.Contains("Warning: sent unsigned", result.Error, StringComparison.Ordinal);
            Assert.Equal(0, result.ExitCode);
        });

        ILookup<string, char> runs =
            AwaitRecorded("runs", 14).Select(line => line.Split(' ')).ToLookup(words => words[0], words => words[1][0]);
        Assert.Equal(("123456789", "12357"), (string.Concat(runs["open"]), string.Concat(runs["strict"])));
        Machine.Fail(Shell(open, $"serf event -sign=anna deploy {text}"), "exceeds");
    }

    [Fact]
    public void If_all_nodes_need_the_signature_the_error_says_that_it_takes_the_room()
    {
        Agent web = Node("web", null, _strict, SmallEvents());
        string text = new('x', 400);
        string[] scripts =
        [
            $"serf event deploy {text}", $"serf event -wait deploy {text}", $"serf event -batch=1 deploy {text}",
            $"serf event -keep deploy {text}", $"echo {text} | serf event -stdin deploy",
            $"serf query deploy {new string('x', 850)}",
        ];

        Assert.All(scripts, script => Machine.Fail(
            Shell(web, "export SERF_SIGN=anna; " + script), "exceeds", "The signature that the nodes need takes"));
    }

    [Fact]
    public void A_dry_run_says_that_a_key_is_missing()
    {
        Agent web = Node("web", null, _strict);

        Assert.Contains("-sign=KEY", web.Cli("event", "-dry-run", "deploy").Error, StringComparison.Ordinal);
        Assert.Equal("Dry run: nothing was sent\n", Shell(web, "SERF_SIGN=anna serf event -dry-run deploy").Error);
    }

    [Fact]
    public void A_reload_tells_the_members()
    {
        Agent strict = Node("strict", null, _strict);
        Agent other = Node("other", strict, "-config-file=" + Write("other.json", "{}"));
        strict.AwaitStatuses("other=alive strict=alive", Patience);
        strict.Run("event", "probe");

        Write("other.json", """{"signers": {"*": []}}""");
        other.Run("reload");
        Eventually.True("all refuse", Patience, () => strict.Cli("event", "probe").ExitCode == 1);

        Write("other.json", "{}");
        other.Run("reload");
        Eventually.True("one accepts", Patience, () => strict.Cli("event", "probe").ExitCode == 0);
    }

    [Fact]
    public void The_ssh_agent_is_asked_only_where_a_signature_is_needed_and_only_a_listed_key_signs()
    {
        Require.Tool("ssh-agent");
        Agent web = Node("web", null, "-config-file=" + Write("some.json", "{}"));
        Write("session", """
            for name in bob carol; do ssh-keygen -q -t ed25519 -N '' -C $name -f $name; done
            echo "{\"signers\": {\"deploy\": [\"bob:$(cat bob.pub)\"]}}" >some.json
            serf reload >/dev/null 2>&1
            SSH_AUTH_SOCK=missing serf event other
            ssh-add -q carol
            serf event deploy lost || echo "exit code $?"
            ssh-add -q bob
            serf event -wait deploy v1
            """);

        CliResult result = Shell(web, "ssh-agent -a \"$PWD/socket\" sh -e session");

        Assert.Equal(["web v1 bob"], Recorded("runs"));
        Assert.StartsWith("Warning: not signing. The key in ssh-agent is not among", result.Error, StringComparison.Ordinal);
        Assert.Contains("exit code 1", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void An_event_is_not_signed_if_an_original_would_then_miss_it()
    {
        Require.Peer();
        Agent peer = StartPeer("old", Handler);
        Agent strict = Node("strict", peer, _strict);
        strict.AwaitStatuses("old=alive strict=alive", Patience);

        CliResult result = Shell(strict, "SERF_SIGN=anna serf event -coalesce=false deploy v1");

        Assert.Equal(0, result.ExitCode);
        Assert.Contains("not signing, because old seems to run HashiCorp Serf", result.Error, StringComparison.Ordinal);
        Assert.Equal(["old v1"], AwaitRecorded("runs", 1));
    }

    private CliResult Shell(Agent agent, string script) => CliResult.Of(
        "/bin/sh",
        new Dictionary<string, string> { ["SERF_RPC_ADDR"] = agent.Rpc },
        ["-ec", $"cd '{Folder}'; ln -sf '{Binaries.Ours}' serf; PATH=$PWD:$PATH\n{script}"],
        TimeSpan.FromMinutes(2));

    private Agent Node(string name, Agent? joined, params string[] flags)
    {
        _addresses.TryAdd(name, NextAddress());
        string[] join = joined is null ? [] : [$"-join={joined.Gossip}"];
        return Keep(new Agent(
            Binaries.Ours,
            name,
            _addresses[name],
            ["-tag=role=web", $"-event-store={PathOf(name + ".store")}", Handler, .. join, .. flags])).Started();
    }
}
