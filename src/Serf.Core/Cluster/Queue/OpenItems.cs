using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>An item that a handler of this node can run, and that is not known to be done.</summary>
internal sealed class OpenItem(EventId id, UserEvent happened, Instant cameAt)
{
    /// <summary>As other nodes know it.</summary>
    public EventId Id { get; set; } = id;

    public ulong Position { get; } = happened.Position;

    /// <summary>The hash of its name.</summary>
    public uint Name { get; } = EventOrigin.HashOf(happened.Name.Span);

    /// <summary>See <see cref="EventOrigin.Sender"/>.</summary>
    public uint Sender { get; } = happened.Origin.Sender;

    public Instant CameAt { get; } = cameAt;

    /// <summary>The handler of this node that has the item.</summary>
    public ItemTaker? Holder { get; set; }

    /// <summary>
    /// The round in which this node tries to get it. Only an answer in that round can grant it.
    /// </summary>
    public ItemRound? Round { get; set; }

    /// <summary>Its sender does not give it out: it must be claimed from all members.</summary>
    public bool NeedsClaim { get; set; }

    /// <summary>A member that has the item, or knows who has. It is asked first.</summary>
    public QueuePeer? Witness { get; set; }

    /// <summary>No question is asked about it before this time.</summary>
    public Instant AskAt { get; set; }

    /// <summary>It is postponed only because this node waits for a call from its sender.</summary>
    public bool AwaitsCall { get; set; }
}

/// <summary>The state of one <c>one:</c> handler on the node's thread.</summary>
internal sealed class ItemTaker(IItemHandler handler)
{
    public IItemHandler Handler { get; } = handler;

    /// <summary>By their positions: the oldest item is asked for first.</summary>
    public SortedDictionary<ulong, OpenItem> Items { get; } = [];

    /// <summary>How many items the handler wants now.</summary>
    public int WantedCount { get; set; }

    /// <summary>Items that have ended but have not been reported to the handler yet.</summary>
    public List<ulong> Closed { get; set; } = [];
}

/// <summary>The open items of all handlers of this node. Each handler offers a bounded number.</summary>
internal sealed class OpenItems(NodeContext node)
{
    private readonly Dictionary<EventId, OpenItem> _items = [];

    public int Count => _items.Count;

    public List<ItemTaker> Takers { get; } = [];

    /// <summary>The items that handlers of this node have.</summary>
    public List<OpenItem> Held { get; } = [];

    public OpenItem? Find(EventId id) => _items.GetValueOrDefault(id);

    public ItemTaker TakerOf(IItemHandler handler)
    {
        if (Takers.Find(known => known.Handler == handler) is not { } taker)
        {
            Takers.Add(taker = new ItemTaker(handler));
        }

        return taker;
    }

    public void Add(ItemTaker taker, OpenItem item)
    {
        _items[item.Id] = item;
        taker.Items[item.Position] = item;
    }

    /// <summary>Visits all items, those of several handlers more than once.</summary>
    public void Visit(Action<OpenItem> visit)
    {
        foreach (ItemTaker taker in Takers)
        {
            foreach (OpenItem item in taker.Items.Values)
            {
                visit(item);
            }
        }
    }

    /// <summary>This node has won the items.</summary>
    public void Give(ItemTaker taker, List<OpenItem> won)
    {
        if (won.Count > 0)
        {
            won.ForEach(item => item.Holder = taker);
            Held.AddRange(won);
            taker.WantedCount = 0;
            taker.Handler.Give(won.ConvertAll(static item => item.Position));
        }
    }

    public void Release(OpenItem item)
    {
        if (item.Holder is not null)
        {
            item.Holder = null;
            Held.Remove(item);
        }
    }

    /// <summary>A handler has ended or dropped an item.</summary>
    /// <param name="taker">Null for any handler.</param>
    public void Release(ItemTaker? taker, EventId id)
    {
        if (Held.Find(item => item.Id == id && (taker is null || item.Holder == taker)) is { } held)
        {
            Release(held);
        }
    }

    /// <summary>The item is done. A handler that has it keeps it until its own run has ended.</summary>
    public void Close(EventId id)
    {
        if (!_items.Remove(id, out OpenItem? item))
        {
            return;
        }

        item.Round = null;
        foreach (ItemTaker taker in Takers)
        {
            if (taker.Items.Remove(item.Position))
            {
                Close(taker, item.Position);
            }
        }
    }

    /// <summary>
    /// Reports a done item to a handler, together with all other items closed in the current call.
    /// </summary>
    public void Close(ItemTaker taker, ulong position)
    {
        taker.Closed.Add(position);
        if (taker.Closed.Count == 1)
        {
            node.Later(_ =>
            {
                taker.Handler.Close(taker.Closed);
                taker.Closed = [];
            });
        }
    }

    /// <summary>Other nodes receive an event of this node under another Lamport time.</summary>
    public void Retime(EventId stored, EventId sent)
    {
        if (_items.Remove(stored, out OpenItem? item))
        {
            (item.Id, item.Round) = (sent, null);
            _items[sent] = item;
        }
    }

    public void Remove(ItemTaker taker)
    {
        Takers.Remove(taker);
        Held.FindAll(item => item.Holder == taker).ForEach(Release);
        foreach (OpenItem item in taker.Items.Values)
        {
            item.Round = item.Round?.Taker == taker ? null : item.Round;
            if (!Takers.Exists(other => other.Items.ContainsKey(item.Position)))
            {
                _items.Remove(item.Id);
            }
        }
    }
}
