using System;
using System.Buffers.Binary;
using Serf.Linux.Interop;

namespace Serf.Agent.Handlers.Output;

/// <summary>
/// The last bytes of an output, in a file that is written as a ring (<c>docs/protocol/run.md#output-files</c>). It is
/// never synced. Handler thread only.
/// </summary>
/// <param name="path">Empty for a file in memory, which stays open.</param>
internal sealed class OutputFile(string path, int capacity)
{
    private const uint OwnerOnly = 0b110_000_000;
    private const int HeaderSize = 32;

    private int _descriptor = -1;
    private long _clearedAt;

    /// <summary>The offset of the first byte that is kept.</summary>
    public long First { get; private set; }

    /// <summary>The offset after the last one.</summary>
    public long End { get; private set; }

    /// <summary>The bytes that the ring takes up.</summary>
    public long UsedSize => Math.Min(End - _clearedAt, capacity);

    public bool IsInMemory => path.Length == 0;

    private static ReadOnlySpan<byte> Magic => "serf-output 1\n\0\0"u8;

    /// <returns>Null if the file is damaged, or has another format.</returns>
    public static OutputFile? Load(string path, int capacity)
    {
        Span<byte> header = stackalloc byte[HeaderSize];
        int descriptor = Libc.OpenFile(path, Libc.OpenReadOnly | Libc.OpenNonBlocking);
        _ = Libc.ReadAt(descriptor, 0, header, out int count);
        Descriptors.Close(ref descriptor);
        long first = BinaryPrimitives.ReadInt64LittleEndian(header[Magic.Length..]);
        long end = BinaryPrimitives.ReadInt64LittleEndian(header[(Magic.Length + sizeof(long))..]);
        return count == HeaderSize && header.StartsWith(Magic) && first >= 0 && first <= end && end - first <= capacity
            && end < long.MaxValue / 16
                ? new OutputFile(path, capacity) { First = first, End = end }
                : null;
    }

    /// <summary>If the bytes cannot be written, they and all earlier ones count as gone.</summary>
    /// <param name="bytes">At most the capacity.</param>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (_descriptor < 0)
        {
            _descriptor = IsInMemory
                ? Libc.MakeMemoryFile()
                : Libc.OpenFile(path, Libc.OpenReadWrite | Libc.OpenCreate, OwnerOnly);
        }

        // The header gives up bytes before they are overwritten, in case the agent is killed in between.
        if (End + bytes.Length - First > capacity)
        {
            First = End + bytes.Length - capacity;
            WriteHeader();
        }

        int place = (int)(End % capacity);
        int count = Math.Min(bytes.Length, capacity - place);
        bool isWritten = Libc.WriteAt(_descriptor, HeaderSize + place, bytes[..count]) == 0
            && (count == bytes.Length || Libc.WriteAt(_descriptor, HeaderSize, bytes[count..]) == 0);
        End += bytes.Length;
        First = isWritten ? First : End;
        WriteHeader();
    }

    /// <param name="offset">From <see cref="First"/> to <see cref="End"/>.</param>
    /// <returns>The bytes read. If the file cannot be read, they are 0, and everything counts as gone.</returns>
    public int Read(long offset, Span<byte> destination)
    {
        int place = (int)(offset % capacity);
        int size = (int)Math.Min(Math.Min(destination.Length, End - offset), capacity - place);
        int opened = _descriptor >= 0 || size == 0 ? -1 : Libc.OpenFile(path, Libc.OpenReadOnly | Libc.OpenNonBlocking);
        _ = Libc.ReadAt(Math.Max(_descriptor, opened), HeaderSize + place, destination[..size], out int count);
        Descriptors.Close(ref opened);
        First = count == 0 && size > 0 ? End : First;
        return count;
    }

    /// <summary>No more bytes come for now.</summary>
    public void Close()
    {
        if (!IsInMemory)
        {
            Descriptors.Close(ref _descriptor);
        }
    }

    public void Remove()
    {
        Descriptors.Close(ref _descriptor);
        if (!IsInMemory)
        {
            Libc.RemoveFile(path);
        }
    }

    /// <summary>Gives up the bytes so far, and their space, while more are to come.</summary>
    public void Clear()
    {
        (First, _clearedAt) = (End, End);
        _ = Libc.CutFile(_descriptor, 0);
        WriteHeader();
    }

    private void WriteHeader()
    {
        Span<byte> header = stackalloc byte[HeaderSize];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteInt64LittleEndian(header[Magic.Length..], First);
        BinaryPrimitives.WriteInt64LittleEndian(header[(Magic.Length + sizeof(long))..], End);
        _ = Libc.WriteAt(_descriptor, 0, header);
    }
}
