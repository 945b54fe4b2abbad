using System;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Membership;

/// <summary>Claims with an incarnation that the node they are about could not refute.</summary>
public sealed class SwimIncarnationTests
{
    private static readonly NodeAddress Stranger = NodeAddress.FromIPv4(0x0A0000FE, 7946);

    public static TheoryData<string, uint> Forgeries()
    {
        TheoryData<string, uint> forgeries = [];
        foreach (string kind in (string[])["alive", "suspect", "dead", "left"])
        {
            foreach (uint incarnation in (uint[])
                [ClaimVerifier.IncarnationMax + 1, uint.MaxValue - 65534, uint.MaxValue - 1, uint.MaxValue])
            {
                forgeries.Add(kind, incarnation);
            }
        }

        return forgeries;
    }

    [Theory]
    [MemberData(nameof(Forgeries))]
    public void One_that_is_too_high_is_refused_whoever_it_is_about_and_however_it_comes(
        string kind, uint incarnation)
    {
        SwimWorld world = Cluster(3, out SwimHost[] hosts);
        SwimHost target = hosts[0];
        byte[] message = Claim(kind, hosts[1], incarnation);
        byte[] aboutItself = Claim(kind, target, incarnation);
        target.Records = true;
        target.Node.Receive(Stranger, message, world.Now);
        target.Node.Receive(Stranger, SwimMessage.Compound(message, aboutItself), world.Now);
        Exchange(world, target, kind, hosts[1], incarnation);
        Exchange(world, target, kind, target, incarnation);

        Assert.Contains(target.Lines, line => line.Contains($"with incarnation {incarnation}"));
        Assert.Equal(MemberState.Alive, target.StateOf("n1"));
        Assert.Equal((1u, 1u), (target.Node.Self.Incarnation, target.Node.Find("n1"u8)!.Incarnation));
        world.Run(TimeSpan.FromSeconds(60));
        Assert.All(hosts, host => Assert.Equal(3, host.Node.AliveCount));
        Assert.All(hosts, host => Assert.DoesNotContain(host.Events, one => one.StartsWith("dead")));
        Assert.DoesNotContain(target.Sent, packet => packet.Messages.Any(
            one => IncarnationOf(one) > ClaimVerifier.IncarnationMax));
    }

    [Theory]
    [InlineData("alive")]
    [InlineData("suspect")]
    [InlineData("dead")]
    [InlineData("left")]
    public void After_the_highest_that_is_believed_a_member_still_refutes_and_is_still_heard(string kind)
    {
        // The subject alone, one other, or all of them get the forged packet.
        foreach (int[] receivers in (int[][])[[1], [0], [0, 1, 2]])
        {
            SwimWorld world = Cluster(3, out SwimHost[] hosts);
            SwimHost subject = hosts[1];
            for (int round = 0; round < 5; round++)
            {
                uint known = Math.Max(subject.Node.Self.Incarnation, ClaimVerifier.IncarnationMax);
                foreach (int receiver in receivers)
                {
                    foreach (uint incarnation in (uint[])
                        [ClaimVerifier.IncarnationMax - 1, ClaimVerifier.IncarnationMax, known])
                    {
                        hosts[receiver].Node.Receive(Stranger, Claim(kind, subject, incarnation), world.Now);
                    }
                }

                world.Run(TimeSpan.FromSeconds(1));
            }

            world.Run(TimeSpan.FromSeconds(60));
            subject.Meta = [0x6E];
            Assert.True(subject.Node.UpdateMeta(world.Now));
            world.Run(TimeSpan.FromSeconds(60));
            Assert.All(hosts, host => Assert.Equal(3, host.Node.AliveCount));
            Assert.All(hosts, host => Assert.Equal([0x6E], host.Node.Find("n1"u8)!.Meta));
        }
    }

