using System;
using System.Buffers.Binary;

namespace Serf.Primitives;

/// <summary>Numbers of one to ten bytes, seven bits in each, the lowest first.</summary>
internal static class Varint
{
    public const int SizeMax = 10;

    public static void Write(ulong value, ByteBuffer output)
    {
        Span<byte> bytes = output.GetSpan(SizeMax);
        int size = 0;
        for (; value >= 0x80; value >>= 7)
        {
            bytes[size++] = (byte)(value | 0x80);
        }

        bytes[size++] = (byte)value;
        output.Advance(size);
    }

    /// <summary>Writes a number of a fixed size, the lowest byte first.</summary>
    public static void WriteFixed(ulong value, int size, ByteBuffer output)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(output.GetSpan(sizeof(ulong)), value);
        output.Advance(size);
    }

    /// <summary>Writes a length-prefixed string of bytes.</summary>
    public static void WriteText(ReadOnlySpan<byte> text, ByteBuffer output)
    {
        Write((ulong)text.Length, output);
        output.Write(text);
    }
}
