using System;
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;

namespace Serf.Compare.Rpc;

/// <summary>
/// The payload of a counted event: the mark of the run, the number of the event, and zeros up to the size.
/// </summary>
internal static class Parcel
{
    public const int Size = 60;
    public const int NumberOffset = 4;

    private const int HeadSize = NumberOffset + sizeof(int);

    public static void Write(Span<byte> payload, uint mark, uint number)
    {
        payload.Clear();
        BinaryPrimitives.WriteUInt32BigEndian(payload, mark);
        BinaryPrimitives.WriteUInt32BigEndian(payload[NumberOffset..], number);
    }

    /// <summary>Replaces the zeros by random bytes, which compression cannot shorten.</summary>
    public static void Scramble(Span<byte> payload) => Random.Shared.NextBytes(payload[HeadSize..]);

    /// <summary>The form for a shell: mark, number and random filling in hexadecimal digits.</summary>
    public static string Text(uint mark, int number, int size = Size) =>
        $"{mark:X8}{number:X8}{RandomNumberGenerator.GetHexString(size - (2 * HeadSize))}";

    /// <returns>The number; -1 for an event of another run.</returns>
    public static int NumberIn(ReadOnlySpan<byte> payload, uint mark) =>
        payload.Length < Size ? -1
            : BinaryPrimitives.ReadUInt32BigEndian(payload) == mark
                ? BinaryPrimitives.ReadInt32BigEndian(payload[NumberOffset..])
            : ulong.TryParse(payload[..(2 * HeadSize)], NumberStyles.AllowHexSpecifier, null, out ulong head)
                && head >> 32 == mark ? (int)(head & int.MaxValue)
            : -1;
}
