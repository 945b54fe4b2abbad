using System;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// The queue of the node thread: actions for it, which other threads post. The thread sleeps while it is
/// empty. It is bounded: threads that post at the same moment exceed the capacity by one item each at most.
/// </summary>
internal sealed class NodeMailbox(int capacity = NodeMailbox.CapacityDefault)
{
    /// <summary>
    /// Items waiting for the node thread. Anything beyond that stays in the system's own buffers.
    /// </summary>
    private const int CapacityDefault = 4096;

    // More items than this wake up the thread, even if each of them could wait.
    private const int UnsignalledCountMax = 64;

    private readonly ThreadQueue<Action<Instant>> _items = new();

    // Producers wait on this monitor while the queue is full. Otherwise nobody takes a lock.
    private readonly object _room = new();
    private volatile bool _isClosed;

    /// <summary>For the node thread to wait on. Items are added and taken through this class.</summary>
    public ThreadQueue<Action<Instant>> Queue => _items;

    /// <summary>The datagrams for the node, or null. Node thread, or before it starts.</summary>
    public UdpReceiveLoop? Packets { get; set; }

    /// <summary>Sockets that are served beside the queue. Node thread only.</summary>
    public Epoll Sockets { get; } = new();

    /// <summary>Posts an item that must not be lost, and waits for room if necessary. Never on the node
    /// thread. </summary>
    /// <param name="canWait">The item can wait until the thread wakes up for another reason.</param>
    public void Post(Action<Instant> item, bool canWait = false)
    {
        if (_items.Count >= capacity)
        {
            WaitForRoom();
        }

        if (!_isClosed)
        {
            _items.Add(item, canWait && _items.Count < Math.Min(UnsignalledCountMax, capacity / 2));
        }
    }

    /// <summary>Posts an item without waiting for room. For the node thread, which must not wait for itself,
    /// and for items that may be lost.</summary>
    /// <param name="isLossy">Drops the item if the queue is full.</param>
    public void PostAtOnce(Action<Instant> item, bool isLossy = false)
    {
        if (!isLossy || _items.Count < capacity)
        {
            _items.Add(item);
        }
    }

    public bool TryTake([NotNullWhen(true)] out Action<Instant>? item)
    {
        bool isTaken = _items.TryTake(out item);

        // Producers wait until half of the queue is free. Otherwise each would wake up for a single item.
        if (isTaken && _items.Count == capacity / 2)
        {
            ReleaseProducers();
        }

        return isTaken;
    }

    /// <summary>Releases the producers that wait. Further items are dropped.</summary>
    public void Close()
    {
        _isClosed = true;
        ReleaseProducers();
    }

    private void WaitForRoom()
    {
        lock (_room)
        {
            while (_items.Count >= capacity && !_isClosed)
            {
                _items.Wake();
                Monitor.Wait(_room);
            }
        }
    }

    private void ReleaseProducers()
    {
        lock (_room)
        {
            Monitor.PulseAll(_room);
        }
    }
}
