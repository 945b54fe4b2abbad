using System;
using System.Linq;
using Serf.Fixtures;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Events;

/// <summary>User events name the node that has sent them.</summary>
public class EventSenderTests
{
    [Fact]
    public void The_name_is_the_last_key_of_the_message()
    {
        UserEventMessage message = new() { LamportTime = 7, Name = "a"u8, Payload = "b"u8, Sender = "web1"u8 };
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        WireCodec.Write(message, bytes);
        Assert.Equal(
            "0385a24343c2a54c54696d6507a44e616d65a161a75061796c6f6164a162a153a477656231", Convert.ToHexStringLower(bytes));
    }

    [Fact]
    public void The_name_does_not_count_towards_the_size_limit_and_is_no_origin()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 1);
        Assert.Null(world.Hosts[1].SendEvent("deploy", new byte[472]));
        world.Run(1);
        Assert.All(world.Hosts, host =>
        {
            UserEvent got = Assert.Single(host.Delivered.OfType<UserEvent>());
            Assert.Equal((world.Hosts[1].Serf.Name, false), (got.Sender, got.Origin.IsKnown));
        });
    }

    [Fact]
    public void An_event_goes_without_the_name_rather_than_not_at_all()
    {
        ClusterWorld world = ClusterWorld.Joined(
            2, 2, ClusterWorld.Plain with { UserEventSizeMax = 9216 });
        int size = 9216;
        while (world.Hosts[0].SendEvent("a", new byte[size]) is not null)
        {
            size--;
        }

        world.Run(1);
        Assert.Null(world.Hosts[0].SendEvent("a", new byte[size - 20]));
        world.Run(1);
        Assert.Equal([default, world.Hosts[0].Serf.Name], world.Hosts[1].Delivered.OfType<UserEvent>().Select(one => one.Sender));
    }

    [Fact]
    public void An_event_without_a_name_does_not_get_that_of_the_one_before()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 3);
        Assert.Null(world.Hosts[0].SendEvent("ours"));
        world.Run(1);
        world.Hosts[1].HearEvent("original", 2);
        world.Run(1);
        Assert.Equal([world.Hosts[0].Serf.Name, default], world.Hosts[1].Delivered.OfType<UserEvent>().Select(one => one.Sender));
    }

    [Fact]
    public void An_event_from_before_the_first_contact_has_the_name_under_its_new_time()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 4);
        Assert.Null(world.Hosts[0].SendEvent("first"));
        SerfHost late = world.Add("late");
        Assert.Null(late.SendEvent("early"));
        late.Join([world.Hosts[0]], ignoreOld: true);
        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal("late", host.Delivered.OfType<UserEvent>().Last().Sender.ToString()));
    }
}
