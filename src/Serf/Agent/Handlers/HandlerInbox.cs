using System;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Host;
using Serf.Primitives;

namespace Serf.Agent.Handlers;

/// <summary>A message for the handler thread: an event or a work item.</summary>
/// <param name="IsMerging">The event is in the store, and will be coalesced with other events of the same
/// name before handlers receive it.</param>
internal readonly record struct HandlerMessage(
    HandlerInvocation? Invocation = null, bool IsMerging = false, Action? Work = null);

/// <summary>
/// Passes messages from other threads to the handler thread, which sleeps while the inbox is empty. Space for
/// events is limited. When it is full, stored events wait in the store, and other events are lost.
/// </summary>
internal sealed class HandlerInbox : IDisposable
{
    /// <summary>Events that gather without waking the thread. They must leave room for those that start runs.</summary>
    public const int GatheredCountMax = 64;

    private readonly ThreadQueue<HandlerMessage> _messages = new("Failed to set up event handlers: eventfd: ");
    private long _size;
    private long _lostCount;

    // The position after the last event that the node has delivered. Only its thread writes this.
    private ulong _end;

    // The position after the first stored event that did not fit; 0 for none. Until the handlers have
    // noticed, later events are held back too, so that they cannot overtake this event.
    private ulong _missed;

    /// <summary>Readable when there is something new.</summary>
    public int Descriptor => _messages.Descriptor;

    /// <summary>Stored events from here on were not delivered yet.</summary>
    public ulong End
    {
        get => Volatile.Read(ref _end);
        set => Volatile.Write(ref _end, value);
    }

    /// <summary>Events that did not fit and are not in a store.</summary>
    public long LostCount => Volatile.Read(ref _lostCount);

    /// <summary>Posts work, which always fits. Any thread.</summary>
    public void Post(Action work) => _messages.Add(new HandlerMessage(Work: work));

    /// <summary>Posts an event, unless the inbox is full. On the node's thread.</summary>
    /// <param name="canWait">Does not wake up the thread only for this.</param>
    public void Post(in HandlerMessage message, bool canWait)
    {
        SerfEvent serfEvent = message.Invocation!.Event;
        bool isStored = false;
        if (serfEvent is UserEvent { Position: not EventStore.NoPosition } stored)
        {
            isStored = true;
            End = Math.Max(End, stored.Position + 1);
            Interlocked.MemoryBarrier();
            if (Volatile.Read(ref _missed) != 0)
            {
                return;
            }
        }

        int size = HandlerQueue.Weigh(serfEvent);
        if (Volatile.Read(ref _size) + size > Limits.HandlerQueueSizeMax)
        {
            if (isStored)
            {
                Volatile.Write(ref _missed, ((UserEvent)serfEvent).Position + 1);
                _messages.Wake();
                return;
            }

            Volatile.Write(ref _lostCount, _lostCount + 1);
            return;
        }

        Interlocked.Add(ref _size, size);
        _messages.Add(message, canWait && _messages.Count < GatheredCountMax);
    }

    /// <summary>Takes the next message. On the handler thread, like everything below.</summary>
    public bool TryTake(out HandlerMessage message)
    {
        if (!_messages.TryTake(out message))
        {
            return false;
        }

        if (message.Work is null)
        {
            Interlocked.Add(ref _size, -HandlerQueue.Weigh(message.Invocation!.Event));
        }

        return true;
    }

    /// <summary>Whether stored events were not passed. All earlier events have been consumed.</summary>
    /// <param name="from">The position of the first of them.</param>
    public bool TryTakeMissed(out ulong from)
    {
        from = Volatile.Read(ref _missed);
        if (from-- == 0 || !_messages.IsEmpty)
        {
            return false;
        }

        // From here on events are passed again. Skipped events come before End, which is read later.
        Interlocked.Exchange(ref _missed, 0);
        return true;
    }

    /// <returns>False if a message is already waiting. Otherwise <see cref="Descriptor"/> reports the next
    /// message.</returns>
    public bool TrySleep() => _messages.TrySleep() && Volatile.Read(ref _missed) == 0;

    /// <param name="isSignalled"><see cref="Descriptor"/> was readable.</param>
    public void Awake(bool isSignalled) => _messages.Awake(isSignalled);

    public void Dispose() => _messages.Dispose();
}
