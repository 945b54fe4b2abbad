using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Wire;

/// <summary>The structures of both layers by the names of the vector files.</summary>
internal static class MessageRecoder
{
    private const int TagsProtocolVersion = 5;

    /// <summary>Writes a structure of the gossip layer, its type byte first where the files have one.</summary>
    public static byte[] EncodeGossip(string message, JsonElement element)
    {
        VectorFields fields = new(element);
        return message switch
        {
            "ping" => Write(PingOf(fields)),
            "indirectPing" => Write(IndirectPingOf(fields)),
            "ack" => Write(new Ack
            {
                SequenceNumber = (uint)fields.Unsigned("SeqNo"),
                Payload = fields.Bytes("Payload"),
            }),
            "nack" => Write(new Nack { SequenceNumber = (uint)fields.Unsigned("SeqNo") }),
            "err" => Write(new ErrReply { Error = fields.Text("Error") }),
            "suspect" => Write(new Suspect
            {
                Incarnation = (uint)fields.Unsigned("Incarnation"),
                Node = fields.Text("Node"),
                From = fields.Text("From"),
            }),
            "dead" => Write(new Dead
            {
                Incarnation = (uint)fields.Unsigned("Incarnation"),
                Node = fields.Text("Node"),
                From = fields.Text("From"),
            }),
            "alive" => Write(AliveOf(fields)),
            "compress" => Write(new Compressed
            {
                Algorithm = (byte)fields.Unsigned("Algo"),
                Content = fields.Bytes("Buf"),
            }),
            "pushPullHeader" => Write(new PushPullHeader
            {
                NodeCount = fields.Signed("Nodes"),
                UserStateSize = fields.Signed("UserStateLen"),
                Join = fields.Bool("Join"),
            }, (byte)MessageType.PushPull),
            "pushNodeState" => Write(RecordOf(fields)),
            "userMsgHeader" => Write(
                new UserStreamHeader { MessageSize = fields.Signed("UserMsgLen") }, (byte)MessageType.User),
            _ => throw new ArgumentException("unknown: " + message),
        };
    }

    /// <summary>Writes a structure of the Serf layer, its type, kind, magic or version byte first.</summary>
    /// <param name="withPlaces">
    /// Whether empty places of an event ring are written; reading leaves them out.
    /// </param>
    public static byte[] EncodeSerf(string message, JsonElement element, bool withPlaces = true)
    {
        VectorFields fields = new(element);
        return message switch
        {
            "leave" => Write(new LeaveIntent
            {
                LamportTime = fields.Unsigned("LTime"),
                Node = fields.Text("Node"),
                Prune = fields.Bool("Prune"),
            }),
            "join" => Write(new JoinIntent
            {
                LamportTime = fields.Unsigned("LTime"),
                Node = fields.Text("Node"),
            }),
            "userEvent" => Write(new UserEventMessage
            {
                LamportTime = fields.Unsigned("LTime"),
                Name = fields.Text("Name"),
                Payload = fields.Bytes("Payload"),
                Coalesce = fields.Bool("CC"),
            }),
            "query" => Write(QueryOf(fields)),
            "queryResponse" => Write(ResponseOf(fields)),
            "conflictResponse" => fields.IsNil ? [6, 0xc0] : Write(ConflictOf(fields)),
            "keyRequest" => Write(new KeyRequest { Key = fields.Bytes("Key") }),
            "keyResponse" => Write(new KeyResponse
            {
                Result = fields.Bool("Result"),
                Message = fields.Text("Message"),
                Keys = TextsOf(fields["Keys"]),
                PrimaryKey = fields.Text("PrimaryKey"),
            }),
            "relayHeader" => Write(RelayOf(fields)),
            "relay" => [.. Write(RelayOf(fields.Inner("header"))), .. Write(ResponseOf(InnerOf(fields)))],
            "pushPull" => Write(PushPullOf(fields, withPlaces)),
            "tags" => Write(TagsOf(element)),
            "tagsV2" => TagsCodec.Encode(TagsOf(element) ?? Tags.Empty, 2),
            "filterNode" => WireCodec.NodeFilter(TextsOf(element)),
            "filterTag" => Write(new TagFilter
            {
                Tag = fields.Text("Tag"),
                Expression = fields.Text("Expr"),
            }),
            "ackPayload" or "coordinate" => Write(CoordinateOf(fields), 1),
            _ => throw new ArgumentException("unknown: " + message),
        };
    }

