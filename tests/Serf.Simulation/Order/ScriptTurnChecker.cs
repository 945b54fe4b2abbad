using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Order;

/// <summary>
/// Without <c>handler_concurrency</c>, scripts for user events run one at a time, oldest first. This holds under all
/// faults. <see cref="OrderChecker"/> judges the exact order on a calm network.
/// </summary>
internal sealed class ScriptTurnChecker : AgentObserver
{
    private readonly Dictionary<SimAgent, Turns> _turns = [];

    public override void OnAgentEnding(SimAgent agent, bool isPowerLost) => _turns.Remove(agent);

    // A handler that is added again resumes where it stopped.
    public override void OnReloaded(SimAgent agent) => TurnsOf(agent).Due.Clear();

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        // A coalesced event reaches the handlers later than its position says. Others may wait for the clock.
        if (userEvent is { IsStored: true, Coalesce: false, IsPlain: true, Signature: null, Origin.Lifetime: 0 })
        {
            TurnsOf(agent).Due.Add(userEvent.Position);
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (run.Machine.Concurrency is not null || !IsOrdered(run))
        {
            return;
        }

        SimAgent agent = run.Agent;
        SimRun? other = agent.Handlers.Processes.Running.Find(IsOrdered);
        agent.Host.Require(other is null ? null : $"{run.Handler} starts while {other.Handler} runs");
        Turns turns = TurnsOf(agent);
        if (run.Invocation is not { Attempt: 1, IsRepeat: false } || !turns.Due.Contains(run.Event.Position))
        {
            return;
        }

        run.Machine.Cluster.See("script follows another", turns.Last is { } before && before.Handler != run.Handler);
        agent.Host.Require(turns.Last?.Event.Position > run.Event.Position
            ? $"{turns.Last.Handler} for {turns.Last.Event.Id} has overtaken {run.Handler} for {run.Event.Id}"
            : null);
        turns.Last = run;
    }

    private static bool IsOrdered(SimRun run) => run.Script is HandlerQueue { IsWorker: false, IsSupplied: false };

    private Turns TurnsOf(SimAgent agent)
    {
        _turns.TryAdd(agent, new Turns());
        return _turns[agent];
    }

    private sealed class Turns
    {
        /// <summary>The positions of the events that nothing may overtake.</summary>
        public HashSet<ulong> Due { get; } = [];

        public SimRun? Last { get; set; }
    }
}
