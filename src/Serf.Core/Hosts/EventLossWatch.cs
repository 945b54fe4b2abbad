using System;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>
/// Reports that a node has lost user events. The router also calls <see cref="Advance"/> before it delivers an event,
/// so that the report comes first.
/// </summary>
internal sealed class EventLossWatch(SerfNode node, Action<Instant> lost)
{
    private ulong _lostCount = node.LostEventCount;
    private ulong _timeMin = Math.Max(node.EventTimeMin, 1);

    public void Advance(Instant now)
    {
        // A join skips the events that the cluster has had, including those since this node's start.
        if (node.LostEventCount != _lostCount || node.EventTimeMin > _timeMin)
        {
            (_lostCount, _timeMin) = (node.LostEventCount, Math.Max(node.EventTimeMin, _timeMin));
            lost(now);
        }
    }
}
