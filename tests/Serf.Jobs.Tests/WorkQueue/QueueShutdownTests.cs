using System;
using Serf.Cluster;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class QueueShutdownTests
{
    [Fact]
    public void A_node_that_stops_repeats_a_lost_update_without_the_long_pause()
    {
        ByteString name = ByteString.FromText("q");
        ClusterWorld world = new(1);
        SerfHost node = world.Add("node", store: new MemoryDirectory());
        SerfHost other = world.Add("other", store: new MemoryDirectory());
        other.Join([node]);
        world.Run(10);
        Assert.Null(node.Serf.Jobs.Queues.Create(name, world.Now));
        node.BeginEvent("q", "");
        world.Run(10);
        EventId id = Assert.Single(other.Serf.Jobs.Queues.List(name, phase: null, int.MaxValue)).Id;
        world.Net.StreamPasses = static (_, _) => false;
        world.Net.Loss = 1;
        Assert.Null(node.Serf.Jobs.Queues.Cancel(id, world.Now));
        world.Run(3.3);

        node.Serf.FinishWork(TimeSpan.FromSeconds(20), static _ => { }, world.Now);
        world.Run(0.2);
        Assert.Null(other.Serf.Jobs.Queues.FindEnd(id));
        world.Net.Loss = 0;
        world.Run(1);

        Assert.NotNull(other.Serf.Jobs.Queues.FindEnd(id));
    }
}
