using System;
using Serf.Agent.Addressing;
using Serf.Cluster;
using Serf.Host;
using Serf.Primitives;
using Serf.Tests.Host;
using Xunit;

namespace Serf.Tests.Agent.Addressing;

public sealed class AgentAddressTests
{
    [Fact]
    public void A_node_that_leaves_keeps_its_sockets()
    {
        using TestNode sockets = new(new RecordingPeer(), "127.0.0.1");
        LonelyNode lonely = new(sockets.Address);
        SerfNode node = lonely.Node;
        AgentNetwork network = new(sockets.Address, default, null);
        AddressWatch.IHost address = new AgentAddress(network, sockets.Effects, node, lonely, true, _ => { });
        NodeAddress next = NodeAddress.FromIPv4(0x7F000002, sockets.Address.Port);
        Instant now = MonotonicClock.Now;
        node.Start(now);
        node.BeginLeave((_, _, _) => { }, now);

        Assert.False(address.TryChangeAddress(sockets.Address, next, now));
        Assert.False(address.TryChangeAddress(sockets.Address, next, now));

        Assert.DoesNotContain(lonely.Lines, line => line.Contains("cannot be used yet", StringComparison.Ordinal));
    }
}
