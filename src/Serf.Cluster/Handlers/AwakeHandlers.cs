using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The handlers that each turn of their thread has to look at. A handler for jobs that has asked for some and got
/// none rests, so that idle queues cost the busy ones nothing. Whatever gives it work must wake it.
/// </summary>
internal sealed class AwakeHandlers(List<HandlerQueue> all, IHandlerHost host)
{
    // Resting and waking each cost a system call, which a handler with frequent jobs should not pay.
    private const int IdleMilliseconds = 1000;

    /// <summary>Those that never rest are in the order of the configuration.</summary>
    public List<HandlerQueue> Queues { get; } = [];

    /// <summary>Lets a handler rest if it has nothing to do, now or at a later time.</summary>
    public void OfferRest(HandlerQueue queue, long now)
    {
        if (now < queue.BegunAt + IdleMilliseconds || queue is not { Slot.IsWaitingForJobs: true })
        {
            return;
        }

        if (queue.IsActive || queue.WaitingCount > 0)
        {
            return;
        }

        // It stops asking when another slot finds their client silent.
        if (queue.Client is not null)
        {
            return;
        }

        if (host.TryBeginRest(queue))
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
