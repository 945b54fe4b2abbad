using System;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A run ends when the syncs of its event are long over, and no further event arrives.</summary>
public sealed class LongRunProgressTests
{
    private const int RunSeconds = 3;

    [Fact]
    public void A_power_failure_two_seconds_after_a_long_run_does_not_repeat_it()
    {
        SimCluster cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 1));
        Machine machine = cluster.Add();
        machine.Handlers.Add("user:backup=backup");
        cluster.Observers.Add(new LongRuns());
        cluster.Form(1);
        cluster.Run(5);

        machine.Agent!.Send(ByteString.FromText("backup"), [], coalesce: false, static (_, _) => { });
        cluster.Run(1);
        ulong end = machine.Agent.Store!.Events.End;
        cluster.Run(RunSeconds + 1);
        machine.Agent.Kill(isPowerLost: true);

        Assert.Equal(end, machine.Checkpoints.SyncedPlaceOf("backup"));
    }

    private sealed class LongRuns : AgentObserver
    {
        public override void OnRunStarted(SimRun run) => run.Duration = TimeSpan.FromSeconds(RunSeconds);
    }
}
