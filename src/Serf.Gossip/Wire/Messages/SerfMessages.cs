using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Wire.Messages;

// Messages of the Serf layer: docs/protocol/cluster.md#serf-message-types. Their spans are valid as long as
// those of the gossip layer's messages.

/// <summary>leave (0)</summary>
internal ref struct LeaveIntent : IRecord
{
    public ulong LamportTime;
    public ReadOnlySpan<byte> Node;
    public bool Prune;

    /// <summary>The node that forces the leave; empty for a voluntary leave, and from originals.</summary>
    public ReadOnlySpan<byte> Sender;

    /// <summary>The node's own leave is for good.</summary>
    public bool Retires;

    public static byte? TypeByte => (byte)SerfMessageType.Leave;

    /// <summary>The node is not expected back, whatever its lifetime.</summary>
    public readonly bool IsFinal => Retires || Prune || !Sender.IsEmpty;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Number(0, "LTime"u8, ref LamportTime);
        fields.Text(1, "Node"u8, ref Node);
        fields.Flag(2, "Prune"u8, ref Prune);
        if (fields.IncludesOwn(!Sender.IsEmpty))
        {
            fields.Text(3, "S"u8, ref Sender);
        }

        if (fields.IncludesOwn(Retires))
        {
            fields.Flag(4, "R"u8, ref Retires);
        }
    }
}

/// <summary>join (1)</summary>
internal ref struct JoinIntent : IRecord
{
    public ulong LamportTime;
    public ReadOnlySpan<byte> Node;

    public static byte? TypeByte => (byte)SerfMessageType.Join;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Number(0, "LTime"u8, ref LamportTime);
        fields.Text(1, "Node"u8, ref Node);
    }
}

/// <summary>user event (3)</summary>
internal ref struct UserEventMessage : IRecord
{
    public ulong LamportTime;
    public ReadOnlySpan<byte> Name;
    public ReadOnlySpan<byte> Payload;
    public bool Coalesce;

    /// <summary>Encoded sender, times and lifetime. Originals send none, but pass it on.</summary>
    public ReadOnlySpan<byte> Origin;

    /// <summary>The name of the node that has sent it. Originals send none, but pass it on.</summary>
    public ReadOnlySpan<byte> Sender;

    /// <summary>A client waits for its results. Originals never send this, but pass it on.</summary>
    public bool IsAwaited;

    public static byte? TypeByte => (byte)SerfMessageType.UserEvent;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Flag(3, "CC"u8, ref Coalesce);
        fields.Number(0, "LTime"u8, ref LamportTime);
        fields.Text(1, "Name"u8, ref Name);
        if (fields.IncludesOwn(!Origin.IsEmpty))
        {
            fields.Bytes(4, "O"u8, ref Origin);
        }

        fields.Bytes(2, "Payload"u8, ref Payload);
        if (fields.IncludesOwn(!Sender.IsEmpty))
        {
            fields.Text(5, "S"u8, ref Sender);
        }

        if (fields.IncludesOwn(IsAwaited))
        {
            fields.Flag(6, "W"u8, ref IsAwaited);
        }
    }
}

/// <summary>query (4)</summary>
internal ref struct QueryMessage : IRecord
{
    public const uint FlagAck = 1;
    public const uint FlagNoBroadcast = 2;

    /// <summary>The sender understands <see cref="QueryResponseMessage.Report"/>. Originals ignore
    /// it.</summary>
    public const uint FlagReports = 64;

    /// <summary>The query is a batch of a rollout. Originals ignore it.</summary>
    public const uint FlagBatch = 32;

    public ulong LamportTime;
    public uint Id;
    public ReadOnlySpan<byte> Address;
    public ushort Port;
    public ReadOnlySpan<byte> SourceNode;

    /// <summary>Encoded list of <see cref="QueryFilterElement"/>; empty when there is no filter.</summary>
    public ReadOnlySpan<byte> Filters;

    public uint Flags;
    public byte RelayFactor;

    /// <summary>Nanoseconds.</summary>
    public long Timeout;

    public ReadOnlySpan<byte> Name;
    public ReadOnlySpan<byte> Payload;

    public static byte? TypeByte => (byte)SerfMessageType.Query;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Bytes(2, "Addr"u8, ref Address);
        fields.List<QueryFilterElement>(5, "Filters"u8, ref Filters);
        fields.Number(6, "Flags"u8, ref Flags);
        fields.Number(1, "ID"u8, ref Id);
        fields.Number(0, "LTime"u8, ref LamportTime);
        fields.Text(9, "Name"u8, ref Name);
        fields.Bytes(10, "Payload"u8, ref Payload);
        fields.Number(3, "Port"u8, ref Port);
        fields.Number(7, "RelayFactor"u8, ref RelayFactor);
        fields.Text(4, "SourceNode"u8, ref SourceNode);
        fields.Number(8, "Timeout"u8, ref Timeout);
    }
}

