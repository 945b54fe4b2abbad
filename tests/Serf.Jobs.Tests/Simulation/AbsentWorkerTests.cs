using System;
using Serf.Simulation.Jobs;
using Serf.Simulation.Once;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>A restarted node that misses no worker tells the others that they need not wait either.</summary>
public sealed class AbsentWorkerTests
{
    [Theory]
    [InlineData(true, true, "for earlier jobs until all workers are back (up to 1 minute)")]
    [InlineData(true, false, "for earlier jobs until all workers are back (up to 1 minute)")]
    [InlineData(false, false, "")]
    public void A_member_counts_as_a_worker_until_its_hello_arrives(bool isWorker, bool isHelloLost, string pause)
    {
        JobScript script =
            new JobScript([JobRole.Worker, JobRole.Store, isWorker ? JobRole.Worker : JobRole.Store]).Found(2);
        if (isHelloLost)
        {
            script.Machine(1).Cluster.Cut(1, 2);
        }

        script.Start(2, joins: false);
        script.Machine(2).Join([script.Machine(0)]);
        script.Run(4);
        script.Agent(0).Kill(isPowerLost: false);
        script.Agent(1).Kill(isPowerLost: false);
        script.Isolate(seconds: 30, 2);

        script.Start(0);
        script.Start(1);
        script.Machine(1).Join([script.Machine(0)]);
        script.Run(5);

        Assert.Equal(pause, script.Host(0).Serf.Jobs.Queues.PauseOf(script.World.Now));
    }

    [Fact]
    public void A_new_node_waits_with_a_restarted_member_for_a_minute()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Worker, JobRole.Worker]).Found(2);
        script.Run(4);
        script.Agent(0).Kill(isPowerLost: false);
        script.Isolate(seconds: 120, 1);

        script.Start(0);
        script.Start(2, joins: false);
        script.Machine(2).Join([script.Machine(0)]);
        script.Run(5);

        Assert.StartsWith("for earlier jobs until all", script.Host(2).Serf.Jobs.Queues.PauseOf(script.World.Now), StringComparison.Ordinal);
        script.Run(60);
        Assert.Equal("", script.Host(2).Serf.Jobs.Queues.PauseOf(script.World.Now));
    }
}
