using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Wire.Messages;

/// <summary>
/// A node's tags: an immutable map of byte strings, ordered by key so that its encoding is deterministic.
/// </summary>
internal sealed class Tags
{
    private readonly KeyValuePair<ByteString, ByteString>[] _entries;

    private Tags(KeyValuePair<ByteString, ByteString>[] entries) => _entries = entries;

    public static Tags Empty { get; } = new([]);

    public ReadOnlySpan<KeyValuePair<ByteString, ByteString>> Entries => _entries;

    public int Count => _entries.Length;

    /// <summary>A repeated key keeps its last value.</summary>
    public static Tags From(IEnumerable<KeyValuePair<ByteString, ByteString>> entries)
    {
        SortedDictionary<ByteString, ByteString> sorted = [];
        foreach (KeyValuePair<ByteString, ByteString> entry in entries)
        {
            sorted[entry.Key] = entry.Value;
        }

        if (sorted.Count == 0)
        {
            return Empty;
        }

        KeyValuePair<ByteString, ByteString>[] array = new KeyValuePair<ByteString, ByteString>[sorted.Count];
        sorted.CopyTo(array, 0);
        return new(array);
    }

    /// <returns>The tag's value; the empty string when there is no such tag.</returns>
    public ByteString this[ReadOnlySpan<byte> key]
    {
        get
        {
            foreach (KeyValuePair<ByteString, ByteString> entry in _entries)
            {
                if (entry.Key.Equals(key))
                {
                    return entry.Value;
                }
            }

            return default;
        }
    }

    /// <summary>Whether both have the same keys with the same values.</summary>
    internal bool IsSameAs(Tags other)
    {
        if (ReferenceEquals(this, other))
        {
            return true;
        }

        bool isSame = Count == other.Count;
        for (int index = 0; isSame && index < Count; index++)
        {
            (ByteString key, ByteString value) = _entries[index];
            isSame = key == other._entries[index].Key && value == other._entries[index].Value;
        }

        return isSame;
    }

    /// <summary>
    /// The same tags, sharing the strings of <paramref name="other"/> where they are equal. That saves
    /// memory: the nodes of a cluster have mostly the same keys, and many the same values. These tags change
    /// in place, so nothing else may refer to them yet.
    /// </summary>
    internal Tags SharingWith(Tags other)
    {
        int sameCount = 0;
        foreach (ref KeyValuePair<ByteString, ByteString> entry in _entries.AsSpan())
        {
            foreach (KeyValuePair<ByteString, ByteString> theirs in other._entries)
            {
                if (entry.Key == theirs.Key)
                {
                    bool same = entry.Value == theirs.Value;
                    entry = new(theirs.Key, same ? theirs.Value : entry.Value);
                    sameCount += same ? 1 : 0;
                    break;
                }
            }
        }

        return sameCount == Count && sameCount == other.Count ? other : this;
    }
}
