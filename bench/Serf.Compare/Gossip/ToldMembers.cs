using System;
using System.Collections.Generic;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Compare.Gossip;

/// <summary>
/// Announces non-existent members to an agent. One socket answers the pings for all of them, so the agent sees them
/// alive.
/// </summary>
internal sealed class ToldMembers : IPacketSink, IDisposable
{
    private const int Port = 17947;
    private const int RecordSizeMax = 512;

    private static readonly byte[] _versions = [1, 5, 2, 2, 5, 5];

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly SocketAddress _sender = new(AddressFamily.InterNetwork);
    private readonly PacketReader _reader = new(default);
    private readonly byte[] _answer = new byte[64];
    private readonly Thread _thread;

    public ToldMembers()
    {
        _socket.Bind(new IPEndPoint(IPAddress.Any, Port));
        _thread = new Thread(Answer) { IsBackground = true };
        _thread.Start();
    }

    /// <summary>Sends the members to an agent in an exchange of states.</summary>
    public static void Tell(Node node, int count)
    {
        using ByteBuffer state = new();
        state.WriteByte((byte)MessageType.PushPull);
        PushPullHeader header = new() { NodeCount = count };
        state.Advance(WireCodec.Write(header, state.GetSpan(RecordSizeMax)));
        byte[] tags = TagsCodec.Encode(
            Tags.From([Pair("role", "web"), Pair("dc", "eu-west-1")]), protocolVersion: 5);
        for (int number = 0; number < count; number++)
        {
            NodeRecord record = new()
            {
                Name = ByteString.FromText(string.Create(CultureInfo.InvariantCulture, $"web-{number:D5}.eu-west-1")).Span,
                Address = new byte[] { 127, 21, (byte)(number / 250), (byte)((number % 250) + 1) },
                Port = Port,
                Meta = tags,
                Incarnation = 1,
                Versions = _versions,
            };
            state.Advance(WireCodec.Write(record, state.GetSpan(RecordSizeMax)));
        }

        using Socket stream = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        stream.ReceiveTimeout = 10_000;
        stream.Connect(IPEndPoint.Parse(node.Gossip));
        for (ReadOnlySpan<byte> rest = state.Written; !rest.IsEmpty;)
        {
            rest = rest[stream.Send(rest)..];
        }

        // The agent answers with its own state, and only the end of it matters.
        stream.Shutdown(SocketShutdown.Send);
        byte[] buffer = new byte[1 << 16];
        while (stream.Receive(buffer) > 0)
        {
        }
    }

    public void Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        if (type == MessageType.Ping && WireCodec.Read(body, out Ping ping) == ReadStatus.Ok)
        {
            int size = WireCodec.Write(new Ack { SequenceNumber = ping.SequenceNumber }, _answer);
            _socket.SendTo(_answer.AsSpan(0, size), SocketFlags.None, _sender);
        }
    }

    public void Reject(PacketError fault, int detail, ReadOnlySpan<byte> part) =>
        Console.Error.WriteLine($"  an agent's packet cannot be read: {fault} {detail}");

    public void Dispose()
    {
        _socket.Dispose();
        _thread.Join();
    }

    private static KeyValuePair<ByteString, ByteString> Pair(string name, string value) =>
        new(ByteString.FromText(name), ByteString.FromText(value));

    private void Answer()
    {
        byte[] packet = new byte[1 << 16];
        try
        {
            while (true)
            {
                int size = _socket.ReceiveFrom(packet, SocketFlags.None, _sender);
                _reader.Read(packet.AsSpan(0, size), this);
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // Closing the socket ends this thread.
        }
    }
}
