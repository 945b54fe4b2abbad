using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Fixtures;
using Serf.Hosts;
using Serf.Primitives;
using Xunit;

namespace Serf.Core.Tests.Hosts;

public sealed class StartupLookupsTests
{
    [Fact]
    public void Unanswered_lookups_do_not_hold_up_the_next_ones_and_are_limited()
    {
        ClusterWorld world = new(1);
        List<Action<IReadOnlyList<JoinTarget>, Instant>> asked = [];
        StartupLookups lookups = new(world.Add("n0").Serf, static () => ["pods.test"], (_, found) => asked.Add(found));
        lookups.Start(world.Now);

        Run(1.1);
        Assert.Equal(2, asked.Count);
        Run(10);
        Assert.Equal(3, asked.Count);
        asked[0]([], world.Now);
        Run(3);
        Assert.Equal(4, asked.Count);
        Run(60);
        Assert.Equal(Instant.Never, lookups.NextDeadline);

        void Run(double seconds)
        {
            for (int step = 0; step < seconds * 20; step++)
            {
                world.Run(0.05);
                lookups.Advance(world.Now);
            }
        }
    }
}
