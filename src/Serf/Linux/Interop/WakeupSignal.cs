using System;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Linux.Interop;

/// <summary>
/// Lets one thread sleep until another one signals, or the time is up. The wait counts fractions of a
/// millisecond. The locks of the runtime do not, and a thread cannot wait for them beside descriptors.
/// </summary>
internal sealed unsafe class WakeupSignal : IDisposable
{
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
    public void Wait(TimeSpan timeout)
    {
        PollEntry entry = new() { Descriptor = Descriptor, Events = Libc.PollIn };
        if (Poll(&entry, Math.Min(timeout.Ticks, TimeSpan.TicksPerDay) * TimeSpan.NanosecondsPerTick) > 0)
        {
            Reset();
        }

        GC.KeepAlive(_readEnd);
    }

    private int Poll(PollEntry* entry, long nanoseconds)
    {
        if (!_isCoarse)
        {
            KernelTime time = KernelTime.Of(nanoseconds);
            int result = Libc.Poll(entry, 1, &time, null);
            if (result >= 0 || !Libc.IsCallMissing(Marshal.GetLastPInvokeError()))
            {
                return result;
            }

            _isCoarse = true;
        }

        return Libc.Poll(entry, 1, (int)Math.Ceiling(nanoseconds / 1e6));
    }
}
