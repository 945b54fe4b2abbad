using System;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Net.Mdns;

/// <summary>Receives a datagram on the thread that serves all sockets, and must not block it.</summary>
/// <param name="scope">The interface number of a link-local source, or 0.</param>
/// <param name="packet">Valid until the call returns.</param>
internal delegate void PacketHandler(in NodeAddress source, uint scope, ReadOnlySpan<byte> packet);

/// <summary>A UDP socket of one family that listens on the group of multicast DNS, or asks it.</summary>
/// <remarks>
/// Options are set by their numbers in Linux, not by the socket layer. The socket layer would share the port
/// in a way that delivers each datagram to only one of several programs, and it throws where a refusal is
/// normal.
/// </remarks>
internal sealed class MdnsSocket : IDisposable
{
    /// <summary>A message of multicast DNS (RFC 6762, section 17).</summary>
    public const int MessageSizeMax = 9000;

    private const ushort Port = 5353;
    private const int ReuseAddress = 2;
    private const int LevelIPv4 = 0;
    private const int IPv4MulticastInterface = 32;
    private const int IPv4Join = 35;
    private const int IPv4MulticastAll = 49;
    private const int LevelIPv6 = 41;
    private const int IPv6MulticastInterface = 17;
    private const int IPv6Join = 20;
    private const int IPv6Only = 26;
    private const int IPv6MulticastAll = 29;

    // Bytes of answers that may wait: all nodes of the network answer a question at the same time.
    private const int AnswersSize = 1024 * 1024;

    private readonly Socket _socket;
    private readonly UdpSender _sender;
    private readonly NodeAddress _group;

    private MdnsSocket(bool isIPv4)
    {
        AddressFamily family = isIPv4 ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
        IsIPv4 = isIPv4;
        Invariant.Holds(NodeAddress.TryParseIp(isIPv4 ? "224.0.0.251" : "ff02::fb", Port, out _group));
        _socket = new Socket(family, SocketType.Dgram, ProtocolType.Udp);
        _sender = new UdpSender(_socket);
    }

    public bool IsIPv4 { get; }

