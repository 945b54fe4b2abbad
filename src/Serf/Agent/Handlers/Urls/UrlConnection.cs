using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Net.Dns;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Agent.Handlers.Urls;

/// <summary>
/// The socket of a <see cref="UrlWorker"/>. Each dial looks up the host anew, and tries its addresses in turn. Handler
/// thread only; never blocks.
/// </summary>
/// <param name="post">Schedules work on the handler thread.</param>
internal sealed unsafe class UrlConnection(HandlerUrl url, Action<Action> post)
{
    // For each address. A host that is gone answers nothing, and the kernel would try for two minutes.
    private const int DialMilliseconds = 5000;

    private readonly Queue<NodeAddress> _addresses = [];
    private Socket? _socket;
    private NodeAddress _address;
    private Step _step;
    private long _dialEndsAt;

    private enum Step : byte
    {
        Closed,

        /// <summary>Another thread looks up the host.</summary>
        Resolving,

        /// <summary>That thread has answered.</summary>
        Resolved,
        Dialing,
        Open,
    }

    public bool IsClosed => _step == Step.Closed;

    public bool IsOpen => _step == Step.Open;

    /// <summary>Why the last dial has failed, for its first address.</summary>
    public string? DialError { get; private set; }

    /// <summary>-1 without a socket.</summary>
    public int Descriptor => _socket is null ? -1 : (int)_socket.SafeHandle.DangerousGetHandle();

    /// <summary>When <see cref="GoOnDialing"/> is needed even if the socket is not ready.</summary>
    public long Deadline => _step switch
    {
        Step.Resolved => 0,
        Step.Dialing => _dialEndsAt,
        _ => long.MaxValue,
    };

    /// <summary>The dial has ended when the connection is open, or closed again.</summary>
    public void Dial(long now)
    {
        Invariant.Holds(IsClosed);
        DialError = null;
        _addresses.Clear();
        if (url.File is not null)
        {
            Connect(now);
        }
        else if (JoinAddress.TryReadAddress(url.Host, url.Port, out NodeAddress address))
        {
            _addresses.Enqueue(address);

            // Some servers, such as Node.js, listen only on that address of localhost.
            if (JoinAddress.IsLocalhost(url.Host) && NodeAddress.TryParseIp("::1", url.Port, out address))
            {
                _addresses.Enqueue(address);
            }

            ConnectNext(now);
        }
        else
        {
            _step = Step.Resolving;
            ThreadPool.UnsafeQueueUserWorkItem(_ => Resolve(), null);
        }
    }

    /// <param name="isReady">The socket has room, or has failed.</param>
    public void GoOnDialing(bool isReady, long now)
    {
        if (_step == Step.Dialing && isReady)
        {
            EndConnect(Libc.GetSocketOption(_socket!.SafeHandle, Libc.SocketLevel, Libc.SocketPendingError) ?? 0);
        }
        else if (_step == Step.Dialing && now >= _dialEndsAt)
        {
            Fail("connection timed out");
        }
        else if (_step != Step.Resolved)
        {
            return;
        }

        ConnectNext(now);
    }

    /// <returns>The number of bytes that the socket has taken; -1 if it takes no more.</returns>
    public int Send(ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            nint size = Libc.SendTo(_socket!.SafeHandle, start, bytes.Length, Libc.SendNoSignal, null, 0);
            bool isFull = size < 0 && Marshal.GetLastPInvokeError() is Libc.ErrorTryAgain or Libc.ErrorInterrupted;
            return isFull ? 0 : (int)size;
        }
    }

    /// <returns>The number of bytes that have arrived; -1 if the connection has ended.</returns>
    public int Receive(Span<byte> buffer)
    {
        if (Libc.Read(Descriptor, buffer, out int size) == Libc.ErrorTryAgain)
        {
            return 0;
        }

        return size > 0 ? size : -1;
    }

    public void Close()
    {
        _socket?.Dispose();
        _socket = null;
        _step = Step.Closed;
    }

    // On a thread of the pool.
    private void Resolve()
    {
        string? error = Resolver.LookUp(url.Host, url.Port, out List<NodeAddress> addresses);
        post(() =>
        {
            if (_step == Step.Resolving)
            {
                addresses.ForEach(_addresses.Enqueue);
                DialError = error;
                _step = Step.Resolved;
            }
        });
    }

    private void ConnectNext(long now)
    {
        if (_step == Step.Resolved)
        {
            _step = Step.Closed;
        }

        while (IsClosed && _addresses.TryDequeue(out _address))
        {
            Connect(now);
        }
    }

    private void Connect(long now)
    {
        AddressFamily family = url.File?.AddressFamily
            ?? (_address.IsIPv4 ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6);
        try
        {
            _socket = new Socket(family, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        }
        catch (SocketException exception)
        {
            Fail(SocketText.Reason(exception.SocketErrorCode));
            return;
        }

        int error = url.File is null
            ? RawEndPoint.Dial(_socket, _address)
            : RawEndPoint.Dial(_socket, url.File.Serialize());
        if (error == Libc.ErrorInProgress)
        {
            _step = Step.Dialing;
            _dialEndsAt = now + DialMilliseconds;
        }
        else
        {
            EndConnect(error);
        }
    }

    private void EndConnect(int error)
    {
        // While nobody listens on a local port, the kernel may choose it for this end, which then reaches itself.
        if (error == 0 && url.File is null && RawEndPoint.LocalOf(_socket!) == _address)
        {
            error = Libc.ErrorRefused;
        }

        if (error != 0)
        {
            Fail(Errno.Text(error));
            return;
        }

        _step = Step.Open;
        if (url.File is null)
        {
            TcpOptions.SendAtOnce(_socket!);
            TcpOptions.KeepAlive(_socket!);
        }
    }

    private void Fail(string reason)
    {
        DialError ??= reason;
        Close();
    }
}
