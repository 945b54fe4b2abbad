using System;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Wire.Messages;

// Messages of the gossip layer: docs/protocol/wire.md#message-bodies. A span is valid as long as the packet
// that it was read from. Where bytes may be nil, the default span is the wire's nil (c0). An empty span that
// points somewhere is the wire's empty string (a0).

/// <summary>ping (0)</summary>
internal ref struct Ping : IRecord
{
    public uint SequenceNumber;
    public ReadOnlySpan<byte> Node;
    public ReadOnlySpan<byte> SourceAddress;
    public ushort SourcePort;
    public ReadOnlySpan<byte> SourceNode;

    public static byte? TypeByte => (byte)MessageType.Ping;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Text(1, "Node"u8, ref Node);
        fields.Number(0, "SeqNo"u8, ref SequenceNumber);

        if (fields.Includes(!SourceAddress.IsEmpty))
        {
            fields.Bytes(2, "SourceAddr"u8, ref SourceAddress);
        }

        if (fields.Includes(!SourceNode.IsEmpty))
        {
            fields.Text(4, "SourceNode"u8, ref SourceNode);
        }

        if (fields.Includes(SourcePort != 0))
        {
            fields.Number(3, "SourcePort"u8, ref SourcePort);
        }
    }
}

/// <summary>indirectPing (1)</summary>
internal ref struct IndirectPing : IRecord
{
    public uint SequenceNumber;
    public ReadOnlySpan<byte> Target;
    public ushort Port;
    public ReadOnlySpan<byte> Node;
    public bool Nack;
    public ReadOnlySpan<byte> SourceAddress;
    public ushort SourcePort;
    public ReadOnlySpan<byte> SourceNode;

    public static byte? TypeByte => (byte)MessageType.IndirectPing;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Flag(4, "Nack"u8, ref Nack);
        fields.Text(3, "Node"u8, ref Node);
        fields.Number(2, "Port"u8, ref Port);
        fields.Number(0, "SeqNo"u8, ref SequenceNumber);

        if (fields.Includes(!SourceAddress.IsEmpty))
        {
            fields.Bytes(5, "SourceAddr"u8, ref SourceAddress);
        }

        if (fields.Includes(!SourceNode.IsEmpty))
        {
            fields.Text(7, "SourceNode"u8, ref SourceNode);
        }

        if (fields.Includes(SourcePort != 0))
        {
            fields.Number(6, "SourcePort"u8, ref SourcePort);
        }

        fields.Bytes(1, "Target"u8, ref Target);
    }
}

/// <summary>ackResp (2)</summary>
internal ref struct Ack : IRecord
{
    public uint SequenceNumber;
    public ReadOnlySpan<byte> Payload;

    /// <summary>The sender's time in milliseconds since 1970, or 0. Originals get neither field.</summary>
    public long Clock;

    /// <summary>Why the sender cannot write its event store; empty if it can.</summary>
    public ReadOnlySpan<byte> DiskError;

    public static byte? TypeByte => (byte)MessageType.Ack;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        if (fields.IncludesOwn(Clock != 0))
        {
            Clock = fields.Number(2, "Clock"u8, Clock);
        }

        if (fields.IncludesOwn(!DiskError.IsEmpty))
        {
            fields.Text(3, "Disk"u8, ref DiskError);
        }

        fields.Bytes(1, "Payload"u8, ref Payload);
        fields.Number(0, "SeqNo"u8, ref SequenceNumber);
    }
}

/// <summary>nackResp (11)</summary>
internal struct Nack : IRecord
{
    public uint SequenceNumber;

    /// <summary>The target's host has refused the ping. Originals skip the field.</summary>
    public bool IsRejected;

    public static byte? TypeByte => (byte)MessageType.Nack;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        if (fields.IncludesOwn(IsRejected))
        {
            fields.Flag(1, "Refused"u8, ref IsRejected);
        }

        fields.Number(0, "SeqNo"u8, ref SequenceNumber);
    }
}

/// <summary>err (13)</summary>
internal ref struct ErrReply : IRecord
{
    public ReadOnlySpan<byte> Error;

    public static byte? TypeByte => (byte)MessageType.Err;

    void IRecord.Visit<TFields>(ref TFields fields) =>
        fields.Text(0, "Error"u8, ref Error);
}

/// <summary>suspect (3)</summary>
internal ref struct Suspect : IRecord
{
    public uint Incarnation;
    public ReadOnlySpan<byte> Node;
    public ReadOnlySpan<byte> From;

    public static byte? TypeByte => (byte)MessageType.Suspect;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Text(2, "From"u8, ref From);
        fields.Number(0, "Incarnation"u8, ref Incarnation);
        fields.Text(1, "Node"u8, ref Node);
    }
}

