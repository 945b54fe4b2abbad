using System;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using Serf.Compare.Agents;
using Serf.Compare.Rpc;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Compare.Gossip;

/// <summary>Sends numbered events to the gossip port of an agent, each in a datagram.</summary>
internal sealed class Datagrams : IDisposable
{
    private const int PortField = 1;

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly byte[] _packet = new byte[256];
    private readonly byte[] _payload = new byte[Parcel.Size];
    private readonly string _port;
    private uint _lamportTime;

    public Datagrams(Node target)
    {
        _socket.Connect(IPEndPoint.Parse(target.Gossip));
        byte[] ip = IPAddress.Parse(target.Address).GetAddressBytes();
        _port = $"{BitConverter.ToUInt32(ip):X8}:{Node.GossipPort:X4}";
    }

    /// <summary>Datagrams that the kernel dropped because the agent read too slowly.</summary>
    public long DropCount => File.ReadLines("/proc/net/udp")
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        .Where(fields => fields[PortField] == _port)
        .Sum(fields => long.Parse(fields[^1], CultureInfo.InvariantCulture));

    /// <summary>Sends events at an even rate.</summary>
    /// <param name="mark">The mark in the payloads.</param>
    /// <param name="count">The number of events.</param>
    /// <param name="perSecond">The rate. Infinity sends as fast as possible.</param>
    /// <param name="rest">Runs repeatedly while no event is due.</param>
    /// <returns>The time it took.</returns>
    public TimeSpan Send(uint mark, int count, double perSecond, Action rest)
    {
        const int BatchCountMax = 200;
        long start = Stopwatch.GetTimestamp();
        for (int next = 0; next < count;)
        {
            double due = 1 + (perSecond * Stopwatch.GetElapsedTime(start).TotalSeconds);
            int end = (int)Math.Min(Math.Min(count, next + BatchCountMax), due);
            while (next < end)
            {
                Send(mark, next++);
            }

            rest();
        }

        return Stopwatch.GetElapsedTime(start);
    }

    public void Dispose() => _socket.Dispose();

    private void Send(uint mark, int number)
    {
        Parcel.Write(_payload, mark, (uint)number);
        UserEventMessage message = new() { LamportTime = ++_lamportTime, Name = "cmp"u8, Payload = _payload };
        _packet[0] = (byte)MessageType.User;
        int size = 1 + WireCodec.Write(message, _packet.AsSpan(1));
        _socket.Send(_packet.AsSpan(0, size));
    }
}
