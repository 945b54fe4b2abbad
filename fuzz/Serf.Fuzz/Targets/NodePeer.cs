using System;
using Serf.Cluster.Store.Replication;
using Serf.Fuzz.Engine;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// Adds the layers of a <see cref="NodeFixture"/> to messages, and reads the packets of its node. Five bits
/// choose the layers. It encrypts with the second key of the node and decrypts with any. Between runs it
/// keeps only <see cref="LastPing"/>, <see cref="LastRequest"/>, <see cref="LastToken"/> and <see cref="Replies"/>.
/// </summary>
internal sealed class NodePeer : IPacketSink
{
    private readonly Encryption? _opening;
    private readonly PacketReader _reader;
    private readonly PacketWriter _packets;
    private readonly GossipStreamWriter _streams;

    public NodePeer(int layers)
    {
        HasKeys = (layers & 1) != 0;
        Version = (byte)((layers & 2) != 0 ? 0 : 1);
        Label = (layers & 4) != 0 ? "prod-eu"u8.ToArray() : [];
        Compresses = (layers & 8) == 0;
        VerifiesIncoming = (layers & 16) == 0;
        Encryption? sealing = HasKeys ? new(FuzzKeys.Ring(1), new FuzzKeys(2), Version) : null;
        _opening = HasKeys ? new(FuzzKeys.Ring(0, 1, 2), new FuzzKeys(2), Version) : null;
        _reader = new PacketReader(Label, _opening);
        _packets = new PacketWriter(Label, compress: false, sealing);
        _streams = new GossipStreamWriter(Label, Compresses, sealing);
    }

    public bool HasKeys { get; }

    public byte Version { get; }

    public byte[] Label { get; }

    public bool Compresses { get; }

    public bool VerifiesIncoming { get; }

    /// <summary>The number of the last ping; 0 for none.</summary>
    public uint LastPing { get; set; }

    /// <summary>The token of the last request for events of the peer's store; 0 for none.</summary>
    public ulong LastRequest { get; set; }

    /// <summary>The token of the last question about items, or of the last done marks; 0 for none.</summary>
    public ulong LastToken { get; set; }

    public NodeReplies Replies { get; set; } = new();

    /// <summary>Returns a buffer that is valid until the next call.</summary>
    public ReadOnlySpan<byte> Pack(ReadOnlySpan<byte> command)
    {
        _packets.Begin();
        _packets.Add(command);
        return _packets.Finish(checksum: true);
    }

    public void PackStream(ReadOnlySpan<byte> message, bool dials, ByteBuffer output)
    {
        _streams.Begin(dials, output);
        _streams.Write(message);
        _streams.End();
    }

    /// <summary>Reads a packet of the node. A peer with the same layers must accept all of them.</summary>
    public void Receive(ReadOnlySpan<byte> packet) => _reader.Read(packet, this);

    /// <summary>Reads what the node has written on a stream that it dialled.</summary>
    public void ReceiveStream(ReadOnlySpan<byte> bytes)
    {
        using GossipStreamReader reader = new(Label, expectLabel: true, _opening);
        if (reader.Receive(bytes) != ReadStatus.Ok || reader.Type != MessageType.User)
        {
            return;
        }

        MsgpackReader body = new(reader.Body);
        if (WireCodec.Read(ref body, out UserStreamHeader _) != ReadStatus.Ok)
        {
            return;
        }

        Replies.Record(body.Remaining);
        if (body.Remaining is [(byte)SerfMessageType.StoreRequest, .. ReadOnlySpan<byte> message]
            && StoreRequest.TryRead(message, out StoreRequest request))
        {
            LastRequest = request.Token;
        }
    }

    public void Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        if (type == MessageType.Ping && WireCodec.Read(body, out Ping ping) == ReadStatus.Ok)
        {
            LastPing = ping.SequenceNumber;
        }

        if (type == MessageType.User)
        {
            Replies.Record(body);
        }

        if (type == MessageType.User && !body.IsEmpty && JobMessage.HasType((SerfMessageType)body[0]))
        {
            LastToken = JobMessage.Read((SerfMessageType)body[0], body[1..], out _) switch
            {
                null => throw new FuzzException("the node sends a damaged message about items"),
                LeaseRequest question => question.Token,
                JobTableRequest request => request.Token,
                _ => LastToken,
            };
        }
    }

    public void Reject(PacketError fault, int detail, ReadOnlySpan<byte> part) =>
        throw new FuzzException($"what the node sent is refused: {fault} {detail}");
}
