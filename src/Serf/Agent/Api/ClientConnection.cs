using System;
using System.Net.Sockets;
using Serf.Cluster.Rpc;
using Serf.Host;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Agent.Api;

/// <summary>
/// The socket of a client's session. Bytes are read from it only while the session wants more. Sending never
/// blocks. If a client does not read, it loses records at first. It loses its connection when its unread
/// output exceeds <see cref="StreamDriver.PendingSizeMax"/>, or the total for all clients exceeds
/// <see cref="ClientServer.PendingTotalSizeEnd"/>. Node thread only.
/// </summary>
internal sealed class ClientConnection : IRpcOutput, IStreamOwner
{
    /// <summary>
    /// Bytes that may always wait for one client, however many wait for other clients. With the maximum
    /// number of connections they add up to <see cref="Limits.RpcPendingTotalSizeMax"/>.
    /// </summary>
    public const int PendingSizeKept = 256 * 1024;

    private readonly ClientServer _server;
    private readonly StreamDriver _driver;
    private int _unflushedSize;
    private bool _isPaused;
    private bool _isAwaitingRoom;
    private bool _isWatched;
    private bool _isUnsent;
    private bool _closed;

    /// <param name="socket">Accepted. The connection owns it.</param>
    public ClientConnection(ClientServer server, Socket socket, bool isRefused, Instant now)
    {
        _server = server;
        AcceptedAt = now;
        IsRefused = isRefused;
        _driver = StreamDriver.Adopt(socket, this, server.Mailbox, server.Pending);
        ClientText = ClientListener.Describe(socket);
        IsLocal = ClientListener.IsLocal(socket);
        Session = server.NewSession(this, now);
    }

    public Instant AcceptedAt { get; }

    /// <summary>The port has too many clients.</summary>
    public bool IsRefused { get; }

    public IClientSession Session { get; }

    public long PendingSize => _driver.PendingSize;

    /// <inheritdoc/>
    public bool HasRoom
    {
        get
        {
            long size = _driver.PendingSize;
            return size <= PendingSizeKept
                || (size <= Limits.RpcPendingSizeMax
                    && _server.Pending.Size <= Limits.RpcPendingTotalSizeMax);
        }
    }

    public int PendingRecordCount => _driver.PendingRecordCount;

    public string ClientText { get; }

    /// <inheritdoc cref="ClientListener.IsLocal"/>
    public bool IsLocal { get; }

    int IStreamOwner.ReadSizeMax => Session.ReadSizeMax;

    /// <summary>Starts reading.</summary>
    public void Start() => _driver.Read();

    public void Send(ReadOnlySpan<byte> unit, bool record)
    {
        if (_closed)
        {
            return;
        }

        _driver.Add(unit, record);

        // The store can release thousands of events at once. They must not count as unread before they are written.
        _unflushedSize += unit.Length;
        if (_unflushedSize >= PendingSizeKept)
        {
            _unflushedSize = 0;
            _driver.Flush();
        }

        if (!_isUnsent)
        {
            _isUnsent = true;
            _server.SendLater(this);
        }

        if (!record)
        {
            _server.Hurry();
        }
    }

    /// <inheritdoc/>
    public void AwaitRoom()
    {
        _isAwaitingRoom = true;
        Watch();
    }

    /// <summary>Writes all buffered output to the socket.</summary>
    public void Flush()
    {
        (_isUnsent, _unflushedSize) = (false, 0);
        _driver.Flush();
    }

    /// <summary>Closes the connection immediately, and drops the output that is not written yet.</summary>
    public void Abort()
    {
        _driver.Abort();
        Close();
    }

    /// <inheritdoc/>
    /// <remarks>
    /// The server releases the session after this batch, because the session may be the caller.
    /// </remarks>
    public void Close()
    {
        if (!_closed)
        {
            _closed = true;
            _server.CloseLater(this, _driver);
        }
    }

    /// <summary>
    /// Continues after the session has waited for the end of a command, or for room for its client's records.
    /// </summary>
    /// <returns>Whether the session has stopped waiting.</returns>
    public bool TryReadOn(Instant now)
    {
        if (!_closed)
        {
            Session.Advance(now);
        }

        if (!_closed && _isAwaitingRoom && Session.SendLate(now))
        {
            _isAwaitingRoom = false;
        }

        if (!_closed && _isPaused && Session.WantsInput)
        {
            // The session first consumes the input that arrived together with the last command.
            Session.Receive([], now);
            if (!_closed && Session.WantsInput)
            {
                _isPaused = false;
                Start();
            }
        }

        _isWatched = !_closed && (_isPaused || _isAwaitingRoom);
        return !_isWatched;
    }

    bool IStreamOwner.Received(StreamDriver stream, ReadOnlySpan<byte> bytes, Instant now)
    {
        Session.Receive(bytes, now);
        if (!_closed && !Session.WantsInput)
        {
            _isPaused = true;
            Watch();
        }

        return !_isPaused;
    }

    void IStreamOwner.Ended(StreamDriver stream, Instant now)
    {
        if (!Session.EndInput())
        {
            Close();
        }
    }

    void IStreamOwner.Failed(StreamDriver stream, string reason, Instant now) => Close();

    private void Watch()
    {
        if (!_isWatched)
        {
            _isWatched = true;
            _server.Watch(this);
        }
    }
}
