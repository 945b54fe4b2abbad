using System;
using System.IO;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Cli.Lines;

/// <summary>Splits stdin into lines as they arrive, without blocking, and in constant memory.</summary>
internal sealed class LineReader(CliContext context)
{
    /// <summary>No agent accepts a longer payload.</summary>
    public const int LineSizeMax = Limits.UserEventSizeMax;

    // Ctrl-C also kills the pipe's writer in the middle of a line, and the input may end before the signal is seen.
    private const int SignalMilliseconds = 100;

    private readonly byte[] _buffer = new byte[64 * 1024];
    private int _start;
    private int _end;
    private bool _isTooLong;
    private bool _isClosed;

    /// <summary>The number of the line that was taken last, from 1.</summary>
    public long Number { get; private set; }

    /// <summary>All lines have been taken.</summary>
    public bool IsAtEnd => _isClosed && !HasRest;

    private Span<byte> Rest => _buffer.AsSpan(_start, _end - _start);

    private bool HasRest => _end > _start || _isTooLong;

    /// <summary>Takes the next line, or else reads once if there is input.</summary>
    /// <param name="line">Without its newline; null if it is longer than <see cref="LineSizeMax"/>.</param>
    /// <exception cref="IOException">The input cannot be read.</exception>
    public bool TryTake(out byte[]? line)
    {
        line = null;
        Span<byte> rest = Rest;
        int size = rest.IndexOf((byte)'\n');
        if (size < 0 && !(_isClosed && HasRest))
        {
            Read(rest);
            return false;
        }

        _start = size < 0 ? _end : _start + size + 1;
        rest = size < 0 ? rest : rest[..size];
        line = _isTooLong || rest.Length > LineSizeMax ? null : rest.ToArray();
        _isTooLong = false;
        Number++;
        return true;
    }

    /// <summary>Waits until <see cref="TryTake"/> can make progress, or another descriptor is readable.</summary>
    /// <returns>Whether the other descriptor is readable.</returns>
    public bool Wait(int other, int milliseconds) =>
        !_isClosed && Rest.IndexOf((byte)'\n') < 0 && Poll(other, milliseconds).IsOther;

    private void Read(Span<byte> rest)
    {
        if (_isClosed || !Poll(other: -1, milliseconds: 0).HasInput)
        {
            return;
        }

        _isTooLong |= rest.Length > LineSizeMax;
        rest = _isTooLong ? default : rest;
        rest.CopyTo(_buffer);
        (_start, _end) = (0, rest.Length);
        int count = context.Input.Read(_buffer.AsSpan(_end));
        _end += count;
        _isClosed = count == 0;
        if (_isClosed && HasRest)
        {
            Thread.Sleep(SignalMilliseconds);
        }
    }

    private unsafe (bool HasInput, bool IsOther) Poll(int other, int milliseconds)
    {
        if (context.InputDescriptor < 0)
        {
            return (true, false);
        }

        PollEntry* entries = stackalloc PollEntry[2];
        entries[0] = new() { Descriptor = context.InputDescriptor, Events = Libc.PollIn };
        entries[1] = new() { Descriptor = other, Events = Libc.PollIn };
        _ = Libc.Poll(entries, 2, milliseconds);
        return (entries[0].Returned != 0, entries[1].Returned != 0);
    }
}
