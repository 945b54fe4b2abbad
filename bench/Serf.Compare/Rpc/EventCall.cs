using System;
using System.Buffers.Binary;
using System.Text;
using Serf.Wire.Codec;

namespace Serf.Compare.Rpc;

/// <summary>The request that sends a numbered event, and its reply.</summary>
internal static class EventCall
{
    private const int FieldCountMax = 8;
    private const int DepthMax = 8;

    /// <summary>The handshake uses lower sequence numbers.</summary>
    private const int SequenceFirst = 1000;

    private static readonly byte[] _request =
    [
        0x82, 0xa7, .. "Command"u8, 0xa5, .. "event"u8, 0xa3, .. "Seq"u8, 0xce, 0, 0, 0, 0,
        0x83, 0xa8, .. "Coalesce"u8, 0xc2, 0xa4, .. "Name"u8, 0xa3, .. "cmp"u8,
        0xa7, .. "Payload"u8, 0xc4, Parcel.Size, .. new byte[Parcel.Size],
    ];

    private static readonly int _sequenceOffset = _request.AsSpan().IndexOf("Seq"u8) + 4;
    private static readonly int _nameOffset = _request.AsSpan().IndexOf("cmp"u8);

    public static int Size => _request.Length;

    public static void Write(Span<byte> destination, uint mark, int number)
    {
        _request.CopyTo(destination);
        BinaryPrimitives.WriteInt32BigEndian(destination[_sequenceOffset..], SequenceFirst + number);
        Parcel.Write(destination[(Size - Parcel.Size)..Size], mark, (uint)number);
    }

    /// <summary>Gives a written request another name of the same length.</summary>
    public static void Rename(Span<byte> request, string name) =>
        Encoding.ASCII.GetBytes(name, request.Slice(_nameOffset, 3));

    /// <summary>Reads the first reply.</summary>
    /// <param name="size">The size of the reply.</param>
    /// <param name="number">The number of the event.</param>
    /// <param name="error">The error; empty if the agent accepted the event.</param>
    /// <returns>Whether the reply was complete.</returns>
    public static bool TryTakeReply(
        ReadOnlySpan<byte> source, out int size, out int number, out ReadOnlySpan<byte> error)
    {
        size = 0;
        number = -1;
        error = default;
        MsgpackReader reader = new(source);
        if (reader.ReadMapHeader(FieldCountMax, out int count) != ReadStatus.Ok)
        {
            return false;
        }

        ulong sequence = 0;
        for (int field = 0; field < count; field++)
        {
            ReadStatus status = reader.ReadKey(int.MaxValue, out ReadOnlySpan<byte> key);
            if (status == ReadStatus.Ok)
            {
                status = key.SequenceEqual("Error"u8) ? reader.ReadRaw(int.MaxValue, out error)
                    : key.SequenceEqual("Seq"u8) ? reader.ReadUInt64(out sequence)
                    : reader.Skip(DepthMax);
            }

            if (status != ReadStatus.Ok)
            {
                return false;
            }
        }

        size = reader.Consumed;
        number = (int)sequence - SequenceFirst;
        return true;
    }
}
