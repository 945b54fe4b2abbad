using System;
using K4os.Compression.LZ4;
using Serf.Primitives;

namespace Serf.Wire.Framing;

/// <summary>
/// Compression between nodes of this program: many times as fast as the LZW of the original.
/// </summary>
internal static class Lz4Block
{
    /// <summary>Adds a compressed block.</summary>
    /// <returns>Its size.</returns>
    public static int Pack(ReadOnlySpan<byte> content, ByteBuffer output)
    {
        Span<byte> space = output.GetSpan(LZ4Codec.MaximumOutputSize(content.Length));
        int size = LZ4Codec.Encode(content, space);
        Invariant.Holds(size > 0);
        output.Advance(size);
        return size;
    }

    /// <param name="rawSize">The size of the content, which the caller has limited.</param>
    /// <returns>False if the block is damaged.</returns>
    public static bool TryUnpack(ReadOnlySpan<byte> packed, int rawSize, ByteBuffer output)
    {
        Span<byte> space = output.GetSpan(rawSize)[..rawSize];
        if (LZ4Codec.Decode(packed, space) != rawSize)
        {
            return false;
        }

        output.Advance(rawSize);
        return true;
    }
}
