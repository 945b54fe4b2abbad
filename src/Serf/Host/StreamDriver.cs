using System;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Host;

/// <summary>
/// Receives the events of a <see cref="StreamDriver"/>: never during its own call to the driver, and never
/// after it has closed the driver. Node thread only.
/// </summary>
internal interface IStreamOwner
{
    /// <summary>The most bytes that the next call of <see cref="Received"/> may bring; at least 1.</summary>
    int ReadSizeMax => int.MaxValue;

    /// <summary>The dial has succeeded.</summary>
    void Connected(StreamDriver stream, Instant now)
    {
    }

    /// <param name="bytes">Valid during the call.</param>
    /// <returns>False to read no more until the next call of <see cref="StreamDriver.Read"/>.</returns>
    bool Received(StreamDriver stream, ReadOnlySpan<byte> bytes, Instant now);

    /// <summary>The peer will send nothing more.</summary>
    void Ended(StreamDriver stream, Instant now);

    /// <summary>The connection has failed and is closed.</summary>
    void Failed(StreamDriver stream, string reason, Instant now);
}

/// <param name="bytes">Valid during the call.</param>
internal delegate void StreamReceiver(ReadOnlySpan<byte> bytes, Instant now);

/// <summary>Bytes that several connections together buffer for slow peers.</summary>
/// <param name="sizeMax">A connection that needs more fails.</param>
internal sealed class StreamTotal(long sizeMax)
{
    public long Size { get; set; }

    public bool HasRoom(long size) => Size + size <= sizeMax;
}

/// <summary>
/// One TCP connection, or one on a socket file. It queues what is sent, and writes it as the kernel has room.
/// Node thread only.
/// </summary>
internal sealed class StreamDriver
{
    /// <summary>
    /// Bytes read from a stream at a time. Other streams have their turn before the next read.
    /// </summary>
    private const int ReadSize = 32 * 1024;

    /// <summary>
    /// Output one TCP connection may buffer for a peer that does not read: a full state and then some.
    /// </summary>
    public const int PendingSizeMax = 64 * 1024 * 1024;

    private const int SendingSide = 1;

    // All streams of a thread share it, because their owners keep none of the bytes.
    [ThreadStatic]
    private static byte[]? _input;

    private readonly NodeMailbox _mailbox;
    private readonly IStreamOwner _owner;
    private readonly StreamTotal _total;

    // Null once the connection is closed.
    private Socket? _socket;
    private EpollSocket? _ready;

    // The kernel has the first bytes of the written buffer. All others wait.
    private ByteBuffer _written = new();
    private ByteBuffer _queued = new();
    private int _sentSize;
    private int _writtenRecordCount;
    private int _queuedRecordCount;
    private bool _isConnected;
    private bool _isReading;
    private bool _isClosing;

    private StreamDriver(NodeMailbox mailbox, IStreamOwner owner, in NodeAddress remote, StreamTotal? total)
    {
        _mailbox = mailbox;
        _owner = owner;
        _total = total ?? new StreamTotal(PendingSizeMax);
        Remote = remote;
    }

    public NodeAddress Remote { get; }

    /// <summary>The number that the node has for a gossip stream.</summary>
    public StreamId Id { get; set; }

    /// <summary>Gets the bytes of a gossip stream instead of the node; null for none.</summary>
    public StreamReceiver? Receiver { get; set; }

    /// <summary>The local address, or none after the end of the connection.</summary>
    public NodeAddress Local => _socket is null ? default : RawEndPoint.LocalOf(_socket);

    public bool IsClosed => _socket is null;

    /// <summary>The dial has failed with "connection refused".</summary>
    public bool IsRefused { get; private set; }

    /// <summary>
    /// Bytes that are kept for the kernel. A buffer is counted until the kernel has accepted all of it.
    /// </summary>
    public long PendingSize => (long)_written.Length + _queued.Length;

    /// <summary>Those of these bytes that the kernel has not taken yet.</summary>
    public long UnsentSize => PendingSize - _sentSize;

    /// <summary>Records, of <see cref="Add"/>, that the kernel has not yet accepted.</summary>
    public int PendingRecordCount => _writtenRecordCount + _queuedRecordCount;

