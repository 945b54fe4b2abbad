using System;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Serf.Primitives;

namespace Serf.Wire.Codec;

/// <summary>
/// Writes MessagePack values into a span that is known to be large enough. Gossip has the old forms of text
/// and bytes (docs/protocol/wire.md#encoding). RPC has the modern ones
/// (docs/protocol/rpc.md#values-from-the-agent).
/// </summary>
internal ref struct MsgpackWriter
{
    private readonly Span<byte> _destination;
    private readonly bool _modern;
    private readonly bool _measuring;
    private int _written;

    public MsgpackWriter(Span<byte> destination, bool modern = false)
    {
        _destination = destination;
        _modern = modern;
    }

    private MsgpackWriter(bool modern)
    {
        _modern = modern;
        _measuring = true;
    }

    /// <summary>Bytes written so far.</summary>
    public readonly int Written => _written;

    /// <summary>
    /// A writer that only counts the bytes. One method can therefore both measure and write.
    /// </summary>
    public static MsgpackWriter Measuring(bool modern = false) => new(modern);

    internal delegate void Content(ref MsgpackWriter writer);

    /// <param name="write">Called twice: first to measure.</param>
    internal static byte[] ToBytes(Content write, bool modern = false)
    {
        MsgpackWriter measure = Measuring(modern);
        write(ref measure);
        byte[] bytes = new byte[measure.Written];
        MsgpackWriter writer = new(bytes, modern);
        write(ref writer);
        Invariant.Holds(writer.Written == bytes.Length);
        return bytes;
    }

    public void WriteNil() => WriteByte(MsgpackCode.Nil);

    public void WriteBool(bool value) => WriteByte(value ? MsgpackCode.True : MsgpackCode.False);

    // 00..7f | cc BE8 | cd BE16 | ce BE32 | cf BE64, the shortest
    public void WriteUnsigned(ulong value)
    {
        if (value <= MsgpackCode.PositiveFixMax)
        {
            WriteByte((byte)value);
            return;
        }

        int power = value == (byte)value ? 0 : value == (ushort)value ? 1 : value == (uint)value ? 2 : 3;
        WriteNumber((byte)(MsgpackCode.UInt8 + power), 1 << power, value);
    }

    // 00..7f | e0..ff | d0 BE8 | d1 BE16 | d2 BE32 | d3 BE64, the shortest; 128 is d1 00 80
    public void WriteSigned(long value)
    {
        if (value is >= -32 and <= MsgpackCode.PositiveFixMax)
        {
            WriteByte((byte)value);
            return;
        }

        int power = value == (sbyte)value ? 0 : value == (short)value ? 1 : value == (int)value ? 2 : 3;
        WriteNumber((byte)(MsgpackCode.Int8 + power), 1 << power, (ulong)value);
    }

    public void WriteDouble(double value) =>
        WriteNumber(MsgpackCode.Float64, 8, BitConverter.DoubleToUInt64Bits(value));

    // a0..bf | d9 BE8 (modern only) | da BE16 | db BE32, then the bytes
    public void WriteText(ReadOnlySpan<byte> utf8)
    {
        int size = utf8.Length;
        if (size <= MsgpackCode.FixRawMax)
        {
            WriteByte((byte)(MsgpackCode.FixRaw + size));
        }
        else if (_modern && size <= byte.MaxValue)
        {
            WriteNumber(MsgpackCode.Raw8, 1, (ulong)size);
        }
        else
        {
            WriteLength(MsgpackCode.Raw16, size);
        }

        WriteEncoded(utf8);
    }

    /// <summary>The default span becomes nil; an empty one that points somewhere stays empty.</summary>
    // nil | text, or modern: nil | c4 BE8 | c5 BE16 | c6 BE32, then the bytes
    public void WriteBytes(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsNil())
        {
            WriteNil();
            return;
        }

        if (!_modern)
        {
            WriteText(bytes);
            return;
        }

        if (bytes.Length <= byte.MaxValue)
        {
            WriteNumber(MsgpackCode.Bin8, 1, (ulong)bytes.Length);
        }
        else
        {
            WriteLength(MsgpackCode.Bin16, bytes.Length);
        }

        WriteEncoded(bytes);
    }

    // nil | 80..8f | de BE16 | df BE32, then key and value for each entry
    /// <param name="count">Null for a nil in place of the map.</param>
    public void WriteMapHeader(int? count) =>
        WriteContainerHeader(MsgpackCode.FixMap, MsgpackCode.Map16, count);

    // nil | 90..9f | dc BE16 | dd BE32, then each element
    /// <param name="count">Null for a nil in place of the list.</param>
    public void WriteArrayHeader(int? count) =>
        WriteContainerHeader(MsgpackCode.FixArray, MsgpackCode.Array16, count);

    /// <summary>Copies bytes that are MessagePack already.</summary>
    public void WriteEncoded(ReadOnlySpan<byte> encoded)
    {
        if (!_measuring)
        {
            encoded.CopyTo(_destination[_written..]);
        }

        _written += encoded.Length;
    }

    /// <summary>A byte that is not MessagePack, such as the type byte before a message.</summary>
    public void WriteByte(byte value)
    {
        if (!_measuring)
        {
            _destination[_written] = value;
        }

        _written++;
    }

    /// <summary>
    /// A string of at most 31 bytes. Inlined, because the copy of a constant name then takes few
    /// instructions.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal void WriteFieldName(ReadOnlySpan<byte> name)
    {
        if (!_measuring)
        {
            Span<byte> target = _destination.Slice(_written, 1 + name.Length);
            name.CopyTo(target[1..]);
            target[0] = (byte)(MsgpackCode.FixRaw + name.Length);
        }

        _written += 1 + name.Length;
    }

    /// <summary>Changes the number of fields in the header of a map.</summary>
    /// <param name="header">The position of the header, which has one byte.</param>
    internal void SetFieldCount(int header, int count)
    {
        if (count > MsgpackCode.FixContainerMax)
        {
            WidenHeader(header, count);
        }
        else if (!_measuring)
        {
            _destination[header] = (byte)(MsgpackCode.FixMap + count);
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void WidenHeader(int header, int count)
    {
        if (!_measuring)
        {
            _destination[(header + 1).._written].CopyTo(_destination[(header + 1 + sizeof(ushort))..]);
            _destination[header] = MsgpackCode.Map16;
            BinaryPrimitives.WriteUInt16BigEndian(_destination[(header + 1)..], checked((ushort)count));
        }

        _written += sizeof(ushort);
    }

    private void WriteContainerHeader(byte fix, byte code16, int? count)
    {
        if (count is not { } size)
        {
            WriteNil();
        }
        else if (size <= MsgpackCode.FixContainerMax)
        {
            WriteByte((byte)(fix + size));
        }
        else
        {
            WriteLength(code16, size);
        }
    }

    // The code for 32 bits always follows the code for 16 bits.
    private void WriteLength(byte code16, int length)
    {
        bool isShort = length <= ushort.MaxValue;
        WriteNumber((byte)(isShort ? code16 : code16 + 1), isShort ? 2 : 4, (ulong)length);
    }

    private void WriteNumber(byte code, int size, ulong number)
    {
        if (!_measuring)
        {
            Span<byte> target = _destination.Slice(_written, 1 + size);
            target[0] = code;
            target = target[1..];
            switch (size)
            {
                case 1:
                    target[0] = (byte)number;
                    break;
                case 2:
                    BinaryPrimitives.WriteUInt16BigEndian(target, (ushort)number);
                    break;
                case 4:
                    BinaryPrimitives.WriteUInt32BigEndian(target, (uint)number);
                    break;
                default:
                    BinaryPrimitives.WriteUInt64BigEndian(target, number);
                    break;
            }
        }

        _written += 1 + size;
    }
}