    /// <summary>
    /// Reads a body and writes what was read; all fields are written, so nothing read wrongly is hidden.
    /// </summary>
    public static ReadStatus Recode(string message, ReadOnlySpan<byte> body, out byte[] encoded) => message switch
    {
        "ping" => Recode<Ping>(body, out encoded),
        "indirectPing" => Recode<IndirectPing>(body, out encoded),
        "ack" => Recode<Ack>(body, out encoded),
        "nack" => Recode<Nack>(body, out encoded),
        "err" => Recode<ErrReply>(body, out encoded),
        "suspect" => Recode<Suspect>(body, out encoded),
        "dead" => Recode<Dead>(body, out encoded),
        "alive" => Recode<Alive>(body, out encoded),
        "compress" => Recode<Compressed>(body, out encoded),
        "pushPullHeader" => Recode<PushPullHeader>(body, out encoded, (byte)MessageType.PushPull),
        "pushNodeState" => Recode<NodeRecord>(body, out encoded),
        "userMsgHeader" => Recode<UserStreamHeader>(body, out encoded, (byte)MessageType.User),
        "leave" => Recode<LeaveIntent>(body, out encoded),
        "join" => Recode<JoinIntent>(body, out encoded),
        "userEvent" => Recode<UserEventMessage>(body, out encoded),
        "queryResponse" => Recode<QueryResponseMessage>(body, out encoded),
        "keyRequest" => Recode<KeyRequest>(body, out encoded),
        "keyResponse" => Recode<KeyResponse>(body, out encoded),
        "filterTag" => Recode<TagFilter>(body, out encoded),
        _ => RecodeOther(message, body, out encoded),
    };

    internal static byte[] Write<TRecord>(in TRecord message, byte? first = null)
        where TRecord : IRecord, allows ref struct
    {
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        Assert.Equal(bytes.Length, WireCodec.Write(message, bytes));
        return first is null ? bytes : [first.Value, .. bytes];
    }

    private static ReadStatus Recode<TRecord>(ReadOnlySpan<byte> body, out byte[] encoded, byte? first = null)
        where TRecord : IRecord, allows ref struct
    {
        MsgpackReader reader = new(body);
        ReadStatus status = WireCodec.Read(ref reader, out TRecord message);
        Assert.Equal(status == ReadStatus.Ok, reader.Consumed > 0);
        encoded = status == ReadStatus.Ok ? Write(message, first) : [];
        return status;
    }

    private static ReadStatus RecodeOther(string message, ReadOnlySpan<byte> body, out byte[] encoded)
    {
        ReadStatus status;
        switch (message)
        {
            case "query":
                status = WireCodec.Read(body, out QueryMessage query);
                encoded = Write(WithFiltersRewritten(query));
                break;
            case "conflictResponse":
                status = WireCodec.Read(body, out ConflictResponse conflict);
                encoded = body is [0xc0, ..] ? [6, 0xc0] : Write(conflict);
                break;
            case "relay" or "relayHeader":
                status = WireCodec.Read(body, out RelayHeader header, out ReadOnlySpan<byte> inner);
                encoded = [.. Write(header), .. inner];
                break;
            case "pushPull":
                status = WireCodec.Read(body, out SerfPushPullView view);
                encoded = status == ReadStatus.Ok ? Write(Unfold(view)) : [];
                break;
            case "tags":
                status = TagsCodec.Read(body, out Tags tags);
                encoded = Write(tags);
                break;
            case "filterNode":
                ListReader<TextElement> names = new(body);
                List<ByteString> list = CopyTexts(ref names);
                status = body.IsEmpty ? ReadStatus.NeedMore : names.Status;
                encoded = WireCodec.NodeFilter(body is [0xc0, ..] ? null : list.ToArray());
                break;
            case "ackPayload" or "coordinate":
                status = WireCodec.Read(body, out CoordinateMessage place, stackalloc double[8]);
                encoded = Write(place, 1);
                break;
            default:
                throw new ArgumentException("unknown: " + message);
        }

        return status;
    }

    private static Ping PingOf(VectorFields fields) => new()
    {
        SequenceNumber = (uint)fields.Unsigned("SeqNo"),
        Node = fields.Text("Node"),
        SourceAddress = fields.Bytes("SourceAddr"),
        SourcePort = (ushort)fields.Unsigned("SourcePort"),
        SourceNode = fields.Text("SourceNode"),
    };

    private static IndirectPing IndirectPingOf(VectorFields fields) => new()
    {
        SequenceNumber = (uint)fields.Unsigned("SeqNo"),
        Target = fields.Bytes("Target"),
        Port = (ushort)fields.Unsigned("Port"),
        Node = fields.Text("Node"),
        Nack = fields.Bool("Nack"),
        SourceAddress = fields.Bytes("SourceAddr"),
        SourcePort = (ushort)fields.Unsigned("SourcePort"),
        SourceNode = fields.Text("SourceNode"),
    };

