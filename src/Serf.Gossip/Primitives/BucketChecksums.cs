using System;
using System.Numerics;

namespace Serf.Primitives;

/// <summary>
/// Sums of the hashes of named entries, spread over buckets by name. Two sets are equal if their sums are,
/// and only entries in buckets that differ need to be compared. The order of the entries does not matter.
/// </summary>
internal sealed class BucketChecksums
{
    /// <summary>The number of buckets. Each has one bit in a 64-bit mask.</summary>
    public const int Count = 64;

    // All nodes must compute the same hashes, so the key is public: "serf states sums" in ASCII.
    private static readonly SipHash _public = new(0x7365726620737461, 0x7465732073756D73);

    private static readonly ulong[] _none = new ulong[Count];

    private readonly ulong[] _sums = new ulong[Count];

    public ReadOnlySpan<ulong> All => _sums;

    /// <summary>A bit for each bucket whose sum is not 0.</summary>
    public ulong Used => UsedIn(_sums);

    public static ulong HashOf(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second = default) =>
        _public.Of(first, second);

    public static int BucketOf(ReadOnlySpan<byte> name) => (int)(HashOf(name) % Count);

    /// <returns>A bit for each sum that is not 0.</returns>
    public static ulong UsedIn(ReadOnlySpan<ulong> sums) => Differing(sums, _none);

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    /// <returns>False if the bytes are truncated.</returns>
    public static bool TryRead(ref ReadOnlySpan<byte> source, scoped Span<ulong> sums)
    {
        sums.Clear();
        VarintReader parts = new(source);
        for (ulong used = parts.Fixed(sizeof(ulong)); used != 0; used &= used - 1)
        {
            sums[BitOperations.TrailingZeroCount(used)] = parts.Fixed(sizeof(ulong));
        }

        source = parts.Rest;
        return !parts.IsDamaged;
    }

    /// <summary>Replaces one hash with another. 0 means none.</summary>
    public void Replace(int bucket, ulong before, ulong after) => _sums[bucket] += after - before;

    /// <returns>A bit for each bucket that differs from <paramref name="others"/>.</returns>
    public ulong Differing(ReadOnlySpan<ulong> others) => Differing(_sums, others);

    /// <summary>Writes 8 bytes with a bit for each sum that is not 0, and these sums.</summary>
    public void Write(ByteBuffer output)
    {
        ulong used = Used;
        Varint.WriteFixed(used, sizeof(ulong), output);
        for (; used != 0; used &= used - 1)
        {
            Varint.WriteFixed(_sums[BitOperations.TrailingZeroCount(used)], sizeof(ulong), output);
        }
    }

    private static ulong Differing(ReadOnlySpan<ulong> left, ReadOnlySpan<ulong> right)
    {
        ulong differing = 0;
        for (int bucket = 0; bucket < Count; bucket++)
        {
            differing |= left[bucket] == right[bucket] ? 0 : 1UL << bucket;
        }

        return differing;
    }
}
