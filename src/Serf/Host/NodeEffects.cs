using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Serf.Hosts;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;

namespace Serf.Host;

/// <summary>Sends the packets and streams of the gossip layer, and passes received ones to it.</summary>
/// <remarks>
/// This object is created before the node, which needs it. <see cref="Start"/> then needs the node. Except
/// for <see cref="Dispose"/>, all other calls are for the node thread.
/// </remarks>
internal sealed class NodeEffects : ISwimEffects, IAcceptOwner, IStreamOwner, ILoopTimer, IDisposable
{
    private readonly NodeMailbox _mailbox;
    private readonly ClosingStreams _closing = new();
    private readonly MemoryTrim _trim = new();
    private readonly Dictionary<StreamId, StreamDriver> _streams = [];
    private GossipSockets _sockets;
    private UdpSender _sender;
    private UdpBatch _packets;
    private AcceptLoop _acceptLoop;
    private IGossipNode? _node;
    private int _streamCount;
    private uint _droppedBefore;
    private bool _isOpen;

    /// <param name="sockets">Belong to this object.</param>
    public NodeEffects(GossipSockets sockets, NodeMailbox mailbox, ILog log, IMetrics? metrics = null)
    {
        Metrics = metrics ?? NoMetrics.Instance;
        _mailbox = mailbox;
        Log = log;
        Use(sockets);
    }

    public ILog Log { get; }

    public IMetrics Metrics { get; }

    /// <inheritdoc cref="UdpReceiveLoop.AlwaysPolls"/>
    public bool AlwaysPolls { get; init; }

    /// <summary>
    /// Is offered each accepted stream by its first byte, with a function that sends a response and closes the
    /// stream. Returns the receiver of its bytes, or null to leave them to the node.
    /// </summary>
    public Func<byte, Action<byte[], Instant>, StreamReceiver?>? Intercept { get; set; }

    /// <summary>Datagrams that the kernel has dropped because the receive buffer was full.</summary>
    public uint DroppedPacketCount => _droppedBefore + (_isOpen ? _packets.ReadDroppedCount() : 0);

    public Instant NextDeadline => Instant.Min(
        _trim.NextDeadline, Instant.Min(_acceptLoop.NextDeadline, _closing.NextDeadline));

    /// <summary>Begins to receive and to accept. Call this once, before the loop starts.</summary>
    public void Start(IGossipNode node)
    {
        _node = node;
        _mailbox.Packets = new UdpReceiveLoop(_packets, _sockets.Wakeups, node, Log) { AlwaysPolls = AlwaysPolls };
        _acceptLoop.Start();
    }

    /// <summary>
    /// Switches to new sockets. Open streams stay. Datagrams that wait in the old socket are lost.
    /// </summary>
    /// <param name="sockets">Belong to this object.</param>
    public void Rebind(GossipSockets sockets)
    {
        ClosePorts();
        Use(sockets);
        Start(_node!);
    }

    /// <summary>Frees the TCP and the UDP port. Open streams stay.</summary>
    public void ClosePorts()
    {
        if (!_isOpen)
        {
            return;
        }

        _droppedBefore = DroppedPacketCount;
        _isOpen = false;
        _acceptLoop.Stop();
        _mailbox.Packets?.Stop();
        _mailbox.Packets = null;
        _packets.Dispose();
        _sockets.Dispose();
    }

    public void Advance(Instant now)
    {
        _acceptLoop.Advance(now);
        _closing.Advance(now);

        // Failed streams end without a call to CloseStream, so the ended ones are counted here.
        if (_streams.Count < _streamCount)
        {
            _trim.StreamEnded(now);
        }

        _streamCount = _streams.Count;
        _trim.Advance(now);
    }

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet) =>
        _isOpen && _sender.Send(target, packet) == 0;

    public void OpenStream(StreamId stream, in NodeAddress target)
    {
        StreamDriver driver = StreamDriver.Dial(target, this, _mailbox);
        driver.Id = stream;
        _streams.Add(stream, driver);
    }

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
        if (_streams.TryGetValue(stream, out StreamDriver? open))
        {
            open.Send(bytes);
        }
    }

    public void CloseStream(StreamId stream)
    {
        if (_streams.Remove(stream, out StreamDriver? open))
        {
            _closing.Close(open);
        }
    }

    /// <summary>Closes everything. On the node thread, or after its end.</summary>
    public void Dispose()
    {
        ClosePorts();
        _closing.Abort();
        foreach (StreamDriver stream in _streams.Values)
        {
            stream.Abort();
        }

        _streams.Clear();
    }

    [MemberNotNull(nameof(_sockets), nameof(_sender), nameof(_packets), nameof(_acceptLoop))]
    private void Use(GossipSockets sockets)
    {
        _isOpen = true;
        _sockets = sockets;
        _sender = new UdpSender(sockets.Packets, sockets.Wakeups);
        _packets = new UdpBatch(sockets.Packets);
        _acceptLoop = new AcceptLoop(sockets.Listener, _mailbox, this);
    }

    private void Offer(StreamDriver stream, ReadOnlySpan<byte> bytes, Instant now)
    {
        // To the node, this is a peer that connects and says nothing.
        stream.Receiver = Intercept!(bytes[0], (response, end) =>
        {
            stream.Add(response, record: false);
            _node!.StreamEnded(stream.Id, end);
        });
        Pass(stream, bytes, now);
    }

    private void Pass(StreamDriver stream, ReadOnlySpan<byte> bytes, Instant now)
    {
        if (stream.Receiver is { } receiver)
        {
            receiver(bytes, now);
        }
        else
        {
            _node!.StreamReceived(stream.Id, bytes, now);
        }
    }

    void IAcceptOwner.Accepted(Socket socket, Instant now)
    {
        StreamDriver driver = StreamDriver.Adopt(socket, this, _mailbox);
        driver.Id = _node!.StreamAccepted(driver.Remote, now);
        if (driver.Id == StreamId.None)
        {
            driver.Abort();
            return;
        }

        _streams.Add(driver.Id, driver);
        driver.Receiver = Intercept is null ? null : (bytes, at) => Offer(driver, bytes, at);
        driver.Read();
    }

    void IAcceptOwner.AcceptFailed(string reason) =>
        Log.Write(LogLevel.Err, "memberlist: Error accepting TCP connection: " + reason);

    void IStreamOwner.Connected(StreamDriver stream, Instant now)
    {
        stream.Read();
        _node!.StreamConnected(stream.Id, now, stream.Local);
    }

    bool IStreamOwner.Received(StreamDriver stream, ReadOnlySpan<byte> bytes, Instant now)
    {
        Pass(stream, bytes, now);
        return true;
    }

    void IStreamOwner.Ended(StreamDriver stream, Instant now) => _node!.StreamEnded(stream.Id, now);

    void IStreamOwner.Failed(StreamDriver stream, string reason, Instant now)
    {
        _streams.Remove(stream.Id);
        _node!.StreamFailed(stream.Id, reason, now, stream.IsRefused);
    }
}
