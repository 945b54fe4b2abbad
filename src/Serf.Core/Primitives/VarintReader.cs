using System;

namespace Serf.Primitives;

/// <summary>
/// Takes the parts of a message with <see cref="Varint"/> numbers, one after the other. If one is damaged or
/// cut off, it and all further ones are 0 or empty, and the caller needs to look only once.
/// </summary>
internal ref struct VarintReader(ReadOnlySpan<byte> source)
{
    /// <summary>All that was not taken yet.</summary>
    public ReadOnlySpan<byte> Rest { get; private set; } = source;

    public bool IsDamaged { get; private set; }

    /// <param name="max">A larger number is damaged.</param>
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

    /// <summary>Takes a number of a fixed size, the lowest byte first.</summary>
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

    /// <summary>Takes what <see cref="Varint.WriteText"/> has written.</summary>
    public ReadOnlySpan<byte> Text() => Bytes(Number());

    private ReadOnlySpan<byte> Bytes(ulong size)
    {
        IsDamaged |= size > (ulong)Rest.Length;
        ReadOnlySpan<byte> bytes = IsDamaged ? default : Rest[..(int)size];
        Rest = IsDamaged ? default : Rest[bytes.Length..];
        return bytes;
    }
}
