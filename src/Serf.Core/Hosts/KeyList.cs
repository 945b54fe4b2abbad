using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster.Persistence;

namespace Serf.Hosts;

/// <summary>
/// The hashes of keys that a node has had, oldest first, so that a removed key does not return. Nobody can tell which
/// keys a damaged list had. It therefore has every key, and must not be written, until the operator deletes its file.
/// </summary>
/// <param name="content">See <see cref="KeyListFormat"/>.</param>
/// <param name="countMax">The oldest hash makes room.</param>
internal sealed class KeyList(FileContent content, int countMax)
{
    private readonly List<string> _hashes =
        [.. Encoding.ASCII.GetString(content.Body).Split('\n', StringSplitOptions.RemoveEmptyEntries)];

    /// <summary>The body of the file; null if that is damaged.</summary>
    public byte[]? Body =>
        content.IsDamaged ? null : Encoding.ASCII.GetBytes(string.Concat(_hashes.Select(static hash => hash + "\n")));

    public bool Has(byte[] hash) => content.IsDamaged || _hashes.Contains(Convert.ToHexStringLower(hash));

    /// <summary>Makes the hash the newest.</summary>
    public void Add(byte[] hash)
    {
        Remove(hash);
        _hashes.Add(Convert.ToHexStringLower(hash));
        _hashes.RemoveRange(0, Math.Max(_hashes.Count - countMax, 0));
    }

    public void Remove(byte[] hash) => _hashes.Remove(Convert.ToHexStringLower(hash));
}
