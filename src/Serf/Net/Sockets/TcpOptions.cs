using System.Net.Sockets;
using Serf.Linux.Interop;

namespace Serf.Net.Sockets;

/// <summary>Sets options of a TCP connection. It also works without those that the system refuses.</summary>
internal static class TcpOptions
{
    private const int SocketKeepAlive = 9;
    private const int LevelTcp = 6;
    private const int NoDelay = 1;
    private const int KeepAliveTime = 4;
    private const int KeepAliveInterval = 5;

    // As in the original. A dead peer of a quiet connection is noticed within a few minutes.
    private const int KeepAliveSeconds = 15;

    /// <summary>Small pieces do not wait for more bytes.</summary>
    public static void SendAtOnce(Socket socket) =>
        _ = Libc.SetSocketOption(socket.SafeHandle, LevelTcp, NoDelay, 1);

    public static void KeepAlive(Socket socket)
    {
        _ = Libc.SetSocketOption(socket.SafeHandle, Libc.SocketLevel, SocketKeepAlive, 1);
        _ = Libc.SetSocketOption(socket.SafeHandle, LevelTcp, KeepAliveTime, KeepAliveSeconds);
        _ = Libc.SetSocketOption(socket.SafeHandle, LevelTcp, KeepAliveInterval, KeepAliveSeconds);
    }
}
