using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Results;

/// <summary>Events of one name that a node runs out of order.</summary>
public sealed class EventOrderTests : MixedTest
{
    [Theory]
    [InlineData("-wait", "old", "in different orders; send the one that should win again")]
    [InlineData("-batch=1", "old", "web ran it out of order with another 'deploy' event")]
    [InlineData("-coalesce=false", "old", null)]
    [InlineData("-wait", "new", null)]
    public void An_older_event_that_runs_last_fails_the_newer_one(string flag, string payload, string? error)
    {
        (Agent ops, Agent web, ulong time) = Pair();
        SerfProcess newer = Keep(new SerfProcess(
            Binaries.Ours, ["event", $"-rpc-addr={ops.Rpc}", "-wait", "-node=web", flag, "deploy", "new"]));
        AwaitRecorded("runs", 1);

        SendLate(web, time, payload, coalesces: false);
        Write("resume", "");

        Assert.Equal(error is null ? 0 : 1, newer.WaitForExit(Patience));
        Assert.Contains(error ?? "", newer.Error, StringComparison.Ordinal);
        Assert.Equal(["new", payload], AwaitRecorded("runs", 2));
    }

    [Fact]
    public void The_older_event_fails_too_until_one_is_sent_again()
    {
        (Agent ops, Agent web, ulong time) = Pair();
        Write("resume", "");

        // For a second after an awaited event that may be coalesced, an older one would be skipped.
        string newer = ops.Run("event", "-wait", "-coalesce=false", "deploy", "new").Split('\n', ' ')[1];

        CliResult older = ops.Cli("event", $"-retry={SendLate(web, time, "old", coalesces: true)}");

        Assert.Equal(1, older.ExitCode);
        Assert.Contains($"web: ran it out of order with event {newer}\n", older.Output, StringComparison.Ordinal);
        Assert.Equal(0, ops.Cli("event", "-wait", "deploy", "new").ExitCode);
        Assert.Equal(["new", "old", "new"], Recorded("runs"));
    }

    [Theory]
    [InlineData("-wait")]
    [InlineData("-batch=1")]
    public void A_node_that_runs_an_older_event_after_its_report_fails_the_newer_one(string flag)
    {
        (Agent ops, _, ulong time) = Pair();
        Agent fast = Start("fast", $"-join={ops.Gossip}", "-replay", "-event-handler=user:deploy=true");
        ops.AwaitStatuses("fast=alive ops=alive web=alive", Patience);
        SerfProcess newer = Keep(new SerfProcess(Binaries.Ours, ["event", $"-rpc-addr={ops.Rpc}", "-wait", flag, "deploy", "new"]));
        newer.WaitForOutput("fast: ok", Patience);
        AwaitRecorded("runs", 1);

        string id = SendLate(fast, time, "old", coalesces: true, isForItAlone: true);
        Eventually.True(
            "the older event has run", Patience, () => ops.Run("history", $"-id={id}").Contains("fast: ok", StringComparison.Ordinal));
        Write("resume", "");

        Assert.True(newer.WaitForExit(Patience) == 1, newer.Describe());
    }

    [Fact]
    public void A_retry_does_not_undo_a_newer_event()
    {
        Agent web = Start("web", $"-event-handler=user:deploy=cd '{Folder}'; cat >> runs; test -e fixed");
        string older = web.Cli("event", "-wait", "deploy", "old").Output.Split('\n', ' ')[1];
        Write("fixed", "");
        web.Run("event", "-wait", "deploy", "new");

        CliResult retry = web.Cli("event", $"-retry={older}");

        Assert.Equal(1, retry.ExitCode);
        Assert.Contains("refused: the newer event", retry.Output, StringComparison.Ordinal);
        Assert.Equal(["old", "new"], Recorded("runs"));
    }

    /// <summary>Plays a sender whose gossip was delayed.</summary>
    /// <returns>The ID of the event.</returns>
    private static string SendLate(Agent agent, ulong time, string payload, bool coalesces, bool isForItAlone = false)
    {
        const byte UserMessage = 8;
        const byte UserEvent = 3;
        byte[] target = [0x00, 0xc1, 1, (byte)agent.Name.Length, .. Encoding.UTF8.GetBytes(agent.Name)];
        using MemoryStream packet = new();
        packet.Write([UserMessage, UserEvent]);
        Msgpack.Write(packet, new Dictionary<string, object>
        {
            ["CC"] = coalesces,
            ["LTime"] = time,
            ["Name"] = (byte[])[.. "deploy"u8, .. isForItAlone ? target : []],
            ["Payload"] = Encoding.UTF8.GetBytes(payload),
        });
        using UdpClient socket = new();
        socket.Send(packet.ToArray(), IPEndPoint.Parse(agent.Gossip));
        string? id = null;
        Eventually.True("the late event arrives", Patience, () => (id = agent.Run("history", "-name=deploy")
            .Split('(', ')')
            .FirstOrDefault(word => word.StartsWith($"{time}-", StringComparison.Ordinal))) is not null);
        return id!;
    }

    /// <returns>Two agents, and a Lamport time that has passed.</returns>
    private (Agent Ops, Agent Web, ulong Time) Pair()
    {
        Agent ops = Start("ops");
        Agent web = Start(
            "web",
            $"-join={ops.Gossip}",
            $"-event-handler=user:deploy=cd '{Folder}'; cat >> runs; until [ -e resume ]; do sleep 0.1; done");
        ops.AwaitStatuses("ops=alive web=alive", Patience);
        return (ops, web, ulong.Parse(ops.Run("event", "-wait", "-expect=0", "-coalesce=false", "other").Split(' ', '-')[1]));
    }
}
