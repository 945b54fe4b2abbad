using System;
using Serf.Primitives;
using Serf.Wire.Crypto;

namespace Serf.Simulation.Queries;

/// <summary>
/// The keys of a world that seals: one, or two in the middle of a rotation, where each node may seal with
/// either and opens both.
/// </summary>
internal sealed class SimKeys
{
    // A source of its own: what else a seed means must not depend on it.
    private const ulong Salt = 0x5EA1_5EA1_5EA1_5EA1;

    private readonly byte[][] _keys;

    private SimKeys(byte[][] keys) => _keys = keys;

    /// <returns>Null for three worlds of four.</returns>
    public static SimKeys? Draw(ulong seed)
    {
        SimRandom random = new(seed ^ Salt);
        if (random.Below(4) != 0)
        {
            return null;
        }

        byte[][] keys = new byte[1 + random.Below(2)][];
        for (int index = 0; index < keys.Length; index++)
        {
            keys[index] = NewKey(random);
        }

        return new SimKeys(keys);
    }

    /// <summary>One key, as after <c>serf init</c>.</summary>
    public static SimKeys One(SimRandom random) => new([NewKey(random)]);

    public static byte[] NewKey(SimRandom random)
    {
        byte[] key = new byte[16 + (8 * random.Below(3))];
        new SeededEntropy(random.Seed()).Fill(key);
        return key;
    }

    /// <summary>The ring of one life of a node.</summary>
    public Encryption For(int slot, ulong seed)
    {
        Keyring ring = new();
        foreach (byte[] key in _keys)
        {
            Invariant.Holds(ring.Add(key));
        }

        Invariant.Holds(ring.Use(_keys[slot % _keys.Length]));
        return new Encryption(ring, new SeededEntropy(seed), version: 1);
    }

    public override string ToString() => string.Join('+', Array.ConvertAll(_keys, key => key.Length * 8));
}
