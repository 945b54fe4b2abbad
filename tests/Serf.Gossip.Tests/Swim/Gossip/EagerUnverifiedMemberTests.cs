using System;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>
/// Gossip to members that have never answered. Such a member may be forged, with the address of a victim.
/// </summary>
public sealed class EagerUnverifiedMemberTests
{
    private static readonly byte[] _eagerMeta = EagerFlag.AddTo([0xFF, 0x80]);

    /// <summary>At the rate of a member that answers, it was four and six times what is forged.</summary>
    [Theory]
    [InlineData(1, 0.06)]
    [InlineData(10, 0.5)]
    [Trait("Category", "Long")]
    public void Who_forges_members_does_not_have_their_address_flooded(int pauseMilliseconds, double factorMax)
    {
        SwimWorld world = new(1);
        SwimHost host = world.Add("n0");
        host.Records = true;
        NodeAddress victim = NodeAddress.FromIPv4(0x0B000001, 7946);
        long forgedSize = 0;
        for (int time = 0; time < 5000; time += pauseMilliseconds)
        {
            byte[] packet = SwimMessage.Compound([.. Enumerable.Range(0, 15)
                .Select(part => SwimMessage.Alive($"f{time}-{part}", victim, meta: _eagerMeta))]);
            forgedSize += packet.Length;
            host.Node.Receive(NodeAddress.FromIPv4(0x0C000001, 7946), packet, world.Now);
            world.Run(TimeSpan.FromMilliseconds(pauseMilliseconds));
        }

        // Nothing is left for later.
        world.Run(TimeSpan.FromMinutes(1));
        Assert.All(host.Sent, packet => Assert.Equal(victim, packet.Target));
        Assert.InRange(host.Sent.Sum(packet => (long)packet.Size), 1, (long)(forgedSize * factorMax));
    }

    [Theory]
    [InlineData(true, 180_000, 210_000)]
    [InlineData(false, 60_000, 70_000)]
    public void A_newcomer_gets_its_full_rate_after_its_first_answer(bool answers, int sizeMin, int sizeMax)
    {
        SwimWorld world = new(1);
        SwimHost host = world.Add("n0", EagerGossipTests.Quiet);
        SwimHost newcomer = new(world, "n1", 2, EagerGossipTests.Quiet) { Meta = _eagerMeta };
        world.Attach(newcomer);
        newcomer.Node.Start(world.Now);
        world.PacketPasses = (source, _) => answers || source == host;
        host.Queue = host.Node.CreateQueue(10_000, 1300);
        host.Records = true;
        host.Node.Receive(
            newcomer.Address, SwimMessage.Alive("n1", newcomer.Address, meta: _eagerMeta), world.Now);
        for (int number = 0; number < 5000; number++)
        {
            host.Queue.Add(new byte[60]);
        }

        // The first packets wait for nothing.
        world.Run(TimeSpan.Zero);
        Assert.Equal(8, host.Sent.Count(packet => packet.Has(MessageType.User)));
        world.Run(TimeSpan.FromMilliseconds(12));
        Assert.InRange(host.Sent.Sum(packet => packet.Size), sizeMin, sizeMax);
        Assert.Equal(1, host.Sent.Count(packet => packet.Has(MessageType.Ping)));
        Assert.Equal(!answers, host.Node.Find("n1"u8)!.IsUnverified);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_burst_loses_nothing_where_nobody_has_answered_yet()
    {
        SwimWorld world = new(1) { Latency = TimeSpan.FromMilliseconds(150) };
        SwimHost host = world.Add("n0", EagerGossipTests.Quiet);
        for (int number = 1; number <= 200; number++)
        {
            SwimHost other = new(world, "n" + number, number + 1, EagerGossipTests.Quiet) { Meta = _eagerMeta };
            world.Attach(other);
            other.Node.Start(world.Now);
            host.Node.Receive(
                other.Address, SwimMessage.Alive("n" + number, other.Address, meta: _eagerMeta), world.Now);
        }

        world.Run(TimeSpan.FromSeconds(30));
        Assert.InRange(host.Node.Members.Count(member => member.IsUnverified), 100, 200);
        host.Queue = host.Node.CreateQueue(10_000, 1300);
        host.Records = true;
        for (int number = 0; number < 4000; number++)
        {
            host.Queue.Add([.. BitConverter.GetBytes(number), .. new byte[96]]);
        }

        world.Run(TimeSpan.FromSeconds(30));
        int[] counts = [.. host.Sent.SelectMany(packet => packet.Messages)
            .Where(message => message.Type == MessageType.User)
            .CountBy(message => BitConverter.ToInt32(message.Body)).Select(pair => pair.Value)];
        Assert.Equal(4000, counts.Length);
        Assert.All(counts, count => Assert.Equal(12, count));
    }

    [Fact]
    public void Who_comes_back_at_another_address_has_to_answer_from_there()
    {
        SwimHost host = EagerGossipTests.Recorder(EagerGossipTests.Quiet, 1, 0, out SwimWorld world);
        SwimMember member = host.Node.Find("m1"u8)!;
        NodeAddress other = NodeAddress.FromIPv4(0x0B000001, 7946);
        Assert.False(member.IsUnverified);
        member.WasAsked = true;
        host.Node.Receive(member.Address, SwimMessage.Dead("m1", 1, "m1"), world.Now);
        host.Node.Receive(other, SwimMessage.Alive("m1", other, incarnation: 2, _eagerMeta), world.Now);
        Assert.Equal(other, member.Address);
        Assert.True(member.IsUnverified);
        Assert.False(member.WasAsked);
    }
}
