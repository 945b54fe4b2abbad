using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A sender has handlers for rare events, and its clients send other events as fast as they are answered.</summary>
[Trait("Category", "Long")]
public sealed class IdleHandlerTests
{
    private const int HandlerCount = 20;
    private const int Seconds = 5;

    [Fact]
    public void Each_is_synced_once_a_second_and_keeps_its_place_through_a_power_failure()
    {
        SimCluster cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
        Machine machine = cluster.Add();
        machine.Handlers.AddRange(Enumerable.Range(0, HandlerCount).Select(static one => $"user:rare{one}=run{one}"));
        cluster.Add();
        cluster.Form(2);
        cluster.Run(5);
        int countBefore = machine.Checkpoints.SyncCount;
        bool isSending = true;
        int sentCount = 0;

        Send();
        cluster.Run(Seconds);
        int syncCount = machine.Checkpoints.SyncCount - countBefore;
        ulong end = machine.Agent!.Store!.Events.End;
        cluster.Run(2);
        isSending = false;

        Assert.InRange(sentCount, 100 * Seconds, int.MaxValue);
        Assert.InRange(syncCount, HandlerCount * (Seconds - 2), HandlerCount * (Seconds + 1));
        machine.Agent.Kill(isPowerLost: true);
        Assert.All(
            Enumerable.Range(0, HandlerCount),
            one => Assert.InRange(machine.Checkpoints.SyncedPlaceOf($"run{one}"), end, ulong.MaxValue));

        void Send()
        {
            if (isSending)
            {
                sentCount++;
                machine.Agent!.Send(ByteString.FromText("tick"), [], coalesce: false, (_, _) => Send());
            }
        }
    }
}
