using System;
using System.Collections.Generic;
using System.IO;
using System.Security.Cryptography;
using System.Text;
using Serf.Wire.Crypto;

namespace Serf.Native.Node;

/// <summary>
/// The hashes of the keys that a node has had (<c>docs/protocol/extensions.md#embedded-nodes</c>). They tell a
/// configured key that the cluster has removed from one that it has installed while the node was down.
/// </summary>
internal sealed class KeyHistory
{
    private const string Header = "serf-key-history 1";

    // Years of daily rotations. Configured keys are added at each start, so they are never the oldest.
    private const int CountMax = 4096;

    private readonly List<string> _hashes = [];

    /// <param name="content">Null for no file.</param>
    /// <exception cref="IOException">The file has another format.</exception>
    public KeyHistory(byte[]? content)
    {
        _hashes.AddRange(content is null ? [Header] : Encoding.ASCII.GetString(content).TrimEnd('\n').Split('\n'));
        if (_hashes[0] != Header)
        {
            throw new IOException("the file 'key-history' is damaged, or from a later release");
        }

        _hashes.RemoveAt(0);
    }

    public byte[] Content => Encoding.ASCII.GetBytes(string.Join('\n', [Header, .. _hashes, ""]));

    public bool Has(ReadOnlySpan<byte> key) => _hashes.Contains(HashOf(key));

    public void Add(ReadOnlySpan<byte> key)
    {
        string hash = HashOf(key);
        _hashes.Remove(hash);
        _hashes.Add(hash);
        _hashes.RemoveRange(0, Math.Max(_hashes.Count - CountMax, 0));
    }

    public void Add(Keyring keyring)
    {
        for (int index = 0; index < keyring.Count; index++)
        {
            Add(keyring.KeyAt(index));
        }
    }

    private static string HashOf(ReadOnlySpan<byte> key) => Convert.ToHexStringLower(SHA256.HashData(key));
}
