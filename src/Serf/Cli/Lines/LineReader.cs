using System;
using System.IO;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Cli.Lines;

/// <summary>Splits stdin into lines as they arrive, without blocking, and in constant memory.</summary>
/// <param name="endsWithNul">A NUL byte ends each line, and all other bytes are kept.</param>
internal sealed class LineReader(CliContext context, bool endsWithNul)
{
    /// <summary>No agent accepts a longer payload.</summary>
    public const int LineSizeMax = Limits.JobPayloadSizeMax;

    private const int ReadSize = 64 * 1024;

    // Ctrl-C also kills the pipe's writer in the middle of a line, and the input may end before the signal is seen.
    private const int SignalMilliseconds = 100;

    private readonly byte[] _buffer = new byte[LineSizeMax + ReadSize];
    private readonly byte _separator = endsWithNul ? (byte)0 : (byte)'\n';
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

    /// <summary>Takes the next line that is not empty, or else reads once if there is input.</summary>
    /// <param name="line">Without its end; null if it is longer than <see cref="LineSizeMax"/>.</param>
    /// <exception cref="IOException">The input cannot be read.</exception>
    /// <exception cref="InvalidDataException">The next line is no text.</exception>
    public bool TryTake(out byte[]? line)
    {
        do
        {
            ReadOnlySpan<byte> rest = Rest;
            int size = rest.IndexOf(_separator);
            ReadOnlySpan<byte> text = TextOf(size < 0 ? rest : rest[..size]);
            if (size < 0 && !(_isClosed && HasRest))
            {
                Read(Rest);
                line = null;
                return false;
            }

            _start = size < 0 ? _end : _start + size + 1;
            line = _isTooLong || text.Length > LineSizeMax ? null : text.ToArray();
            _isTooLong = false;
            Number++;
        }
        while (line is []);

        return true;
    }

    /// <summary>Waits until <see cref="TryTake"/> can make progress, or another descriptor is readable.</summary>
    /// <returns>Whether the other descriptor is readable.</returns>
    public bool Wait(int other, int milliseconds) =>
        !_isClosed && Rest.IndexOf(_separator) < 0 && Poll(other, milliseconds).IsOther;

    // Removes what an editor on Windows adds. A list in another format would become wrong payloads.
    private ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> line)
    {
        if (endsWithNul)
        {
            return line;
        }

        if (line.Contains((byte)0))
        {
            throw new InvalidDataException(
                $"{LineReport.Name(Number + 1)} has a NUL byte. Add -0 for the output of 'find -print0', or convert "
                + "UTF-16 text to UTF-8");
        }

        ReadOnlySpan<byte> mark = "\uFEFF"u8;
        ReadOnlySpan<byte> text = line[(line.StartsWith(mark) ? mark.Length : 0)..].TrimEnd((byte)'\r');
        if (text.Contains((byte)'\r'))
        {
            throw new InvalidDataException(
                $"{LineReport.Name(Number + 1)} has a carriage return before its end. End each line with a newline, "
                + "or use -0");
        }

        return text;
    }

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
        int count = context.Input.Read(_buffer.AsSpan(_end, ReadSize));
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