    /// <param name="interfaceIndex">0 to let the system choose.</param>
    /// <param name="listens">True to receive messages to the group, false to receive only answers.</param>
    /// <exception cref="SocketException">The host lacks the address family, or has no route to the group.
    /// </exception>
    public static MdnsSocket Open(bool isIPv4, uint interfaceIndex, bool listens)
    {
        MdnsSocket socket = new(isIPv4);
        try
        {
            socket.Bind(listens);
            if (listens && !socket.Join(interfaceIndex))
            {
                throw new SocketException((int)SocketError.NetworkUnreachable);
            }

            if (!listens)
            {
                socket.SendThrough(interfaceIndex);
            }

            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Passes each datagram to the handler until the socket is disposed.</summary>
    public void Start(PacketHandler handler) => new Reception(_socket, handler).Start();

    /// <summary>Sends to the group. One thread at a time, also for <see cref="Send"/>.</summary>
    /// <returns>Null, or the error text of the original.</returns>
    public string? SendToGroup(ReadOnlySpan<byte> message)
    {
        int error = _sender.Send(_group, message);
        if (error == 0)
        {
            return null;
        }

        string network = IsIPv4 ? "udp4" : "udp6";
        NodeAddress local = SocketText.Address(_socket.LocalEndPoint);
        return $"write {network} {local}->{_group}: sendto: {Errno.Text(error)}";
    }

    /// <param name="scope">The interface number of a link-local address, or 0.</param>
    public void Send(in NodeAddress target, uint scope, ReadOnlySpan<byte> message) =>
        _ = _sender.Send(target, message, scope);

    public void Dispose() => _socket.Dispose();

    /// <summary>Joins the group on an interface. A repeated call does no harm, and is needed after the
    /// interface was removed and added again.</summary>
    /// <param name="interfaceIndex">0 to let the system choose.</param>
    /// <returns>False if the system refused, or the socket is in the group already.</returns>
    public bool Join(uint interfaceIndex)
    {
        SendThrough(interfaceIndex);

        // struct ip_mreqn: group, unused address, interface. struct ipv6_mreq: group, interface.
        Span<byte> request = stackalloc byte[20];
        request.Clear();
        _group.WriteIp(request);
        int size = IsIPv4 ? 12 : 20;
        MemoryMarshal.Write(request[(size - 4)..], interfaceIndex);
        return Set(IsIPv4 ? LevelIPv4 : LevelIPv6, IsIPv4 ? IPv4Join : IPv6Join, request[..size]);
    }

    private void Bind(bool listens)
    {
        if (!IsIPv4)
        {
            Set(LevelIPv6, IPv6Only, 1);
        }

        if (listens)
        {
            Set(Libc.SocketLevel, ReuseAddress, 1);

            // Otherwise the socket also receives the group on interfaces where another program has joined it.
            // The option for IPv6 needs Linux 4.20.
            Set(IsIPv4 ? LevelIPv4 : LevelIPv6, IsIPv4 ? IPv4MulticastAll : IPv6MulticastAll, 0);
        }
        else
        {
            Set(Libc.SocketLevel, Libc.SocketReceiveBuffer, AnswersSize);
        }

        _socket.Bind(new IPEndPoint(IsIPv4 ? IPAddress.Any : IPAddress.IPv6Any, listens ? Port : 0));
    }

    // With 0 the system chooses for each datagram.
    private void SendThrough(uint interfaceIndex)
    {
        if (interfaceIndex == 0)
        {
            return;
        }

        if (IsIPv4)
        {
            Span<byte> request = stackalloc byte[12];
            request.Clear();
            MemoryMarshal.Write(request[8..], interfaceIndex);
            Set(LevelIPv4, IPv4MulticastInterface, request);
        }
        else
        {
            Set(LevelIPv6, IPv6MulticastInterface, (int)interfaceIndex);
        }
    }

    private void Set(int level, int option, int value) =>
        Libc.SetSocketOption(_socket.SafeHandle, level, option, value);

    private bool Set(int level, int option, ReadOnlySpan<byte> value) =>
        Libc.SetSocketOption(_socket.SafeHandle, level, option, value) == 0;

    /// <summary>Keeps one receive in flight. Errors that peers cause do not end it.</summary>
    private sealed class Reception(Socket socket, PacketHandler handler)
        : SocketAsyncEventArgs(unsafeSuppressExecutionContextFlow: true)
    {
        // Errors in a row that indicate a problem with the system itself. A peer causes one at a time.
        private const int ErrorRunMax = 16;

        private readonly RawEndPoint _source = new(socket.AddressFamily);
        private int _errorRun;

        public void Start()
        {
            RemoteEndPoint = _source;
            SetBuffer(new byte[MessageSizeMax], 0, MessageSizeMax);
            if (CompletesAtOnce())
            {
                OnCompleted(this);
            }
        }

        // A loop, because one nested callback for each datagram that waits would exhaust the stack.
        protected override void OnCompleted(SocketAsyncEventArgs e)
        {
            do
            {
                if (SocketError is SocketError.OperationAborted or SocketError.Interrupted)
                {
                    Dispose();
                    return;
                }

                if (SocketError == SocketError.Success)
                {
                    _errorRun = 0;
                    handler(_source.Read(), _source.ReadScope(), Buffer.AsSpan(0, BytesTransferred));
                }
                else if (++_errorRun == ErrorRunMax)
                {
                    // Retries at full speed would use a whole CPU.
                    Thread.Sleep(1);
                    _errorRun = 0;
                }
            }
            while (CompletesAtOnce());
        }

        private bool CompletesAtOnce()
        {
            try
            {
                return !socket.ReceiveFromAsync(this);
            }
            catch (ObjectDisposedException)
            {
                Dispose();
                return false;
            }
        }
    }
}
