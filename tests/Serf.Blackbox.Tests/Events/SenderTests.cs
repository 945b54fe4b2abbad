using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>Handlers, workers, the history and the log name who has sent an event or a query.</summary>
public sealed class SenderTests : MixedTest
{
    private string Handler =>
        $"-event-handler=user,query=echo \"$SERF_USER_EVENT$SERF_QUERY_NAME ${{SERF_SENDER-unset}}\" >> {PathOf("runs")}";

    [Fact]
    public void Handlers_workers_and_HTTP_clients_get_the_sender_without_any_store()
    {
        string address = NextAddress();
        string worker = Write("worker.sh", $"while read -r line; do echo \"$line\" >> {PathOf("lines")}; echo ok; done");
        Agent hub = Keep(new Agent(
            Binaries.Ours, "hub", address, [Handler, $"-event-worker=user,query=sh {worker}", HttpPort.Flag(address)])).Started();
        Agent web = Start("web1", $"-join={hub.Gossip}");

        web.Run("event", "-coalesce=false", "deploy", new string('x', 472));
        AwaitRecorded("runs", 1);
        web.Run("query", "load");

        Assert.Equal(["deploy web1", "load web1"], AwaitRecorded("runs", 2));
        Assert.Equal(["web1", "web1"], AwaitRecorded("lines", 2).Select(line => (string?)JsonNode.Parse(line)!["sender"]));
        Assert.Contains("x, from web1 (1-", hub.Run("history", "-name=deploy"), StringComparison.Ordinal);
        using HttpPort port = new(address);
        Assert.Contains("\"sender\":\"web1\"", port.Follow("/v1/events?recent=1").Await("deploy"), StringComparison.Ordinal);
    }

    [Fact]
    public void HashiCorp_Serf_takes_our_events_and_its_own_have_no_sender()
    {
        Require.Peer();
        Agent hub = Keep(new Agent(
            Binaries.Ours, "hub", NextAddress(), [Handler], new Dictionary<string, string> { ["SERF_SENDER"] = "stale" })).Started();
        Agent original = StartPeer("original", $"-join={hub.Gossip}", $"-event-handler=user={Recorder("theirs")}");
        hub.AwaitStatuses("hub=alive original=alive");

        hub.Run("event", "-coalesce=false", "deploy", new string('x', 472));
        Assert.Equal([$"user|deploy|1|{new string('x', 472)}"], AwaitRecorded("theirs", 1));
        original.Run("event", "-coalesce=false", "foreign");

        Assert.Equal(["deploy hub", "foreign unset"], AwaitRecorded("runs", 2));
        Assert.Empty(original.Errors);
    }

    [Fact]
    public void A_node_that_was_down_names_a_sender_that_it_has_never_met()
    {
        Agent keeper = Start("keeper", $"-event-store={PathOf("keeper")}");
        string[] flags = [$"-event-store={PathOf("late")}", $"-join={keeper.Gossip}", Handler];
        Agent late = Start("late", flags);
        keeper.Run("event", "-coalesce=false", "first");
        AwaitRecorded("runs", 1);
        late.Run("leave");
        late.Process.WaitForExit();

        Agent visitor = Start("visitor", $"-join={keeper.Gossip}");
        visitor.Run("event", "-coalesce=false", "missed");
        keeper.Process.WaitForOutput("user-event: missed");
        visitor.Run("leave");
        keeper.Run("force-leave", "-prune", "visitor");
        late = Keep(new Agent(Binaries.Ours, "late", late.Address, flags)).Started();

        Assert.Equal(["first keeper", "missed visitor"], AwaitRecorded("runs", 2));
        Assert.Contains("missed, from visitor (", late.Run("history"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_history_and_the_log_have_queries_with_sender_and_result(bool hasStore)
    {
        string[] store = hasStore ? [$"-event-store={PathOf("store")}"] : ["-event-store=off"];
        Agent hub = Start("hub", ["-event-handler=query:good=echo yes", "-event-handler=query:bad=exit 3", .. store]);
        Agent web = Start("web1", $"-join={hub.Gossip}");
        web.Run("query", "good", "v4");
        using SerfProcess follower = new(Binaries.Ours, ["history", $"-rpc-addr={hub.Rpc}", "-follow", "-format=json"]);
        follower.WaitForOutput("query-run");
        web.Cli("keys", "-list");
        web.Cli("query", "bad");
        follower.WaitForOutput("exit status 3");

        Assert.Equal(
            ["query good web1 v4", "query-run good web1 ", "query bad web1 ", "query-run bad web1 exit status 3"],
            follower.Lines.Select(line => JsonNode.Parse(line.Text)!).Where(entry => entry["ltime"] is not null)
                .Select(entry => $"{entry["kind"]} {entry["name"]} {entry["sender"]} {entry["payload"]}{entry["failure"]}"));
        Assert.Matches(
            @"^.{20}  query          good v4, from web1\n.{20}  query-run      echo yes: ok after \S+ \(good, from web1\)\n$",
            hub.Run("history", "-name=good"));
        hub.Process.WaitForOutput("[INFO] agent: Received event: query: bad\n");
        hub.Process.WaitForOutput("[INFO] agent: Query 'bad' from web1: exit 3: failed: exit status 3 after ");
    }

    [Theory]
    [InlineData("127.0.0.1:0")]
    [InlineData(":0")]
    [InlineData("unix://rpc.sock")]
    public void Handlers_and_workers_reach_their_own_agent_without_a_flag(string address)
    {
        string ask = Write("ask.sh", $"cd /; {Binaries.Ours} members -rpc-auth=secret | cut -d' ' -f1 >> {PathOf("names")}; env > {PathOf("env")}");
        string[] agent =
        [
            Binaries.Ours, "agent", "-node=own", $"-bind={NextAddress()}:{Agent.GossipPort}", $"-rpc-addr={address}",
            $"-event-handler=member-join=sh {ask}", $"-event-worker=member-join=sh {ask}; exec cat",
        ];
        Keep(new SerfProcess("/usr/bin/env", ["-C", Folder, "SERF_AGENT_RPC_AUTH=secret", .. agent]));

        Assert.Equal(["own", "own"], AwaitRecorded("names", 2));
        Assert.DoesNotContain(AwaitRecorded("env", 1), line => line.Contains("secret", StringComparison.Ordinal));
    }

    [Fact]
    public void An_address_in_the_environment_of_the_agent_stays_and_is_logged()
    {
        Agent agent = Keep(new Agent(
            Binaries.Ours, "hub", NextAddress(), [$"-event-handler=member-join=echo $SERF_RPC_ADDR >> {PathOf("address")}"],
            new Dictionary<string, string> { ["SERF_RPC_ADDR"] = "127.0.0.1:1" })).Started();

        Assert.Equal(["127.0.0.1:1"], AwaitRecorded("address", 1));
        agent.Process.WaitForOutput($"Handlers inherit SERF_RPC_ADDR=127.0.0.1:1, but this agent listens on {agent.Rpc}");
    }
}
