using System;
using Serf.Primitives;
using Serf.Wire.Framing;

namespace Serf.Wire.Messages;

/// <summary>
/// The first message of a state exchange by difference
/// (<c>docs/protocol/gossip.md#exchange-by-difference</c>).
/// </summary>
internal readonly ref struct StateDigest
{
    /// <summary>
    /// The state of the layer above, without anything that <see cref="UserDigest"/> covers.
    /// </summary>
    public ReadOnlySpan<byte> UserState { get; init; }

    /// <summary>The digest of the layer above.</summary>
    public ReadOnlySpan<byte> UserDigest { get; init; }

    /// <param name="members">Sums of the hashes of all members.</param>
    public void Write(BucketChecksums members, ByteBuffer output)
    {
        members.Write(output);
        Varint.WriteText(UserState, output);
        output.Write(UserDigest);
    }

    /// <param name="members">Receives the sums; <see cref="BucketChecksums.Count"/> long.</param>
    /// <returns>False if the bytes are damaged.</returns>
    public static bool TryRead(ReadOnlySpan<byte> source, scoped Span<ulong> members, out StateDigest digest)
    {
        digest = default;
        if (!BucketChecksums.TryRead(ref source, members))
        {
            return false;
        }

        VarintReader parts = new(source);
        digest = new StateDigest { UserState = parts.Text(), UserDigest = parts.Rest };
        return !parts.IsDamaged;
    }
}

/// <summary>
/// The second and the third message of a state exchange by difference
/// (<c>docs/protocol/gossip.md#exchange-by-difference</c>).
/// </summary>
internal readonly ref struct StateDifference
{
    // Minimum bytes of content that are compressed. Less is not worth the time.
    private const int PackedSizeMin = 512;

    // The maximum size in bytes of content that one byte of an LZ4 block expands to.
    private const int ExpansionMax = 255;

    /// <summary>The part of its state that the peer is asked for. Empty for nothing.</summary>
    public ReadOnlySpan<byte> Wanted { get; init; }

    /// <summary>A state exchange without its type, with the part that differs.</summary>
    public ReadOnlySpan<byte> State { get; init; }

    public void Write(bool compress, ByteBuffer output)
    {
        using ByteBuffer content = new();
        Varint.WriteText(Wanted, content);
        content.Write(State);
        if (compress && content.Length >= PackedSizeMin)
        {
            Varint.Write((ulong)content.Length, output);
            Lz4Block.Pack(content.Written, output);
        }
        else
        {
            output.WriteByte(0);
            output.Write(content.Written);
        }
    }

    /// <param name="expanded">Memory for the content of a compressed message.</param>
    /// <returns>False if the bytes are damaged.</returns>
    public static bool TryRead(ReadOnlySpan<byte> source, ByteBuffer expanded, out StateDifference difference)
    {
        difference = default;
        VarintReader packed = new(source);
        int rawSize = (int)packed.Number(Limits.StreamExpansionMax);
        expanded.Clear();
        if (packed.IsDamaged || rawSize / ExpansionMax > packed.Rest.Length
            || (rawSize > 0 && !Lz4Block.TryUnpack(packed.Rest, rawSize, expanded)))
        {
            return false;
        }

        VarintReader parts = new(rawSize > 0 ? expanded.Written : packed.Rest);
        difference = new StateDifference { Wanted = parts.Text(), State = parts.Rest };
        return !parts.IsDamaged;
    }
}
