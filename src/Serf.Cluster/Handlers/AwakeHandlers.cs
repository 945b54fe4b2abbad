using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The handlers that each turn of their thread has to look at. A supplied handler that has asked for work and got
/// none rests, so that idle handlers cost the busy ones nothing. Whatever gives it work must wake it.
/// </summary>
internal sealed class AwakeHandlers(List<HandlerQueue> all, IHandlerHost host)
{
    /// <summary>Those that never rest are in the order of the configuration.</summary>
    public List<HandlerQueue> Queues { get; } = [];

    /// <summary>Lets a handler rest whose source has nothing to do, now or at a later time.</summary>
    public void OfferRest(HandlerQueue queue)
    {
        if (!queue.IsActive && queue.WaitingCount == 0 && host.TryBeginRest(queue))
        {
            queue.IsResting = true;
            Queues.Remove(queue);
        }
    }

    public void Wake(HandlerQueue queue)
    {
        if (queue.IsResting)
        {
            queue.IsResting = false;
            host.EndRest(queue);
            Queues.Add(queue);
        }
    }

    public void WakeAll() => all.ForEach(Wake);

    /// <summary>The handlers have changed, and none of them rests.</summary>
    public void Reset()
    {
        Queues.Clear();
        Queues.AddRange(all);
    }
}
