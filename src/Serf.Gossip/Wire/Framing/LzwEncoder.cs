using System;
using System.Numerics;
using Serf.Primitives;

namespace Serf.Wire.Framing;

/// <summary>
/// LZW with the least significant bit first, 8-bit literals and codes of 9 to 12 bits, byte for byte as peers
/// write it (<c>docs/protocol/wire.md#lzw</c>). Keeps its table between calls. A stamp marks the entries of
/// the current run, so that the table is not cleared for every packet. It grows with the longest input, and a
/// short one uses only its beginning: most packets are short, and then touch little memory.
/// </summary>
internal sealed class LzwEncoder
{
    private const int CodeClear = 256;
    private const int CodeEnd = 257;
    private const int CodeMax = 4095;
    private const int CodeNone = -1;
    private const int WidthMin = 9;
    private const int SlotBitsMin = 8;
    private const int SlotBitsMax = 13;

    // stamp (32 bits) | prefix code (12) | next byte (8) | code (12); twice as many slots as codes.
    private ulong[] _slots = [];

    // The slots of the current run are the first ones, two to the power of this.
    private int _slotBits;
    private uint _stamp;

    // The state of a run: the code that covers the bytes not yet written, or none; and the last entry made.
    private int _code = CodeNone;
    private int _last = CodeEnd;
    private BitState _bits;

    /// <summary>The maximum encoded size of an input of <paramref name="inputSize"/> bytes.</summary>
    public static int SizeMax(int inputSize)
    {
        // Codes have at most 12 bits. There is at most one for each byte, a clear code for each 3,837 bytes,
        // and four more.
        long codeCount = inputSize + (inputSize / 3837) + 4L;
        return checked((int)(((codeCount * 12) + 7) / 8));
    }

    /// <summary>
    /// False if <paramref name="destination"/> is too small. Encoding stops when it is full, so a caller that
    /// gains nothing from a long result passes a short destination.
    /// </summary>
    public bool TryEncode(ReadOnlySpan<byte> input, Span<byte> destination, out int written)
    {
        MakeRoom(input.Length);
        BitSink sink = Open(destination);
        EncodeBytes(input, ref sink);
        Close(ref sink);
        written = sink.Overflowed ? 0 : sink.Written;
        return !sink.Overflowed;
    }

    /// <summary>
    /// Begins a run whose input comes in pieces: <see cref="Append"/>, then <see cref="End"/>.
    /// </summary>
    public void Begin(ByteBuffer destination)
    {
        MakeRoom(CodeMax);
        BitSink sink = Open(destination.GetSpan(sizeof(uint)));
        Save(sink, destination);
    }

    public void Append(ReadOnlySpan<byte> input, ByteBuffer destination)
    {
        BitSink sink = new(destination.GetSpan(SizeMax(input.Length)), _bits);
        EncodeBytes(input, ref sink);
        Save(sink, destination);
    }

    public void End(ByteBuffer destination)
    {
        BitSink sink = new(destination.GetSpan(SizeMax(0)), _bits);
        Close(ref sink);
        Save(sink, destination);
    }

    // A run makes no more entries than its input has bytes, nor than there are codes.
    private void MakeRoom(int inputSize)
    {
        int bits = 1 + BitOperations.Log2((uint)inputSize | 1) + 1;
        _slotBits = Math.Clamp(bits, SlotBitsMin, SlotBitsMax);
        if (_slots.Length < 1 << _slotBits)
        {
            _slots = new ulong[1 << _slotBits];
        }
    }

    private BitSink Open(Span<byte> destination)
    {
        BitSink sink = new(destination, new BitState(0, 0, WidthMin));
        sink.Put(CodeClear);
        _code = CodeNone;
        _last = CodeEnd;
        NextStamp();
        return sink;
    }

    private void Save(in BitSink sink, ByteBuffer destination)
    {
        Invariant.Holds(!sink.Overflowed);
        destination.Advance(sink.Written);
        _bits = sink.State;
    }

