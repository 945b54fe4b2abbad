using System;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>The size of payloads, without a setting.</summary>
public sealed class PayloadTests : BlackboxTest
{
    private static readonly string _large = new('x', 9000);

    [Fact]
    public void An_event_of_9_kB_arrives_with_its_size_and_a_larger_one_names_the_way()
    {
        Agent sender = Start("n1");
        Start("n2", $"-join={sender.Gossip}", $"-event-handler=user=echo $SERF_PAYLOAD_SIZE $(wc -c) >> {PathOf("runs")}");

        sender.Run("event", "-coalesce=false", "settings", _large);
        sender.Run("event", "-coalesce=false", "settings", "line\n");
        CliResult refused = sender.Cli("event", "settings", _large + _large);

        Assert.Equal(["9000 9001", "5 5"], AwaitRecorded("runs", 2));
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("-file=", refused.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_limit_is_512_bytes_until_HashiCorp_Serf_has_left()
    {
        Require.Peer();
        Agent peer = StartPeer("peer");
        Agent agent = Start("n1", $"-join={peer.Gossip}");

        string refusal = agent.Cli("event", "settings", _large).Output;

        Assert.Contains(
            "512 bytes before encoding. That is the default while HashiCorp Serf is a member, as on peer",
            refusal,
            StringComparison.Ordinal);
        Assert.DoesNotContain("-file", refusal, StringComparison.Ordinal);
        peer.Run("leave");
        agent.Process.WaitForOutput("EventMemberLeave: peer");
        agent.Run("event", "settings", _large);
    }
}
