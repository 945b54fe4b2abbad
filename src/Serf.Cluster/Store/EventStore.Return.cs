using System;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;

namespace Serf.Cluster.Store;

// What the next agent needs to know when it returns (docs/protocol/event-store.md#the-cluster-of-a-store).
internal sealed partial class EventStore
{
    /// <inheritdoc cref="StoreHeader.Id"/>
    internal ulong Id => _head.Id;

    /// <inheritdoc cref="StoreHeader.IsClosed"/>
    internal bool WasClosed => _head.IsClosed;

    /// <inheritdoc cref="StoreHeader.IsStale"/>
    internal bool IsStale => _head.IsStale;

    /// <inheritdoc cref="StoreHeader.Joining"/>
    internal ulong Joining => _head.Joining;

    /// <inheritdoc cref="StoreHeader.FirstStart"/>
    internal FirstStart? FirstStart => _head.FirstStart;

    /// <summary>The agent ends, and adds no more events.</summary>
    public void Close()
    {
        if (Sync() is null && DiskError is null)
        {
            _head.IsClosed = true;
            _ = WriteHead();
        }
    }

    /// <summary>An agent begins to use the store.</summary>
    internal void Begin(ulong id)
    {
        if (_head.Id != id || _head.IsClosed)
        {
            (_head.Id, _head.IsClosed) = (id, false);
            _ = WriteHead();
        }
    }

    internal void SetJoining(ulong hash)
    {
        if (_head.Joining != hash)
        {
            _head.Joining = hash;
            _ = WriteHead();
        }
    }

    internal void SetFirstStart(FirstStart start)
    {
        _head.FirstStart = start;
        _ = WriteHead();
    }

    /// <summary>The events of earlier agents are not meant for this cluster. No node gets them any more.</summary>
    /// <param name="position">The end of the store at this start.</param>
    /// <param name="time">The event clock at this start.</param>
    internal void LeaveCluster(ulong position, ulong time)
    {
        _head.Floor = Math.Max(Floor, time);
        _head.Since = 0;
        _head.Unsent = new UnsentRange(position);
        _head.Lineages.Clear();
        _ = WriteHead();
        Forget();
    }
}