/// <summary>Body of a filter that compares a tag with an expression.</summary>
internal ref struct TagFilter : IRecord
{
    public ReadOnlySpan<byte> Tag;
    public ReadOnlySpan<byte> Expression;

    public static byte? TypeByte => WireCodec.TagFilterKind;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Text(1, "Expr"u8, ref Expression);
        fields.Text(0, "Tag"u8, ref Tag);
    }
}

/// <summary>query response or acknowledgement (5)</summary>
internal ref struct QueryResponseMessage : IRecord
{
    public const uint FlagAck = 1;

    public ulong LamportTime;
    public uint Id;
    public ReadOnlySpan<byte> From;
    public uint Flags;
    public ReadOnlySpan<byte> Payload;

    /// <summary>Why the node has no answer; 0 for an ack or an answer. Only sent to nodes that want
    /// it.</summary>
    public byte Report;

    /// <summary>In an ack: the live members that the node knows. 0 for nodes that want no reports.</summary>
    public uint AliveCount;

    public readonly bool IsAck => (Flags & FlagAck) != 0;

    public static byte? TypeByte => (byte)SerfMessageType.QueryResponse;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Number(3, "Flags"u8, ref Flags);
        fields.Text(2, "From"u8, ref From);
        fields.Number(1, "ID"u8, ref Id);
        fields.Number(0, "LTime"u8, ref LamportTime);
        if (fields.IncludesOwn(AliveCount != 0))
        {
            fields.Number(6, "N"u8, ref AliveCount);
        }

        fields.Bytes(4, "Payload"u8, ref Payload);
        if (fields.IncludesOwn(Report != 0))
        {
            fields.Number(5, "R"u8, ref Report);
        }
    }
}

/// <summary>conflict response (6): one member, as the answering node knows it.</summary>
internal ref struct ConflictResponse : IRecord
{
    public ReadOnlySpan<byte> Name;
    public ReadOnlySpan<byte> Address;
    public ushort Port;

    /// <summary>Null is the wire's nil.</summary>
    public Tags? Tags;

    public long Status;
    public byte ProtocolMin;
    public byte ProtocolMax;
    public byte ProtocolCur;
    public byte DelegateMin;
    public byte DelegateMax;
    public byte DelegateCur;

    public static byte? TypeByte => (byte)SerfMessageType.ConflictResponse;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Bytes(1, "Addr"u8, ref Address);
        fields.Number(10, "DelegateCur"u8, ref DelegateCur);
        fields.Number(9, "DelegateMax"u8, ref DelegateMax);
        fields.Number(8, "DelegateMin"u8, ref DelegateMin);
        fields.Text(0, "Name"u8, ref Name);
        fields.Number(2, "Port"u8, ref Port);
        fields.Number(7, "ProtocolCur"u8, ref ProtocolCur);
        fields.Number(6, "ProtocolMax"u8, ref ProtocolMax);
        fields.Number(5, "ProtocolMin"u8, ref ProtocolMin);
        fields.Number(4, "Status"u8, ref Status);
        fields.Tags(3, "Tags"u8, ref Tags);
    }
}

/// <summary>key request (7)</summary>
internal ref struct KeyRequest : IRecord
{
    public ReadOnlySpan<byte> Key;

    public static byte? TypeByte => (byte)SerfMessageType.KeyRequest;

    void IRecord.Visit<TFields>(ref TFields fields) =>
        fields.Bytes(0, "Key"u8, ref Key);
}

