using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Keys;

/// <summary>The answers of a cluster to a <see cref="KeyOperation"/>.</summary>
internal sealed class KeyReport
{
    /// <summary>Errors and warnings, by node.</summary>
    public SortedDictionary<ByteString, ByteString> Messages { get; } = [];

    /// <summary>The number of nodes with each key, for a list. Keys are in base64.</summary>
    public SortedDictionary<string, int> Keys { get; } = new(StringComparer.Ordinal);

    /// <summary>The keys of each node that has listed them, the primary key first.</summary>
    public SortedDictionary<ByteString, List<string>> Holders { get; } = [];

    /// <summary>The nodes that have succeeded, including those with a warning.</summary>
    public SortedSet<ByteString> Succeeded { get; } = [];

    /// <summary>For a list: members that were forced to leave, but that some node sees running.</summary>
    public SortedSet<ByteString> Returned { get; } = [];

    /// <summary>Nodes that were alive when the operation began.</summary>
    public int NodeCount { get; set; }

    /// <summary>Nodes that answered, those that failed included.</summary>
    public int ResponseCount { get; set; }

    /// <summary>Nodes that failed, or whose answer could not be read.</summary>
    public int ErrorCount { get; set; }

    /// <summary>Adds nodes that have the key.</summary>
    public void Count(string key, int nodes) => Keys[key] = Keys.GetValueOrDefault(key) + nodes;
}

/// <summary>An operation on the keys of all nodes (<c>docs/protocol/cluster.md#key-operations</c>).</summary>
internal enum KeyOperation : byte
{
    /// <summary>Every node accepts packets that are encrypted with the key.</summary>
    Install,

    /// <summary>Every node encrypts with the key. It must have the key already.</summary>
    Use,

    /// <summary>Every node forgets the key, unless it encrypts with it.</summary>
    Remove,

    List,
}
