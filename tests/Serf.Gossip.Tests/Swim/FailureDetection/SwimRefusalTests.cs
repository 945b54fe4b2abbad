using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.FailureDetection;

public sealed class SwimRefusalTests
{
    private static readonly SwimOptions Options = SwimOptions.Lan with
    {
        PushPullInterval = TimeSpan.Zero, DisableTcpPings = true, GossipNodes = 0, ProbeInterval = TimeSpan.FromHours(1),
        WatchesNeighbour = false,
    };

    [Fact]
    public void A_refusal_that_a_relay_confirms_is_a_death_with_its_reason()
    {
        (SwimWorld world, SwimHost host, NodeAddress gone) = Refused();
        SentPacket request = Requests(host)[0];
        host.Node.Refused(gone, world.Now);
        world.Run(TimeSpan.FromMilliseconds(300));
        Assert.Equal(MemberState.Alive, host.StateOf("m1"));

        host.Node.Receive(request.Target, Nack(NumberOf(request), isRefused: true), world.Now);
        Assert.Equal(MemberState.Suspect, host.StateOf("m1"));
        world.Run(TimeSpan.FromMilliseconds(260));
        Assert.Equal(MemberState.Dead, host.StateOf("m1"));
        SwimMember relay = host.Node.Members.Single(member => member.Address == request.Target);
        Assert.Equal($"connection refused, confirmed by {relay.Name}", host.Node.Find("m1"u8)!.GoneReason);
    }

    [Theory]
    [InlineData(true, MemberState.Alive)]
    [InlineData(false, MemberState.Dead)]
    internal void A_large_cluster_asks_more_relays_in_place_of_a_suspicion(bool isReached, MemberState state)
    {
        (SwimWorld world, SwimHost host, NodeAddress gone) = Refused(100);
        SentPacket request = Requests(host)[0];
        host.Sent.Clear();
        host.Node.Refused(gone, world.Now);
        host.Node.Receive(request.Target, Nack(NumberOf(request), isRefused: true), world.Now);
        Assert.Equal(48, Requests(host).Count);
        Assert.Equal(MemberState.Alive, host.StateOf("m1"));
        if (isReached)
        {
            host.Node.Receive(Requests(host)[^1].Target, SwimMessage.Ack(NumberOf(request)), world.Now);
        }

        world.Run(TimeSpan.FromMilliseconds(260));
        Assert.Equal(state, host.StateOf("m1"));
    }

    [Fact]
    public void The_next_member_announces_the_death_if_the_host_of_the_first_refuses()
    {
        (SwimWorld world, SwimHost host, NodeAddress gone) = Refused();
        SentPacket request = Requests(host)[0];
        host.Node.Refused(gone, world.Now);
        host.Node.Receive(request.Target, Nack(NumberOf(request), isRefused: true), world.Now);
        host.Sent.Clear();
        world.Run(TimeSpan.FromMilliseconds(260));
        SentPacket first = Assert.Single(host.Sent, packet => packet.Has(MessageType.Dead));
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(first.First(MessageType.Dead), out Dead claim));
        Assert.True(claim.IsForAll);