/// <summary>dead (5). A node that reports itself has left on purpose.</summary>
internal ref struct Dead : IRecord
{
    public uint Incarnation;
    public ReadOnlySpan<byte> Node;
    public ReadOnlySpan<byte> From;

    /// <summary>
    /// The node's host refuses packets, as this member has confirmed; <see cref="From"/> if no other member
    /// could. Originals skip the field.
    /// </summary>
    public ReadOnlySpan<byte> Rejected;

    /// <summary>The receiver should notify all members.</summary>
    public bool IsForAll;

    /// <summary>The announcer has sent the claim to all members.</summary>
    public bool IsToAll;

    public static byte? TypeByte => (byte)MessageType.Dead;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Text(2, "From"u8, ref From);
        fields.Number(0, "Incarnation"u8, ref Incarnation);
        fields.Text(1, "Node"u8, ref Node);
        if (fields.IncludesOwn(!Rejected.IsEmpty))
        {
            fields.Text(3, "Refused"u8, ref Rejected);
        }

        if (fields.IncludesOwn(IsForAll))
        {
            fields.Flag(4, "ForAll"u8, ref IsForAll);
        }

        if (fields.IncludesOwn(IsToAll))
        {
            fields.Flag(5, "ToAll"u8, ref IsToAll);
        }
    }
}

/// <summary>alive (4)</summary>
internal ref struct Alive : IRecord
{
    public uint Incarnation;
    public ReadOnlySpan<byte> Node;
    public ReadOnlySpan<byte> Address;
    public ushort Port;
    public ReadOnlySpan<byte> Meta;

    /// <summary>PMin, PMax, PCur, DMin, DMax, DCur: always six bytes.</summary>
    public ReadOnlySpan<byte> Versions;

    public static byte? TypeByte => (byte)MessageType.Alive;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Bytes(2, "Addr"u8, ref Address);
        fields.Number(0, "Incarnation"u8, ref Incarnation);
        fields.Bytes(4, "Meta"u8, ref Meta);
        fields.Text(1, "Node"u8, ref Node);
        fields.Number(3, "Port"u8, ref Port);
        fields.Bytes(5, "Vsn"u8, ref Versions);
    }
}

/// <summary>
/// The head of a push/pull (6), after the type byte. Node records and the user state follow it.
/// </summary>
internal struct PushPullHeader : IRecord
{
    public long NodeCount;
    public long UserStateSize;
    public bool Join;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Flag(2, "Join"u8, ref Join);
        fields.Number(0, "Nodes"u8, ref NodeCount);
        fields.Number(1, "UserStateLen"u8, ref UserStateSize);
    }
}

/// <summary>One node of a push/pull.</summary>
internal ref struct NodeRecord : IRecord
{
    public ReadOnlySpan<byte> Name;
    public ReadOnlySpan<byte> Address;
    public ushort Port;
    public ReadOnlySpan<byte> Meta;
    public uint Incarnation;

    /// <summary>0 alive, 1 suspect, 2 dead, 3 left; peers ignore a record with any other state.</summary>
    public long State;

    public ReadOnlySpan<byte> Versions;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Bytes(1, "Addr"u8, ref Address);
        fields.Number(4, "Incarnation"u8, ref Incarnation);
        fields.Bytes(3, "Meta"u8, ref Meta);
        fields.Text(0, "Name"u8, ref Name);
        fields.Number(2, "Port"u8, ref Port);
        fields.Number(5, "State"u8, ref State);
        fields.Bytes(6, "Vsn"u8, ref Versions);
    }
}

/// <summary>The head of a user message on a stream (8), after the type byte.</summary>
internal struct UserStreamHeader : IRecord
{
    public long MessageSize;

    void IRecord.Visit<TFields>(ref TFields fields) =>
        fields.Number(0, "UserMsgLen"u8, ref MessageSize);
}

/// <summary>compress (9)</summary>
internal ref struct Compressed : IRecord
{
    /// <summary>The maximum number of bytes before the content.</summary>
    public const int HeaderSizeMax = 17;

    /// <summary>0 for LZW, the only one there is.</summary>
    public byte Algorithm;

    public ReadOnlySpan<byte> Content;

    public static byte? TypeByte => (byte)MessageType.Compress;

    public static int ValueSizeMax => Limits.StreamExpansionMax;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Number(0, "Algo"u8, ref Algorithm);
        fields.Bytes(1, "Buf"u8, ref Content);
    }
}

/// <summary>First byte of a gossip message (<c>docs/protocol/wire.md#message-types</c>).</summary>
internal enum MessageType : byte
{
    Ping = 0,
    IndirectPing = 1,
    Ack = 2,
    Suspect = 3,
    Alive = 4,
    Dead = 5,
    PushPull = 6,
    Compound = 7,
    User = 8,
    Compress = 9,
    Encrypt = 10,
    Nack = 11,
    HasCrc = 12,
    Err = 13,

    /// <summary>Messages that originals do not know. Sent only to members that run this program.</summary>
    Digest = 200,
    Difference = 201,
    TreeBatch = 202,
    TreeAck = 203,
    HasLabel = 244,
}