/// <summary>key response (8)</summary>
internal ref struct KeyResponse : IRecord
{
    public bool Result;
    public ReadOnlySpan<byte> Message;

    /// <summary>Null is the wire's nil.</summary>
    public IReadOnlyList<ByteString>? Keys;

    public ReadOnlySpan<byte> PrimaryKey;

    /// <summary>For a list: members that were forced to leave, but are running. Null for none.</summary>
    public IReadOnlyList<ByteString>? Returned;

    public static byte? TypeByte => (byte)SerfMessageType.KeyResponse;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Texts(2, "Keys"u8, ref Keys);
        fields.Text(1, "Message"u8, ref Message);
        fields.Text(3, "PrimaryKey"u8, ref PrimaryKey);
        fields.Flag(0, "Result"u8, ref Result);
        if (fields.IncludesOwn(Returned is not null))
        {
            fields.Texts(4, "Returned"u8, ref Returned);
        }
    }
}

/// <summary>Head of a relay (9). The whole inner Serf message follows it without a length.</summary>
internal ref struct RelayHeader : IRecord
{
    public ReadOnlySpan<byte> Ip;
    public long Port;
    public ReadOnlySpan<byte> Zone;
    public ReadOnlySpan<byte> DestinationName;

    public static byte? TypeByte => (byte)SerfMessageType.Relay;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Address address = new() { Ip = Ip, Port = Port, Zone = Zone };
        fields.Record(0, "DestAddr"u8, ref address);
        Ip = address.Ip;
        Port = address.Port;
        Zone = address.Zone;
        fields.Text(1, "DestName"u8, ref DestinationName);
    }

    private ref struct Address : IRecord
    {
        public ReadOnlySpan<byte> Ip;
        public long Port;
        public ReadOnlySpan<byte> Zone;

        void IRecord.Visit<TFields>(ref TFields fields)
        {
            fields.Bytes(0, "IP"u8, ref Ip);
            fields.Number(1, "Port"u8, ref Port);
            fields.Text(2, "Zone"u8, ref Zone);
        }
    }
}

/// <summary>First byte of a Serf message (<c>docs/protocol/cluster.md#serf-message-types</c>).</summary>
internal enum SerfMessageType : byte
{
    Leave = 0,
    Join = 1,
    PushPull = 2,
    UserEvent = 3,
    Query = 4,
    QueryResponse = 5,
    ConflictResponse = 6,
    KeyRequest = 7,
    KeyResponse = 8,
    Relay = 9,

    /// <summary>
    /// Messages that originals do not know. Sent only to members that run this program.
    /// </summary>
    StoreRequest = 200,
    StoreResponse = 201,
    ResultRequest = 202,
    ResultResponse = 203,
    LeaseRequest = 204,
    LeaseResponse = 205,
    JobNotification = 206,
    JobCompletions = 207,
    UpdateAck = 208,
    JobStreamed = 209,

    // 210 and 211 were the votes of release 1.12, and must not be used again.
    JobHello = 212,
    JobUpdates = 213,
    JobTableRequest = 214,
    JobTableResponse = 215,
    Once = 216,
    OutputRequest = 217,
    OutputResponse = 218,
    Indirect = 219,
    PieceRequest = 220,
    PieceResponse = 221,
    Call = 222,
    EventBatch = 223,
    JobRelay = 224,
    KeptTable = 225,
    TreeEvent = 226,
    TreeReceipt = 227,
    CopyRequest = 228,
    CopyResponse = 229,
    RepairRequest = 230,
    RepairResponse = 231,
}

/// <summary>
/// A network coordinate, in the payload of an ack and over RPC: docs/protocol/cluster.md#ping-payload.
/// </summary>
internal ref struct CoordinateMessage : IRecord
{
    /// <summary>Seconds in each dimension. The default span is the wire's nil.</summary>
    public ReadOnlySpan<double> Vector;

    public double Error;
    public double Adjustment;
    public double Height;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Real(2, "Adjustment"u8, ref Adjustment);
        fields.Real(1, "Error"u8, ref Error);
        fields.Real(3, "Height"u8, ref Height);
        fields.Reals(0, "Vec"u8, ref Vector);
    }
}

