using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Serf.Fixtures;
using Serf.Wire.Crypto;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The label, keys, checksum and compression of a run, chosen by the first two bytes of its input. A fuzzer
/// cannot guess an encrypted packet, so a plan can encrypt the input, as a hostile member with the key would.
/// </summary>
internal readonly struct LayerPlan
{
    /// <summary>The number of bytes for a plan.</summary>
    public const int Size = 2;

    private static readonly byte[][] _labels =
    [
        [], "prod-eu"u8.ToArray(), "blue"u8.ToArray(), "cgez1hocfcpfgbrrqn3mvwuqv99re12buk9tj.2o"u8.ToArray(),
    ];

    private static readonly byte[][] _keys = LoadKeys();
    private static readonly Dictionary<int, Encryption> _encryptions = [];

    private readonly byte _options;
    private readonly byte _key;

    public LayerPlan(ReadOnlySpan<byte> input)
    {
        _options = input[0];
        _key = input[1];
    }

    /// <summary>Equal for plans that can share a reader.</summary>
    public int ReaderId => HasKeys
        ? (((_options & 0x97) | 0x04) << 8) | (_key & 0x80) | KeyIndex
        : _options & 0x03;

    /// <summary>Equal for plans that can share a writer.</summary>
    public int WriterId => HasKeys ? ((_options & 0x4F) << 8) | KeyIndex : _options & 0x43;

    public byte[] Label => _labels[_options & 3];

    /// <summary>The node has a ring of keys.</summary>
    public bool HasKeys => (_options & 0x0C) != 0;

    /// <summary>The input is encrypted before the node reads it.</summary>
    public bool Seals => (_options & 0x08) != 0;

    public byte Version => (byte)((_options >> 2) & 1);

    public bool VerifyIncoming => (_options & 0x10) == 0;

    /// <summary>A packet starts with a checksum.</summary>
    public bool HasChecksum => (_options & 0x20) != 0;

    /// <summary>The reading side accepted the stream; otherwise it dialled.</summary>
    public bool Accepts => (_options & 0x20) == 0;

    public bool Compresses => (_options & 0x40) != 0;

    /// <summary>The input is encrypted with the last key of the ring instead of the first.</summary>
    public bool IsLastKey => (_options & 0x80) != 0;

    /// <summary>The input is encrypted with a key that is not on the ring.</summary>
    public bool IsForeign => _key >= 0x80;

    // Most plans use the first key, because the readers and writers of each key take memory.
    private int KeyIndex => (_key & 0x7F) < _keys.Length ? _key & 0x7F : 0;

    /// <summary>The ring of the reading side; null for none.</summary>
    public Encryption? ForReading()
    {
        if (!HasKeys)
        {
            return null;
        }

        int key = KeyIndex;
        int second = (key + 1) % _keys.Length;
        int third = (key + 2) % _keys.Length;
        int[] ring = IsForeign ? [second, third] : IsLastKey ? [second, third, key] : [key, second, third];
        return Find(ReaderId & ~0x0300, ring);
    }

    /// <summary>A ring with only the encrypting key; null for none.</summary>
    public Encryption? ForSealing() => HasKeys ? Find(0x10000 | Version | (KeyIndex << 1), KeyIndex) : null;

    /// <summary>Returns the plan for a recorded configuration.</summary>
    public static byte[] Of(JsonElement config, bool seals)
    {
        byte[] label = VectorFile.Text(config.GetProperty("label"));
        int options = Math.Max(Array.FindIndex(_labels, known => known.AsSpan().SequenceEqual(label)), 0);
        if (VectorFile.HexOrNull(config, "key") is not { } key)
        {
            return [(byte)options, 0];
        }

        int index = Array.FindIndex(_keys, known => known.AsSpan().SequenceEqual(key));
        bool verifies = !config.TryGetProperty("verifyIncoming", out JsonElement verify) || verify.GetBoolean();
        options |= (seals ? 0x0C : 0x04) | (verifies ? 0 : 0x10);
        return [(byte)options, (byte)index];
    }

    private Encryption Find(int id, params int[] ring)
    {
        if (!_encryptions.TryGetValue(id, out Encryption? encryption))
        {
            Keyring keyring = new();
            foreach (int key in ring)
            {
                FuzzKeys.Add(keyring, _keys[key]);
            }

            encryption = new Encryption(keyring, new FuzzKeys(1), Version) { VerifyIncoming = VerifyIncoming };
            _encryptions.Add(id, encryption);
        }

        return encryption;
    }

    // The keys of all recorded packets and streams.
    private static byte[][] LoadKeys() =>
        [.. Seeds.Hex("memberlist-packets.json", "key")
            .Concat(Seeds.Hex("memberlist-streams.json", "key"))];
}
