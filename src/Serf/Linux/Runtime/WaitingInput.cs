using System;
using Serf.Linux.Interop;

namespace Serf.Linux.Runtime;

/// <summary>Looks at an input without consuming it, so that a shell's <c>read</c> still finds it.</summary>
internal sealed class WaitingInput
{
    private const int KindMask = 0xF000;
    private const int KindPipe = 0x1000;
    private const int LookBackSizeMax = 4096;

    private readonly FileStat _stat;

    public WaitingInput(int descriptor)
    {
        Descriptor = descriptor;
        _ = Libc.TryStat(descriptor, out _stat);
    }

    public int Descriptor { get; }

    public bool IsFile => _stat.IsRegular;

    private bool IsPipe => (_stat.Mode & KindMask) == KindPipe;

    /// <summary>Whether the text is in what has last been read of a file.</summary>
    public bool HasPassed(ReadOnlySpan<byte> text)
    {
        long offset = Libc.OffsetOf(Descriptor);
        Span<byte> passed = stackalloc byte[(int)Math.Clamp(offset, 0, LookBackSizeMax)];
        _ = Libc.ReadAt(Descriptor, offset - passed.Length, passed, out int count);
        return passed[..count].IndexOf(text) >= 0;
    }

    /// <param name="patience">How long to wait for the writer to finish.</param>
    public unsafe InputState StateAfter(TimeSpan patience)
    {
        if (IsFile)
        {
            // Files in /proc have no size.
            _ = Libc.ReadAt(Descriptor, Libc.OffsetOf(Descriptor), stackalloc byte[1], out int count);
            return count > 0 ? InputState.Complete : InputState.None;
        }

        if (!IsPipe && !_stat.IsSocket)
        {
            return InputState.None;
        }

        PollEntry entry = new() { Descriptor = Descriptor, Events = Libc.PollPeerClosed };
        _ = Libc.Poll(&entry, 1, (int)patience.TotalMilliseconds);
        bool isClosed = (entry.Returned & (Libc.PollHangup | Libc.PollPeerClosed)) != 0;
        if (Libc.CountUnread(Descriptor) > 0)
        {
            return isClosed ? InputState.Complete : InputState.Unfinished;
        }

        return isClosed ? InputState.None : InputState.Idle;
    }
}
