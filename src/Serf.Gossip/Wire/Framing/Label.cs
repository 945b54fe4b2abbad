using System;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Wire.Framing;

/// <summary>
/// The cluster label that prefixes packets and dialled streams (<c>docs/protocol/wire.md#labels</c>). Empty
/// label: no header.
/// </summary>
internal static class Label
{
    /// <summary>
    /// The maximum size in bytes of a label: its length is one byte on the wire. A longer one is refused at
    /// start.
    /// </summary>
    public const int SizeMax = byte.MaxValue;

    private const int PrefixSize = 2;

    /// <summary>Bytes that the header takes.</summary>
    public static int HeaderSize(ReadOnlySpan<byte> label) => label.IsEmpty ? 0 : PrefixSize + label.Length;

    /// <summary>Whether a node accepts a packet or stream with this label.</summary>
    /// <param name="received">The label of the packet or stream; empty for none.</param>
    /// <param name="own">The label of the node; empty for none.</param>
    /// <param name="inTransition">Packets without a label are accepted too, and a node without one accepts
    /// any label.</param>
    public static bool IsAccepted(
        ReadOnlySpan<byte> received, ReadOnlySpan<byte> own, bool inTransition) =>
        received.SequenceEqual(own) || (inTransition && (received.IsEmpty || own.IsEmpty));

    // header = f4 | length (1..255) | label
    /// <returns>Bytes written.</returns>
    public static int Write(ReadOnlySpan<byte> label, Span<byte> destination)
    {
        Invariant.Holds(label.Length <= SizeMax);
        if (label.IsEmpty)
        {
            return 0;
        }

        destination[0] = (byte)MessageType.HasLabel;
        destination[1] = (byte)label.Length;
        label.CopyTo(destination[PrefixSize..]);
        return PrefixSize + label.Length;
    }

    /// <summary>
    /// Splits off the header, if there is one. NeedMore: it is truncated, which is an error in a packet.
    /// Mismatch: a header with an empty label.
    /// </summary>
    public static ReadStatus Strip(
        ReadOnlySpan<byte> source,
        out ReadOnlySpan<byte> label,
        out ReadOnlySpan<byte> rest)
    {
        label = default;
        rest = source;
        if (source.IsEmpty || source[0] != (byte)MessageType.HasLabel)
        {
            return ReadStatus.Ok;
        }

        if (source.Length < PrefixSize)
        {
            return ReadStatus.NeedMore;
        }

        int size = source[1];
        if (size == 0)
        {
            return ReadStatus.Mismatch;
        }

        if (source.Length < PrefixSize + size)
        {
            return ReadStatus.NeedMore;
        }

        label = source.Slice(PrefixSize, size);
        rest = source[(PrefixSize + size)..];
        return ReadStatus.Ok;
    }
}
