using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// The queue of the node thread: actions for it, which other threads post. It is bounded, and the thread
/// sleeps while it is empty.
/// </summary>
internal sealed class NodeMailbox(int capacity = NodeMailbox.CapacityDefault)
{
    /// <summary>
    /// Items waiting for the node thread. Anything beyond that stays in the system's own buffers.
    /// </summary>
    private const int CapacityDefault = 4096;

    // More items than this wake up the thread, even if each of them could wait.
    private const int PatientCountMax = 64;

    private readonly WakeupSignal _wakeup = new();

    // Its lock guards the fields below, too.
    private readonly Queue<Action<Instant>> _items = new();
    private bool _isSleeping;
    private bool _isClosed;

    /// <summary>The datagrams for the node, or null. Node thread, or before it starts.</summary>
    public UdpReceiveLoop? Packets { get; set; }

    /// <summary>Sockets that are served beside the queue. Node thread only.</summary>
    public Epoll Sockets { get; } = new();

    /// <summary>Posts an item that must not be lost, and waits for room if necessary. Never on the node
    /// thread. </summary>
    /// <param name="isPatient">The item can wait until the thread wakes up for another reason.</param>
    public void Post(Action<Instant> item, bool isPatient = false)
    {
        lock (_items)
        {
            while (_items.Count >= capacity && !_isClosed)
            {
                Monitor.Wait(_items);
            }

            if (_isClosed)
            {
                return;
            }

            _items.Enqueue(item);
            if (!isPatient || _items.Count > Math.Min(PatientCountMax, capacity / 2))
            {
                WakeConsumer();
            }
        }
    }

    /// <summary>Posts an item without waiting for room. For the node thread, which must not wait for itself,
    /// and for items that may be lost.</summary>
    /// <param name="isLossy">Drops the item if the queue is full.</param>
    public void PostAtOnce(Action<Instant> item, bool isLossy = false)
    {
        lock (_items)
        {
            if (!isLossy || _items.Count < capacity)
            {
                _items.Enqueue(item);
                WakeConsumer();
            }
        }
    }

    public bool TryTake([NotNullWhen(true)] out Action<Instant>? item)
    {
        lock (_items)
        {
            bool isTaken = _items.TryDequeue(out item);

            // Producers wait until half of the queue is free. Otherwise each would wake up for a single item.
            if (isTaken && _items.Count == capacity / 2)
            {
                Monitor.PulseAll(_items);
            }

            return isTaken;
        }
    }

    /// <summary>Waits until an item may be there or the time is up. Node thread only.</summary>
    /// <param name="descriptor">Also ends the wait when it becomes readable, as <see cref="Sockets"/> do;
    /// negative for none.</param>
    /// <returns><see cref="Readable.First"/> for the descriptor, <see cref="Readable.Second"/> for the
    /// sockets.</returns>
    public Readable Wait(TimeSpan timeout, int descriptor = -1)
    {
        lock (_items)
        {
            if (_items.Count > 0)
            {
                return Readable.Both;
            }

            _isSleeping = true;
        }

        Readable readable = _wakeup.Wait(timeout, descriptor, Sockets.Descriptor);
        lock (_items)
        {
            _isSleeping = false;
        }

        return readable;
    }

    /// <summary>Releases the producers that wait. Further items are dropped.</summary>
    public void Close()
    {
        lock (_items)
        {
            _isClosed = true;
            Monitor.PulseAll(_items);
        }
    }

    // Inside the lock.
    private void WakeConsumer()
    {
        if (_isSleeping)
        {
            _isSleeping = false;
            _wakeup.Ring();
        }
    }
}
