using System;
using System.Net;
using System.Net.Sockets;
using Serf.Agent.Invites;
using Serf.Host;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Cli.Setup;

/// <summary>Holds the gossip port of a node that is about to join, and finds firewalls in the way.</summary>
internal sealed class PortCheck : IDisposable
{
    private const int PingCount = 8;
    private static readonly TimeSpan _pingInterval = TimeSpan.FromMilliseconds(200);

    private readonly GossipSockets _port;

    /// <exception cref="SerfException">The port is in use.</exception>
    public PortCheck(in NodeAddress bind)
    {
        try
        {
            _port = GossipSockets.Open(bind);
        }
        catch (SerfException exception)
        {
            throw new SerfException(
                $"cannot use {bind}: {exception.Message}. Stop the program that uses it, or choose another with -bind");
        }
    }

    public NodeAddress Bound => _port.Address;

    /// <summary>
    /// Pings the inviter, and asks it to ping this node. It has dialed this node after the admission. The pings leave
    /// from another port, because firewalls let replies in, which would hide a missing rule.
    /// </summary>
    /// <returns>Null, or what is blocked.</returns>
    public string? Run(AdmissionResponse admission, in NodeAddress inviter, in NodeAddress own)
    {
        Encryption encryption = new(admission.ToKeyring(), new SystemEntropy(), SwimOptions.Lan.EncryptionVersion);
        PacketWriter writer = new(ByteText.ToBytes(admission.ClusterLabel), compress: false, encryption);
        using Socket other = GossipSockets.Bind(Bound.WithPort(0));
        NodeAddress target = other.AddressFamily == AddressFamily.InterNetworkV6 ? inviter.Mapped() : inviter;
        Span<byte> ip = stackalloc byte[16];
        ip = ip[..target.WriteIp(ip)];
        IPEndPoint endPoint = new(new IPAddress(ip), inviter.Port);
        for (int count = 0; count < PingCount && !(IsReadable(other) && IsReached); count++)
        {
            try
            {
                other.SendTo(NewPings(writer, own), endPoint);
            }
            catch (SocketException)
            {
                // A local firewall refuses the packet at once. No ack comes then.
            }

            Socket awaited = !IsReadable(other) ? other : !IsReadable(_port.Packets) ? _port.Packets : _port.Listener;
            _ = awaited.Poll(_pingInterval, SelectMode.SelectRead);
            count -= IsReadable(awaited) ? 1 : 0;
        }

        string inbound = (IsReadable(_port.Listener), IsReadable(_port.Packets)) switch
        {
            (false, false) => "TCP and UDP",
            (false, true) => "TCP",
            _ => "UDP",
        };
        return !IsReadable(other) ? $"UDP to {inviter} is blocked, or its replies are. Allow it in the firewalls"
            : IsReached ? null
            : $"the cluster cannot reach this node at {own} over {inbound}. Allow port {own.Port} in the firewalls, "
                + "or set the right address with -advertise";
    }

    public void Dispose() => _port.Dispose();

    private bool IsReached => IsReadable(_port.Packets) && IsReadable(_port.Listener);

    private static bool IsReadable(Socket socket) => socket.Poll(TimeSpan.Zero, SelectMode.SelectRead);

    private static ReadOnlySpan<byte> NewPings(PacketWriter writer, in NodeAddress own)
    {
        byte[] ip = new byte[own.IpSize];
        own.WriteIp(ip);
        writer.Begin();
        writer.Add(Encode(new Ping { SequenceNumber = 1 }));
        writer.Add(Encode(new IndirectPing { SequenceNumber = 2, Target = ip, Port = own.Port }));
        return writer.Finish(checksum: false);
    }

    private static byte[] Encode<TMessage>(scoped in TMessage message)
        where TMessage : struct, IRecord, allows ref struct
    {
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        WireCodec.Write(message, bytes);
        return bytes;
    }
}
