using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Threading;
using Serf.Host;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;

namespace Serf.Agent.Api;

/// <summary>
/// Accepts clients of one port and owns their connections. Node thread only, except for
/// <see cref="WaitClosed"/>. The loop must run it after the node.
/// </summary>
internal abstract class ClientServer : IAcceptOwner, ILoopTimer
{
    /// <summary>
    /// Bytes that wait for all clients together, above which a client that would get more is disconnected.
    /// There is no room for its answers.
    /// </summary>
    public const long PendingTotalSizeEnd = 2 * Limits.RpcPendingTotalSizeMax;

    /// <summary>RPC connections open at the same time.</summary>
    private const int RpcConnectionCountMax = 1024;

    /// <summary>
    /// Seconds after which a connection without a handshake, or without the required token, is closed if
    /// there is no room for a new client.
    /// </summary>
    private const int HandshakeSecondsMax = 10;

    // Records that are sent within this time share one write to the socket.
    private static readonly TimeSpan _gathering = TimeSpan.FromMilliseconds(1);

    // How long a stopping agent waits for a client that reads nothing, or does not close its side. Closing at once
    // would reset the connection of a client that is still sending, which may then miss its last answers.
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromMilliseconds(200);

    private readonly ILog _log;
    private readonly ClientListener _listener;
    private readonly AcceptLoop _acceptLoop;
    private readonly ClosingStreams _closing = new();
    private readonly HashSet<ClientConnection> _connections = [];
    private readonly List<ClientConnection> _paused = [];
    private readonly List<ClientConnection> _ended = [];
    private readonly List<ClientConnection> _unsent = [];
    private readonly ManualResetEventSlim _allClosed = new();
    private readonly RateLimiter _queueWarnings = new(1);
    private Instant _pausedUntil = Instant.Never;
    private Instant _sendAt;
    private Instant _sweepAt = Instant.Never;
    private bool _stopped;

    /// <param name="listener">The server owns it.</param>
    protected ClientServer(ClientListener listener, ILog log, NodeMailbox mailbox)
    {
        _log = log;
        _listener = listener;
        Mailbox = mailbox;
        Address = SocketText.Address(listener.Socket.LocalEndPoint);
        _acceptLoop = new AcceptLoop(listener.Socket, mailbox, this);
    }

    public NodeMailbox Mailbox { get; }

    /// <summary>Output of all connections that clients have not read yet.</summary>
    public StreamTotal Pending { get; } = new(PendingTotalSizeEnd);

    /// <summary>The bound address; none for a socket file.</summary>
    public NodeAddress Address { get; }

    public int ConnectionCount => _connections.Count;

    /// <summary>Connections that may be open at the same time.</summary>
    public int ConnectionCountMax { get; init; } = RpcConnectionCountMax;

    /// <summary>
    /// Time for the greeting. After that, a silent client is disconnected if a new client needs its slot.
    /// </summary>
    public TimeSpan HandshakeTime { get; init; } = TimeSpan.FromSeconds(HandshakeSecondsMax);

    public Instant NextDeadline => Instant.Min(
        _unsent.Count == 0 ? Instant.Never : _sendAt,
        Instant.Min(
            Instant.Min(_pausedUntil, _sweepAt),
            Instant.Min(_acceptLoop.NextDeadline, _closing.NextDeadline)));

    /// <summary>Prefix of log lines about clients: <c>agent.ipc: </c></summary>
    protected abstract string LogPrefix { get; }

    /// <summary>Interval of <see cref="IClientSession.Advance"/> for all clients; zero for never.</summary>
    protected virtual TimeSpan SweepInterval => TimeSpan.Zero;

    /// <summary>
    /// Clients without room that are accepted at the same time, only to be told so. Others wait in the kernel's queue.
    /// </summary>
    protected virtual int RefusalCountMax => 0;

    /// <summary>Starts to accept clients.</summary>
    public void Start() => _acceptLoop.Start();

    /// <summary>Like <see cref="Stop"/>, but clients that wait for the answer to a leave stay connected.</summary>
    public void StopServing()
    {
        if (_stopped)
        {
            return;
        }

        _stopped = true;
        _listener.RemoveFile();
        _acceptLoop.Stop();
        _closing.Shorten(_stopTimeout);
        CloseConnections(static connection => !connection.Session.AwaitsLeave);
    }

    /// <summary>Closes the listener, and every connection after its output is written.</summary>
    public void Stop()
    {
        StopServing();
        CloseConnections(static _ => true);
    }

    /// <summary>Main thread, after <see cref="Stop"/>: waits until all connections are closed.</summary>
    /// <returns>False after the timeout. The process may end anyway.</returns>
    public bool WaitClosed(TimeSpan timeout) => _allClosed.Wait(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero);

