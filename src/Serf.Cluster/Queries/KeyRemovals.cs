using System;
using System.Collections.Generic;

namespace Serf.Cluster.Queries;

/// <summary>
/// The last keys that this node was told to remove. A node that returns during the gossip of an installation may get
/// that after the removal.
/// </summary>
internal sealed class KeyRemovals
{
    private const int CountMax = 256;

    // The hash is short, so that a removed key does not stay in memory.
    private readonly List<(uint Hash, ulong LamportTime)> _removals = [];

    public void Add(ReadOnlySpan<byte> key, ulong lamportTime)
    {
        if (_removals.Count == CountMax)
        {
            _removals.RemoveAt(0);
        }

        _removals.Add((EventOrigin.HashOf(key), lamportTime));
    }

    public bool IsRemovedAfter(ReadOnlySpan<byte> key, ulong lamportTime)
    {
        uint hash = EventOrigin.HashOf(key);
        return _removals.Exists(one => one.Hash == hash && one.LamportTime > lamportTime);
    }
}