    private void EncodeBytes(ReadOnlySpan<byte> input, ref BitSink output)
    {
        if (input.IsEmpty)
        {
            return;
        }

        // A copy, whose fields can stay in registers.
        BitSink sink = output;
        ulong[] slots = _slots;
        int slotMask = (1 << _slotBits) - 1;
        int shift = 32 - _slotBits;
        int index = _code == CodeNone ? 1 : 0;
        int code = _code == CodeNone ? input[0] : _code;
        int last = _last;
        uint stamp = _stamp;
        for (; index < input.Length; index++)
        {
            uint pair = ((uint)code << 8) | input[index];
            ulong key = ((ulong)stamp << 20) | pair;
            int slot = (int)((pair * 2654435769u) >> shift);
            ulong entry = slots[slot];
            while (entry >> 12 != key && (uint)(entry >> 32) == stamp)
            {
                slot = (slot + 1) & slotMask;
                entry = slots[slot];
            }

            if (entry >> 12 == key)
            {
                code = (int)(entry & CodeMax);
                continue;
            }

            sink.Put(code);
            if (sink.Overflowed)
            {
                break;
            }

            code = input[index];
            last++;
            sink.WidenAt(last);
            if (last == CodeMax)
            {
                sink.Put(CodeClear);
                sink.Width = WidthMin;
                last = CodeEnd;
                NextStamp();
                stamp = _stamp;
            }
            else
            {
                slots[slot] = (key << 12) | (uint)last;
            }
        }

        _code = code;
        _last = last;
        output = sink;
    }

    private void Close(ref BitSink sink)
    {
        if (_code != CodeNone)
        {
            // The last code makes no entry, but peers count one. The widths must stay in sync.
            sink.Put(_code);
            _last++;
            sink.WidenAt(_last);
            if (_last == CodeMax)
            {
                sink.Put(CodeClear);
                sink.Width = WidthMin;
            }
        }

        sink.Put(CodeEnd);
        sink.Finish();
    }

    private void NextStamp()
    {
        _stamp++;
        if (_stamp == 0)
        {
            Array.Clear(_slots);
            _stamp = 1;
        }
    }

    /// <summary>Bits not yet written as bytes, and the width of the next code.</summary>
    private readonly record struct BitState(uint Bits, int BitCount, int Width);

    private ref struct BitSink(Span<byte> destination, BitState state)
    {
        private readonly Span<byte> _destination = destination;
        private uint _bits = state.Bits;
        private int _bitCount = state.BitCount;

        public int Width { get; set; } = state.Width;

        public readonly BitState State => new(_bits, _bitCount, Width);

        public int Written { get; private set; }

        public bool Overflowed { get; private set; }

        public void Put(int code)
        {
            // A code has 9 to 12 bits, and at most 7 are left of the previous one: one byte or two are full.
            uint bits = _bits | ((uint)code << _bitCount);
            int bitCount = _bitCount + Width - 8;
            PutByte((byte)bits);
            bits >>= 8;
            if (bitCount >= 8)
            {
                PutByte((byte)bits);
                bits >>= 8;
                bitCount -= 8;
            }

            _bits = bits;
            _bitCount = bitCount;
        }

        /// <summary>Codes grow by a bit when the number of entries reaches a power of two.</summary>
        public void WidenAt(int last)
        {
            if (BitOperations.IsPow2(last))
            {
                Width++;
            }
        }

        public void Finish()
        {
            if (_bitCount > 0)
            {
                PutByte((byte)_bits);
                _bits = 0;
                _bitCount = 0;
            }
        }

        private void PutByte(byte value)
        {
            int written = Written;
            if ((uint)written < (uint)_destination.Length)
            {
                _destination[written] = value;
                Written = written + 1;
            }
            else
            {
                Overflowed = true;
            }
        }
    }
}
