using System;
using System.Buffers.Binary;

namespace Serf.Net.Dns;

/// <summary>
/// DNS names in wire form (RFC 1035, section 4.1.4): each label follows a byte with its size, and the empty
/// label of the root ends the name.
/// </summary>
internal static class DnsName
{
    /// <summary>Bytes of a name in wire form.</summary>
    public const int SizeMax = 255;

    public const int LabelSizeMax = 63;

    /// <summary>These two upper bits mark a pointer where the size of a label would be.</summary>
    public const int PointerMark = 0xC0;

    /// <summary>The highest offset that a pointer can hold.</summary>
    public const int PointerTargetMax = 0x3FFF;

    // Pointers followed in one name. Names of real messages have one or two.
    private const int PointerCountMax = 126;

    /// <summary>Writes an absolute name.</summary>
    /// <param name="destination">At least <see cref="SizeMax"/> bytes.</param>
    /// <param name="name">Labels with dots between them, with or without the final dot.</param>
    /// <returns>Bytes written; 0 if a label is empty or too long, or the name is too long.</returns>
    public static int Write(Span<byte> destination, ReadOnlySpan<byte> name)
    {
        ReadOnlySpan<byte> rest = name.EndsWith("."u8) ? name[..^1] : name;
        int size = 0;
        while (true)
        {
            int dot = rest.IndexOf((byte)'.');
            ReadOnlySpan<byte> label = dot < 0 ? rest : rest[..dot];

            // One byte stays free for the label of the root.
            if (label.Length is 0 or > LabelSizeMax || size + label.Length + 2 > SizeMax)
            {
                return 0;
            }

            destination[size] = (byte)label.Length;
            label.CopyTo(destination[(size + 1)..]);
            size += 1 + label.Length;
            if (dot < 0)
            {
                destination[size] = 0;
                return size + 1;
            }

            rest = rest[(dot + 1)..];
        }
    }

    // name = *(size octets) (%x00 | pointer); pointer = two bytes, the upper two bits set, the rest an offset
    // A pointer must point to an offset before the labels that it follows, and the whole name has at most 255
    // bytes. Reading therefore ends soon, regardless of the pointers.
    /// <summary>Reads a name and follows its pointers.</summary>
    /// <param name="message">The whole message.</param>
    /// <param name="offset">Offset of the name; afterwards the offset of the byte after it.</param>
    /// <param name="name">At least <see cref="SizeMax"/> bytes.</param>
    /// <param name="size">Bytes of the name.</param>
    /// <returns>False if there is no valid name.</returns>
    public static bool TryRead(
        ReadOnlySpan<byte> message, ref int offset, scoped Span<byte> name, out int size)
    {
        int at = offset;
        int runStart = offset;
        int pointerCount = 0;
        size = 0;
        while ((uint)at < (uint)message.Length)
        {
            int label = message[at];
            if ((label & PointerMark) == PointerMark)
            {
                if (at + 2 > message.Length || ++pointerCount > PointerCountMax)
                {
                    return false;
                }

                int target = BinaryPrimitives.ReadUInt16BigEndian(message[at..]) & PointerTargetMax;
                offset = pointerCount > 1 ? offset : at + 2;
                if (target < DnsReader.HeaderSize || target >= runStart)
                {
                    return false;
                }

                runStart = target;
                at = target;
                continue;
            }

            int end = at + 1 + label;
            if (label > LabelSizeMax || size + 1 + label > SizeMax || end > message.Length)
            {
                return false;
            }

            message[at..end].CopyTo(name[size..]);
            size += 1 + label;
            at = end;
            if (label == 0)
            {
                offset = pointerCount > 0 ? offset : at;
                return true;
            }
        }

        return false;
    }
}
