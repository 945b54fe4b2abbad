using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The work queue as <c>one:</c> handlers use it. An item is a stored user event that one node of the cluster
/// runs. Calls come on the node's thread, and take effect in their order.
/// </summary>
public interface IItemDesk
{
    /// <summary>The handler can run this item. If it had the item, it releases the item.</summary>
    void Offer(IItemHandler handler, UserEvent item, Instant now);

    /// <summary>
    /// The handler is free. The request lasts until the next <see cref="IItemHandler.Give"/>.
    /// </summary>
    /// <param name="count">How many items it wants; 0 cancels the request.</param>
    void Want(IItemHandler handler, int count, Instant now);

    /// <summary>An item has ended on this node.</summary>
    void Finish(EventId id, ItemOutcome outcome, Instant now);

    /// <summary>The handler is gone, and releases all its items.</summary>
    void Remove(IItemHandler handler, Instant now);
}

/// <summary>
/// A <c>one:</c> handler as the work queue uses it. Calls come on the node's thread, and must not call the
/// node. Items are named by their positions in the event store.
/// </summary>
public interface IItemHandler
{
    /// <summary>Assigns the items to this handler exclusively.</summary>
    void Give(List<ulong> positions);

    /// <summary>The items have ended.</summary>
    void Close(List<ulong> positions);
}
