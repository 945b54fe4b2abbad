using System.Collections.Generic;

namespace Serf.Primitives;

/// <summary>A set of values for each key. A key with a single value takes the memory of a dictionary entry.</summary>
internal sealed class MultiMap<TValue>
{
    private readonly Dictionary<ulong, TValue> _first = [];
    private readonly Dictionary<ulong, List<TValue>> _further = [];

    /// <returns>A copy, in the order in which the values were added.</returns>
    public TValue[] ValuesOf(ulong key) =>
        _first.TryGetValue(key, out TValue? first) ? [first, .. _further.GetValueOrDefault(key) ?? []] : [];

    public bool Contains(ulong key, TValue value) =>
        IsFirst(key, value) || (_further.TryGetValue(key, out List<TValue>? further) && further.Contains(value));

    public void Add(ulong key, TValue value)
    {
        if (_first.TryAdd(key, value) || Contains(key, value))
        {
            return;
        }

        if (!_further.TryAdd(key, [value]))
        {
            _further[key].Add(value);
        }
    }

    /// <returns>False if the key does not have the value.</returns>
    public bool Remove(ulong key, TValue value)
    {
        if (!Contains(key, value))
        {
            return false;
        }

        if (!_further.TryGetValue(key, out List<TValue>? further))
        {
            _first.Remove(key);
            _first.TrimIfSparse();
            return true;
        }

        if (!further.Remove(value))
        {
            _first[key] = further[0];
            further.RemoveAt(0);
        }

        if (further.Count == 0)
        {
            _further.Remove(key);
        }

        return true;
    }

    private bool IsFirst(ulong key, TValue value) =>
        _first.TryGetValue(key, out TValue? first) && EqualityComparer<TValue>.Default.Equals(first, value);
}
