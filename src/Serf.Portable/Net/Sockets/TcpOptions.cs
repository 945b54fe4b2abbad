using System.Net.Sockets;

namespace Serf.Net.Sockets;

/// <summary>Sets options of a TCP connection. It also works without those that the system refuses.</summary>
internal static class TcpOptions
{
    // As on Linux.
    private const int KeepAliveSeconds = 15;

    /// <summary>Small pieces do not wait for more bytes.</summary>
    public static void SendAtOnce(Socket socket) => Set(socket, SocketOptionLevel.Tcp, SocketOptionName.NoDelay, 1);

    public static void KeepAlive(Socket socket)
    {
        Set(socket, SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1);
        Set(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        Set(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
    }

    private static void Set(Socket socket, SocketOptionLevel level, SocketOptionName name, int value)
    {
        try
        {
            socket.SetSocketOption(level, name, value);
        }
        catch (SocketException)
        {
            // The default remains.
        }
    }
}