    public void Advance(Instant now)
    {
        _acceptLoop.Advance(now);
        if (_sweepAt <= now)
        {
            Sweep(now);
        }

        SendUnsent(now);
        ReleaseEnded();
        _pausedUntil = Instant.Never;
        for (int index = _paused.Count - 1; index >= 0; index--)
        {
            if (_paused[index].TryReadOn(now))
            {
                _paused.RemoveAt(index);
            }
            else
            {
                _pausedUntil = Instant.Min(_pausedUntil, _paused[index].Session.NextDeadline);
            }
        }

        ScheduleSweep(now);
        _closing.Advance(now);
        if (_stopped && _connections.Count + _closing.Count == 0)
        {
            _allClosed.Set();
        }
    }

    bool IAcceptOwner.WantsConnection(Instant now)
    {
        if (FindsRoom(ConnectionCountMax + RefusalCountMax, now))
        {
            return true;
        }

        if (_queueWarnings.TryTake(now))
        {
            _log.Write(LogLevel.Warn, LogPrefix + "Too many clients, new ones have to wait");
        }

        return false;
    }

    void IAcceptOwner.Accepted(Socket socket, Instant now)
    {
        bool isRefused = !FindsRoom(ConnectionCountMax, now);
        if (isRefused)
        {
            _log.Write(
                LogLevel.Warn,
                LogPrefix + "Too many clients, refused: " + ClientListener.Describe(socket));
        }

        ClientConnection connection = new(this, socket, isRefused, now);
        _connections.Add(connection);
        Accepted(connection);
        connection.Start();
    }

    void IAcceptOwner.AcceptFailed(string reason) =>
        _log.Write(LogLevel.Err, LogPrefix + "Failed to accept client: " + reason);

    /// <summary>Creates the session for a new connection.</summary>
    internal abstract IClientSession NewSession(ClientConnection connection, Instant now);

    /// <summary>Resumes the connection when its session is ready.</summary>
    internal void Watch(ClientConnection connection)
    {
        _paused.Add(connection);
        _pausedUntil = Instant.Min(_pausedUntil, connection.Session.NextDeadline);
    }

    /// <summary>Flushes the connection within <see cref="_gathering"/>.</summary>
    internal void SendLater(ClientConnection connection) => _unsent.Add(connection);

    /// <summary>Flushes connections after this batch, because a client waits for an answer.</summary>
    internal void Hurry() => _sendAt = default;

    /// <summary>Closes the socket after its output is written, and the session after this batch.</summary>
    internal void CloseLater(ClientConnection connection, StreamDriver driver)
    {
        _connections.Remove(connection);
        _ended.Add(connection);
        _closing.Close(driver);
    }

    /// <summary>A client has connected.</summary>
    protected abstract void Accepted(ClientConnection connection);

    private void CloseConnections(Predicate<ClientConnection> isMeant)
    {
        foreach (ClientConnection connection in new List<ClientConnection>(_connections).FindAll(isMeant))
        {
            connection.Session.AgentStopping();
            connection.Close();
        }

        ReleaseEnded();
    }

    private void Sweep(Instant now)
    {
        // A copy, because a session may end its connection.
        foreach (ClientConnection connection in new List<ClientConnection>(_connections))
        {
            connection.Session.Advance(now);
        }

        _sweepAt = Instant.Never;
        ScheduleSweep(now);
    }

    private void ScheduleSweep(Instant now)
    {
        if (_sweepAt == Instant.Never && _connections.Count > 0 && SweepInterval > TimeSpan.Zero)
        {
            _sweepAt = now + SweepInterval;
        }
    }

    private void SendUnsent(Instant now)
    {
        if (_unsent.Count == 0 || now < _sendAt)
        {
            return;
        }

        _sendAt = now + _gathering;
        _unsent.ForEach(static connection => connection.Flush());
        _unsent.Clear();
    }

    private bool FindsRoom(int countMax, Instant now) =>
        HasRoom(countMax, now) || (TryMakeRoom(now) && HasRoom(countMax, now));

    // A closing connection counts, too, because it may still buffer answers for a slow client.
    private bool HasRoom(int countMax, Instant now)
    {
        _closing.Advance(now);
        return _connections.Count + _closing.Count < countMax;
    }

    // Before a client is refused, the one that has been silent for the longest time loses its connection.
    private bool TryMakeRoom(Instant now)
    {
        Instant accepted = Instant.Never;
        ClientConnection? silent = null;
        foreach (ClientConnection connection in _connections)
        {
            if (!connection.Session.IsGreeted && connection.AcceptedAt < accepted)
            {
                accepted = connection.AcceptedAt;
                silent = connection;
            }
        }

        if (silent is null || accepted + HandshakeTime > now)
        {
            return false;
        }

        _log.Write(
            LogLevel.Warn,
            LogPrefix + "Too many clients, closed a silent one: " + silent.ClientText);
        silent.Abort();
        return true;
    }

    private void ReleaseEnded()
    {
        // By index, because the release of a session may close another one.
        for (int index = 0; index < _ended.Count; index++)
        {
            _ended[index].Session.Closed();
        }

        _ended.Clear();
    }
}
