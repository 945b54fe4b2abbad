using System;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Splits the bytes of a connection into MessagePack objects. No byte is scanned twice.</summary>
internal sealed class RpcInput : IDisposable
{
    // A connection may stay open for long after one large object.
    private const int KeptCapacityMax = 64 * 1024;

    private readonly ByteBuffer _bytes = new();
    private MsgpackScanner _scanner;

    // The bytes of the objects already taken, and the bytes scanned of the next object.
    private int _start;
    private int _scanned;

    public int Length => _bytes.Length;

    public void Add(ReadOnlySpan<byte> bytes) => _bytes.Write(bytes);

    /// <summary>Takes the next object, once it is whole.</summary>
    /// <param name="sizeMax">The object is refused when it is known to be longer.</param>
    /// <param name="value">Valid until <see cref="Forget"/>.</param>
    public ReadStatus Take(int sizeMax, out ReadOnlySpan<byte> value)
    {
        value = default;
        ReadOnlySpan<byte> rest = _bytes.Written[(_start + _scanned)..];
        ReadStatus status = _scanner.Scan(rest, Limits.MsgpackDepthMax, out int consumed);
        _scanned += consumed;
        if (_scanned > sizeMax)
        {
            return ReadStatus.TooLarge;
        }

        if (status == ReadStatus.Ok)
        {
            value = _bytes.Written.Slice(_start, _scanned);
            _start += _scanned;
            _scanned = 0;
        }

        return status;
    }

    /// <summary>Releases the memory of the objects that were taken.</summary>
    public void Forget()
    {
        _bytes.Consume(_start);
        if (_start > 0 && _bytes.Capacity > KeptCapacityMax && _bytes.Length <= KeptCapacityMax / 2)
        {
            byte[] rest = [.. _bytes.Written];
            _bytes.Dispose();
            _bytes.Write(rest);
        }

        _start = 0;
    }

    public void Dispose() => _bytes.Dispose();
}
