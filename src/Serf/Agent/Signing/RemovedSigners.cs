using System;
using System.Collections.Generic;
using System.IO.Hashing;
using Serf.Agent.Files;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Signing;

/// <summary>
/// The keys that <c>serf init</c> has taken out of <c>run_signers</c>, on this node or its inviter
/// (<c>docs/protocol/invites.md#removed-signers</c>).
/// </summary>
internal sealed class RemovedSigners
{
    /// <summary>Appended to the path of the keyring file.</summary>
    public const string Suffix = ".removed-signers";

    /// <summary>The serial of a removal that no deployed list has made. No rollout is later.</summary>
    public const ulong ByHand = 1UL << 48;

    // These need 41 kB in an admission.
    private const int CountMax = 1024;
    private const int NameHashSize = 16;

    private static readonly ChecksumFormat _format =
        new(version: 1, sizeMax: 1 << 20, afterDamage: "Every key that this node lacks counts as removed");

    // The oldest is first. An empty key stands for all keys, and a short one is the hash of a signer's name.
    private readonly List<(ByteString Key, ulong Serial)> _entries = [];

    public bool IsEmpty => _entries.Count == 0;

    /// <summary>Release 1.24 has recorded only keys. Since then, a name comes before its keys.</summary>
    public bool HasUnnamedKeys => _entries is [{ Key.Length: > NameHashSize }, ..];

    /// <summary>Why the file has not yielded its list; null if it has.</summary>
    public string? Flaw { get; private init; }

    /// <summary>Never fails, because nothing may prevent the removal of a stolen key.</summary>
    /// <param name="keyringPath">Empty for a node without a keyring file.</param>
    public static RemovedSigners Load(string keyringPath)
    {
        try
        {
            StateFile file = new(StateDirectory.Working, keyringPath + Suffix, _format);
            FileContent content = keyringPath.Length > 0 ? file.Read() : FileContent.Missing;
            if (content.IsMissing)
            {
                return new();
            }

            VarintReader reader = new(content.Body);
            RemovedSigners list = Read(ref reader);
            return content.IsDamaged || reader.IsDamaged ? Unknown(file.DamageText + ", until you delete it") : list;
        }
        catch (SerfException exception)
        {
            return Unknown($"{exception.Message}. {_format.AfterDamage}");
        }
    }

    public static RemovedSigners Read(ref VarintReader reader)
    {
        RemovedSigners list = new();
        for (ulong count = reader.Number(CountMax); count > 0 && !reader.IsDamaged; count--)
        {
            list._entries.Add((ByteString.Copy(reader.Text()), reader.Number(ByHand)));
        }

        return list;
    }

    /// <summary>Whether the key was removed by this rollout, by a later one, or by hand.</summary>
    public bool HasSince(ByteString key, ulong serial) =>
        _entries.Exists(entry => (entry.Key.IsEmpty || entry.Key == key) && entry.Serial >= serial);

    public void Add(ByteString key, ulong serial)
    {
        Forget(key);
        _entries.Add((key, Math.Min(serial, ByHand)));
        if (_entries.Count > CountMax)
        {
            // A name only lets a removal be repeated, while a key keeps a person out.
            _entries.RemoveAt(Math.Max(_entries.FindIndex(static entry => entry.Key.Length == NameHashSize), 0));
        }
    }

    /// <summary>Whether a signer with this name was removed.</summary>
    public bool HasName(string name) => _entries.Exists(entry => entry.Key == HashOf(name));

    public void AddName(string name) => Add(HashOf(name), ByHand);

    public void Forget(ByteString key) => _entries.RemoveAll(entry => entry.Key == key);

    public void Write(ByteBuffer output)
    {
        Varint.Write((ulong)_entries.Count, output);
        foreach ((ByteString key, ulong serial) in _entries)
        {
            Varint.WriteText(key.Span, output);
            Varint.Write(serial, output);
        }
    }

    public byte[] ToFile()
    {
        using ByteBuffer body = new();
        Write(body);
        return _format.Wrap(body.Written);
    }

    private static ByteString HashOf(string name) => ByteString.Copy(XxHash128.Hash(ByteText.ToBytes(name)));

    // A serial is at least the time of its rollout, so a node that inherits this list follows later deploys.
    private static RemovedSigners Unknown(string flaw)
    {
        RemovedSigners list = new() { Flaw = flaw };
        list.Add(default, (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        return list;
    }
}
