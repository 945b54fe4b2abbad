using System;
using System.IO;
using System.Runtime.InteropServices;
using System.Text;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Linux.Portable;

/// <summary>
/// Reads or writes a descriptor, such as stdout, without a buffer. The console of the runtime would also
/// configure the terminal and all signals, and would keep inherited signals ignored for good.
/// </summary>
internal sealed class DescriptorStream(int descriptor) : Stream
{
    public const int StandardInput = 0;
    public const int StandardOutput = 1;
    public const int StandardError = 2;

    public override bool CanRead => descriptor == StandardInput;

    public override bool CanSeek => false;

    public override bool CanWrite => descriptor != StandardInput;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <returns>0 at the end.</returns>
    /// <exception cref="IOException">The descriptor is closed, or a directory.</exception>
    public override int Read(Span<byte> buffer)
    {
        ThrowIf(Libc.Read(descriptor, buffer, out int count));
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <exception cref="IOException">
    /// The descriptor or the reader of the pipe is closed, or the disk is full.
    /// </exception>
    public override void Write(ReadOnlySpan<byte> buffer) =>
        ThrowIf(Libc.WriteAll(descriptor, buffer, out _));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private static void ThrowIf(int error)
    {
        if (error != 0)
        {
            throw new IOException(Marshal.GetPInvokeErrorMessage(error));
        }
    }
}

/// <summary>
/// Writes text to stdout or stderr immediately, and keeps bytes that are not UTF-8. A write that fails loses
/// its text and throws nothing, as in the original. <see cref="Flush"/> throws afterwards.
/// </summary>
internal sealed class DescriptorWriter(int descriptor) : TextWriter
{
    private readonly DescriptorStream _stream = new(descriptor);
    private string? _failure;

    public override Encoding Encoding => Encoding.UTF8;

    /// <summary>Changes each text before it is written; null for no change.</summary>
    public Func<string, string>? Filter { get; init; }

    /// <exception cref="IOException">An earlier write has failed.</exception>
    public override void Flush()
    {
        if (_failure is not null)
        {
            throw new IOException(_failure);
        }
    }

    public override void Write(string? value)
    {
        try
        {
            value ??= "";
            _stream.Write(ByteText.ToBytes(Filter?.Invoke(value) ?? value));
        }
        catch (IOException exception)
        {
            _failure ??= exception.Message;
        }
    }

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) =>
        Write(new string(buffer, index, count));
}
