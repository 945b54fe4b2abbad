using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Order;

/// <summary>The scripts of a machine for all kinds of events. Some are slow, and some fail.</summary>
internal sealed class OrderedScripts(Machine machine)
{
    public OrderChecker Checker { get; } = new(machine);

    public void Start(SimAgent agent, HandlerQueue queue, HandlerInvocation invocation)
    {
        agent.Note($"starts {queue.Command} for {invocation.Event}");
        agent.Host.Require(Checker.OnStart(queue.Command, invocation.Event));
        string? failure = machine.Cluster.Random.Below(10) == 0 ? SimRun.ExitFailure : null;
        machine.Cluster.After(DrawSeconds(invocation.Event), () => agent.Handlers.Post(() =>
        {
            Checker.OnEnd(queue.Command);
            queue.Complete(invocation, new RunOutcome(failure));
        }));
    }

    private double DrawSeconds(SerfEvent serfEvent)
    {
        SimRandom random = machine.Cluster.Random;
        if (serfEvent is UserEvent)
        {
            return random.Between(0, random.Below(50) == 0 ? 3 : 0.02);
        }

        return random.Below(12) == 0 ? random.Between(25, 50) : random.Between(0, 3);
    }
}
