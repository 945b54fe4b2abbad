using System;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using Serf.Cluster.Members;
using Serf.Host;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Setup.Node;

/// <summary>Pings members with a cluster's keys, from a port of its own.</summary>
/// <param name="bind">The gossip address of this node. Only its IP is used.</param>
internal sealed class GossipProbe(Keyring keyring, string label, NodeAddress bind) : IDisposable
{
    public const int PingCount = 8;
    private const int AckSizeMax = 4096;
    private const int MemberCountMax = 16;

    private readonly Encryption _encryption = new(keyring, new SystemEntropy(), SwimOptions.Lan.EncryptionVersion);

    public static TimeSpan PingInterval { get; } = TimeSpan.FromMilliseconds(200);

    /// <summary>Receives the acks.</summary>
    public Socket Socket { get; } = Open(bind);

    /// <summary>Whether a member at this address accepts the primary key, and responds with one of the keys.</summary>
    public bool IsAcked(NodeAddress member) => Awaits(() => Ping(member, back: default));

    /// <summary>The same for any of these members.</summary>
    public bool IsAcked(List<NodeAddress> members) => Awaits(
        () => members[..Math.Min(members.Count, MemberCountMax)].ForEach(member => Ping(member, back: default)));

    /// <summary>Whether one of the members gets an ack from the node of this name at this address.</summary>
    public bool IsRelayed(List<RpcMember> members, NodeAddress address, string name)
    {
        byte[] request = Encode(new IndirectPing
        {
            SequenceNumber = 2, Target = IpOf(address), Port = address.Port, Node = ByteText.ToBytes(name),
        });

        // This takes two round trips, and gets the time of three.
        return Awaits(() => Some(members).ForEach(member => Send(member.Address, [request])), 3 * PingCount);
    }

    /// <param name="back">An address that the member is asked to ping in turn; none for no such request.</param>
    public void Ping(in NodeAddress member, in NodeAddress back)
    {
        byte[] ping = Encode(new Ping { SequenceNumber = 1 });
        Send(member, back.IsNone
            ? [ping]
            : [ping, Encode(new IndirectPing { SequenceNumber = 2, Target = IpOf(back), Port = back.Port })]);
    }

    public void Dispose() => Socket.Dispose();

    private static List<RpcMember> Some(List<RpcMember> members) => members[..Math.Min(members.Count, MemberCountMax)];

    private bool Awaits(Action send, int countMax = PingCount)
    {
        byte[] packet = new byte[AckSizeMax];
        using ByteBuffer plain = new();
        for (int count = 0; count < countMax; count++)
        {
            send();
            if (Socket.Poll(PingInterval, SelectMode.SelectRead)
                && Socket.Receive(packet, SocketFlags.None, out _) is > 0 and int size
                && Label.Strip(packet.AsSpan(0, size), out ReadOnlySpan<byte> sent, out ReadOnlySpan<byte> sealedPart)
                    == ReadStatus.Ok
                && _encryption.Decrypt(sealedPart, sent, plain, 0) == DecryptError.None)
            {
                return true;
            }
        }

        return false;
    }

    private void Send(in NodeAddress member, byte[][] messages)
    {
        PacketWriter writer = new(ByteText.ToBytes(label), compress: false, _encryption);
        writer.Begin();
        foreach (byte[] message in messages)
        {
            writer.Add(message);
        }

        NodeAddress target =
            Socket.AddressFamily == AddressFamily.InterNetworkV6 ? member.Mapped() : member.Canonical();
        try
        {
            Socket.SendTo(writer.Finish(checksum: false), new IPEndPoint(new IPAddress(IpOf(target)), member.Port));
        }
        catch (SocketException)
        {
            // A local firewall refuses the packet at once. No ack comes then.
        }
    }

    /// <exception cref="SerfException">The host does not have this address.</exception>
    public static Socket Open(in NodeAddress bind)
    {
        try
        {
            return GossipSockets.Bind(bind.WithPort(0));
        }
        catch (SocketException exception)
        {
            throw new SerfException(
                $"cannot send from {bind.IpText()}: {SocketText.Reason(exception.SocketErrorCode)}. "
                + "Choose another address with -bind");
        }
    }

    private static byte[] IpOf(in NodeAddress address)
    {
        byte[] ip = new byte[address.IpSize];
        address.WriteIp(ip);
        return ip;
    }

    private static byte[] Encode<TMessage>(scoped in TMessage message)
        where TMessage : struct, IRecord, allows ref struct
    {
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        WireCodec.Write(message, bytes);
        return bytes;
    }
}
