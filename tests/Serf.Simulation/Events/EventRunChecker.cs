using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Events;

/// <summary>
/// The promises to ordinary handlers (<c>docs/event-handlers.md#event-store</c>). A handler runs for each accepted
/// event that selects its node, and for no other. It runs again after a success only if the power has failed.
/// </summary>
internal sealed class EventRunChecker(SimCluster cluster) : AgentObserver
{
    // The events that each machine has received, and those for which a handler does not run again by itself.
    private readonly HashSet<(Machine Machine, int Send)> _received = [];
    private readonly HashSet<(Machine Machine, int Send, string Handler)> _over = [];
    private readonly Dictionary<Machine, Instant> _powerLostAt = [];
    private readonly HashSet<Machine> _founders = [];
    private readonly List<(SentEvent Send, Machine Sender)> _accepted = [];

    public List<SentEvent> Sends { get; } = [];

    /// <returns>Null for an event of another workload.</returns>
    public SentEvent? SendOf(UserEvent userEvent) =>
        userEvent.Name.ToString() is SentEvent.Plain or SentEvent.Coalesced or SentEvent.Signed
            ? Sends[BitConverter.ToInt32(userEvent.Payload)]
            : null;

    /// <summary>The client is told that the event is sent.</summary>
    public void Accept(SentEvent send, SimAgent agent)
    {
        // Such an event is never sent if a new node is the sender's first peer
        // (docs/protocol/extensions.md#early-events).
        bool mayBeEarly = !_founders.Contains(agent.Machine) && agent.Host.Serf.Swim.AliveCount == 1;
        if (!mayBeEarly && !send.IsForged)
        {
            _accepted.Add((send, agent.Machine));
        }
    }

    /// <returns>Null, or a run that is still owed.</returns>
    public string? Unhandled()
    {
        // Acceptance means one disk, which may have gone with its machine.
        foreach ((SentEvent send, _) in _accepted.Where(static one => !one.Sender.IsRetired))
        {
            foreach (Machine machine in cluster.Present.Where(
                machine => send.IsFor(machine) && _founders.Contains(machine)))
            {
                if (machine.HandlersOf(send.Name).Find(handler => !IsOver(machine, send, handler)) is { } late)
                {
                    return $"{machine} has not finished {late} for {send}";
                }
            }
        }

        return null;
    }

    // A machine that joins later does not get the earlier events.
    public override void OnAgentStarted(SimAgent agent)
    {
        if (!cluster.World.Chaos.IsOn && Sends.Count == 0)
        {
            _founders.Add(agent.Machine);
        }
    }

    public override void OnAgentEnding(SimAgent agent, bool isPowerLost)
    {
        if (isPowerLost)
        {
            _powerLostAt[agent.Machine] = agent.Now;
        }
    }

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        if (SendOf(userEvent) is { } send)
        {
            _received.Add((agent.Machine, send.Number));
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (SendOf(run.Event) is not { } send)
        {
            return;
        }

        Instant lostAt = _powerLostAt.GetValueOrDefault(run.Machine, Instant.LongAgo);
        List<SimRun> earlier = run.Machine.Runs.FindAll(other => other.Handler == run.Handler);
        bool isDone = earlier.Exists(
            other => other.HasSucceeded && other.SeenAt > lostAt && other.SeenAt != Instant.Never && other.IsOf(send));
        SimHost host = run.Agent.Host;
        host.Require(send.IsForged || !send.IsFor(run.Machine) ? $"{run.Handler} runs for {send}, and must not" : null);
        host.Require(earlier.Exists(static other => other.IsAlive) ? $"two runs of {run.Handler} overlap" : null);
        host.Require(isDone ? $"{run.Handler} runs for {send} again, although it has succeeded" : null);
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (SendOf((UserEvent)invocation.Event) is { } send && isOver)
        {
            _over.Add((agent.Machine, send.Number, handler));
            cluster.See("forged event refused", outcome.Kind.IsRefusal);
            agent.Host.Require(
                outcome.Kind.IsRefusal && !send.IsForged ? $"{send} ends with '{outcome.Failure}'" : null);
        }
    }

    // Of events that are coalesced, a node skips all but the one that it takes for the newest.
    private bool IsOver(Machine machine, SentEvent send, string handler) =>
        _over.Contains((machine, send.Number, handler))
        || (send.Name == SentEvent.Coalesced && _received.Contains((machine, send.Number)) && Sends.Exists(other =>
            other.Role == send.Role && other.Nodes.SequenceEqual(send.Nodes)
                && _over.Contains((machine, other.Number, handler))));
}
