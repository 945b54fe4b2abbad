using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;

namespace Serf.Native.Embedded;

/// <summary>
/// The sockets of a node. None of them blocks or uses the runtime's asynchronous calls, which need the thread pool.
/// Node thread only.
/// </summary>
internal sealed class GossipNetwork : ISwimEffects, IDisposable
{
    /// <summary>Datagrams that are read before the timers run, so that a flood cannot delay probes.</summary>
    private const int PacketCountMax = 256;

    private const int ReceiveBufferSize = 4 * 1024 * 1024;
    private const int SendBufferSize = 1024 * 1024;
    private const int BindAttemptCountMax = 20;
    private const int DynamicPortMin = 49152;

    // All systems have the port and the IP at these offsets of a socket address.
    private const int PortOffset = 2;
    private const int IPv4Offset = 4;
    private const int IPv6Offset = 8;

    private static readonly TimeSpan _acceptPause = TimeSpan.FromSeconds(1);

    private readonly INodePlatform _host;
    private readonly HookQueue _log;
    private readonly Socket _listener;
    private readonly Socket _packets;
    private readonly GossipStreams _streams;
    private readonly UnresolvedHostFilter? _unresolved;
    private readonly SocketAddress _source;
    private readonly SocketAddress _target;
    private readonly byte[] _input = new byte[Limits.PacketSizeMax];
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];
    private readonly List<Socket> _failed = [];
    private Instant _acceptFrom = Instant.LongAgo;

    /// <exception cref="ClusterException">The address cannot be bound.</exception>
    public GossipNetwork(in NodeAddress bind, INodePlatform host, HookQueue log)
    {
        (_host, _log, _streams) = (host, log, new GossipStreams(host));
        (_listener, _packets) = Open(bind);
        _unresolved = OperatingSystem.IsLinux() ? new LinuxNeighbours(_packets) : null;
        Bound = bind.WithPort((ushort)((IPEndPoint)_listener.LocalEndPoint!).Port);
        (_source, _target) = (new SocketAddress(_packets.AddressFamily), new SocketAddress(_packets.AddressFamily));
    }

    public NodeAddress Bound { get; }

    public ILog Log => _log;

    public IMetrics Metrics => _log;

    private bool IsIPv4 => _packets.AddressFamily == AddressFamily.InterNetwork;

    public void Start(IGossipNode node) => _streams.Node = node;

    /// <summary>Waits until a socket is ready or the deadline has come, and serves the ready sockets.</summary>
    /// <param name="wakeup">A further socket that ends the wait.</param>
    /// <returns>Whether <paramref name="wakeup"/> is readable.</returns>
    public bool Serve(Socket wakeup, Instant deadline)
    {
        Instant now = _host.Now;
        _streams.Advance(now);
        _readable.Clear();
        _writable.Clear();
        _failed.Clear();
        _readable.Add(wakeup);
        _readable.Add(_packets);
        (_acceptFrom <= now ? _readable : null)?.Add(_listener);
        _streams.AddTo(_readable, _writable, _failed);

        // The wait counts whole milliseconds. A shorter one would return at once, again and again.
        deadline = Instant.Min(Instant.Min(deadline, _streams.NextDeadline), now + _acceptPause);
        int milliseconds = deadline <= now ? 0 : (int)Math.Ceiling((deadline - now).TotalMilliseconds);
        Socket.Select(_readable, _writable, _failed, milliseconds * 1000);

        _writable.AddRange(_failed);
        foreach (Socket socket in _writable)
        {
            _streams.HandleWritable(socket, _host.Now);
        }

        foreach (Socket socket in _readable)
        {
            if (socket == _packets)
            {
                Receive();
            }
            else if (socket == _listener)
            {
                Accept();
            }
            else
            {
                _streams.HandleReadable(socket, _host.Now);
            }
        }

        return _readable.Contains(wakeup);
    }

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        if (target.IsNone || (IsIPv4 && !target.IsIPv4))
        {
            return false;
        }

        if (_unresolved?.Blocks(target) == true)
        {
            return true;
        }

        Span<byte> address = _target.Buffer.Span;
        BinaryPrimitives.WriteUInt16BigEndian(address[PortOffset..], target.Port);
        _ = IsIPv4 ? target.Canonical().WriteIp(address[IPv4Offset..]) : target.Mapped().WriteIp(address[IPv6Offset..]);
        try
        {
            _packets.SendTo(packet, SocketFlags.None, _target);
            return true;
        }
        catch (SocketException exception)
        {
            // A full buffer loses the packet, as the network might.
            return exception.SocketErrorCode == SocketError.WouldBlock;
        }
    }

    public void OpenStream(StreamId stream, in NodeAddress target) => _streams.Open(stream, target);

    public void SendStream(StreamId stream, ByteBuffer bytes) => _streams.Send(stream, bytes);

    public void CloseStream(StreamId stream) => _streams.Close(stream);

    public void Dispose()
    {
        _listener.Dispose();
        _packets.Dispose();
        _streams.Dispose();
    }

    // With port 0 the system chooses a TCP port, which may be taken for UDP. Windows assigns ports in sequence, and
    // denies access to whole ranges that Hyper-V has reserved, so further attempts take random ones.
    private static (Socket Listener, Socket Packets) Open(NodeAddress bind)
    {
        for (int attempt = 1; ; attempt++)
        {
            Socket? listener = null;
            try
            {
                ushort wanted = attempt == 1 ? (ushort)bind.Port : (ushort)Random.Shared.Next(DynamicPortMin, 1 << 16);
                listener = Bind(bind.WithPort(wanted), SocketType.Stream, ProtocolType.Tcp);
                listener.Listen();
                ushort port = (ushort)((IPEndPoint)listener.LocalEndPoint!).Port;
                Socket packets = Bind(bind.WithPort(port), SocketType.Dgram, ProtocolType.Udp);
                Enlarge(packets, SocketOptionName.ReceiveBuffer, ReceiveBufferSize);
                Enlarge(packets, SocketOptionName.SendBuffer, SendBufferSize);
                return (listener, packets);
            }
            catch (SocketException exception)
            {
                listener?.Dispose();
                bool isTaken = exception.SocketErrorCode == SocketError.AddressAlreadyInUse;
                bool isReserved = exception.SocketErrorCode == SocketError.AccessDenied;
                if (!(isTaken || isReserved) || bind.Port != 0 || attempt == BindAttemptCountMax)
                {
                    throw new ClusterException(
                        isTaken ? ClusterError.PortInUse : ClusterError.AddressUnavailable,
                        $"Cannot bind {bind}: {exception.Message}",
                        exception);
                }
            }
        }
    }

    // An unspecified address of either family is bound for both, if the host has both.
    private static Socket Bind(in NodeAddress address, SocketType type, ProtocolType protocol)
    {
        bool both = address.IsUnspecified && Socket.OSSupportsIPv6;
        IPEndPoint local = both ? new IPEndPoint(IPAddress.IPv6Any, address.Port) : CallArguments.ToEndPoint(address);
        Socket socket = new(local.AddressFamily, type, protocol);
        try
        {
            if (both)
            {
                socket.DualMode = true;
            }

            socket.Blocking = false;
            socket.Bind(local);
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    private static void Enlarge(Socket socket, SocketOptionName buffer, int size)
    {
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, buffer, size);
        }
        catch (SocketException)
        {
            // Linux grants as much as it allows. Other systems refuse, and keep their default.
        }
    }

    private void Receive()
    {
        for (int count = 0; count < PacketCountMax && (count == 0 || _packets.Poll(0, SelectMode.SelectRead)); count++)
        {
            int size;
            try
            {
                _source.Size = _target.Size;
                size = _packets.ReceiveFrom(_input, SocketFlags.None, _source);
            }
            catch (SocketException)
            {
                // It concerns one datagram. Windows reports a closed port of a peer this way.
                continue;
            }

            ReadOnlySpan<byte> address = _source.Buffer.Span;
            _ = NodeAddress.TryFromBytes(
                IsIPv4 ? address.Slice(IPv4Offset, 4) : address.Slice(IPv6Offset, 16),
                BinaryPrimitives.ReadUInt16BigEndian(address[PortOffset..]),
                out NodeAddress source);
            _streams.Node.Receive(source.Canonical(), _input.AsSpan(0, size), _host.Now);
        }
    }

    private void Accept()
    {
        try
        {
            _streams.Adopt(_listener.Accept(), _host.Now);
        }
        catch (SocketException exception) when (exception.SocketErrorCode
            is SocketError.WouldBlock or SocketError.ConnectionAborted or SocketError.ConnectionReset)
        {
            // The peer has given up.
        }
        catch (SocketException exception)
        {
            _acceptFrom = _host.Now + _acceptPause;
            _log.Write(LogLevel.Err, "memberlist: Error accepting TCP connection: " + exception.Message);
        }
    }
}
