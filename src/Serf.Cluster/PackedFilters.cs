using System;
using Serf.Primitives;
using Serf.Wire.Framing;

namespace Serf.Cluster;

/// <summary>
/// Carries the filters that a plain target cannot: a second one on the same tag, and a very long list of nodes
/// (<c>docs/protocol/events.md#event-targets</c>). They are compressed into the value of a reserved tag.
/// </summary>
internal static class PackedFilters
{
    // A thousand names of the greatest length. It bounds what a peer can make this node unpack.
    private const int SizeMax = 130_000;

    // Not UTF-8, so that the value is no valid expression.
    private const byte Marker = 0xFF;

    public static ByteString TagName { get; } = ByteString.FromText("\0more");

    /// <param name="filters">Encoded like the filters of a target.</param>
    public static ByteString Pack(ReadOnlySpan<byte> filters)
    {
        using ByteBuffer output = new();
        output.Write([Marker]);
        Varint.Write((ulong)filters.Length, output);
        _ = Lz4Block.Pack(filters, output);
        return ByteString.Copy(output.Written);
    }

    /// <returns>False if the value is damaged or too large.</returns>
    public static bool TryUnpack(ReadOnlySpan<byte> value, ByteBuffer filters)
    {
        if (value is not [Marker, ..])
        {
            return false;
        }

        VarintReader reader = new(value[1..]);
        int size = (int)reader.Number(SizeMax);
        return !reader.IsDamaged && Lz4Block.TryUnpack(reader.Rest, size, filters);
    }
}
