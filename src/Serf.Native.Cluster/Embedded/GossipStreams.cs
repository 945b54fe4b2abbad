using System;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.PushPull;

namespace Serf.Native.Embedded;

/// <summary>
/// The TCP connections of a node. The core limits their number, their time and their input, and this class their
/// output. Node thread only.
/// </summary>
internal sealed class GossipStreams(INodePlatform host) : IDisposable
{
    /// <summary>Output that all connections together buffer for slow peers: a few full states.</summary>
    public const int PendingSizeMax = 64 * 1024 * 1024;

    private const int ClosingCountMax = 256;

    private static readonly TimeSpan _closeTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<StreamId, Connection> _open = [];
    private readonly Dictionary<Socket, Connection> _bySocket = [];

    // In the order of their deadlines.
    private readonly List<Connection> _closing = [];
    private readonly byte[] _input = new byte[32 * 1024];
    private long _pendingSize;

    public IGossipNode Node { get; set; } = null!;

    public Instant NextDeadline => _closing.Count == 0 ? Instant.Never : _closing[0].CloseBy;

    public void Adopt(Socket socket, Instant now)
    {
        NodeAddress remote = AddressOf(socket.RemoteEndPoint);
        StreamId id = Node.StreamAccepted(remote, now);
        if (id == StreamId.None)
        {
            socket.Dispose();
            return;
        }

        Connection connection = new(id, remote) { IsConnected = true };
        _open.Add(id, connection);
        Guard(connection, "accept", () => Use(connection, socket));
    }

