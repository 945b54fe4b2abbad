using System;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Linux.Interop;

/// <summary>
/// A descriptor that becomes readable at a deadline (<c>timerfd</c>). One thread can move the deadline of
/// another one without waking it. One thread at a time sets it.
/// </summary>
internal sealed unsafe partial class TimerDescriptor
{
    private const int MonotonicClock = 1;
    private const int AbsoluteTime = 1;

    private readonly SafeFileHandle _timer;
    private Instant _deadline = Instant.Never;

    /// <exception cref="SerfException">The system is out of file descriptors.</exception>
    public TimerDescriptor()
    {
        int timer = Create(MonotonicClock, Libc.OpenCloseOnExec);
        _timer = timer >= 0
            ? new SafeFileHandle(timer, ownsHandle: true)
            : throw new SerfException("timerfd_create: " + Errno.Text(Marshal.GetLastPInvokeError()));
    }

    /// <summary>Readable from the deadline until the next one is set.</summary>
    public int Descriptor => (int)_timer.DangerousGetHandle();

    /// <param name="deadline">By the system's monotonic clock.</param>
    public void Set(Instant deadline)
    {
        if (deadline != _deadline)
        {
            _deadline = deadline;

            // struct itimerspec: the interval, and the time. The time 0 stops the timer.
            KernelTime* times = stackalloc KernelTime[2];
            times[0] = default;
            times[1] = KernelTime.Of(deadline == Instant.Never ? 0 : Math.Max(deadline.Nanoseconds, 1));
            Invariant.Holds(SetTime(_timer, AbsoluteTime, times, null) == 0);
        }
    }

    [LibraryImport("libc", EntryPoint = "timerfd_create", SetLastError = true)]
    private static partial int Create(int clock, int flags);

    [LibraryImport("libc", EntryPoint = "timerfd_settime")]
    private static partial int SetTime(SafeHandle timer, int flags, KernelTime* times, KernelTime* oldTimes);
}
