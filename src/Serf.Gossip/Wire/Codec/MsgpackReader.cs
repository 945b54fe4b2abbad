using System;
using System.Buffers.Binary;
using Serf.Primitives;

namespace Serf.Wire.Codec;

/// <summary>
/// Reads MessagePack values from a span, without copying them. A failed read leaves the position alone. The
/// reader accepts every form that peers of any version accept
/// (<c>docs/protocol/wire.md#accepted-encodings</c>). Nil is the zero value of every kind.
/// </summary>
internal ref struct MsgpackReader
{
    private readonly ReadOnlySpan<byte> _source;
    private int _position;

    public MsgpackReader(ReadOnlySpan<byte> source) => _source = source;

    /// <summary>Bytes read so far.</summary>
    public readonly int Consumed => _position;

    public readonly ReadOnlySpan<byte> Remaining => _source[_position..];

    /// <summary>The code of the next value; -1 at the end.</summary>
    private readonly int Code => _position < _source.Length ? _source[_position] : -1;

    /// <summary>The status of a read for which the next code has the wrong type.</summary>
    private readonly ReadStatus Misfit => Code < 0 ? ReadStatus.NeedMore : ReadStatus.Mismatch;

    /// <summary>Consumes a nil if the next value is one.</summary>
    public bool TryReadNil()
    {
        bool isNil = Code == MsgpackCode.Nil;
        _position += isNil ? 1 : 0;
        return isNil;
    }

    // bool = c2 | c3; peers also accept 00 | 01 | nil
    public ReadStatus ReadBool(out bool value)
    {
        int code = Code;
        value = code is MsgpackCode.True or 1;
        if (code is not (MsgpackCode.False or MsgpackCode.True or 0 or 1 or MsgpackCode.Nil))
        {
            return Misfit;
        }

        _position++;
        return ReadStatus.Ok;
    }

    /// <summary>Any integer form that is not negative.</summary>
    public ReadStatus ReadUInt64(out ulong value) => ReadUnsigned(ulong.MaxValue, out value);

    /// <summary>
    /// As <see cref="ReadUInt64"/>, with anything above <paramref name="max"/> a mismatch.
    /// </summary>
    public ReadStatus ReadUnsigned(ulong max, out ulong value)
    {
        value = 0;
        ReadStatus status = PeekInteger(out ulong bits, out bool negative, out int size);
        if (status != ReadStatus.Ok)
        {
            return status;
        }

        if (negative || bits > max)
        {
            return ReadStatus.Mismatch;
        }

        value = bits;
        _position += size;
        return ReadStatus.Ok;
    }

    /// <summary>
    /// Any integer form; an unsigned one above the signed range wraps to negative, as it does at peers.
    /// </summary>
    public ReadStatus ReadInt64(out long value)
    {
        value = 0;
        ReadStatus status = PeekInteger(out ulong bits, out _, out int size);
        if (status == ReadStatus.Ok)
        {
            value = (long)bits;
            _position += size;
        }

        return status;
    }

    // float = ca BE32 | cb BE64; peers also accept any integer
    public ReadStatus ReadDouble(out double value)
    {
        int code = Code;
        ReadStatus status;
        int size;
        if (code is MsgpackCode.Float32 or MsgpackCode.Float64)
        {
            size = code == MsgpackCode.Float32 ? 4 : 8;
            status = PeekNumber(size, out ulong bits);
            value = size == 4
                ? BitConverter.UInt32BitsToSingle((uint)bits)
                : BitConverter.UInt64BitsToDouble(bits);
            size++;
        }
        else
        {
            status = PeekInteger(out ulong bits, out bool negative, out size);
            value = negative ? (long)bits : bits;
        }

        _position += status == ReadStatus.Ok ? size : 0;
        return status;
    }

    /// <summary>
    /// Text or bytes in any raw, str or bin form; nil gives the default span. <paramref name="limit"/> is
    /// checked before the length is trusted.
    /// </summary>
    public ReadStatus ReadRaw(int limit, out ReadOnlySpan<byte> value)
    {
        value = default;
        return TryReadNil() ? ReadStatus.Ok : ReadKey(limit, out value);
    }

    // raw = a0..bf | d9 BE8 | da BE16 | db BE32 | c4 BE8 | c5 BE16 | c6 BE32, then that many bytes
    /// <summary>As <see cref="ReadRaw"/>, but nil is a mismatch: the key of a map.</summary>
    public ReadStatus ReadKey(int limit, out ReadOnlySpan<byte> value)
    {
        value = default;
        int code = Code;
        int size = 0;
        ulong length = (ulong)(code - MsgpackCode.FixRaw);
        if (length > MsgpackCode.FixRawMax)
        {
            if (code is not ((>= MsgpackCode.Raw8 and <= MsgpackCode.Raw32)
                or (>= MsgpackCode.Bin8 and <= MsgpackCode.Bin32)))
            {
                return Misfit;
            }

            size = MsgpackCode.LengthSizes[code - MsgpackCode.Nil];
            ReadStatus status = PeekNumber(size, out length);
            if (status != ReadStatus.Ok)
            {
                return status;
            }
        }

        if (length > (ulong)limit)
        {
            return ReadStatus.TooLarge;
        }

        ReadOnlySpan<byte> rest = _source[(_position + 1 + size)..];
        if (length > (ulong)rest.Length)
        {
            return ReadStatus.NeedMore;
        }

        value = rest[..(int)length];
        _position += 1 + size + (int)length;
        return ReadStatus.Ok;
    }

    /// <summary>
    /// A byte array: as <see cref="ReadRaw"/>, or a list (or map) of integers up to 255. Only such a list
    /// is copied into new memory, which is never larger than the bytes present.
    /// </summary>
    public ReadStatus ReadBytes(int limit, out ReadOnlySpan<byte> value)
    {
        ReadStatus status = ReadRaw(limit, out value);
        if (status != ReadStatus.Mismatch)
        {
            return status;
        }

        MsgpackReader ahead = this;
        status = ahead.ReadArrayHeader(limit, out int count);
        if (status == ReadStatus.Mismatch)
        {
            status = ahead.ReadMapHeader(limit / 2, out count);
            count *= 2;
        }

        if (status != ReadStatus.Ok)
        {
            return status;
        }

        // Every integer takes a byte at least.
        if (count > ahead.Remaining.Length)
        {
            return ReadStatus.NeedMore;
        }

        byte[] bytes = new byte[count];
        for (int i = 0; i < count; i++)
        {
            status = ahead.ReadUnsigned(byte.MaxValue, out ulong element);
            if (status != ReadStatus.Ok)
            {
                return status;
            }

            bytes[i] = (byte)element;
        }

        value = bytes;
        this = ahead;
        return ReadStatus.Ok;
    }

    // map = 80..8f | de BE16 | df BE32, then key and value for each entry
    public ReadStatus ReadMapHeader(int limit, out int count) =>
        ReadContainerHeader(MsgpackCode.FixMap, MsgpackCode.Map16, limit, out count);

    // array = 90..9f | dc BE16 | dd BE32, then each element
    public ReadStatus ReadArrayHeader(int limit, out int count) =>
        ReadContainerHeader(MsgpackCode.FixArray, MsgpackCode.Array16, limit, out count);

    /// <summary>Steps over one value of any kind, ext included.</summary>
    /// <param name="depthMax">
    /// The maximum nesting depth of containers; see <see cref="MsgpackScanner"/>.
    /// </param>
    public ReadStatus Skip(int depthMax)
    {
        MsgpackScanner scanner = default;
        ReadStatus status = scanner.Scan(Remaining, depthMax, out int consumed);
        _position += status == ReadStatus.Ok ? consumed : 0;
        return status;
    }

    /// <summary>Steps over bytes that were looked at through <see cref="Remaining"/>.</summary>
    internal void Advance(int size)
    {
        Invariant.Holds(size >= 0 && size <= _source.Length - _position);
        _position += size;
    }

    private ReadStatus ReadContainerHeader(byte fix, byte code16, int limit, out int count)
    {
        count = 0;
        int code = Code;
        int size = 0;
        ulong announced = 0;
        if ((code & 0xf0) == fix)
        {
            announced = (ulong)(code - fix);
        }
        else if (code == code16 || code == code16 + 1)
        {
            size = code == code16 ? 2 : 4;
            ReadStatus status = PeekNumber(size, out announced);
            if (status != ReadStatus.Ok)
            {
                return status;
            }
        }
        else if (code != MsgpackCode.Nil)
        {
            return Misfit;
        }

        if (announced > (ulong)limit)
        {
            return ReadStatus.TooLarge;
        }

        count = (int)announced;
        _position += 1 + size;
        return ReadStatus.Ok;
    }

    // integer = 00..7f | cc BE8 | cd BE16 | ce BE32 | cf BE64 | d0 BE8 | d1 BE16 | d2 BE32 | d3 BE64 |
    // e0..ff | nil
    private readonly ReadStatus PeekInteger(out ulong bits, out bool negative, out int size)
    {
        bits = 0;
        negative = false;
        size = 1;
        int code = Code;
        ReadStatus status = ReadStatus.Ok;
        if (code is >= 0 and <= MsgpackCode.PositiveFixMax)
        {
            bits = (ulong)code;
        }
        else if (code >= MsgpackCode.NegativeFix)
        {
            bits = (ulong)(sbyte)code;
            negative = true;
        }
        else if (code is >= MsgpackCode.UInt8 and <= MsgpackCode.UInt64)
        {
            size = 1 << (code - MsgpackCode.UInt8);
            status = PeekNumber(size, out bits);
            size++;
        }
        else if (code is >= MsgpackCode.Int8 and <= MsgpackCode.Int64)
        {
            size = 1 << (code - MsgpackCode.Int8);
            status = PeekNumber(size, out bits);
            int unused = 64 - (8 * size);
            bits = (ulong)((long)(bits << unused) >> unused);
            negative = (long)bits < 0;
            size++;
        }
        else if (code != MsgpackCode.Nil)
        {
            status = Misfit;
        }

        return status;
    }

    /// <summary>The big endian number after the code that is next.</summary>
    private readonly ReadStatus PeekNumber(int size, out ulong number)
    {
        number = 0;
        ReadOnlySpan<byte> bytes = _source[(_position + 1)..];
        if (bytes.Length < size)
        {
            return ReadStatus.NeedMore;
        }

        number = size switch
        {
            1 => bytes[0],
            2 => BinaryPrimitives.ReadUInt16BigEndian(bytes),
            4 => BinaryPrimitives.ReadUInt32BigEndian(bytes),
            _ => BinaryPrimitives.ReadUInt64BigEndian(bytes),
        };
        return ReadStatus.Ok;
    }
}

/// <summary>How a read ended. Nothing a peer sends raises an exception.</summary>
internal enum ReadStatus : byte
{
    Ok,

    /// <summary>The input ends inside the value.</summary>
    NeedMore,

    /// <summary>Not the kind of value that belongs here, or out of its range.</summary>
    Mismatch,

    /// <summary>Longer, or nested deeper, than the limit given.</summary>
    TooLarge,
}
