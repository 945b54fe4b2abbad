using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Serf.Tests.Net.Dns;
using Xunit;

namespace Serf.Blackbox.Membership;

/// <summary>Nodes that start together, are configured by variables, and are replaced under new names.</summary>
public sealed class PodTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void Nodes_form_one_cluster_if_their_name_is_absent_at_first_and_then_lists_halves()
    {
        Require.Superuser();
        string[] addresses = [NextAddress(), NextAddress(), NextAddress(), NextAddress()];
        string[][] listed = [[], []];
        TestNameServer[] servers = [.. Enumerable.Range(0, 2).Select(half => Keep(new TestNameServer(question =>
            TestReply.Of(Volatile.Read(ref listed)[half] is { Length: > 0 } ips && question.Type == 1
                ? DnsBytes.Answer(question, ips)
                : DnsBytes.Error(question, 3)))))];

        // The C library does not understand a port, and would otherwise use its default server.
        Array.ForEach(servers, server => File.AppendAllText(server.Path, $"nameserver {server.EndPoint.Address}\n"));
        Agent[] pods = [.. addresses.Select((address, index) => Keep(new Agent(
            Binaries.Ours, $"p{index}", address, ["-retry-join=pods.test", "-retry-interval=1h", "-retry-max=1"],
            inside:
            [
                "unshare", "--mount", "sh", "-c", "mount --bind \"$0\" /etc/resolv.conf && exec \"$@\"",
                servers[index / 2].Path,
            ])))];
        Array.ForEach(pods, pod => pod.Process.WaitForOutput("retrying in 1h", _patience));

        Volatile.Write(ref listed, [addresses[..2], addresses[2..]]);
        pods[0].AwaitStatuses("p0=alive p1=alive", _patience);
        pods[2].AwaitStatuses("p2=alive p3=alive", _patience);
        Volatile.Write(ref listed, [addresses, addresses]);

        Assert.All(pods, pod =>
        {
            pod.AwaitStatuses("p0=alive p1=alive p2=alive p3=alive", _patience);
            Assert.Single(pod.Process.Lines, line => line.Text.Contains("Join failed", StringComparison.Ordinal));
            Assert.DoesNotContain("does not answer", pod.Process.Output, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_node_is_ready_from_the_moment_it_has_seen_min_members()
    {
        string address = NextAddress();
        Dictionary<string, string> variables = new()
        {
            ["SERF_AGENT_MIN_MEMBERS"] = "3", ["SERF_AGENT_RETRY_JOIN"] = address,
        };
        Agent first = Keep(new Agent(Binaries.Ours, "a", address, [], variables)).Started();
        Agent second = Start("b", $"-join={first.Gossip}");
        first.AwaitStatuses("a=alive b=alive", _patience);
        Assert.Contains(
            "it has found 2 of the 3 members that min_members asks for",
            CliResult.Of(
                Binaries.Ours, new Dictionary<string, string> { ["SERF_AGENT_RPC_ADDR"] = first.Rpc },
                ["wait", "-ready", "-timeout=1s"]).Error,
            StringComparison.Ordinal);

        Start("c", $"-join={first.Gossip}").Run("leave");
        second.Run("leave");

        first.Run("wait", "-ready");
    }

    [Fact]
    public void A_replaced_node_stops_counting_everywhere_after_the_reconnect_timeout()
    {
        string brief = "-config-file=" + Write("brief.json", """{"reconnect_timeout": "4s"}""");
        const string Handler = "-event-handler=user:deploy=true";

        // This node goes on listing the failed one, as every node does until its own time is over.
        Agent first = Start("a", Handler);
        string[] flags = [Handler, brief, $"-join={first.Gossip}"];
        string[] stored = [.. flags, $"-snapshot={PathOf("snapshot")}", $"-event-store={PathOf("events")}"];
        Agent[] others = [Start("b", flags), Start("c", stored), Start("old", flags)];
        others[1].AwaitStatuses("a=alive b=alive c=alive old=alive", _patience);
        others[2].Process.Send(Signal.Kill);
        first.AwaitStatuses("a=alive b=alive c=alive old=failed", _patience);
        Stopwatch failed = Stopwatch.StartNew();
        Eventually.True("the timeout", _patience, () => failed.Elapsed.TotalSeconds > 5);

        Assert.Equal("4 of 4 nodes succeeded", Deploy(Start("new", flags)));
        others[1].Process.Send(Signal.Kill);
        others[1].Process.WaitForExit();
        others[1] = Keep(new Agent(Binaries.Ours, "c", others[1].Address, stored)).Started();
        Assert.All(others[..2], agent => Eventually.True(
            "a deploy succeeds", _patience, () => Deploy(agent) == "4 of 4 nodes succeeded", DescribeAll));
        Assert.Equal("4 of 5 nodes succeeded", Deploy(first));

        // A new node with a long timeout still waits for it.
        Assert.Equal("5 of 6 nodes succeeded", Deploy(Start("patient", Handler, $"-join={first.Gossip}")));
    }

    private static string Deploy(Agent agent)
    {
        agent.Run("wait", "-ready");
        return agent.Cli("event", "-wait", "-coalesce=false", "deploy").Output.TrimEnd().Split('\n')[^1];
    }
}