    private static Alive AliveOf(VectorFields fields) => new()
    {
        Incarnation = (uint)fields.Unsigned("Incarnation"),
        Node = fields.Text("Node"),
        Address = fields.Bytes("Addr"),
        Port = (ushort)fields.Unsigned("Port"),
        Meta = fields.Bytes("Meta"),
        Versions = fields.Bytes("Vsn"),
    };

    private static NodeRecord RecordOf(VectorFields fields) => new()
    {
        Name = fields.Text("Name"),
        Address = fields.Bytes("Addr"),
        Port = (ushort)fields.Unsigned("Port"),
        Meta = fields.Bytes("Meta"),
        Incarnation = (uint)fields.Unsigned("Incarnation"),
        State = fields.Signed("State"),
        Versions = fields.Bytes("Vsn"),
    };

    private static VectorFields InnerOf(VectorFields relay) => relay.Inner("inner").Inner("fields");

    private static QueryMessage QueryOf(VectorFields fields) => new()
    {
        LamportTime = fields.Unsigned("LTime"),
        Id = (uint)fields.Unsigned("ID"),
        Address = fields.Bytes("Addr"),
        Port = (ushort)fields.Unsigned("Port"),
        SourceNode = fields.Text("SourceNode"),
        Filters = FiltersOf(fields["Filters"]),
        Flags = (uint)fields.Unsigned("Flags"),
        RelayFactor = (byte)fields.Unsigned("RelayFactor"),
        Timeout = fields.Signed("Timeout"),
        Name = fields.Text("Name"),
        Payload = fields.Bytes("Payload"),
    };

    private static QueryResponseMessage ResponseOf(VectorFields fields) => new()
    {
        LamportTime = fields.Unsigned("LTime"),
        Id = (uint)fields.Unsigned("ID"),
        From = fields.Text("From"),
        Flags = (uint)fields.Unsigned("Flags"),
        Payload = fields.Bytes("Payload"),
    };

    private static ConflictResponse ConflictOf(VectorFields fields) => new()
    {
        Name = fields.Text("Name"),
        Address = fields.Bytes("Addr"),
        Port = (ushort)fields.Unsigned("Port"),
        Tags = TagsOf(fields["Tags"]),
        Status = fields.Signed("Status"),
        ProtocolMin = (byte)fields.Unsigned("ProtocolMin"),
        ProtocolMax = (byte)fields.Unsigned("ProtocolMax"),
        ProtocolCur = (byte)fields.Unsigned("ProtocolCur"),
        DelegateMin = (byte)fields.Unsigned("DelegateMin"),
        DelegateMax = (byte)fields.Unsigned("DelegateMax"),
        DelegateCur = (byte)fields.Unsigned("DelegateCur"),
    };

    private static RelayHeader RelayOf(VectorFields fields) => new()
    {
        Ip = fields.Inner("DestAddr").Bytes("IP"),
        Port = fields.Inner("DestAddr").Signed("Port"),
        Zone = fields.Inner("DestAddr").Text("Zone"),
        DestinationName = fields.Text("DestName"),
    };

    private static CoordinateMessage CoordinateOf(VectorFields fields) => new()
    {
        Vector = fields["Vec"].ValueKind == JsonValueKind.Array
            ? fields["Vec"].EnumerateArray().Select(VectorFields.Double).ToArray()
            : null,
        Error = fields.Double("Error"),
        Adjustment = fields.Double("Adjustment"),
        Height = fields.Double("Height"),
    };

    private static SerfPushPull PushPullOf(VectorFields fields, bool withPlaces)
    {
        List<StatusTime> statuses = [];
        if (fields["StatusLTimes"].ValueKind == JsonValueKind.Object)
        {
            statuses.AddRange(fields["StatusLTimes"].EnumerateObject()
                .Select(entry => new StatusTime(ByteString.FromText(entry.Name), entry.Value.GetUInt64())));
            statuses.Sort((left, right) => left.Name.CompareTo(right.Name));
        }

        return new()
        {
            LamportTime = fields.Unsigned("LTime"),
            Statuses = fields["StatusLTimes"].ValueKind == JsonValueKind.Object ? statuses.ToArray() : null,
            LeftMembers = TextsOf(fields["LeftMembers"]),
            EventTime = fields.Unsigned("EventLTime"),
            Events = BucketsOf(fields["Events"], withPlaces),
            QueryTime = fields.Unsigned("QueryLTime"),
        };
    }

