using System;
using System.Collections.Generic;
using System.Buffers.Binary;
using System.Numerics;

namespace Serf.Primitives;

/// <summary>
/// Reads the fields of a message with <see cref="Varint"/> numbers in order. If a field is damaged or
/// truncated, it and all later fields are 0 or empty, so the caller needs to check for errors only once.
/// </summary>
internal ref struct VarintReader(ReadOnlySpan<byte> source)
{
    public delegate T ItemReader<out T>(ref VarintReader fields);

    private const ulong HighBits = 0x8080808080808080;

    /// <summary>The bytes that have not been read yet.</summary>
    public ReadOnlySpan<byte> Rest { get; private set; } = source;

    public bool IsDamaged { get; private set; }

    /// <param name="max">A larger number is treated as damage.</param>
    public ulong Number(ulong max = ulong.MaxValue)
    {
        ReadOnlySpan<byte> rest = Rest;
        ulong value = 0;

        // With eight bytes at hand, the groups of seven bits are joined without a loop.
        if (BinaryPrimitives.TryReadUInt64LittleEndian(rest, out ulong word)
            && (~word & HighBits) is not 0 and ulong ends)
        {
            word &= (ends ^ (ends - 1)) & ~HighBits;
            word = (word & 0x007F007F007F007F) | ((word & 0x7F007F007F007F00) >> 1);
            word = (word & 0x00003FFF00003FFF) | ((word & 0x3FFF00003FFF0000) >> 2);
            word = (word & 0x000000000FFFFFFF) | ((word & 0x0FFFFFFF00000000) >> 4);
            if (word <= max)
            {
                Rest = rest[((BitOperations.TrailingZeroCount(ends) + 1) / 8)..];
                return word;
            }
        }

        for (int index = 0; index < rest.Length; index++)
        {
            // The last byte has room for one bit.
            byte part = rest[index];
            value |= (part & 0x7FUL) << (7 * index);
            if (value > max || (index == Varint.SizeMax - 1 && part > 1))
            {
                break;
            }

            if (part < 0x80)
            {
                Rest = rest[(index + 1)..];
                return value;
            }
        }

        IsDamaged = true;
        Rest = default;
        return 0;
    }

    /// <summary>Reads a number of a fixed size, the lowest byte first.</summary>
    public ulong Fixed(int size)
    {
        ReadOnlySpan<byte> bytes = Bytes((ulong)size);
        if (bytes.Length == sizeof(ulong))
        {
            return BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        }

        ulong value = 0;
        for (int index = bytes.Length - 1; index >= 0; index--)
        {
            value = (value << 8) | bytes[index];
        }

        return value;
    }

    /// <summary>Reads what <see cref="Varint.WriteText"/> has written.</summary>
    public ReadOnlySpan<byte> Text() => Bytes(Number());

    /// <summary>Reads items up to the end. One that is damaged is left out, with all that follow it.</summary>
    public List<T> Items<T>(ItemReader<T> read, int countMax)
    {
        List<T> items = [];
        while (!Rest.IsEmpty && !IsDamaged && items.Count < countMax)
        {
            T item = read(ref this);
            if (!IsDamaged)
            {
                items.Add(item);
            }
        }

        return items;
    }

    /// <summary>
    /// Whether the list at the end of a message goes on. It ends with the message, or at a zero that is written in two
    /// bytes, after which a later release may add fields (<c>docs/protocol/extensions.md#further-fields</c>). So each
    /// item must begin with a varint.
    /// </summary>
    /// <param name="hasRoom">If false, a further item is treated as damage.</param>
    public bool HasItem(bool hasRoom)
    {
        if (Rest is [] or [0x80, 0, ..])
        {
            return false;
        }

        IsDamaged |= !hasRoom;
        return !IsDamaged;
    }

    /// <summary>Reads the list at the end of a message. See <see cref="HasItem"/>.</summary>
    public List<T> List<T>(ItemReader<T> read, int countMax)
    {
        List<T> items = [];
        while (HasItem(items.Count < countMax))
        {
            items.Add(read(ref this));
        }

        return items;
    }

    private ReadOnlySpan<byte> Bytes(ulong size)
    {
        IsDamaged |= size > (ulong)Rest.Length;
        ReadOnlySpan<byte> bytes = IsDamaged ? default : Rest[..(int)size];
        Rest = IsDamaged ? default : Rest[bytes.Length..];
        return bytes;
    }
}
