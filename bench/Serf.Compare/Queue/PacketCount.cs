using System;
using System.Buffers.Binary;
using System.Net.Sockets;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Compare.Queue;

/// <summary>Packets by the messages in them.</summary>
/// <param name="Events">User events, and the batches and acks of their tree.</param>
/// <param name="Leases">Lease requests, their responses, and notifications.</param>
/// <param name="Completions">Completions and their acks.</param>
internal readonly record struct PacketKinds(int Events, int Leases, int Completions);

/// <summary>Counts the datagrams to all gossip ports of this program's own network namespace.</summary>
internal sealed class PacketCount : IPacketSink, IDisposable
{
    private const int PacketFamily = 17;
    private const int DatagramSocket = 2;

    // ETH_P_IP in the byte order of the network. Such a socket sees a packet on loopback once, as it arrives.
    private const int InternetProtocol = 0x0008;

    private readonly Socket _socket;
    private readonly Thread _thread;
    private readonly PacketReader _reader = new([]);
    private volatile bool _isEnding;
    private PacketKinds _inPacket;
    private PacketKinds _counts;

    public PacketCount()
    {
        int descriptor = Libc.Socket(PacketFamily, DatagramSocket | Libc.SocketCloseOnExec, InternetProtocol);
        _socket = descriptor >= 0
            ? new Socket(new SafeSocketHandle(descriptor, ownsHandle: true)) { ReceiveBufferSize = 1 << 26 }
            : throw new InvalidOperationException("Packets cannot be captured here.");
        _thread = new Thread(Count) { IsBackground = true };
        _thread.Start();
    }

    /// <summary>Ends the count.</summary>
    /// <exception cref="InvalidOperationException">Some packets were missed.</exception>
    public PacketKinds End()
    {
        const int PacketLevel = 263;
        const int Statistics = 6;
        _isEnding = true;
        _thread.Join();
        Span<byte> seenAndDropped = stackalloc byte[2 * sizeof(uint)];
        _socket.GetRawSocketOption(PacketLevel, Statistics, seenAndDropped);
        uint dropped = BitConverter.ToUInt32(seenAndDropped[sizeof(uint)..]);
        return dropped == 0 ? _counts : throw new InvalidOperationException($"{dropped} packets were not captured.");
    }

    public void Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        if (type is MessageType.TreeBatch or MessageType.TreeAck)
        {
            _inPacket = _inPacket with { Events = 1 };
        }
        else if (type == MessageType.User && !body.IsEmpty)
        {
            _inPacket = (SerfMessageType)body[0] switch
            {
                SerfMessageType.UserEvent => _inPacket with { Events = 1 },
                >= SerfMessageType.LeaseRequest and <= SerfMessageType.JobNotification => _inPacket with { Leases = 1 },
                SerfMessageType.JobUpdates or SerfMessageType.UpdateAck =>
                    _inPacket with { Completions = 1 },
                _ => _inPacket,
            };
        }
    }

    public void Dispose()
    {
        _isEnding = true;
        _thread.Join();
        _socket.Dispose();
    }

    private void Count()
    {
        const int ProtocolOffset = 9;
        const int UdpHeaderSize = 8;
        byte[] packet = new byte[1 << 16];
        while (!_isEnding)
        {
            if (!_socket.Poll(TimeSpan.FromMilliseconds(20), SelectMode.SelectRead))
            {
                continue;
            }

            int size = _socket.Receive(packet);
            ReadOnlySpan<byte> datagram = packet.AsSpan((4 * (packet[0] & 15))..size);
            if (packet[ProtocolOffset] == (byte)ProtocolType.Udp
                && BinaryPrimitives.ReadUInt16BigEndian(datagram[sizeof(ushort)..]) == Node.GossipPort)
            {
                _inPacket = default;
                _reader.Read(datagram[UdpHeaderSize..], this);
                _counts = new PacketKinds(
                    _counts.Events + _inPacket.Events,
                    _counts.Leases + _inPacket.Leases,
                    _counts.Completions + _inPacket.Completions);
            }
        }
    }
}