    private static EventBucket?[]? BucketsOf(JsonElement element, bool withPlaces)
    {
        if (element.ValueKind != JsonValueKind.Array)
        {
            return null;
        }

        List<EventBucket?> buckets = [];
        foreach (JsonElement place in element.EnumerateArray())
        {
            VectorFields fields = new(place);
            if (fields.IsNil)
            {
                if (withPlaces)
                {
                    buckets.Add(null);
                }

                continue;
            }

            EventBucket bucket = new(fields.Unsigned("LTime"));
            if (fields["Events"].ValueKind == JsonValueKind.Array)
            {
                foreach (JsonElement item in fields["Events"].EnumerateArray())
                {
                    VectorFields entry = new(item);
                    bucket.Entries.Add(new(new(entry.Text("Name")), entry.Bytes("Payload")));
                }
            }

            buckets.Add(bucket);
        }

        return buckets.ToArray();
    }

    private static SerfPushPull Unfold(SerfPushPullView view)
    {
        SortedDictionary<ByteString, ulong> times = [];
        ListReader<StatusTimeElement> statuses = new(view.Statuses);
        while (statuses.TryNext(out StatusTimeElement status))
        {
            times[ByteString.Copy(status.Name)] = status.Time;
        }

        ListReader<TextElement> left = new(view.LeftMembers);
        List<EventBucket?> buckets = [];
        ListReader<EventBucketElement> events = new(view.Events);
        while (events.TryNext(out EventBucketElement element))
        {
            EventBucket bucket = new(element.Time);
            ListReader<EventEntryElement> entries = new(element.Entries);
            while (entries.TryNext(out EventEntryElement entry))
            {
                byte[]? payload = entry.Payload.IsNil() ? null : entry.Payload.ToArray();
                bucket.Entries.Add(new(ByteString.Copy(entry.Name), payload));
            }

            buckets.Add(bucket);
        }

        StatusTime[] sorted = times.Select(entry => new StatusTime(entry.Key, entry.Value)).ToArray();
        return new()
        {
            LamportTime = view.LamportTime,
            Statuses = view.Statuses.IsEmpty ? null : sorted,
            LeftMembers = view.LeftMembers.IsEmpty ? null : CopyTexts(ref left).ToArray(),
            EventTime = view.EventTime,
            Events = view.Events.IsEmpty ? null : buckets.ToArray(),
            QueryTime = view.QueryTime,
        };
    }

    private static List<ByteString> CopyTexts(ref ListReader<TextElement> texts)
    {
        List<ByteString> copies = [];
        while (texts.TryNext(out TextElement text))
        {
            copies.Add(ByteString.Copy(text.Value));
        }

        return copies;
    }

    private static QueryMessage WithFiltersRewritten(QueryMessage query)
    {
        List<byte[]> filters = [];
        ListReader<QueryFilterElement> reader = new(query.Filters);
        while (reader.TryNext(out QueryFilterElement filter))
        {
            filters.Add(filter.Value.ToArray());
        }

        if (!query.Filters.IsEmpty)
        {
            query.Filters = EncodeList(filters);
        }

        return query;
    }

    private static byte[]? FiltersOf(JsonElement element) => element.ValueKind == JsonValueKind.Array
        ? EncodeList([.. element.EnumerateArray().Select(item => Convert.FromHexString(item.GetString()!))])
        : null;

    private static byte[] EncodeList(List<byte[]> items)
    {
        byte[] list = new byte[5 + items.Sum(item => 5 + item.Length)];
        MsgpackWriter writer = new(list);
        writer.WriteArrayHeader(items.Count);
        foreach (byte[] item in items)
        {
            writer.WriteBytes(item);
        }

        return list[..writer.Written];
    }

    private static ByteString[]? TextsOf(JsonElement element) => element.ValueKind == JsonValueKind.Array
        ? element.EnumerateArray().Select(item => new ByteString(VectorFile.Text(item))).ToArray()
        : null;

    private static Tags? TagsOf(JsonElement element) => element.ValueKind == JsonValueKind.Object
        ? Tags.From(element.EnumerateObject().Select(entry => KeyValuePair.Create(
            ByteString.FromText(entry.Name),
            ByteString.FromText(entry.Value.GetString()!))))
        : null;

    private static byte[] Write(Tags? tags)
    {
        if (tags is null)
        {
            return [0xff, 0xc0];
        }

        return TagsCodec.Encode(tags, TagsProtocolVersion);
    }

    private static byte[] Write(in SerfPushPull message)
    {
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        Assert.Equal(bytes.Length, WireCodec.Write(message, bytes));
        return bytes;
    }
}
