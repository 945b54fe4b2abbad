using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Cluster.Tests.Events;

public sealed class EventSizeTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void An_event_of_any_size_arrives_in_order_and_with_its_time_limit()
    {
        const uint Lifetime = 3600;
        SimCluster cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
        Machine sender = cluster.Add();
        Receiver receiver = new(cluster.Add());
        cluster.Machines.ForEach(static machine => machine.EventSizeMax = Limits.UserEventSizeMax);
        cluster.Machines.ForEach(static machine => machine.HasDefaultStore = true);
        cluster.Observers.Add(receiver);
        cluster.Form(2);
        cluster.Run(5);

        int acceptedCount = 0;
        for (int size = 0; size <= Limits.UserEventSizeMax; size++)
        {
            byte[] payload = new byte[size];
            sender.Agent!.Enter(node => node.SendUserEvent(
                "note"u8, payload, coalesce: false, Lifetime, (_, rejection) => acceptedCount += rejection is null ? 1 : 0,
                cluster.World.Now));
            cluster.Run(0.005);
        }

        cluster.Run(10);

        Assert.InRange(acceptedCount, Limits.UserEventSizeMax - 128, Limits.UserEventSizeMax);
        Assert.Equal(Enumerable.Range(0, acceptedCount).Select(static size => (size, Lifetime)), receiver.Arrivals);
    }

    private sealed class Receiver(Machine machine) : AgentObserver
    {
        public List<(int Size, uint Lifetime)> Arrivals { get; } = [];

        public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
        {
            if (agent.Machine == machine)
            {
                Arrivals.Add((userEvent.Payload?.Length ?? 0, userEvent.Origin.Lifetime));
            }
        }
    }
}
