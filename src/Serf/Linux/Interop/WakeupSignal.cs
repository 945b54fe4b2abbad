using System;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Serf.Primitives;

namespace Serf.Linux.Interop;

/// <summary>The descriptors of a wait that may be readable after it.</summary>
[Flags]
internal enum Readable : byte
{
    None = 0,
    First = 1,
    Second = 2,
    Both = First | Second,
}

/// <summary>
/// Lets one thread sleep until another one signals, a descriptor becomes readable, or the time is up. The wait
/// counts fractions of a millisecond. The locks of the runtime do not, and they cannot wait for descriptors.
/// </summary>
internal sealed unsafe class WakeupSignal : IDisposable
{
    private const long NanosecondsPerSecond = 1_000_000_000;
    private const int EntryCount = 3;

    // Signals that one read removes.
    private const int ReadSize = 32;

    private readonly SafeFileHandle _readEnd;
    private readonly SafeFileHandle _writeEnd;
    private bool _isCoarse;

    /// <param name="errorPrefix">The start of the exception's message.</param>
    /// <exception cref="SerfException">The system is out of file descriptors.</exception>
    public WakeupSignal(string errorPrefix)
    {
        int error = Libc.OpenWakeup(out int readEnd, out int writeEnd);
        if (error != 0)
        {
            throw new SerfException(errorPrefix + Errno.Text(error));
        }

        _readEnd = new SafeFileHandle(readEnd, ownsHandle: true);
        _writeEnd = new SafeFileHandle(writeEnd, ownsHandle: true);
    }

    /// <summary>Readable from <see cref="Signal"/> until <see cref="Reset"/>.</summary>
    public int Descriptor => (int)_readEnd.DangerousGetHandle();

    /// <summary>Ends the current wait, or else the next one. Any thread.</summary>
    public void Signal()
    {
        byte signal = 0;
        if (!_writeEnd.IsClosed)
        {
            _ = Libc.WriteDescriptor((int)_writeEnd.DangerousGetHandle(), &signal, 1);
        }

        GC.KeepAlive(_writeEnd);
    }

    /// <summary>Forgets the signals so far.</summary>
    public void Reset()
    {
        byte* signals = stackalloc byte[ReadSize];
        _ = Libc.ReadDescriptor(Descriptor, signals, ReadSize);
        GC.KeepAlive(_readEnd);
    }

    public void Dispose()
    {
        _writeEnd.Dispose();
        _readEnd.Dispose();
    }

    /// <summary>Waits. It may wake up spuriously.</summary>
    /// <param name="first">Also ends the wait when it becomes readable; negative for none.</param>
    /// <param name="second">The same.</param>
    public Readable Wait(TimeSpan timeout, int first, int second)
    {
        PollEntry* entries = stackalloc PollEntry[EntryCount];
        entries[0] = new() { Descriptor = Descriptor, Events = Libc.PollIn };
        entries[1] = new() { Descriptor = first, Events = Libc.PollIn };
        entries[2] = new() { Descriptor = second, Events = Libc.PollIn };
        int readyCount = Wait(entries, timeout);
        if (readyCount > 0 && entries[0].Returned != 0)
        {
            Reset();
        }

        GC.KeepAlive(_readEnd);

        // After an error nothing is known.
        return readyCount < 0 ? Readable.Both
            : (entries[1].Returned == 0 ? 0 : Readable.First)
                | (entries[2].Returned == 0 ? 0 : Readable.Second);
    }

    private int Wait(PollEntry* entries, TimeSpan timeout)
    {
        if (!_isCoarse)
        {
            long nanoseconds = Math.Min(timeout.Ticks, TimeSpan.TicksPerDay) * TimeSpan.NanosecondsPerTick;
            KernelTime time = new()
            {
                Seconds = nanoseconds / NanosecondsPerSecond,
                Nanoseconds = nanoseconds % NanosecondsPerSecond,
            };
            int result = Libc.Poll(entries, EntryCount, &time, null);
            if (result >= 0 || !Libc.IsCallMissing(Marshal.GetLastPInvokeError()))
            {
                return result;
            }

            _isCoarse = true;
        }

        double milliseconds = Math.Min(Math.Ceiling(timeout.TotalMilliseconds), int.MaxValue);
        return Libc.Poll(entries, EntryCount, (int)milliseconds);
    }
}
