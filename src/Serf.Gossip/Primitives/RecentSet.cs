using System.Collections.Generic;

namespace Serf.Primitives;

/// <summary>A set that forgets its oldest item when it is full.</summary>
internal sealed class RecentSet<T>(int countMax)
    where T : notnull
{
    private readonly HashSet<T> _items = [];
    private readonly Queue<T> _order = new();

    public int Count => _items.Count;

    public bool Contains(T item) => _items.Contains(item);

    /// <returns>Whether the item was there. It must not be added again.</returns>
    public bool Remove(T item) => _items.Remove(item);

    /// <returns>False if the item is there already.</returns>
    public bool Add(T item)
    {
        if (!_items.Add(item))
        {
            return false;
        }

        _order.Enqueue(item);
        if (_order.Count > countMax)
        {
            _items.Remove(_order.Dequeue());
        }

        return true;
    }
}
