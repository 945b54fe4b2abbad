using System;
using System.Linq;
using System.Text;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.FailureDetection;

public sealed class SwimAnnouncerTests
{
    private const ushort Port = 7946;

    private static readonly SwimOptions Options = SwimOptions.Lan with
    {
        PushPullInterval = TimeSpan.Zero, DisableTcpPings = true, GossipNodes = 0, ProbeInterval = TimeSpan.FromHours(1),
        WatchesNeighbour = false,
    };

    [Fact]
    public void All_living_members_get_the_claims_that_another_node_asks_for()
    {
        (SwimWorld world, SwimHost host) = Joined(5);
        Ask(world, host, "m1");
        Assert.Equal([2, 3, 4, 5], Told(host));
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(host.Sent[^1].First(MessageType.Dead), out Dead claim));
        Assert.False(claim.IsForAll);
        Assert.True(claim.IsToAll);
    }

    [Theory]
    [InlineData(100, true, false)]
    [InlineData(100, false, true)]
    [InlineData(30, true, true)]
    public void Only_a_large_cluster_delays_the_gossip_about_an_announced_death(int count, bool isToAll, bool isAtOnce)
    {
        (SwimWorld world, SwimHost host) = Joined(count, options: Options with { GossipNodes = 3 });
        world.Run(TimeSpan.FromSeconds(20));
        host.Sent.Clear();
        Ask(world, host, "m1", isForAll: false, isToAll);
        world.Run(TimeSpan.FromSeconds(2.9));
        Assert.Equal(isAtOnce, Told(host).Length > 0);
        world.Run(TimeSpan.FromSeconds(1));

        // Gossip must not carry the key, or each node on its way would delay it again.
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(host.Sent.Last(packet => packet.Has(MessageType.Dead)).First(MessageType.Dead), out Dead claim));
        Assert.False(claim.IsToAll);
    }

    [Fact]
    public void Claims_of_200_ms_share_packets()
    {
        (SwimWorld world, SwimHost host) = Joined(5);
        Ask(world, host, "m1");
        host.Sent.Clear();
        Ask(world, host, "m2");
        Ask(world, host, "m3");
        Assert.Empty(Told(host));
        world.Run(TimeSpan.FromMilliseconds(200));
        Assert.Equal([4, 5], Told(host));
        Assert.All(host.Sent, packet => Assert.Equal([MessageType.Dead, MessageType.Dead], packet.Types));
    }

    [Fact]
    public void A_death_that_several_nodes_report_is_announced_once()
    {
        (SwimWorld world, SwimHost host) = Joined(5);
        Ask(world, host, "m1");
        host.Sent.Clear();
        Ask(world, host, "m1");
        world.Run(TimeSpan.FromMilliseconds(300));
        Ask(world, host, "m1");
        world.Run(TimeSpan.FromMilliseconds(300));
        Assert.Empty(Told(host));
    }

    [Fact]
    public void A_request_about_an_earlier_death_has_no_effect()
    {
        (SwimWorld world, SwimHost host) = Joined(5);
        Ask(world, host, "m1", isForAll: false);
        world.Run(TimeSpan.FromSeconds(3));
        Ask(world, host, "m1");
        Assert.Empty(Told(host));
    }

    [Fact]
    public void Few_members_get_claims_if_all_have_one_address_and_none_has_ever_answered()
    {
        (SwimWorld world, SwimHost host) = Joined(60, hasOneIp: true);
        Ask(world, host, "m1");
        Assert.Equal(16, Told(host).Length);
    }

    // The targets of dead claims, by the number in their name.
    private static int[] Told(SwimHost host) =>
        [.. host.Sent.Where(packet => packet.Has(MessageType.Dead)).Select(NumberOf).Order()];

    private static int NumberOf(SentPacket packet)
    {
        Span<byte> ip = stackalloc byte[16];
        return packet.Target.WriteIp(ip) == 4 ? ip[3] + packet.Target.Port - Port : 0;
    }

    private static void Ask(SwimWorld world, SwimHost host, string name, bool isForAll = true, bool isToAll = false)
    {
        Dead dead = new()
        {
            Incarnation = 1,
            Node = Encoding.UTF8.GetBytes(name),
            From = "m5"u8,
            Rejected = "m4"u8,
            IsForAll = isForAll,
            IsToAll = isToAll,
        };
        byte[] packet = new byte[WireCodec.SizeOf(dead)];
        WireCodec.Write(dead, packet);
        host.Node.Receive(host.Address, packet, world.Now);
        world.Run(TimeSpan.FromMilliseconds(1));
    }

    private static (SwimWorld World, SwimHost Host) Joined(int count, bool hasOneIp = false, SwimOptions? options = null)
    {
        SwimWorld world = new(1);
        SwimHost host = world.Add("n0", options ?? Options);
        host.Records = true;
        host.KnowsSerfNodes = true;
        byte[] meta = EagerFlag.AddTo([0xFF, 0x80]);
        for (int number = 1; number <= count; number++)
        {
            NodeAddress address = NodeAddress.FromIPv4(
                0x0A000100 + (uint)(hasOneIp ? 0 : number), (ushort)(Port + (hasOneIp ? number : 0)));
            host.Node.Receive(address, SwimMessage.Alive("m" + number, address, meta: meta), world.Now);
        }

        host.Sent.Clear();
        return (world, host);
    }
}
