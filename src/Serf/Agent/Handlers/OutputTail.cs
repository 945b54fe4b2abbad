using System;
using Serf.Primitives;

namespace Serf.Agent.Handlers;

/// <summary>The last bytes of a handler's output, and the size of all of it.</summary>
internal sealed class OutputTail
{
    /// <summary>Bytes kept of one handler's output: the last ones.</summary>
    public const int SizeMax = 8192;

    // Sized at twice the limit, so that each byte moves once at most.
    private readonly ByteBuffer _kept = new();

    /// <summary>Number of bytes since <see cref="Clear"/>, including discarded bytes.</summary>
    public long TotalSize { get; private set; }

    /// <summary>Maximum number of bytes that are kept.</summary>
    public int Limit { get; private set; } = SizeMax;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        TotalSize += bytes.Length;
        _kept.Write(bytes);
        if (_kept.Length >= 2 * Limit)
        {
            _kept.Consume(_kept.Length - Limit);
        }
    }

    /// <summary>Returns the kept bytes, oldest first.</summary>
    public byte[] ToArray() => _kept.Written[Math.Max(_kept.Length - Limit, 0)..].ToArray();

    /// <param name="limit">How many bytes of the next output to keep.</param>
    public void Clear(int limit = SizeMax)
    {
        TotalSize = 0;
        Limit = limit;
        _kept.Dispose();
    }
}
