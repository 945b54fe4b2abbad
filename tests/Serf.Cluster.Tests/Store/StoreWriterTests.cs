using System;
using Serf.Cluster.Store;
using Serf.Fixtures;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A node keeps its store in order while events come.</summary>
public class StoreWriterTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1_000_000)]
    public void A_file_that_cannot_be_synced_is_reported_also_while_old_events_are_dropped(long sizeMax)
    {
        ClusterWorld world = new(51);
        MemoryDirectory folder = new()
        {
            Limits = new StoreOptions { Node = default, SizeMax = sizeMax },
        };
        SerfHost host = world.Add(
            "n0", ClusterWorld.Plain, store: folder);
        folder.SyncFault = "sync 0.log: input/output error";
        host.HearEvent("item", 1);
        world.Run(10);
        Assert.Equal(sizeMax == 0, host.Store!.Start > 0);
        Assert.Single(host.Lines, line => line.Contains(folder.SyncFault, StringComparison.Ordinal));
    }
}
