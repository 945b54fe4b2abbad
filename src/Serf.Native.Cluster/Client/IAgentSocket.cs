using System;
using System.Net.Sockets;

namespace Serf.Native.Client;

/// <summary>A socket that does not block: a real one, or that of an agent in memory.</summary>
internal interface IAgentSocket : IDisposable
{
    /// <summary>Waits until there are bytes to receive, or the connection has ended.</summary>
    bool Poll(TimeSpan timeout);

    int Receive(Span<byte> buffer, out SocketError error);

    int Send(ReadOnlySpan<byte> bytes, out SocketError error);

    /// <summary>Ends both directions, and with them a <see cref="Poll"/>.</summary>
    void Shutdown();
}

/// <param name="socket">Connected, and not blocking.</param>
internal sealed class AgentSocket(Socket socket) : IAgentSocket
{
    public bool Poll(TimeSpan timeout) => socket.Poll(timeout, SelectMode.SelectRead);

    public int Receive(Span<byte> buffer, out SocketError error) => socket.Receive(buffer, SocketFlags.None, out error);

    public int Send(ReadOnlySpan<byte> bytes, out SocketError error) => socket.Send(bytes, SocketFlags.None, out error);

    public void Shutdown() => socket.Shutdown(SocketShutdown.Both);

    public void Dispose() => socket.Dispose();
}
