using System;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Linux.Runtime;

/// <summary>Looks at an input without consuming it, so that a shell's <c>read</c> still finds it.</summary>
internal sealed class WaitingInput
{
    private const int KindMask = 0xF000;
    private const int KindPipe = 0x1000;

    private readonly FileStat _stat;

    public WaitingInput(int descriptor)
    {
        Descriptor = descriptor;
        _ = Libc.TryStat(descriptor, out _stat);
    }

    public int Descriptor { get; }

    public bool IsFile => _stat.IsRegular;

    private bool IsPipe => (_stat.Mode & KindMask) == KindPipe;

    /// <summary>Whether nothing is left to read, and nothing can arrive. A terminal or a device has ended.</summary>
    /// <param name="patience">How long to wait for an empty pipe or socket to end, or to get its first byte.</param>
    public unsafe bool HasEnded(TimeSpan patience)
    {
        if (IsFile)
        {
            // Files in /proc have no size.
            _ = Libc.ReadAt(Descriptor, Libc.OffsetOf(Descriptor), stackalloc byte[1], out int count);
            return count == 0;
        }

        if (!IsPipe && !_stat.IsSocket)
        {
            return true;
        }

        PollEntry entry = new() { Descriptor = Descriptor, Events = Libc.PollIn | Libc.PollPeerClosed };
        _ = Libc.Poll(&entry, 1, (int)patience.TotalMilliseconds);
        bool isClosed = (entry.Returned & (Libc.PollHangup | Libc.PollPeerClosed)) != 0;
        return isClosed && Libc.CountUnread(Descriptor) <= 0;
    }
}
