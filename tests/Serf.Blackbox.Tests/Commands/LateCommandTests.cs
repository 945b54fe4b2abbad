using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>A command starts at most once and only now.</summary>
public sealed class LateCommandTests : CommandCluster
{
    [Fact]
    public void Nodes_that_were_down_do_not_run_the_command_when_they_are_back()
    {
        Agent[] webs = Webs(3, "-profile=local");
        End(webs[1], Signal.Kill);
        webs[2].Process.Send(Signal.Stop);
        AwaitStatus(webs[0], webs[1], "failed");
        AwaitStatus(webs[0], webs[2], "failed");

        AssertEnds(1, "web2: down, not run\nweb3: down, not run\n(Hint: .*\n)+1 of 3", RunAsAnna(webs[0], "-expires=1h", Mark));
        AssertEnds(0, "1 of 1", RunAsAnna(webs[0], "-expect=alive", "true"));
        webs[2].Process.Send(Signal.Continue);
        Agent again = Return("web2", webs[0]);

        AwaitOutput(again, $"{Mark}: refused: it was signed before this agent started", "history");

        // It was down, and also cut off. That reason comes first if the command is over two seconds old by now.
        AwaitOutput(webs[2], $"{Mark}: refused: this node was ", "history");
        Assert.Equal(["web1"], Recorded("runs"));
    }

    [Fact]
    public void A_node_that_the_sender_has_pruned_does_not_run_the_command_when_it_is_back()
    {
        // With its slow profile, the node does not take the pause for a failure.
        Agent web = Webs(1, "-profile=local")[0];
        Agent late = FreezeAndPrune(web, "-profile=wan");

        AssertEnds(0, "1 of 1", RunAsAnna(web, "-expires=1h", Mark));
        late.Process.Send(Signal.Continue);
        late.Run("join", web.Gossip);

        AwaitOutput(late, $"{Mark}: refused: this node was down", "history");
        Assert.Equal(["web1"], Recorded("runs"));
    }

    [Fact]
    public void A_frozen_node_does_not_run_the_command_of_a_sender_that_has_never_known_it()
    {
        Agent web = Webs(1, "-profile=local")[0];
        Agent late = FreezeAndPrune(web, "-profile=local");
        Agent sender = Node("new", web, AllowsAnna, "-profile=local");

        AssertEnds(0, "2 of 2", RunAsAnna(sender, "-expires=1h", $"{Mark}; sleep 3"));
        late.Process.Send(Signal.Continue);
        late.Run("join", web.Gossip);

        AwaitOutput(late, "refused: this node was cut off from new", "history");
        Assert.Equal(["new", "web1"], Recorded("runs").Order());

        // The sender lists the node as leaving until the join has overtaken the prune.
        AwaitStatus(sender, late, "alive");
        AssertEnds(0, "1 of 1", RunAsAnna(sender, "-node=late", "true"));
    }

    [Fact]
    public void A_command_without_room_to_exclude_a_failed_member_needs_consent()
    {
        Agent[] webs = Webs(2);
        End(webs[1], Signal.Kill);
        AwaitStatus(webs[0], webs[1], "failed");
        string fits = Regex.Match(RunAsAnna(webs[0], new string('x', 600)).Error, @"about (\d+) fit").Groups[1].Value;
        string command = $"{Mark} #".PadRight(int.Parse(fits, CultureInfo.InvariantCulture), 'x');

        AssertEnds(1, "Error: .* web2 could start it late.*-expires", RunAsAnna(webs[0], "-expect=alive", command));
        Assert.Empty(Recorded("runs"));
        AssertEnds(0, "Hint: .* web2 could start it late", RunAsAnna(webs[0], "-expect=alive", "-expires=1m", command));
        Assert.Equal(["web1"], Recorded("runs"));
    }

    [Fact]
    public void A_node_that_was_cut_off_and_pruned_does_not_run_the_command_when_it_is_back()
    {
        Require.Isolation("ip", "nft");
        Servers servers = Keep(new Servers(Folder, 2));
        string flags = $"-profile=local -event-store=store {AllowsAnna}";
        servers.On(1, $"serf agent -node=web1 -bind=10.0.0.1 {flags} > log 2>&1 & serf wait -alive=1");
        servers.On(2, $"serf agent -node=web2 -bind=10.0.0.2 {flags} -join=10.0.0.1 > log 2>&1 & serf wait -alive=2");
        servers.On(1, "serf wait -alive=2");
        servers.On(2, "nft 'table ip t { chain c { type filter hook input priority 0; ip saddr 10.0.0.1 drop; }; }'");
        AwaitText(() => servers.On(1, "serf members"), "failed");
        AwaitText(() => servers.On(2, "serf members"), "failed");

        servers.On(1, $"serf force-leave -prune web2; serf run -sign={PathOf("anna")} -expires=1h '{Mark}'; sleep 3");
        servers.On(2, "nft flush ruleset; serf join 10.0.0.1");

        AwaitText(() => servers.On(2, "serf history"), "refused: this node was cut off from web1");
        Assert.Equal(["web1"], Recorded("runs"));
        servers.On(1, $"serf wait -alive=2; serf run -sign={PathOf("anna")} -node=web2 true");
    }

