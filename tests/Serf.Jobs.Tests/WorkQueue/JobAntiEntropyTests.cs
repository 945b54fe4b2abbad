using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class JobAntiEntropyTests
{
    [Fact]
    public void A_member_that_ceases_to_share_work_does_not_hold_up_the_tables_of_others()
    {
        ClusterWorld world = new(1);
        SerfHost node = world.Add("node", store: new MemoryDirectory());
        SerfHost outgoing = world.Add("outgoing", store: new MemoryDirectory());
        SerfHost other = world.Add("other", store: new MemoryDirectory());
        outgoing.Join([node]);
        other.Join([node]);
        world.Run(10);
        Assert.Null(node.Serf.Jobs.Queues.Create(ByteString.FromText("q"), world.Now));
        world.Run(10);

        // The second hello waits for the pause after the first fetch. Meanwhile, tags displace the member's release.
        JobHello differing = new(1, 1, 0, HelloTraits.Reply | HelloTraits.HasStore, Sum: 1, [], []);
        Hear(node, "outgoing"u8, differing);
        world.Run(0.1);
        Hear(node, "outgoing"u8, differing);
        outgoing.SetTags(("k", new string('v', 504)));
        world.Run(2);
        Assert.False(outgoing.Serf.Jobs.SharesWork);

        EventId id = new(1, 1);
        Hear(other, "node"u8, new JobUpdates(1, [new(id, new JobCompletion(id, JobOutcome.Ok, Node: 7, At: 1), null)]));
        world.Run(30);

        Assert.NotNull(node.Serf.Jobs.Queues.FindEnd(id));
        node.Serf.Verify();
    }

    private static void Hear(SerfHost host, ReadOnlySpan<byte> from, JobMessage message)
    {
        using ByteBuffer bytes = new();
        message.Write(from, bytes);
        host.Hear(bytes.Written);
    }
}
