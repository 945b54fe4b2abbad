using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Jobs.Handlers;

/// <summary>The way from the handler thread to the work queue.</summary>
internal interface IJobObserver : IHandlerObserver
{
    /// <summary>Schedules work on the work queue, in one order with <see cref="IHandlerObserver.RunOnNode"/>.</summary>
    void RunOnWorkQueue(Action<IWorkQueue, Instant> work);
}

/// <summary>Gives each <c>one:</c> handler a <see cref="JobSlot"/>, and lets the free ones ask for jobs.</summary>
internal sealed class JobSlots(HandlerScheduler scheduler, IJobObserver observer, IHandlerHost host) : IHandlerSupplier
{
    // Resting and waking each cost a system call, which a handler with frequent jobs should not pay.
    private const int IdleMilliseconds = 1000;

    private readonly List<HandlerQueue> _slots = [];

    // As the slots have last been told.
    private bool _hadFreeProcess;

    public bool IsEnding { get; set; }

    private AwakeHandlers Awake => scheduler.Table.Awake;

    public HandlerSource NewSource(HandlerCheckpoint checkpoint, ulong end) =>
        new JobSlot(host, checkpoint, end, observer.RunOnWorkQueue);

    public void OnHandlerResumed(HandlerQueue queue, ulong first)
    {
        List<EventFilter> filters = queue.Filters;
        observer.RunOnWorkQueue((workQueue, now) => workQueue.OnHandlerResumed(filters, first, now));
    }

    // The handler that has waited longest asks first, in case there are too few processes for all.
    public long Advance()
    {
        bool isLeaving = scheduler.LeavesStored || IsEnding || host.IsEnding;
        bool hasFreeProcess = scheduler.HasFreeProcess;
        if (isLeaving || hasFreeProcess != _hadFreeProcess)
        {
            _hadFreeProcess = hasFreeProcess;
            Awake.WakeAll();
        }

        _slots.Clear();
        foreach (HandlerQueue queue in Awake.Queues)
        {
            if (queue.Slot is not null)
            {
                int index = _slots.Count;
                while (index > 0 && _slots[index - 1].BegunAt > queue.BegunAt)
                {
                    index--;
                }

                _slots.Insert(index, queue);
            }
        }

        long next = long.MaxValue;
        foreach (HandlerQueue queue in _slots)
        {
            bool canStart = !queue.IsActive && (queue.IsWorker || hasFreeProcess) && queue.Client?.IsSilent != true;
            long dueAt = queue.Slot!.Share(canStart, isLeaving, queue.RestartAt, queue.IsUnanswered);
            if (dueAt == long.MaxValue && MayRest(queue))
            {
                Awake.OfferRest(queue);
            }

            next = Math.Min(next, dueAt);
        }

        return next;
    }

    // The slot of a client stops asking when another slot finds that client silent.
    private bool MayRest(HandlerQueue queue) =>
        host.Now >= queue.BegunAt + IdleMilliseconds && queue is { Slot.IsWaitingForJobs: true, Client: null };
}