    public void Open(StreamId id, NodeAddress target)
    {
        Connection connection = new(id, target);
        _open.Add(id, connection);
        Guard(connection, "dial", () =>
        {
            IPEndPoint remote = CallArguments.ToEndPoint(target);
            Use(connection, new Socket(remote.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
            connection.Socket!.Connect(remote);
        });
    }

    public void Send(StreamId id, ByteBuffer bytes)
    {
        if (!_open.TryGetValue(id, out Connection? connection) || connection.Socket is null)
        {
            return;
        }

        if (_pendingSize + bytes.Length > PendingSizeMax)
        {
            Fail(connection, "write", SocketError.NoBufferSpaceAvailable);
            return;
        }

        _pendingSize += bytes.Length;
        bytes.MoveTo(connection.Output);
        Flush(connection);
    }

    // A socket that is closed with unread bytes resets the connection, and the peer may lose what it was sent.
    // Therefore the output is written, and the input is dropped until the peer has closed its side.
    public void Close(StreamId id)
    {
        if (!_open.Remove(id, out Connection? connection))
        {
            return;
        }

        if (!connection.IsConnected || connection.Socket is null)
        {
            Abort(connection);
            return;
        }

        if (_closing.Count == ClosingCountMax)
        {
            Abort(_closing[0]);
        }

        connection.CloseBy = host.Now + _closeTimeout;
        _closing.Add(connection);
        Flush(connection);
    }

    /// <summary>Adds the sockets to wait for. Windows reports a failed dial only as an error.</summary>
    public void AddTo(List<Socket> readable, List<Socket> writable, List<Socket> failed)
    {
        foreach ((Socket socket, Connection connection) in _bySocket)
        {
            (!connection.IsConnected ? failed : connection.HasEnded ? null : readable)?.Add(socket);
            (!connection.IsConnected || connection.Output.Length > 0 ? writable : null)?.Add(socket);
        }
    }

    public void HandleWritable(Socket socket, Instant now)
    {
        if (!_bySocket.TryGetValue(socket, out Connection? connection))
        {
            return;
        }

        if (connection.IsConnected)
        {
            Flush(connection);
            return;
        }

        NodeAddress local = default;
        Guard(connection, "dial", () =>
        {
            int error = (int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            local = error == 0 ? AddressOf(socket.LocalEndPoint) : throw new SocketException(error);
            connection.IsConnected = true;
        });
        if (connection.IsConnected)
        {
            Flush(connection);
            Node.StreamConnected(connection.Id, now, local);
        }
    }

    public void HandleReadable(Socket socket, Instant now)
    {
        if (!_bySocket.TryGetValue(socket, out Connection? connection))
        {
            return;
        }

        int size = socket.Receive(_input, SocketFlags.None, out SocketError error);
        connection.HasEnded = error == SocketError.Success && size == 0;
        if (error != SocketError.Success)
        {
            Fail(connection, "read", error);
        }
        else if (connection.IsClosing)
        {
            Flush(connection);
        }
        else if (size == 0)
        {
            Node.StreamEnded(connection.Id, now);
        }
        else
        {
            Node.StreamReceived(connection.Id, _input.AsSpan(0, size), now);
        }
    }

    public void Advance(Instant now)
    {
        while (NextDeadline <= now)
        {
            Abort(_closing[0]);
        }
    }

    public void Dispose() => new List<Connection>(_bySocket.Values).ForEach(Abort);

    private static NodeAddress AddressOf(EndPoint? endPoint) =>
        endPoint is IPEndPoint ip ? NodeAddress.FromIp(ip.Address, (ushort)ip.Port).Canonical() : default;

    private void Use(Connection connection, Socket socket)
    {
        connection.Socket = socket;
        _bySocket.Add(socket, connection);
        socket.Blocking = false;
        socket.NoDelay = true;
    }

    private void Flush(Connection connection)
    {
        ByteBuffer output = connection.Output;
        while (connection.IsConnected && connection.SentSize < output.Length)
        {
            connection.SentSize +=
                connection.Socket!.Send(output.Written[connection.SentSize..], SocketFlags.None, out SocketError error);
            if (error != SocketError.Success)
            {
                Fail(connection, "write", error);
                return;
            }

            // On a thin link, a long message takes longer than the timeout.
            if (connection.IsClosing && _closing.Remove(connection))
            {
                connection.CloseBy = host.Now + _closeTimeout;
                _closing.Add(connection);
            }
        }

        if (!connection.IsConnected)
        {
            return;
        }

        ReleaseOutput(connection);
        if (connection.IsClosing && connection.HasEnded)
        {
            Abort(connection);
        }
        else if (connection.IsClosing && !connection.HasEndedSending)
        {
            connection.HasEndedSending = true;
            Guard(connection, "close", () => connection.Socket!.Shutdown(SocketShutdown.Send));
        }
    }

    private void Guard(Connection connection, string operation, Action work)
    {
        try
        {
            work();
        }
        catch (SocketException exception)
        {
            Fail(connection, operation, exception.SocketErrorCode);
        }
    }

    private void Fail(Connection connection, string operation, SocketError error)
    {
        if (error is SocketError.WouldBlock or SocketError.InProgress)
        {
            return;
        }

        // The caller may be the node, which must not be called now.
        Abort(connection);
        string reason = $"{operation} tcp {connection.Remote}: {new SocketException((int)error).Message}";
        host.Post(now =>
        {
            if (_open.Remove(connection.Id))
            {
                Node.StreamFailed(connection.Id, reason, now, error == SocketError.ConnectionRefused);
            }
        });
    }

    private void Abort(Connection connection)
    {
        if (connection.Socket is { } socket)
        {
            connection.Socket = null;
            _bySocket.Remove(socket);
            _closing.Remove(connection);
            socket.Dispose();
            ReleaseOutput(connection);
        }
    }

    private void ReleaseOutput(Connection connection)
    {
        _pendingSize -= connection.Output.Length;
        connection.Output.Dispose();
        connection.SentSize = 0;
    }

    private sealed class Connection(StreamId id, NodeAddress remote)
    {
        public StreamId Id => id;

        public NodeAddress Remote => remote;

        /// <summary>Null once it is closed.</summary>
        public Socket? Socket { get; set; }

        public ByteBuffer Output { get; } = new();

        public int SentSize { get; set; }

        public bool IsConnected { get; set; }

        /// <summary>The peer sends nothing more.</summary>
        public bool HasEnded { get; set; }

        public bool HasEndedSending { get; set; }

        public Instant CloseBy { get; set; } = Instant.Never;

        public bool IsClosing => CloseBy != Instant.Never;
    }
}
