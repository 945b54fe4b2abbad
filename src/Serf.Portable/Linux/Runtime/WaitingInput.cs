using System;
using System.Net.Sockets;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Platform;

namespace Serf.Linux.Runtime;

/// <summary>Looks at stdin without consuming it, so that a shell's <c>read</c> still finds it.</summary>
internal sealed class WaitingInput(int descriptor)
{
    // Nothing wakes a process when a pipe of Windows ends.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(20);

    public int Descriptor => descriptor;

    public bool IsFile => Libc.TryStat(descriptor, out FileStat stat) && stat.IsRegular;

    /// <summary>Whether nothing is left to read, and nothing can arrive. A terminal or a device has ended.</summary>
    /// <param name="patience">How long to wait for a pipe to end.</param>
    public bool HasEnded(TimeSpan patience)
    {
        if (Libc.IsTerminal(descriptor) || OpenFiles.Find(descriptor) is not { } file)
        {
            return true;
        }

        if (file.Stream.CanSeek)
        {
            return file.Stream.Position >= file.Stream.Length;
        }

        if (OperatingSystem.IsWindows())
        {
            for (TimeSpan waited = default; waited < patience && Kernel32.IsInputOpen(); waited += _interval)
            {
                Thread.Sleep(_interval);
            }

            return !Kernel32.IsInputOpen();
        }

        try
        {
            // The runtime's own pipes are such sockets.
            using Socket pipe = new(new SafeSocketHandle(descriptor, ownsHandle: false));
            return pipe.Poll(patience, SelectMode.SelectRead) && pipe.Available == 0;
        }
        catch (SocketException)
        {
            // The user must say what it is.
            return false;
        }
    }
}
