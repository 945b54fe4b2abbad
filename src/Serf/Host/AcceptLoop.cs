using System;
using System.Net.Sockets;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>Receives the accepted connections. Node thread only.</summary>
internal interface IAcceptOwner
{
    /// <summary>A connection waits. If the answer is false, it goes on waiting, and the question comes again.</summary>
    bool WantsConnection(Instant now) => true;

    /// <summary>The socket belongs to the owner.</summary>
    void Accepted(Socket socket, Instant now);

    /// <summary>Accepting failed, and is retried after a delay.</summary>
    /// <param name="reason">Such as <c>accept tcp 127.0.0.1:7946: accept: too many open files</c>.</param>
    void AcceptFailed(string reason);
}

/// <summary>
/// Accepts connections, one at a time. After an error it pauses for 5 milliseconds, and twice as long after
/// each further error, up to a second. Node thread only.
/// </summary>
internal sealed class AcceptLoop : ILoopTimer
{
    /// <summary>
    /// Log lines about failed accepts in one second: all lines of a persistent failure, but only a few of an
    /// intermittent one.
    /// </summary>
    public const int AcceptFailureLogCountMax = 10;

    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromSeconds(1));

    // How long an owner that wants no connection is left alone.
    private static readonly TimeSpan _ownerPause = TimeSpan.FromMilliseconds(10);

    private readonly IAcceptOwner _owner;
    private readonly Socket _listener;
    private readonly EpollSocket _ready;
    private readonly string _address;
    private readonly RateLimiter _reports = new(AcceptFailureLogCountMax);
    private int _failureCount;
    private int _unreportedCount;

    /// <param name="listener">Belongs to this object.</param>
    public AcceptLoop(Socket listener, NodeMailbox mailbox, IAcceptOwner owner)
    {
        _owner = owner;
        _listener = listener;

        // A client may have given up before it is accepted.
        listener.Blocking = false;
        _ready = new EpollSocket(mailbox.Sockets, listener.SafeHandle, Accept);
        _address = listener.LocalEndPoint is UnixEndPoint file
            ? "unix " + file.Path
            : "tcp " + SocketText.Address(listener.LocalEndPoint);
    }

    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Starts accepting, even before the thread starts.</summary>
    public void Start()
    {
        if (!_ready.Await(EpollEvents.Input))
        {
            Fail(SocketError.NoBufferSpaceAvailable, MonotonicClock.Now);
        }
    }

    /// <summary>Closes the listener. On the node thread, or after its end.</summary>
    public void Stop()
    {
        NextDeadline = Instant.Never;
        _ = _ready.Await(EpollEvents.Nothing);
        _listener.Dispose();
    }

    public void Advance(Instant now)
    {
        if (NextDeadline <= now)
        {
            NextDeadline = Instant.Never;
            Start();
        }
    }

    /// <summary>Passes a connection to the owner.</summary>
    internal void HandleAccepted(Socket accepted, Instant now)
    {
        _failureCount = 0;
        if (accepted.AddressFamily != AddressFamily.Unix)
        {
            TcpOptions.SendAtOnce(accepted);
            TcpOptions.KeepAlive(accepted);
        }

        _owner.Accepted(accepted, now);
    }

    /// <summary>Pauses after an error.</summary>
    internal void Fail(SocketError error, Instant now)
    {
        _ = _ready.Await(EpollEvents.Nothing);
        NextDeadline = now + _backoff.DelayAfter(_failureCount++);
        Report($"accept {_address}: accept: {SocketText.Reason(error)}", now);
    }

    private void Accept(Instant now)
    {
        if (!_owner.WantsConnection(now))
        {
            _ = _ready.Await(EpollEvents.Nothing);
            NextDeadline = now + _ownerPause;
            return;
        }

        Socket accepted;
        try
        {
            accepted = _listener.Accept();
        }
        catch (SocketException exception)
        {
            if (exception.SocketErrorCode != SocketError.WouldBlock)
            {
                Fail(exception.SocketErrorCode, now);
            }

            return;
        }

        HandleAccepted(accepted, now);
    }

    // The pauses limit the reports of a persistent error. Errors between successes have short pauses, and
    // need this limit.
    private void Report(string reason, Instant now)
    {
        if (!_reports.TryTake(now))
        {
            _unreportedCount++;
            return;
        }

        string more = _unreportedCount == 0 ? "" : $" ({_unreportedCount} more suppressed)";
        _unreportedCount = 0;
        _owner.AcceptFailed(reason + more);
    }
}
