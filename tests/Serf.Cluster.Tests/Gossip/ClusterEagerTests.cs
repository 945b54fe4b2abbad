using System;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Gossip;

/// <summary>Events and other news at the speed of the network.</summary>
public sealed class ClusterEagerTests
{
    [Theory]
    [InlineData(5)]
    [InlineData(30)]
    [InlineData(60)]
    [Trait("Category", "Long")]
    public void An_event_reaches_everybody_after_as_many_steps_as_halvings(int count)
    {
        ClusterWorld world = ClusterWorld.Joined(count, 1);
        for (int number = 0; number < 20; number++)
        {
            world.Run(1);
            Assert.Null(world.Hosts[number % count].SendEvent("e" + number));
            world.Run(Math.Ceiling(Math.Log2(count)) * 0.001);
            Assert.All(world.Hosts, host => Assert.Equal(1, host.CountOf("user e" + number)));
        }
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(30, 0)]
    [InlineData(30, 10)]
    [Trait("Category", "Long")]
    public void A_leave_looks_like_a_leave_to_everybody(int count, int tickingCount)
    {
        for (ulong seed = 1; seed <= 5; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(count, seed);
            for (int number = 0; number < tickingCount; number++)
            {
                world.Add("t" + number, swim: ClusterWorld.ByTicks).Join([world.Hosts[number]]);
            }

            world.Run(10);
            world.Hosts.ForEach(host => host.Forget());
            world.Hosts[1].Leave();
            world.Run(5);
            Assert.All(world.Hosts, host => Assert.Equal(["member-leave n1"], host.Events));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void Who_joins_while_events_flow_misses_none(bool isEager)
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(6, seed);
            SerfHost? newcomer = null;
            for (int number = 0; number < 200; number++)
            {
                if (number == 100)
                {
                    newcomer = world.Add("late", swim: isEager ? SwimOptions.Lan : ClusterWorld.ByTicks);
                    newcomer.Join([world.Hosts[0]]);
                }

                Assert.Null(world.Hosts[number % 6].SendEvent("e" + number));
                world.Run(0.001);
            }

            world.Run(2);
            Assert.Equal(200, newcomer!.Delivered.OfType<UserEvent>().Count());
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_newcomer_hears_once_more_what_there_was_while_others_heard_of_it(bool areThereEvents)
    {
        ClusterWorld world = ClusterWorld.Joined(6, 1);
        SerfHost newcomer = world.Add("late");
        int calls = 0;
        world.Net.StreamPasses = (_, target) =>
        {
            calls += target == newcomer ? 1 : 0;
            return true;
        };
        newcomer.Join([world.Hosts[0]]);
        if (areThereEvents)
        {
            Assert.Null(world.Hosts[1].SendEvent("e"));
        }

        world.Run(1.5);
        Assert.Equal(areThereEvents, calls > 0);
    }

    [Fact]
    public void Twenty_thousand_events_in_a_second_come_to_all_once_and_in_order()
    {
        ClusterWorld world = ClusterWorld.Joined(5, 2);
        for (int burst = 0; burst < 200; burst++)
        {
            for (int number = 0; number < 100; number++)
            {
                Assert.Null(world.Hosts[0].SendEvent("e", BitConverter.GetBytes((100 * burst) + number)));
            }

            world.Run(0.005);
        }

        world.Run(1);
        int[] expected = [.. Enumerable.Range(0, 20_000)];
        foreach (SerfHost host in world.Hosts)
        {
            Assert.Equal(
                expected, host.Delivered.OfType<UserEvent>().Select(one => BitConverter.ToInt32(one.Payload!)));
            Assert.Empty(host.Serf.Losses());
        }
    }

    [Fact]
    public void What_no_packet_brought_comes_within_seconds_by_an_exchange_of_states()
    {
        ClusterWorld world = ClusterWorld.Joined(8, 3);
        world.Net.Loss = 0.1;
        for (int number = 0; number < 1000; number++)
        {
            Assert.Null(world.Hosts[0].SendEvent("e" + number));
            world.Run(0.001);
        }

        world.Run(0.3);
        Assert.Contains(world.Hosts, host => host.Delivered.OfType<UserEvent>().Count() < 1000);
        world.Net.Loss = 0;
        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal(1000, host.Delivered.OfType<UserEvent>().Count()));
    }

    [Fact]
    public void Who_says_that_this_node_leaves_is_among_the_first_to_hear_that_it_stays()
    {
        ClusterWorld world = ClusterWorld.Joined(4, 1);
        SerfHost host = world.Hosts[0];
        NodeAddress source = world.Hosts[2].Address;
        LeaveIntent intent = new() { LamportTime = 50, Node = "n0"u8 };
        byte[] packet = new byte[WireCodec.SizeOf(intent) + 1];
        packet[0] = (byte)MessageType.User;
        WireCodec.Write(intent, packet.AsSpan(1));
        host.Records = true;
        host.Node.Receive(source, packet, world.Now);
        world.Run(0.005);
        Assert.Contains(host.Sent, sent => sent.Target == source && sent.Has(MessageType.User));
    }

    [Fact]
    public void The_mark_is_no_tag_and_needs_room_that_full_metadata_does_not_have()
    {
        SerfOptions full = ClusterWorld.Plain with { Tags = SerfHost.TagsOf(("a", new string('x', 505))) };
        ClusterWorld world = new(4);
        SerfHost plain = world.Add("n0");
        SerfHost ticking = world.Add("n1", swim: ClusterWorld.ByTicks);
        SerfHost heavy = world.Add("n2", full);
        ticking.Join([plain]);
        heavy.Join([plain]);
        world.Run(5);
        Assert.Equal(
            [("n0", true), ("n1", false), ("n2", false)],
            plain.Node.Members.Select(one => (one.Name.ToString(), one.IsEager)).Order());
        Assert.Equal(0, plain.Serf.LocalMember.Tags.Count);
        Assert.Equal(Limits.MetaSizeMax, heavy.Node.Self.Meta.Length);

        // Members that get gossip by ticks get it as well.
        Assert.Null(plain.SendEvent("e"));
        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal(1, host.CountOf("user e")));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void The_role_alone_is_not_marked(int protocol)
    {
        ClusterWorld world = new(5);
        SerfHost host = world.Add("n0", ClusterWorld.Plain with
        {
            ProtocolVersion = protocol, Tags = SerfHost.TagsOf(("role", "web")),
        });
        Assert.Equal(protocol >= 3, EagerFlag.IsIn(host.Node.Self.Meta));
        Assert.Equal("web", host.Serf.LocalMember.Tags["role"u8].ToString());
    }
}
