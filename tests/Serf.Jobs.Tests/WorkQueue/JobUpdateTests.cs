using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Fixtures;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class JobUpdateTests
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void A_member_that_missed_the_join_of_a_worker_learns_its_completions(ulong seed)
    {
        ClusterWorld world = new(seed);
        SerfHost seedNode = AddWorker(world, "seed");
        SerfHost member = AddWorker(world, "member");
        member.Join([seedNode]);
        world.Run(10);

        world.Net.PacketPasses = world.Net.StreamPasses = (from, to) => from != member && to != member;
        SerfHost worker = AddWorker(world, "worker");
        worker.Join([seedNode]);
        world.Run(0.9);
        world.Net.PacketPasses = world.Net.StreamPasses = (from, to) => from != seedNode && to != seedNode;
        Handler handler = new();
        worker.Serf.Jobs.WorkQueue.Want(handler, [ByteString.FromText("q")], 1, world.Now);
        worker.BeginEvent("q", "job");
        world.Run(0.1);
        HandlerInvocation run = Assert.Single(handler.Runs);
        Assert.Null(member.StatusOf("worker"));

        worker.Serf.Jobs.WorkQueue.Finish(run.Lease!, new RunOutcome(null), isOver: true, world.Now);
        world.Run(1);

        Assert.NotNull(member.Serf.Jobs.Queues.FindEnd(((UserEvent)run.Event).Id));
    }

    private static SerfHost AddWorker(ClusterWorld world, string name)
    {
        SerfHost host = world.Add(name, ClusterWorld.Plain, store: new MemoryDirectory());
        host.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("one:q=work"), processCountMax: 1, world.Now);
        return host;
    }

    private sealed class Handler : IJobHandler
    {
        public List<HandlerInvocation> Runs { get; } = [];

        public bool StartsProcesses => true;

        public void Give(List<HandlerInvocation> runs) => Runs.AddRange(runs);

        public void Recall() => Runs.Clear();
    }
}