    private int Descriptor => (int)_socket!.SafeHandle.DangerousGetHandle();

    /// <summary>Takes over an accepted socket.</summary>
    /// <param name="total">Also counts the pending bytes of this connection.</param>
    public static StreamDriver Adopt(
        Socket socket, IStreamOwner owner, NodeMailbox mailbox, StreamTotal? total = null)
    {
        StreamDriver driver = new(mailbox, owner, SocketText.Address(socket.RemoteEndPoint), total)
        {
            _isConnected = true,
        };
        driver.Use(socket);
        return driver;
    }

    /// <summary>Starts dialing, without a timeout. The owner receives the outcome.</summary>
    public static StreamDriver Dial(in NodeAddress target, IStreamOwner owner, NodeMailbox mailbox)
    {
        StreamDriver driver = new(mailbox, owner, target, total: null);
        AddressFamily family = target.IsIPv4 ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
        try
        {
            Socket socket = new(family, SocketType.Stream, ProtocolType.Tcp);
            TcpOptions.SendAtOnce(socket);
            driver.Use(socket);
            int error = RawEndPoint.Dial(socket, target);
            if (error is 0 or Libc.ErrorInProgress)
            {
                driver.Await();
            }
            else
            {
                driver.FailDial(error);
            }
        }
        catch (SocketException exception)
        {
            driver.Fail($"dial tcp {target}: socket: {SocketText.Reason(exception.SocketErrorCode)}");
        }

        return driver;
    }

    /// <summary>Passes on what arrives, until the owner wants no more.</summary>
    public void Read()
    {
        _isReading = true;
        Await();
    }

    /// <summary>
    /// Copies bytes into the queue, for the next <see cref="Flush"/>. The connection fails if the peer has
    /// too much to read already.
    /// </summary>
    /// <param name="record">Counts them in <see cref="PendingRecordCount"/>.</param>
    public void Add(ReadOnlySpan<byte> bytes, bool record)
    {
        if (HasRoom(bytes.Length))
        {
            _queued.Write(bytes);
            _queuedRecordCount += record ? 1 : 0;
        }
    }

    /// <summary>Moves or copies a buffer into the queue, and flushes. Fails as <see cref="Add"/>.</summary>
    public void Send(ByteBuffer bytes)
    {
        if (HasRoom(bytes.Length))
        {
            bytes.MoveTo(_queued);
            Flush();
        }
    }

    /// <summary>Writes the queue as far as the kernel has room. The rest is written automatically.</summary>
    public void Flush()
    {
        bool hasRoom = _isConnected && !IsClosed;
        while (hasRoom && PendingSize > 0)
        {
            if (_written.Length == 0)
            {
                (_written, _queued) = (_queued, _written);
                (_writtenRecordCount, _queuedRecordCount) = (_queuedRecordCount, 0);
            }

            int error = Libc.WriteAll(Descriptor, _written.Written[_sentSize..], out long size);
            if (error is not (0 or Libc.ErrorTryAgain))
            {
                Fail("write", error, ReadRest());
                return;
            }

            _sentSize += (int)size;
            hasRoom = error == 0;
            if (hasRoom)
            {
                _total.Size -= _written.Length;
                _written.Dispose();
                (_sentSize, _writtenRecordCount) = (0, 0);
            }
        }

        if (_isClosing && !_isReading && PendingSize == 0)
        {
            EndSending();
        }

        Await();
    }

    /// <summary>
    /// Writes the queue, shuts down the sending side, and closes when the peer has closed its side. There is
    /// no timeout: the owner calls <see cref="Abort"/> after a while. A dial in progress is canceled.
    /// </summary>
    public void Close()
    {
        _isClosing = true;
        _isReading = false;
        if (_isConnected)
        {
            Flush();
        }
        else
        {
            Abort();
        }
    }

    /// <summary>Closes immediately.</summary>
    public void Abort()
    {
        _isClosing = true;
        if (_socket is not null)
        {
            _ = _ready!.Await(EpollEvents.Nothing);
            _socket.Dispose();
            _socket = null;
            _total.Size -= PendingSize;
            _written.Dispose();
            _queued.Dispose();
            (_sentSize, _writtenRecordCount, _queuedRecordCount) = (0, 0, 0);
        }
    }

