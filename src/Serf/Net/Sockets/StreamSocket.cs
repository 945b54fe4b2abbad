using System;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;

namespace Serf.Net.Sockets;

/// <summary>
/// Writes to a blocking connection without raising SIGPIPE. A command takes that signal for the end of its
/// output pipe, and <see cref="Socket.Send(ReadOnlySpan{byte})"/> raises it when the peer has gone.
/// </summary>
internal static class StreamSocket
{
    /// <exception cref="SocketException">The connection has ended, or its send timeout has passed.</exception>
    /// <exception cref="ObjectDisposedException">The socket is closed.</exception>
    public static unsafe void SendAll(Socket socket, ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            for (nint sent = 0; sent < bytes.Length;)
            {
                nint size =
                    Libc.SendTo(socket.SafeHandle, start + sent, bytes.Length - sent, Libc.SendNoSignal, null, 0);
                if (size < 0 && Marshal.GetLastPInvokeError() != Libc.ErrorInterrupted)
                {
                    throw new SocketException();
                }

                sent += Math.Max(size, 0);
            }
        }
    }
}