    [Fact]
    public void A_member_that_was_driven_up_is_found_dead_and_comes_back_with_its_first_incarnation()
    {
        SwimWorld world = Cluster(3, out SwimHost[] hosts);
        foreach (SwimHost host in hosts)
        {
            host.Node.Receive(Stranger, Claim("alive", hosts[1], ClaimVerifier.IncarnationMax), world.Now);
        }

        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(ClaimVerifier.IncarnationMax + 1, hosts[0].Node.Find("n1"u8)!.Incarnation);
        hosts[1].Stopped = true;
        world.Run(TimeSpan.FromSeconds(25));
        Assert.Equal(MemberState.Dead, hosts[0].StateOf("n1"));
        Assert.Equal(MemberState.Dead, hosts[2].StateOf("n1"));

        SwimHost back = world.Add("n1", SwimOptions.Lan with { AdvertiseAddress = hosts[1].Address });
        back.PushPull(hosts[0].Address, join: true);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.All((SwimHost[])[hosts[0], hosts[2], back], host => Assert.Equal(3, host.Node.AliveCount));
    }

    [Fact]
    public void Whoever_joins_hears_of_a_member_that_was_driven_up()
    {
        SwimWorld world = Cluster(3, out SwimHost[] hosts);
        foreach (SwimHost host in hosts)
        {
            host.Node.Receive(Stranger, Claim("alive", hosts[1], ClaimVerifier.IncarnationMax), world.Now);
        }

        world.Run(TimeSpan.FromSeconds(2));
        SwimHost late = world.Add("late");
        late.PushPull(hosts[0].Address, join: true);
        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(MemberState.Alive, late.StateOf("n1"));
    }

    private static SwimWorld Cluster(int count, out SwimHost[] hosts)
    {
        SwimWorld world = new(5);
        hosts = [.. Enumerable.Range(0, count).Select(number => world.Add("n" + number))];
        foreach (SwimHost host in hosts[1..])
        {
            host.PushPull(hosts[0].Address, join: true);
            world.Run(TimeSpan.FromSeconds(1));
        }

        Assert.All(hosts, host => Assert.Equal(count, host.Node.AliveCount));
        return world;
    }

    private static byte[] Claim(string kind, SwimHost subject, uint incarnation)
    {
        string name = subject.Node.Self.Name.ToString();
        return kind switch
        {
            "alive" => SwimMessage.Alive(name, subject.Address, incarnation, [0x66]),
            "suspect" => SwimMessage.Suspect(name, incarnation, "n2"),
            "dead" => SwimMessage.Dead(name, incarnation, "n2"),
            _ => SwimMessage.Dead(name, incarnation, name),
        };
    }

    /// <summary>Somebody who is no member brings a state.</summary>
    private static void Exchange(
        SwimWorld world, SwimHost target, string kind, SwimHost subject, uint incarnation)
    {
        byte[] ip = new byte[16];
        byte[] state = new byte[1000];
        state[0] = (byte)MessageType.PushPull;
        int size = 1 + WireCodec.Write(new PushPullHeader { NodeCount = 1 }, state.AsSpan(1));
        NodeRecord record = new()
        {
            Name = subject.Node.Self.Name.Span,
            Address = ip.AsSpan(0, subject.Address.WriteIp(ip)),
            Port = subject.Address.Port,
            Incarnation = incarnation,
            State = Array.IndexOf((string[])["alive", "suspect", "dead", "left"], kind),
            Versions = [1, 5, 2, 2, 5, 5],
        };
        size += WireCodec.Write(record, state.AsSpan(size));
        StreamId stream = target.Node.StreamAccepted(Stranger, world.Now);
        target.DropsStreams = true;
        target.Node.StreamReceived(stream, state.AsSpan(0, size), world.Now);
        target.DropsStreams = false;
    }

    private static uint IncarnationOf((MessageType Type, byte[] Body) message)
    {
        switch (message.Type)
        {
            case MessageType.Alive:
                Assert.Equal(ReadStatus.Ok, WireCodec.Read(message.Body, out Alive alive));
                return alive.Incarnation;
            case MessageType.Suspect:
                Assert.Equal(ReadStatus.Ok, WireCodec.Read(message.Body, out Suspect suspect));
                return suspect.Incarnation;
            case MessageType.Dead:
                Assert.Equal(ReadStatus.Ok, WireCodec.Read(message.Body, out Dead dead));
                return dead.Incarnation;
            default:
                return 0;
        }
    }
}
