using System;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Wire.Framing;

/// <summary>
/// Expands what <see cref="LzwEncoder"/> and peers have compressed (<c>docs/protocol/wire.md#lzw</c>). Keeps
/// its table between calls. An entry is a range in the output: the expansion of one code and the byte after
/// it.
/// </summary>
internal sealed class LzwDecoder
{
    private const int CodeClear = 256;
    private const int CodeEnd = 257;
    private const int WidthMin = 9;
    private const int WidthMax = 12;

    private readonly (int Start, int Size)[] _entries = new (int, int)[1 << WidthMax];

    /// <summary>
    /// Appends the expansion to <paramref name="destination"/>, at most <paramref name="limit"/> bytes of it.
    /// NeedMore: the input ends before its end code. Mismatch: a code that cannot be there. Nothing is
    /// appended unless the result is Ok; anything after the end code is ignored.
    /// </summary>
    /// <param name="size">Bytes expanded, also before an error. They measure the cost of the call.</param>
    public ReadStatus Decode(ReadOnlySpan<byte> input, int limit, ByteBuffer destination, out int size)
    {
        int start = destination.Length;
        ReadStatus status = Expand(input, limit, destination, start, out size);
        destination.Truncate(status == ReadStatus.Ok ? start + size : start);
        return status;
    }

    private ReadStatus Expand(
        ReadOnlySpan<byte> input, int limit, ByteBuffer destination, int start, out int size)
    {
        BitSource bits = new(input);
        (int Start, int Size)[] entries = _entries;
        int width = WidthMin;
        int next = CodeEnd;
        (int Start, int Size) last = default;
        Span<byte> output = default;
        int used = 0;
        ReadStatus status = ReadStatus.NeedMore;
        while (bits.TryTake(width, out int code))
        {
            if (code == CodeEnd)
            {
                status = ReadStatus.Ok;
                break;
            }

            if (code == CodeClear)
            {
                width = WidthMin;
                next = CodeEnd;
                last = default;
                continue;
            }

            // The first byte of this expansion completes the previous entry. The code may refer to that very
            // entry, so it is stored before the copy, which runs forward.
            if (last.Size > 0)
            {
                entries[next] = (last.Start, last.Size + 1);
            }

            (int source, int codeSize) = code < CodeClear ? (0, 1) : entries[code];
            if (code > next || codeSize > limit - used)
            {
                status = code > next ? ReadStatus.Mismatch : ReadStatus.TooLarge;
                break;
            }

            if (output.Length - used < codeSize)
            {
                output = Extend(destination, start, used, codeSize);
            }

            Put(code, source, codeSize, output, used);
            last = (used, codeSize);
            used += codeSize;
            next++;
            if (next == 1 << WidthMax)
            {
                // Full: no more entries until a clear code.
                next--;
                last = default;
            }
            else if (next == 1 << width)
            {
                width++;
            }
        }

        size = used;
        return status;
    }

    private static void Put(int code, int source, int size, Span<byte> output, int target)
    {
        if (code < CodeClear)
        {
            output[target] = (byte)code;
            return;
        }

        if (source + size <= target)
        {
            // Most expansions are short and copied as one word. The next expansion replaces surplus bytes.
            if (size <= sizeof(ulong) && output.Length - target >= sizeof(ulong))
            {
                ulong word = MemoryMarshal.Read<ulong>(output[source..]);
                MemoryMarshal.Write(output[target..], word);
            }
            else
            {
                output.Slice(source, size).CopyTo(output[target..]);
            }

            return;
        }

        for (int index = 0; index < size; index++)
        {
            output[target + index] = output[source + index];
        }
    }

    private static Span<byte> Extend(ByteBuffer destination, int start, int used, int size)
    {
        // All free space counts as written, so a buffer that grows keeps the bytes expanded so far. Decode
        // releases the unused rest.
        destination.Truncate(start + used);
        destination.Advance(destination.GetSpan(size).Length);
        return destination.WrittenForUpdate[start..];
    }

    private ref struct BitSource(ReadOnlySpan<byte> input)
    {
        private readonly ReadOnlySpan<byte> _input = input;
        private ulong _bits;
        private int _bitCount;
        private int _position;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public bool TryTake(int width, out int code)
        {
            if (_bitCount < width)
            {
                if (_input.Length - _position >= sizeof(uint))
                {
                    _bits |= (ulong)BinaryPrimitives.ReadUInt32LittleEndian(_input[_position..]) << _bitCount;
                    _position += sizeof(uint);
                    _bitCount += 8 * sizeof(uint);
                }
                else
                {
                    for (; _position < _input.Length; _position++)
                    {
                        _bits |= (ulong)_input[_position] << _bitCount;
                        _bitCount += 8;
                    }
                }
            }

            code = (int)(_bits & ((1u << width) - 1));
            _bits >>= width;
            _bitCount -= width;
            return _bitCount >= 0;
        }
    }
}