    [Fact]
    public void Nodes_that_were_cut_off_together_do_not_run_the_command_of_a_new_sender()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 4));
        void Start(int number, int count) => servers.On(
            number,
            $"serf agent -node=web{number} -bind=10.0.0.{number} -profile=local -event-store=store {AllowsAnna} "
                + $"{(number > 1 ? "-join=10.0.0.1" : "")} > log 2>&1 & serf wait -alive={count}");
        Array.ForEach([1, 2, 3], number => Start(number, number));
        servers.On(1, "serf wait -alive=3");
        Array.ForEach([1, 4], number => servers.On(number, "ip route add blackhole 10.0.0.2/31"));
        AwaitText(() => servers.On(1, "serf members -status=failed | wc -l"), "2");
        servers.On(1, "serf force-leave -prune web2; serf force-leave web3");
        Start(4, count: 2);

        servers.On(4, $"serf run -sign={PathOf("anna")} -expires=1h '{Mark}'; sleep 4");
        Array.ForEach([1, 4], number => servers.On(number, "ip route delete blackhole 10.0.0.2/31"));
        servers.On(2, "serf join 10.0.0.1");

        Array.ForEach([2, 3], number => AwaitText(() => servers.On(number, "serf history"), "refused: this node was"));
        Assert.Equal(["web1", "web4"], Recorded("runs").Order());
        servers.On(4, $"serf wait -alive=4; serf run -sign={PathOf("anna")} true");
    }

    [Theory]
    [InlineData("-expect=3")]
    [InlineData("-batch=1")]
    public void A_node_that_returns_during_the_transfer_runs_the_command(string flag)
    {
        Agent[] webs = Webs(3, "-profile=wan");
        webs[2].Run("leave");
        webs[2].Process.WaitForExit(Patience);
        AwaitStatus(webs[0], webs[2], "left");
        webs[1].Process.Send(Signal.Stop);
        SerfProcess run = BeginAsAnna(webs[0], flag, "-node=web1", "-node=web2", "-node=web3", Archive(), Mark);
        AwaitOutput(webs[0], "fetched", "history");

        Return("web3", webs[0]);
        webs[1].Process.Send(Signal.Continue);

        AssertEnds(0, "3 of 3 nodes succeeded", ResultOf(run));
        Assert.Equal(["web1", "web2", "web3"], Recorded("runs").Order());
    }

    [Fact]
    public void A_silent_node_is_named_and_its_empty_replacement_fails_at_once()
    {
        Agent[] webs = Webs(2, "-profile=wan");
        webs[1].Process.Send(Signal.Stop);
        SerfProcess run = BeginAsAnna(webs[0], "-expires=1h", Mark);
        Eventually.True("the hint", Patience, () => Regex.IsMatch(run.Error, @"waiting until \S+Z for web2: no answer"), run.Describe);

        End(webs[1], Signal.Kill);
        Directory.Delete(PathOf("web2.store"), recursive: true);
        Return("web2", webs[0]);

        AssertEnds(1, "web2: failed: the agent is new since the signing", ResultOf(run));
        Assert.Equal(["web1"], Recorded("runs"));
    }

    [Fact]
    public void The_history_blames_no_node_that_has_joined_later_also_after_restarts()
    {
        Agent web1 = Webs(2)[0];
        string id = Regex.Match(RunAsAnna(web1, Mark).Error, @"\d+-[0-9a-f]{16}").Value;
        Agent late = Node("web3", web1, [AllowsAnna]);
        AssertEnds(0, "3 of 3", RunAsAnna(web1, "true"));

        End(late, Signal.Kill);
        late = Return("web3", web1);
        AwaitOutput(web1, "web3: joined the cluster after the event", "history", $"-id={id}");

        End(web1, Signal.Kill);
        AwaitOutput(Return("web1", late), "web3: no record; it has joined", "history", $"-id={id}");
    }

    [Fact]
    public void Recorded_altered_and_expired_commands_run_nothing()
    {
        Agent web = Webs(1)[0];
        Assert.Equal(0, RunAsAnna(web, Mark).ExitCode);
        byte[] store = [.. Directory.GetFiles(PathOf("web1.store")).SelectMany(ReadLocked)];
        int start = store.AsSpan().IndexOf((byte[])[.. "run\0"u8, 0xC2]);
        byte[] name = store[start..(store.AsSpan(start).IndexOf("t3600"u8) + start + "t3600".Length)];
        using RpcConnection client = web.Connect();
        void Send(byte[] wireName, string command, string refusal)
        {
            Assert.Equal("", client.Call("event", new() { ["Name"] = wireName, ["Payload"] = command, ["Coalesce"] = false }).Error);
            web.Process.WaitForOutput($"refused: {refusal}: \"{command}\"");
        }

        Send(name, Mark, "the signature was used before");
        Send(name, $"{Mark} # changed", "the signature is not valid");
        Send([.. name[..^1], (byte)'1'], Mark, "the signature is not valid");
        Send([.. "run"u8, .. name[name.AsSpan().LastIndexOf((byte[])[0, 0xC1])..]], Mark, "it is not signed");

        // The agent is frozen between the signing and the arrival.
        Agent late = Node("late", web, AllowsAnna);
        late.Process.Send(Signal.Stop);
        BeginAsAnna(web, "-expires=1s", "-node=web1", "-node=late", $"sleep 2; {Mark}");
        AwaitRecorded("runs", 2, Patience);
        late.Process.Send(Signal.Continue);
        late.Process.WaitForOutput("refused: expired", Patience);
        Assert.Equal(["web1", "web1"], Recorded("runs"));
    }

    private Agent FreezeAndPrune(Agent peer, string profile)
    {
        Agent late = Node("late", peer, AllowsAnna, profile);
        late.Process.Send(Signal.Stop);
        AwaitStatus(peer, late, "failed");
        peer.Run("force-leave", "-prune", "late");
        return late;
    }

    // The runtime would ask for a lock that the agent may hold.
    private static byte[] ReadLocked(string path) => Convert.FromBase64String(CliResult.Of("base64", path).Output);
}
