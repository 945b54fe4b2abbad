using System;
using Serf.Fixtures;
using Serf.Swim;
using Xunit;

namespace Serf.Gossip.Tests.Swim;

/// <summary>The layer above hears when its announcements have spread.</summary>
public sealed class SwimResultTests
{
    [Fact]
    public void An_announcement_that_another_replaces_is_not_reported()
    {
        SwimWorld world = new(2);
        SwimHost host = world.Add("a", SwimOptions.Lan);
        world.Add("b", SwimOptions.Lan);
        host.PushPull(world.Hosts[1].Address, join: true);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.True(host.Node.UpdateMeta(world.Now));
        Assert.True(host.Node.UpdateMeta(world.Now));
        world.Run(TimeSpan.Zero);
        Assert.Equal(0, host.FinishedCount);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.Equal(1, host.FinishedCount);
    }
}
