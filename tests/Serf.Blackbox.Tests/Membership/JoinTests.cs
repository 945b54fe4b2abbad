using System;
using System.Collections.Generic;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Membership;

/// <summary>Join addresses in the forms that people use, and joins that reach nobody.</summary>
public sealed class JoinTests : BlackboxTest
{
    [Theory]
    [InlineData("-join={0}")]
    [InlineData("-retry-join={0}")]
    [InlineData("-config-file={1}")]
    public void Several_addresses_may_stand_in_one_text_with_commas(string flag)
    {
        Agent other = Start("other");
        string list = $"{NextAddress()}:1, {other.Gossip}";
        string config = Write("config.json", $$"""{ "start_join": ["{{list}}"] }""");

        Agent agent = Start("n1", string.Format(null, flag, list, config));

        agent.AwaitStatuses("n1=alive other=alive");
    }

    [Fact]
    public void The_command_takes_such_a_text_for_an_agent_of_the_original_too()
    {
        Require.Peer();
        Agent peer = StartPeer("peer");
        Agent other = Start("other");

        string output = peer.RunOf(Binaries.Ours, "join", $"{NextAddress()}:1,{other.Gossip}");

        Assert.Equal("Successfully joined cluster by contacting 1 nodes.\n", output);
        other.AwaitStatuses("other=alive peer=alive");
    }

    [Fact]
    public void A_join_that_reached_only_the_agent_itself_says_so()
    {
        string address = NextAddress();
        SerfProcess process = Keep(new SerfProcess(
            Binaries.Ours,
            ["agent", "-node=n1", "-bind=0.0.0.0:0", $"-advertise={address}", $"-rpc-addr={address}:{Agent.RpcPort}"]));
        process.WaitForOutput("==> Log data will now stream in as it occurs:");
        string rpc = $"-rpc-addr={address}:{Agent.RpcPort}";
        JsonNode members = JsonNode.Parse(CliResult.Of(Binaries.Ours, "members", rpc, "-format=json").Output)!;
        string port = members["members"]![0]!["addr"]!.GetValue<string>().Split(':')[1];

        foreach (string target in new[] { address, $"localhost:{port}", $"127.0.0.1:{port}", $"{NextAddress()}:{port}" })
        {
            CliResult result = CliResult.Of(Binaries.Ours, "join", rpc, target);

            Assert.Equal(1, result.ExitCode);
            Assert.StartsWith(
                "Error joining the cluster: the agent has reached only itself.", result.Output, StringComparison.Ordinal);
        }

        // RPC clients still get a number.
        using RpcConnection connection = RpcConnection.Open(address, Agent.RpcPort);
        RpcReply reply = connection.Call(
            "join", new() { ["Existing"] = new List<object?> { $"{address}:{port}" }, ["Replay"] = false }, hasReplyBody: true);
        Assert.Equal(string.Empty, reply.Error);
        Assert.Equal("0", $"{reply.Body!["Num"]}");
    }

    [Fact]
    public void A_first_node_whose_list_names_only_itself_starts_and_goes_on_looking()
    {
        string first = NextAddress();
        string second = NextAddress();
        string list = $"{first}:{Agent.GossipPort},{second}:{Agent.GossipPort}";
        Agent one = Keep(new Agent(
            Binaries.Ours, "one", first, [$"-join={list}", $"-retry-join={list}", "-retry-interval=1s", "-retry-max=1"]))
            .Started();
        one.Process.WaitForOutput("    Join completed. Synced with 0 initial agents\n");
        one.Process.WaitForOutput("[INFO] agent: Joining again in 1s\n");

        Keep(new Agent(Binaries.Ours, "two", second, [])).Started();

        one.AwaitStatuses("one=alive two=alive");
    }
}
