using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>Commands that follow the members, while agents come, go and restart.</summary>
public sealed class WatchTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void A_wait_begins_before_the_agent_and_ends_with_the_last_member()
    {
        string address = NextAddress();
        using SerfProcess command = new(
            Binaries.Ours, ["wait", $"-rpc-addr={address}:{Agent.RpcPort}", "-alive=2", "-tag=role=db"]);
        Agent first = Keep(new Agent(Binaries.Ours, "first", address, ["-tag=role=db"])).Started();
        Start("web", "-tag=role=web", $"-join={first.Gossip}");
        first.AwaitStatuses("first=alive web=alive", _patience);
        Assert.Equal(string.Empty, command.Output);

        Start("second", "-tag=role=db", $"-join={first.Gossip}");
        Assert.Equal(0, command.WaitForExit());
        Assert.Equal(["first", "second"], command.Output.Split('\n')[..2].Select(line => line.Split(' ')[0]));
    }

    [Fact]
    public void A_watch_tells_what_has_changed()
    {
        Agent first = Start("first");
        using SerfProcess command = new(Binaries.Ours, ["watch", $"-rpc-addr={first.Rpc}", "-changes"]);
        command.WaitForOutput("first  ", _patience);
        Agent second = Start("second", $"-join={first.Gossip}");
        command.WaitForOutput($" second joined: {second.Gossip}", _patience);
        second.Process.Send(Signal.Kill);
        command.WaitForOutput(" second alive → failed: ", _patience);

        Assert.Matches(@"^first .*\n(\d\d:\d\d:\d\d second .*\n){2}$", command.Output);
    }

    [Fact]
    public void A_watch_follows_only_a_list_of_nodes()
    {
        Agent first = Start("first");
        using SerfProcess command = new(Binaries.Ours, ["watch", $"-rpc-addr={first.Rpc}", "-node=first,third"]);
        command.WaitForOutput("first  ", _patience);
        Start("second", $"-join={first.Gossip}");
        first.AwaitStatuses("first=alive second=alive", _patience);
        Start("third", $"-join={first.Gossip}");
        command.WaitForOutput("third  ", _patience);

        Assert.DoesNotContain("second", command.Output, StringComparison.Ordinal);
        Assert.Equal("Hint: no member is named \"third\"\n", command.Error);
    }

    [Fact]
    public void A_watch_gives_a_program_the_list_after_each_change_also_across_a_restart()
    {
        string script = WriteProgram("note", $"""
            #!/bin/sh
            cat > '{PathOf("list.new")}'
            mv '{PathOf("list.new")}' '{PathOf("list")}'
            [ "$1" = 'two words' ]
            """);
        string address = NextAddress();
        Agent first = Keep(new Agent(Binaries.Ours, "first", address, [])).Started();
        using SerfProcess command = new(
            Binaries.Ours, ["watch", $"-rpc-addr={first.Rpc}", "-format=json", "--", script, "two words"]);
        AwaitList("first");
        Agent second = Start("second", $"-join={first.Gossip}");
        AwaitList("first second");

        first.Process.Send(Signal.Kill);
        first.Process.WaitForExit();
        Start("third", $"-join={second.Gossip}");
        Keep(new Agent(Binaries.Ours, "first", address, [$"-join={second.Gossip}"])).Started();
        AwaitList("first second third");
        Assert.Contains("the agent is not responding, retrying", command.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("exit status", command.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_watch_gives_no_list_before_its_agent_has_joined()
    {
        Agent second = Start("second");
        string[] arguments = [$"-retry-join={second.Gossip}", "-retry-interval=1s"];
        string address = NextAddress();
        Agent first = Keep(new Agent(Binaries.Ours, "first", address, arguments)).Started();
        first.AwaitStatuses("first=alive second=alive", _patience);
        using SerfProcess command = new(Binaries.Ours, ["watch", $"-rpc-addr={first.Rpc}", "-name=second"]);
        Eventually.True("there is a list", _patience, () => command.Output.Contains("alive", StringComparison.Ordinal));

        first.Process.Send(Signal.Kill);
        first.Process.WaitForExit();
        second.Process.Send(Signal.Stop);
        Keep(new Agent(Binaries.Ours, "first", address, arguments)).Started();
        Eventually.True(
            "the watch waits for the join",
            _patience,
            () => command.Error.Contains("the agent has not joined its cluster yet", StringComparison.Ordinal));
        second.Process.Send(Signal.Continue);
        second.Run("tags", "-set=role=db");
        Eventually.True(
            "the new list comes", _patience, () => command.Output.Contains("role=db", StringComparison.Ordinal));
        Assert.DoesNotContain("\n\n\n", command.Output, StringComparison.Ordinal);
        Assert.Equal(2, command.Output.Split('\n').Count(line => line.StartsWith("second", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_watch_keeps_its_list_while_most_members_are_gone_and_drops_a_single_one()
    {
        Agent balancer = Start("balancer");
        string[] arguments = ["-tag=role=web", $"-join={balancer.Gossip}"];
        string[] names = ["web1", "web2", "web3"];
        Agent[] webs = [.. names.Select(name => Start(name, arguments))];
        balancer.AwaitStatuses("balancer=alive web1=alive web2=alive web3=alive", _patience);
        using SerfProcess command = new(
            Binaries.Ours,
            ["watch", $"-rpc-addr={balancer.Rpc}", "-tag=role=web", "-settle=5s", "-keep=50%", "-keep-time=10m"]);
        Await(() => command.Output, "web3");

        Array.ForEach(webs, web => web.Process.Send(Signal.Kill));
        Await(() => command.Error, "members are gone at once, keeping the old list for up to 10m");
        Start("web1", arguments);
        Start("web2", arguments);
        Await(() => command.Error, "1 of 3 members are gone, switching to the new list");
        Eventually.True("web3 is dropped", _patience, () => Lists()[^1] == "web1 web2", () => command.Output);
        Assert.All(Lists(), list => Assert.StartsWith("web1 web2", list, StringComparison.Ordinal));

        string[] Lists() => [.. command.Output.TrimEnd().Split("\n\n").Select(
            list => string.Join(' ', list.Split('\n').Select(line => line.Split(' ')[0])))];
    }

    [Fact]
    public void A_watch_gives_no_list_from_an_agent_with_a_wrong_key()
    {
        Agent web = Start("web", "-encrypt=" + Convert.ToBase64String(new byte[32]));
        Agent balancer = Start(
            "balancer", "-encrypt=" + Convert.ToBase64String(new byte[16]), $"-retry-join={web.Gossip}", "-retry-interval=1s");
        using SerfProcess command = new(Binaries.Ours, ["watch", $"-rpc-addr={balancer.Rpc}"]);
        Await(() => command.Error, "the agent has not joined its cluster yet");
        Eventually.True(
            "three joins have failed", _patience, () => balancer.Process.Output.Split("agent: joining").Length > 4);
        Assert.Equal(string.Empty, command.Output);
    }

    [Fact]
    public void A_watch_keeps_its_list_while_its_agent_is_alone_after_a_restart()
    {
        string address = NextAddress();
        Agent balancer = Keep(new Agent(Binaries.Ours, "balancer", address, [])).Started();
        Agent web = Start("web", $"-join={balancer.Gossip}");
        balancer.AwaitStatuses("balancer=alive web=alive", _patience);
        using SerfProcess command = new(Binaries.Ours, ["watch", $"-rpc-addr={balancer.Rpc}", "-name=web.*", "-keep=50%"]);
        Await(() => command.Output, "web");

        balancer.Process.Send(Signal.Kill);
        balancer.Process.WaitForExit();
        balancer = Keep(new Agent(Binaries.Ours, "balancer", address, ["-encrypt=" + Convert.ToBase64String(new byte[16])])).Started();
        Await(() => command.Error, "it came back with no peers, keeping the old list");

        balancer.Process.Send(Signal.Kill);
        balancer.Process.WaitForExit();
        Keep(new Agent(Binaries.Ours, "balancer", address, [$"-join={web.Gossip}"])).Started();
        web.Run("tags", "-set=role=web");
        Await(() => command.Output, "role=web");
        Assert.DoesNotContain("\n\n\n", command.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void An_agent_that_hangs_does_not_hold_a_wait_back()
    {
        Agent agent = Start("n0");
        agent.Process.Send(Signal.Stop);
        using SerfProcess command = new(Binaries.Ours, ["wait", $"-rpc-addr={agent.Rpc}", "-timeout=1s"]);
        int status = command.WaitForExit(TimeSpan.FromSeconds(20));
        agent.Process.Send(Signal.Continue);
        Assert.Equal(1, status);
        Assert.Contains("i/o timeout", command.Output, StringComparison.Ordinal);
    }

    private static void Await(Func<string> text, string part) =>
        Eventually.True(part, _patience, () => text().Contains(part, StringComparison.Ordinal), text);

    private void AwaitList(string expected)
    {
        string last = string.Empty;
        Eventually.True(
            $"the list has {expected}",
            _patience,
            () => File.Exists(PathOf("list")) && (last = string.Join(
                ' ',
                JsonNode.Parse(File.ReadAllText(PathOf("list")))!["members"]!.AsArray()
                    .Select(member => (string)member!["name"]!))) == expected,
            () => last);
    }
}
