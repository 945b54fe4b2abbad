using System;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Serf.Primitives;

/// <summary>
/// SipHash-2-4 (Aumasson and Bernstein, 2012): a hash of 64 bits with a key of 128 bits. Two inputs with the
/// same hash cannot be found without the key.
/// </summary>
internal readonly struct SipHash(ulong key0, ulong key1)
{
    /// <summary>One hash of two strings. It differs for "ab", "c" and "a", "bc".</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public ulong Of(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        State state = new(key0, key1);
        state.Add(first);
        state.Add((ulong)first.Length);
        state.Add(second);
        return state.End((ulong)second.Length);
    }

    /// <summary>The hash of one string, as published.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public ulong Of(ReadOnlySpan<byte> text)
    {
        State state = new(key0, key1);
        int whole = text.Length & ~7;
        state.Add(text[..whole]);
        return state.End(Last(text[whole..]) | ((ulong)text.Length << 56));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Last(ReadOnlySpan<byte> rest)
    {
        ulong word = 0;
        for (int index = rest.Length - 1; index >= 0; index--)
        {
            word = (word << 8) | rest[index];
        }

        return word;
    }

    // Its methods are inlined, so that the fields stay in registers. Their callers are not, because the compiler
    // limits how much it inlines into one method.
    [method: MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref struct State(ulong key0, ulong key1)
    {
        private ulong _a = key0 ^ 0x736f6d6570736575;
        private ulong _b = key1 ^ 0x646f72616e646f6d;
        private ulong _c = key0 ^ 0x6c7967656e657261;
        private ulong _d = key1 ^ 0x7465646279746573;

        /// <summary>Adds a string, padded with zeros to a whole word.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Add(ReadOnlySpan<byte> text)
        {
            for (; text.Length >= 8; text = text[8..])
            {
                Add(BinaryPrimitives.ReadUInt64LittleEndian(text));
            }

            if (!text.IsEmpty)
            {
                Add(Last(text));
            }
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Add(ulong word)
        {
            _d ^= word;
            Round();
            Round();
            _a ^= word;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public ulong End(ulong word)
        {
            Add(word);
            _c ^= 0xff;
            Add(0UL);
            Add(0UL);
            return _a ^ _b ^ _c ^ _d;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private void Round()
        {
            _a += _b;
            _b = BitOperations.RotateLeft(_b, 13) ^ _a;
            _a = BitOperations.RotateLeft(_a, 32);
            _c += _d;
            _d = BitOperations.RotateLeft(_d, 16) ^ _c;
            _a += _d;
            _d = BitOperations.RotateLeft(_d, 21) ^ _a;
            _c += _b;
            _b = BitOperations.RotateLeft(_b, 17) ^ _c;
            _c = BitOperations.RotateLeft(_c, 32);
        }
    }
}
