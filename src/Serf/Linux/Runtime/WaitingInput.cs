using System;
using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Linux.Runtime;

/// <summary>What a descriptor such as stdin has to offer.</summary>
internal enum InputState : byte
{
    /// <summary>A terminal or another device, or the end of the input.</summary>
    None,

    /// <summary>A pipe or a socket that is open and empty.</summary>
    Idle,

    /// <summary>A pipe or a socket that holds bytes, and may get more.</summary>
    Unfinished,

    /// <summary>A file, or a pipe or a socket that holds bytes and has no writer left.</summary>
    Complete,
}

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

        // These programs only start another one, and never read the input themselves.
        int caller = Libc.ParentProcess();
        while (ProcessTable.NameOf(caller) is "timeout" or "time" or "flock" or "sudo" or "runuser")
        {
            caller = ProcessTable.ParentOf(caller);
        }

        // A caller that cannot be inspected has most likely passed on its own.
        IsInherited = !Libc.TryStat($"/proc/{caller}/fd/0", out FileStat parent)
            || (parent.Device, parent.Inode) == (_stat.Device, _stat.Inode);
    }

    public int Descriptor { get; }

    /// <summary>
    /// It is the stdin of the calling process too, as in a <c>while read</c> loop. Otherwise somebody has connected it
    /// to this process alone.
    /// </summary>
    public bool IsInherited { get; }

    public bool IsFile => _stat.IsRegular;

    public bool IsPipe => (_stat.Mode & KindMask) == KindPipe;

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

    /// <summary>Copies what a pipe holds.</summary>
    /// <returns>The read end of a pipe with the same bytes, for the caller to close; negative on failure.</returns>
    public int CopyPipe()
    {
        if (!IsPipe || Descriptors.CreatePipe(out int readEnd, out int writeEnd) != 0)
        {
            return -1;
        }

        if (Libc.CopyPipe(Descriptor, writeEnd) != Libc.CountUnread(Descriptor))
        {
            Descriptors.Close(ref readEnd);
        }

        Descriptors.Close(ref writeEnd);
        return readEnd;
    }
}
