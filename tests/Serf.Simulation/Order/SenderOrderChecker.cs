using System.Collections.Generic;
using Serf.Cluster;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Order;

/// <summary>No node delivers an event while it holds back an earlier event of the same sender.</summary>
internal sealed class SenderOrderChecker : AgentObserver
{
    private readonly Dictionary<SimAgent, List<UserEvent>> _held = [];

    public override void OnAgentEnding(SimAgent agent, bool isPowerLost) => _held.Remove(agent);

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        _held.TryAdd(agent, []);
        List<UserEvent> held = _held[agent];
        if (!isMerging)
        {
            held.Remove(userEvent);
            UserEvent? overtaken = held.Find(other =>
                other.LamportTime < userEvent.LamportTime && other.Sender == userEvent.Sender);

            // Jobs have no order, unless a client waits for them.
            bool hasOrder = userEvent.Delivery == DeliveryKind.Handlers
                && (userEvent.IsAwaited || !userEvent.Marks.IsForOneNode);
            agent.Host.Require(hasOrder && overtaken is not null
                ? $"the event {userEvent.Id} overtakes {overtaken.Id} of the same sender"
                : null);
        }
        else if (!userEvent.IsSuperseded)
        {
            held.RemoveAll(other => other.MergeName == userEvent.MergeName && other.LamportTime < userEvent.LamportTime);
            held.Add(userEvent);
        }
    }
}
