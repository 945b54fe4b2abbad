using System;
using System.Net.Sockets;

namespace Serf.Net.Sockets;

/// <summary>Writes to a blocking connection.</summary>
internal static class StreamSocket
{
    /// <exception cref="SocketException">The connection has ended, or its send timeout has passed.</exception>
    public static void SendAll(Socket socket, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[socket.Send(bytes)..];
        }
    }
}
