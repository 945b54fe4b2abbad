using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Agent.Handlers.Output;

/// <summary>
/// Copies the stderr of persistent handlers to that of the agent. A thread of its own writes, because a terminal or a
/// log collector may stall. Handler thread only; only <see cref="Finish"/> blocks.
/// </summary>
/// <param name="onRoom">Called on the writing thread when <see cref="IsFull"/> may have become false.</param>
internal sealed unsafe class ErrorRelay(Action onRoom)
{
    // At this backlog the handlers have to wait, as they would if they wrote themselves.
    private const int FullSize = 256 * 1024;

    // A program that has ended cannot wait. Beyond this backlog, its last output is dropped.
    private const int SizeMax = 2 * 1024 * 1024;

    // What a part takes in memory beside its bytes.
    private const int PartOverhead = 64;

    // Many handlers print a line for each event, and waking the thread costs more than writing that.
    private const int GatherMilliseconds = 5;

    // Created for the first bytes, because it holds two descriptors that most agents never need.
    private WorkerThread<byte[]>? _thread;
    private int _size;

    /// <summary>Where the bytes go. Set before the first of them.</summary>
    public int Descriptor { get; set; } = DescriptorStream.StandardError;

    /// <summary>Nothing more should be read from a program that runs.</summary>
    public bool IsFull => Volatile.Read(ref _size) >= FullSize;

    /// <returns>False if the bytes are dropped.</returns>
    public bool TryAdd(byte[] part)
    {
        if (Volatile.Read(ref _size) >= SizeMax)
        {
            return false;
        }

        Interlocked.Add(ref _size, part.Length + PartOverhead);
        _thread ??= new("stderr", WriteAll)
        {
            IdleTimeout = TimeSpan.FromSeconds(10),
            GatherTime = TimeSpan.FromMilliseconds(GatherMilliseconds),
            StackSize = 256 * 1024,
        };
        _thread.Add(part);
        return true;
    }

    /// <summary>Waits until all is written, for a limited time.</summary>
    public void Finish() => _ = _thread?.Flush(TimeSpan.FromMilliseconds(Limits.ConsoleFlushMillisecondsMax));

    private Instant WriteAll(List<byte[]> parts)
    {
        int size = 0;
        foreach (byte[] part in parts)
        {
            Write(part);
            size += part.Length + PartOverhead;
        }

        int sizeBefore = Interlocked.Add(ref _size, -size) + size;
        if (sizeBefore >= FullSize)
        {
            onRoom();
        }

        return Instant.Never;
    }

    // Whoever shares the descriptor may have made it non-blocking. After any other error, nobody reads it.
    private void Write(ReadOnlySpan<byte> bytes)
    {
        while (Libc.WriteAll(Descriptor, bytes, out long written) == Libc.ErrorTryAgain)
        {
            bytes = bytes[(int)written..];
            PollEntry entry = new() { Descriptor = Descriptor, Events = Libc.PollOut };
            _ = Libc.Poll(&entry, 1, -1);
        }
    }
}
