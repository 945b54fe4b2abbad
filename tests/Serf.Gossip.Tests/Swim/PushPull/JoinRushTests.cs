using System.Collections.Generic;
using Serf.Fixtures;
using Xunit;

namespace Serf.Gossip.Tests.Swim.PushPull;

/// <summary>Many nodes that start together know each other soon, and need not wait for a state exchange.</summary>
public sealed class JoinRushTests
{
    [Theory]
    [InlineData(30)]
    [InlineData(50)]
    [InlineData(64)]
    [Trait("Category", "Long")]
    public void Nobody_is_left_out(int count)
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            ClusterWorld world = new(seed);
            List<SerfHost> hosts = [world.Add("n0", ClusterWorld.Plain)];
            world.Run(0.3);
            for (int number = 1; number < count; number++)
            {
                hosts.Add(world.Add($"n{number}", ClusterWorld.Plain));
                hosts[^1].Join([hosts[0]]);
                world.Run(0.01);
            }

            world.Run(5);
            Assert.All(hosts, host => Assert.Equal(count, host.Serf.Members().Count));
        }
    }
}
