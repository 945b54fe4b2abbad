using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Wire.Crypto;

/// <summary>
/// The keys of a node. The first one, the primary key, seals. Any of them can open
/// (<c>docs/protocol/wire.md#keyring</c>). Changes take effect with the next packet. An empty ring means that
/// nothing is sealed; the first key added to it turns sealing on. Owned by the node's thread.
/// </summary>
internal sealed class Keyring
{
    private readonly List<GcmCipher> _keys = [];

    // Hashes of all keys that were ever added. A key with a new hash is new and needs no search, so a long
    // file loads faster.
    private readonly HashSet<ByteString> _hashes = new(ByteString.Comparer);

    public int Count => _keys.Count;

    public bool IsEmpty => _keys.Count == 0;

    internal IReadOnlyList<GcmCipher> Keys => _keys;

    /// <summary>AES-128, AES-192 or AES-256.</summary>
    public static bool IsKeySize(int size) => size is 16 or 24 or 32;

    public bool Has(ReadOnlySpan<byte> key) => IndexOf(key) >= 0;

    /// <param name="index">0 is the primary key.</param>
    public ReadOnlySpan<byte> KeyAt(int index) => _keys[index].Key;

    /// <summary>Appends a key; a key that is already on the ring stays where it is.</summary>
    /// <returns>False if the size is wrong.</returns>
    public bool Add(ReadOnlySpan<byte> key)
    {
        if (!IsKeySize(key.Length))
        {
            return false;
        }

        HashCode hash = default;
        hash.AddBytes(key);
        ByteString digest = ByteString.Copy(BitConverter.GetBytes(hash.ToHashCode()));
        if (_hashes.Add(digest) || IndexOf(key) < 0)
        {
            _keys.Add(new GcmCipher(key));
        }

        return true;
    }

    /// <summary>Makes a key of the ring the primary one; the order of the other keys is kept.</summary>
    /// <returns>False if the key is not on the ring.</returns>
    public bool Use(ReadOnlySpan<byte> key)
    {
        int index = IndexOf(key);
        if (index < 0)
        {
            return false;
        }

        GcmCipher primary = _keys[index];
        _keys.RemoveAt(index);
        _keys.Insert(0, primary);
        return true;
    }

    /// <summary>Takes a key off the ring, if it is there.</summary>
    /// <returns>False for the primary key, which cannot be removed.</returns>
    public bool Remove(ReadOnlySpan<byte> key)
    {
        int index = IndexOf(key);
        if (index > 0)
        {
            _keys[index].Dispose();
            _keys.RemoveAt(index);
        }

        return index != 0;
    }

    private int IndexOf(ReadOnlySpan<byte> key)
    {
        for (int index = 0; index < _keys.Count; index++)
        {
            if (_keys[index].Key.SequenceEqual(key))
            {
                return index;
            }
        }

        return -1;
    }
}
