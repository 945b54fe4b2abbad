using System;
using System.Buffers;
using System.Runtime.CompilerServices;

namespace Serf.Primitives;

/// <summary>Growable output over pooled memory, with one owner at a time.</summary>
internal sealed class ByteBuffer : IDisposable
{
    /// <summary>
    /// Memory up to this size is pooled. Larger pieces are needed rarely, and that pool would keep them
    /// permanently. See <see cref="LargeArrays"/>.
    /// </summary>
    private const int PooledBufferSizeMax = 1 << 17;

    private byte[] _bytes = [];

    public int Length { get; private set; }

    /// <summary>Bytes of memory that the buffer holds.</summary>
    public int Capacity => _bytes.Length;

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    /// <summary>The same bytes. They are valid until the next change.</summary>
    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, Length);

    /// <summary>The written bytes, still writable, to patch a length for example.</summary>
    public Span<byte> WrittenForUpdate => _bytes.AsSpan(0, Length);

    /// <summary>
    /// At least <paramref name="size"/> writable bytes after what was written; claim them with
    /// <see cref="Advance"/>.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> GetSpan(int size)
    {
        if (_bytes.Length - Length < size)
        {
            Grow(size);
        }

        return _bytes.AsSpan(Length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Advance(int size)
    {
        Invariant.Holds(size >= 0 && size <= _bytes.Length - Length);
        Length += size;
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(GetSpan(bytes.Length));
        Length += bytes.Length;
    }

    public void WriteByte(byte value)
    {
        GetSpan(1)[0] = value;
        Length++;
    }

    /// <summary>Discards everything after the first <paramref name="length"/> bytes.</summary>
    public void Truncate(int length)
    {
        Invariant.Holds(length >= 0 && length <= Length);
        Length = length;
    }

    /// <summary>Removes the first <paramref name="count"/> bytes.</summary>
    public void Consume(int count)
    {
        Invariant.Holds(count >= 0 && count <= Length);
        _bytes.AsSpan(count, Length - count).CopyTo(_bytes);
        Length -= count;
    }

    public void Clear() => Length = 0;

    /// <summary>
    /// Appends the whole content to <paramref name="target"/> and leaves this buffer empty. An empty target
    /// takes the memory over, and nothing is copied.
    /// </summary>
    public void MoveTo(ByteBuffer target)
    {
        if (target.Length == 0)
        {
            (_bytes, target._bytes) = (target._bytes, _bytes);
            target.Length = Length;
        }
        else
        {
            target.Write(Written);
        }

        Dispose();
    }

    /// <summary>
    /// Empties the buffer and returns its memory to the pool. The buffer can still be reused.
    /// </summary>
    public void Dispose()
    {
        Return();
        _bytes = [];
        Length = 0;
    }

    private void Grow(int size)
    {
        long wanted = Math.Max((long)Length + size, 2L * Length);

        // Doubling must not pass over the largest arrays that are reused.
        if ((long)Length + size <= LargeArrays.Size)
        {
            wanted = Math.Min(wanted, LargeArrays.Size);
        }

        int rented = (int)Math.Min(wanted, Array.MaxLength);
        byte[] larger = rented <= PooledBufferSizeMax ? ArrayPool<byte>.Shared.Rent(rented)
            : rented <= LargeArrays.Size ? LargeArrays.Rent()
            : GC.AllocateUninitializedArray<byte>(rented);
        _bytes.AsSpan(0, Length).CopyTo(larger);
        Return();
        _bytes = larger;
    }

    private void Return()
    {
        if (_bytes.Length is > 0 and <= PooledBufferSizeMax)
        {
            ArrayPool<byte>.Shared.Return(_bytes);
        }
        else if (_bytes.Length == LargeArrays.Size)
        {
            LargeArrays.Return(_bytes);
        }
    }
}
