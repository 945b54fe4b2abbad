using System;

namespace Serf.Primitives;

/// <summary>
/// Reads the fields of a message with <see cref="Varint"/> numbers in order. If a field is damaged or
/// truncated, it and all later fields are 0 or empty, so the caller needs to check for errors only once.
/// </summary>
internal ref struct VarintReader(ReadOnlySpan<byte> source)
{
    /// <summary>The bytes that have not been read yet.</summary>
    public ReadOnlySpan<byte> Rest { get; private set; } = source;

    public bool IsDamaged { get; private set; }

    /// <param name="max">A larger number is treated as damage.</param>
    public ulong Number(ulong max = ulong.MaxValue)
    {
        ReadOnlySpan<byte> rest = Rest;
        ulong value = 0;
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
        ulong value = 0;
        for (int index = bytes.Length - 1; index >= 0; index--)
        {
            value = (value << 8) | bytes[index];
        }

        return value;
    }

    /// <summary>Reads what <see cref="Varint.WriteText"/> has written.</summary>
    public ReadOnlySpan<byte> Text() => Bytes(Number());

    private ReadOnlySpan<byte> Bytes(ulong size)
    {
        IsDamaged |= size > (ulong)Rest.Length;
        ReadOnlySpan<byte> bytes = IsDamaged ? default : Rest[..(int)size];
        Rest = IsDamaged ? default : Rest[bytes.Length..];
        return bytes;
    }
}