/// <summary>
/// push/pull (2) as a node writes it, from its own lists (<c>docs/protocol/wire.md#cluster-state</c>).
/// </summary>
internal ref struct SerfPushPull
{
    public ulong LamportTime;
    public ReadOnlySpan<StatusTime> Statuses;
    public ReadOnlySpan<ByteString> LeftMembers;
    public ulong EventTime;

    /// <summary>Null elements are empty slots (nil on the wire).</summary>
    public ReadOnlySpan<EventBucket?> Events;

    public ulong QueryTime;

    /// <summary>The names and tags of failed and left members; empty for none.</summary>
    public ReadOnlySpan<byte> Gone;

    /// <summary>How long each of them has been gone.</summary>
    public ReadOnlySpan<byte> GoneFor;

    /// <summary>The last address of each of them.</summary>
    public ReadOnlySpan<byte> GoneFrom;

    /// <summary>The milliseconds for which some node of the cluster has run; 0 if that is unknown.</summary>
    public ulong Uptime;

    /// <summary>The nodes that were pruned; empty for none.</summary>
    public ReadOnlySpan<byte> Removed;

    /// <summary>The sums over all of them, in a digest; empty otherwise.</summary>
    public ReadOnlySpan<byte> RemovedSums;

    /// <summary>The content of the node's event store; empty without one.</summary>
    public ReadOnlySpan<byte> Store;
}

/// <summary>A member's name and the Lamport time of its last intent.</summary>
internal readonly record struct StatusTime(ByteString Name, ulong Time);

/// <summary>The user events of one Lamport time.</summary>
internal sealed class EventBucket(ulong time)
{
    public ulong Time { get; } = time;

    public List<EventEntry> Entries { get; } = new(1);
}

/// <summary>A user event as a state exchange repeats it; a null payload is the wire's nil.</summary>
internal readonly record struct EventEntry(ByteString Name, byte[]? Payload);

/// <summary>push/pull (2) as a node reads it. The lists are checked, but stay encoded.</summary>
internal ref struct SerfPushPullView : IRecord
{
    public ulong LamportTime;

    /// <summary>Encoded map of <see cref="StatusTimeElement"/>, or empty.</summary>
    public ReadOnlySpan<byte> Statuses;

    /// <summary>Encoded list of <see cref="TextElement"/>, or empty.</summary>
    public ReadOnlySpan<byte> LeftMembers;

    public ulong EventTime;

    /// <summary>Encoded list of <see cref="EventBucketElement"/>, or empty.</summary>
    public ReadOnlySpan<byte> Events;

    public ulong QueryTime;
    public ReadOnlySpan<byte> Store;
    public ReadOnlySpan<byte> Gone;
    public ReadOnlySpan<byte> GoneFor;
    public ReadOnlySpan<byte> GoneFrom;
    public ulong Uptime;
    public ReadOnlySpan<byte> Removed;
    public ReadOnlySpan<byte> RemovedSums;

    public static byte? TypeByte => (byte)SerfMessageType.PushPull;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Number(3, "EventLTime"u8, ref EventTime);
        fields.List<EventBucketElement>(4, "Events"u8, ref Events);
        if (fields.IncludesOwn(!Gone.IsEmpty))
        {
            fields.Bytes(7, "Gone"u8, ref Gone);
        }

        if (fields.IncludesOwn(!GoneFor.IsEmpty))
        {
            fields.Bytes(8, "GoneFor"u8, ref GoneFor);
        }

        if (fields.IncludesOwn(!GoneFrom.IsEmpty))
        {
            fields.Bytes(11, "GoneFrom"u8, ref GoneFrom);
        }

        fields.Number(0, "LTime"u8, ref LamportTime);
        fields.List<TextElement>(2, "LeftMembers"u8, ref LeftMembers);
        fields.Number(5, "QueryLTime"u8, ref QueryTime);
        if (fields.IncludesOwn(!Removed.IsEmpty))
        {
            fields.Bytes(9, "Removed"u8, ref Removed);
        }

        if (fields.IncludesOwn(!RemovedSums.IsEmpty))
        {
            fields.Bytes(10, "RemovedSums"u8, ref RemovedSums);
        }

        fields.List<StatusTimeElement>(1, "StatusLTimes"u8, ref Statuses);
        if (fields.IncludesOwn(!Store.IsEmpty))
        {
            fields.Bytes(6, "Store"u8, ref Store);
        }

        if (fields.IncludesOwn(Uptime != 0))
        {
            fields.Number(12, "Uptime"u8, ref Uptime);
        }
    }
}
