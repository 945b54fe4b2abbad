using System;
using System.Net.Sockets;
using Serf.Net.Sockets;

namespace Serf.Net.Connections;

/// <summary>A connection over a blocking socket, which it owns.</summary>
internal sealed class SocketConnection(Socket socket) : IConnection
{
    public int Descriptor => (int)socket.Handle;

    public bool Poll(TimeSpan timeout) => socket.Poll(timeout, SelectMode.SelectRead);

    public int Receive(Span<byte> buffer) => socket.Receive(buffer);

    public void Send(ReadOnlySpan<byte> bytes) => StreamSocket.SendAll(socket, bytes);

    public void Shutdown() => socket.Shutdown(SocketShutdown.Both);

    public void Dispose() => socket.Dispose();

    /// <summary>Both ends, as the original names them in an error.</summary>
    public override string ToString() => socket.RemoteEndPoint is UnixEndPoint file
        ? "unix @->" + file.Path
        : $"tcp {SocketText.Address(socket.LocalEndPoint)}->{SocketText.Address(socket.RemoteEndPoint)}";
}