        host.Sent.Clear();
        host.Node.Refused(first.Target, world.Now);
        world.Run(TimeSpan.FromMilliseconds(1));
        SentPacket second = Assert.Single(host.Sent, packet => packet.Has(MessageType.Dead));
        Assert.NotEqual(first.Target, second.Target);
    }

    [Theory]
    [InlineData(true, MemberState.Dead)]
    [InlineData(false, MemberState.Suspect)]
    internal void Refused_packets_are_a_death_only_if_the_TCP_ping_is_refused_too(bool isRefused, MemberState state)
    {
        (SwimWorld world, SwimHost host, NodeAddress gone) = Refused(options: Options with { DisableTcpPings = false });
        SentPacket request = Requests(host)[0];
        host.Node.Refused(gone, world.Now);
        host.Node.Receive(request.Target, Nack(NumberOf(request), isRefused: true), world.Now);
        Assert.Equal(MemberState.Alive, host.StateOf("m1"));

        host.Node.StreamFailed(new StreamId(1), "dial tcp", world.Now, isRefused);
        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(state, host.StateOf("m1"));
    }

    [Fact]
    public void Members_that_all_refuse_are_not_probed_in_a_loop()
    {
        (SwimWorld world, SwimHost host, _) = Joined();
        while (!host.Sent.Exists(packet => packet.Has(MessageType.Ping)))
        {
            world.Run(TimeSpan.FromMilliseconds(100));
        }

        for (int index = 0; index < Math.Min(host.Sent.Count, 100); index++)
        {
            host.Node.Refused(host.Sent[index].Target, world.Now);
        }

        Assert.InRange(host.Sent.Count(packet => packet.Has(MessageType.Ping)), 2, 10);
    }

    [Fact]
    public void An_answer_through_a_relay_shows_a_firewall_and_ends_the_second_look()
    {
        (SwimWorld world, SwimHost host, NodeAddress gone) = Refused();
        SentPacket request = Requests(host)[0];
        host.Node.Refused(gone, world.Now);
        host.Node.Receive(request.Target, SwimMessage.Ack(NumberOf(request)), world.Now);

        // More refusals say nothing then.
        host.Sent.Clear();
        host.Node.Refused(gone, world.Now);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.Empty(Requests(host));
        Assert.Equal(MemberState.Alive, host.StateOf("m1"));
    }

    [Fact]
    public void Nothing_follows_from_a_refusal_if_the_agent_is_back_after_a_second()
    {
        (SwimWorld world, SwimHost host, NodeAddress gone) = Refused();
        SentPacket ping = host.Sent.Last(packet => packet.Has(MessageType.Ping) && packet.Target == gone);
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(ping.First(MessageType.Ping), out Ping sent));
        host.Node.Receive(gone, SwimMessage.Ack(sent.SequenceNumber), world.Now);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.Equal(MemberState.Alive, host.StateOf("m1"));
        Assert.DoesNotContain(host.Lines, line => line.Contains("Suspect"));
    }

    [Theory]
    [InlineData("a", "connection refused")]
    [InlineData("b", "connection refused, confirmed by b")]
    [InlineData("", "reported by a")]
    public void A_dead_claim_brings_its_reason(string witness, string reason)
    {
        (SwimWorld world, SwimHost host, _) = Refused();
        Dead dead = new()
        {
            Incarnation = 1, Node = "m1"u8, From = "a"u8, Rejected = System.Text.Encoding.UTF8.GetBytes(witness),
        };
        byte[] packet = new byte[WireCodec.SizeOf(dead)];
        WireCodec.Write(dead, packet);
        host.Node.Receive(host.Address, packet, world.Now);
        Assert.Equal(reason, host.Node.Find("m1"u8)!.GoneReason);
    }

    [Fact]
    public void A_refused_packet_that_was_no_ping_is_left_to_those_who_probe_the_member()
    {
        (SwimWorld world, SwimHost host, _) = Joined();
        host.Node.Refused(AddressOf(2), world.Now);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.Empty(Requests(host));
    }

    /// <summary>The host of <c>m1</c> has refused a ping a second ago.</summary>
    private static (SwimWorld World, SwimHost Host, NodeAddress Gone) Refused(int count = 5, SwimOptions? options = null)
    {
        (SwimWorld world, SwimHost host, NodeAddress gone) = Joined(count, options);
        while (!host.Sent.Exists(packet => packet.Has(MessageType.Ping) && packet.Target == gone))
        {
            AnswerPings(world, host);
            world.Run(TimeSpan.FromMilliseconds(100));
        }

        host.Node.Refused(gone, world.Now);
        AnswerPings(world, host);
        world.Run(TimeSpan.FromMilliseconds(990));
        Assert.Empty(Requests(host));
        world.Run(TimeSpan.FromMilliseconds(10));
        Assert.Equal(3, Requests(host).Count);
        return (world, host, gone);
    }

    private static (SwimWorld World, SwimHost Host, NodeAddress Gone) Joined(int count = 5, SwimOptions? options = null)
    {
        SwimWorld world = new(1);
        SwimHost host = world.Add("n0", options ?? Options);
        host.Records = true;
        host.KnowsSerfNodes = true;
        byte[] meta = EagerFlag.AddTo([0xFF, 0x80]);
        for (int number = 1; number <= count; number++)
        {
            NodeAddress address = AddressOf(number);
            host.Node.Receive(address, SwimMessage.Alive("m" + number, address, meta: meta), world.Now);
        }

        return (world, host, AddressOf(1));
    }

    // The next member is probed at once after a refusal.
    private static void AnswerPings(SwimWorld world, SwimHost host)
    {
        SentPacket[] pings = [.. host.Sent.Where(packet => packet.Has(MessageType.Ping))];
        host.Sent.Clear();
        foreach (SentPacket ping in pings)
        {
            Assert.Equal(ReadStatus.Ok, WireCodec.Read(ping.First(MessageType.Ping), out Ping sent));
            host.Node.Receive(ping.Target, SwimMessage.Ack(sent.SequenceNumber), world.Now);
        }
    }

    private static NodeAddress AddressOf(int number) => NodeAddress.FromIPv4(0x0A000100 + (uint)number, 7946);

    private static List<SentPacket> Requests(SwimHost host) =>
        [.. host.Sent.Where(packet => packet.Has(MessageType.IndirectPing))];

    private static uint NumberOf(SentPacket request)
    {
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(request.First(MessageType.IndirectPing), out IndirectPing ping));
        return ping.SequenceNumber;
    }

    private static byte[] Nack(uint number, bool isRefused)
    {
        Nack nack = new() { SequenceNumber = number, IsRejected = isRefused };
        byte[] packet = new byte[WireCodec.SizeOf(nack)];
        WireCodec.Write(nack, packet);
        return packet;
    }
}