    private void Use(Socket socket)
    {
        socket.Blocking = false;
        _socket = socket;
        _ready = new EpollSocket(_mailbox.Sockets, socket.SafeHandle, Serve);
    }

    private void Await()
    {
        bool needsRoom = !_isConnected || _written.Length > 0;
        EpollEvents awaited = (_isReading ? EpollEvents.Input : 0) | (needsRoom ? EpollEvents.Room : 0);
        if (!IsClosed && !_ready!.Await(awaited))
        {
            Fail("read", Marshal.GetLastPInvokeError());
        }
    }

    private void Serve(Instant now)
    {
        if (!_isConnected)
        {
            EndDial(now);
            return;
        }

        if (_written.Length > 0)
        {
            Flush();
        }

        if (_isReading && !IsClosed)
        {
            Receive(now);
        }
    }

    private void EndDial(Instant now)
    {
        if (Libc.GetSocketOption(_socket!.SafeHandle, Libc.SocketLevel, Libc.SocketPendingError) is > 0 and int error)
        {
            FailDial(error);
            return;
        }

        _isConnected = true;
        Flush();
        _owner.Connected(this, now);
    }

    private void Receive(Instant now)
    {
        _input ??= GC.AllocateUninitializedArray<byte>(ReadSize);
        int error = Libc.Read(Descriptor, _input.AsSpan(0, Math.Min(ReadSize, _owner.ReadSizeMax)), out int size);
        if (error == Libc.ErrorTryAgain)
        {
            return;
        }

        if (_isClosing)
        {
            // The bytes that the peer still sends are dropped.
            if (size == 0)
            {
                Abort();
            }
        }
        else if (error != 0)
        {
            Fail("read", error);
        }
        else if (size == 0)
        {
            _isReading = false;
            Await();
            _owner.Ended(this, now);
        }
        else if (!_owner.Received(this, _input.AsSpan(0, size), now) && !_isClosing)
        {
            _isReading = false;
            Await();
        }
    }

    // If a socket is closed with unread bytes, the kernel resets the connection, and the peer may lose the
    // last bytes that it was sent. Therefore these bytes are read and dropped.
    private void EndSending()
    {
        _isReading = !IsClosed && Libc.ShutDown(_socket!.SafeHandle, SendingSide) == 0;
        if (!_isReading)
        {
            Abort();
        }
    }

    private void FailDial(int error)
    {
        IsRefused = error == Libc.ErrorRefused;
        Fail($"dial tcp {Remote}: connect: {Errno.Text(error)}");
    }

    // The last request of a peer that has gone still counts. It may be the one that stops a command.
    private byte[]? ReadRest()
    {
        if (!_isReading || _isClosing)
        {
            return null;
        }

        byte[] rest = new byte[ReadSize];
        return Libc.Read(Descriptor, rest, out int size) == 0 && size > 0 ? rest[..size] : null;
    }

    // read tcp 10.0.0.2:4711->10.0.0.1:7946: read: connection reset by peer
    private void Fail(string operation, int error, byte[]? rest = null) =>
        Fail($"{operation} tcp {Local}->{Remote}: {operation}: {Errno.Text(error)}", rest);

    // The caller may be the owner, which must not be called now.
    private void Fail(string reason, byte[]? rest = null)
    {
        bool isWanted = !_isClosing;
        Abort();
        _isClosing = !isWanted;
        if (isWanted)
        {
            _mailbox.PostAtOnce(now =>
            {
                if (!_isClosing && rest is not null)
                {
                    _ = _owner.Received(this, rest, now);
                }

                if (!_isClosing)
                {
                    _isClosing = true;
                    _owner.Failed(this, reason, now);
                }
            });
        }
    }

    // Bytes for a connection that is closing are dropped, which is not a failure.
    private bool HasRoom(int size)
    {
        bool isOpen = !_isClosing && !IsClosed;
        if (isOpen && (PendingSize + size > PendingSizeMax || !_total.HasRoom(size)))
        {
            Fail($"write tcp {Remote}: output buffer is full");
            return false;
        }

        _total.Size += isOpen ? size : 0;
        return isOpen;
    }
}
