using System;
using System.Net.Sockets;
using Serf.Linux.Interop;
using Serf.Platform;

namespace Serf.Linux.Runtime;

/// <summary>Looks at stdin without consuming it, so that a shell's <c>read</c> still finds it.</summary>
internal sealed class WaitingInput(int descriptor)
{
    public int Descriptor => descriptor;

    public bool IsFile => Libc.TryStat(descriptor, out FileStat stat) && stat.IsRegular;

    /// <summary>
    /// An open pipe is never idle: nothing tells it from a slow pipeline, whose command must not start without input.
    /// </summary>
    public InputState StateAfter(TimeSpan _)
    {
        if (Libc.IsTerminal(descriptor) || OpenFiles.Find(descriptor) is not { } file)
        {
            return InputState.None;
        }

        if (file.Stream.CanSeek)
        {
            return file.Stream.Position < file.Stream.Length ? InputState.Complete : InputState.None;
        }

        return IsOpenPipe() ? InputState.Unfinished : InputState.None;
    }

    private bool IsOpenPipe()
    {
        if (OperatingSystem.IsWindows())
        {
            return Kernel32.IsInputOpen();
        }

        try
        {
            // The runtime's own pipes are such sockets.
            using Socket pipe = new(new SafeSocketHandle(descriptor, ownsHandle: false));
            return !pipe.Poll(TimeSpan.Zero, SelectMode.SelectRead) || pipe.Available > 0;
        }
        catch (SocketException)
        {
            // The user must say what it is.
            return true;
        }
    }
}
