using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Store.Replication;
using Serf.Deploys;
using Serf.Jobs.Decode;
using Serf.Jobs.WorkQueue;
using Serf.Once.Decode;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cli.Decode;

/// <summary>
/// Decodes gossip messages and the Serf messages inside them. A message that cannot be decoded completely has
/// no fields, except for a push/pull, which keeps the members read before the error.
/// </summary>
internal static class MessageDecoder
{
    /// <summary>
    /// User events of one push/pull that <c>serf decode</c> prints: all that fit into the 512 slots of a
    /// node. An event may take one byte on the wire, and takes many times that when it is printed.
    /// </summary>
    public const int DecodeEventCountMax = 512 * Limits.EventsPerTimeMax;

    private const byte CoordinateVersion = 1;

    /// <summary>Null for a type that carries no message.</summary>
    public static string? NameOf(MessageType type) => type switch
    {
        MessageType.Ping => "ping",
        MessageType.IndirectPing => "indirectPing",
        MessageType.Ack => "ack",
        MessageType.Suspect => "suspect",
        MessageType.Alive => "alive",
        MessageType.Dead => "dead",
        MessageType.PushPull => "pushPull",
        MessageType.User => "user",
        MessageType.Nack => "nack",
        MessageType.Err => "err",
        MessageType.Digest => "digest",
        MessageType.Difference => "difference",
        MessageType.TreeBatch => "treeBatch",
        MessageType.TreeAck => "treeAck",
        _ => null,
    };

    /// <summary>The error message for a status; null on success.</summary>
    public static string? Reason(ReadStatus status) => status switch
    {
        ReadStatus.Ok => null,
        ReadStatus.NeedMore => "cut short",
        ReadStatus.TooLarge => "larger than anything a node takes",
        _ => "does not decode",
    };

    /// <param name="type">A type that carries a message.</param>
    /// <param name="body">Starts after the type byte; on a stream, after the content size.</param>
    public static DecodedObject Read(MessageType type, ReadOnlySpan<byte> body)
    {
        DecodedObject message = new(NameOf(type), []);
        message.Error = type switch
        {
            MessageType.Ping => FieldCollector.Read<Ping>(body, message),
            MessageType.IndirectPing => FieldCollector.Read<IndirectPing>(body, message),
            MessageType.Ack => ReadAck(body, message),
            MessageType.Suspect or MessageType.Dead => FieldCollector.Read<Suspect>(body, message),
            MessageType.Alive => FieldCollector.Read<Alive>(body, message),
            MessageType.Nack => FieldCollector.Read<Nack>(body, message),
            MessageType.User => ReadSerf(body, message),
            MessageType.PushPull => ReadMembers(body, message),
            MessageType.Digest => ReadDigest(body, message),
            MessageType.Difference => ReadDifference(body, message),
            MessageType.TreeBatch => ReadTreeBatch(body, message),
            MessageType.TreeAck => ReadTreeAck(body, message),
            _ => FieldCollector.Read<ErrReply>(body, message),
        };
        return message;
    }

    private static string? ReadSerf(ReadOnlySpan<byte> content, DecodedObject message)
    {
        // Nodes ignore an empty message without reporting an error.
        DecodedObject? serf = content.IsEmpty ? null : Read(content);
        if (serf?.Error is null)
        {
            message.Add("serf", serf);
        }

        return serf?.Error;
    }

    private static string? ReadAck(ReadOnlySpan<byte> body, DecodedObject message)
    {
        ReadStatus status = WireCodec.Read(body, out Ack ack);
        if (status != ReadStatus.Ok)
        {
            return Reason(status);
        }

        List<DecodedField> fields = FieldCollector.Collect(ack);
        Span<double> vector = stackalloc double[Limits.CoordinateDimensionCountMax];
        if (!ack.Payload.IsEmpty && ack.Payload[0] == CoordinateVersion
            && WireCodec.Read(ack.Payload[1..], out CoordinateMessage read, vector) == ReadStatus.Ok)
        {
            // SeqNo, Payload
            fields[1] = fields[1] with { Use = FieldUse.Raw };
            DecodedObject coordinate = new(null, FieldCollector.Collect(read));
            fields.Add(new DecodedField("coordinate", coordinate, FieldUse.Content));
        }

        message.Add("fields", new DecodedObject(null, fields));
        return null;
    }

    /// <param name="body">A full or partial push/pull.</param>
    private static string? ReadMembers(ReadOnlySpan<byte> body, DecodedObject message)
    {
        MsgpackReader reader = new(body);
        ReadStatus status = WireCodec.Read(ref reader, out PushPullHeader header);
        if (status != ReadStatus.Ok)
        {
            return Reason(status);
        }

        int start = reader.Consumed;
        int count = 0;
        while (count < header.NodeCount && status == ReadStatus.Ok)
        {
            status = WireCodec.Read(ref reader, out NodeRecord _);
            count += status == ReadStatus.Ok ? 1 : 0;
        }

        message.Add("join", header.Join);
        message.Add("nodes", ReadNodes(body[start..reader.Consumed].ToArray(), count));
        if (status != ReadStatus.Ok || (ulong)header.UserStateSize > (ulong)reader.Remaining.Length)
        {
            return Reason(status == ReadStatus.Ok ? ReadStatus.NeedMore : status);
        }

        if (header.UserStateSize == 0)
        {
            message.Add("userState", null, FieldUse.Raw);
            return null;
        }

        ReadOnlySpan<byte> state = reader.Remaining[..(int)header.UserStateSize];
        int index = message.Fields.Count;
        string? error = ReadSerf(state, message);
        FieldUse use = error is null ? FieldUse.Raw : FieldUse.Always;
        message.Fields.Insert(index, new DecodedField("userState", state.ToArray(), use));
        return error is null ? null : "user state: " + error;
    }

    // There may be a million nodes. Each is read when it is printed.
    private static IEnumerable<DecodedObject> ReadNodes(byte[] records, int count)
    {
        int position = 0;
        for (; count > 0; count--)
        {
            MsgpackReader reader = new(records.AsSpan(position));
            WireCodec.Read(ref reader, out NodeRecord record);
            position += reader.Consumed;
            yield return new DecodedObject(null, FieldCollector.Collect(record));
        }
    }

    // A digest's checksums mean nothing to a human, so they are omitted.
    private static string? ReadTreeBatch(ReadOnlySpan<byte> body, DecodedObject message)
    {
        if (!TreeBatch.TryRead(body, out TreeBatch batch))
        {
            return Reason(ReadStatus.Mismatch);
        }

        message.Add("session", (ulong)batch.Session);
        message.Add("number", (ulong)batch.Number);
        message.Add("stable", (ulong)batch.Stable);
        message.Add("range", (ulong)batch.Range);
        return null;
    }

    private static string? ReadTreeAck(ReadOnlySpan<byte> body, DecodedObject message)
    {
        if (!TreeAck.TryRead(body, out TreeAck ack))
        {
            return Reason(ReadStatus.Mismatch);
        }

        message.Add("session", (ulong)ack.Session);
        message.Add("next", (ulong)ack.Next);
        message.Add("broken", ack.IsBroken);
        return null;
    }

    private static string? ReadDigest(ReadOnlySpan<byte> content, DecodedObject message)
    {
        Span<ulong> sums = stackalloc ulong[BucketChecksums.Count];
        if (!StateDigest.TryRead(content, sums, out StateDigest digest))
        {
            return Reason(ReadStatus.Mismatch);
        }

        return digest.UserState.IsEmpty ? null : ReadSerf(digest.UserState, message);
    }

    private static string? ReadDifference(ReadOnlySpan<byte> content, DecodedObject message)
    {
        using ByteBuffer expanded = new();
        if (!StateDifference.TryRead(content, expanded, out StateDifference difference))
        {
            return Reason(ReadStatus.Mismatch);
        }

        message.Add("asks", !difference.Wanted.IsEmpty);
        return ReadMembers(difference.State, message);
    }

    /// <param name="message">A Serf-layer message, starting with its type byte.</param>
    /// <param name="depth">The number of relay messages that wrap it.</param>
    private static DecodedObject Read(ReadOnlySpan<byte> message, int depth = 0)
    {
        SerfMessageType type = (SerfMessageType)message[0];
        DecodedObject decoded = new(null, []);
        ReadOnlySpan<byte> body = message[1..];
        (decoded.Name, string? error) = type switch
        {
            SerfMessageType.Leave => ("leave", FieldCollector.Read<LeaveIntent>(body, decoded)),
            SerfMessageType.Join => ("join", FieldCollector.Read<JoinIntent>(body, decoded)),
            SerfMessageType.PushPull => ("pushPull", ReadPushPull(body, decoded)),
            SerfMessageType.UserEvent => ("userEvent", ReadEvent(body, decoded)),
            SerfMessageType.Query => ("query", ReadQuery(body, decoded)),
            SerfMessageType.QueryResponse =>
                ("queryResponse", FieldCollector.Read<QueryResponseMessage>(body, decoded)),

            // A responder that does not know the name answers nil, which reads as a member without a name.
            SerfMessageType.ConflictResponse =>
                ("conflictResponse", FieldCollector.Read<ConflictResponse>(body, decoded)),
            SerfMessageType.KeyRequest => ("keyRequest", FieldCollector.Read<KeyRequest>(body, decoded)),
            SerfMessageType.KeyResponse => ("keyResponse", FieldCollector.Read<KeyResponse>(body, decoded)),
            SerfMessageType.Relay => ("relay", ReadRelay(body, decoded, depth)),
            SerfMessageType.StoreRequest => ("storeRequest", ReadOwn(type, body, decoded)),
            SerfMessageType.StoreResponse => ("storePiece", ReadOwn(type, body, decoded)),
            SerfMessageType.Once => ("once", ReadOwn(type, body, decoded)),
            SerfMessageType.ResultRequest => ("runsRequest", ReadOwn(type, body, decoded)),
            SerfMessageType.ResultResponse => ("runsAnswer", ReadOwn(type, body, decoded)),
            SerfMessageType.OutputRequest => ("outputRequest", ReadOwn(type, body, decoded)),
            SerfMessageType.OutputResponse => ("outputPiece", ReadOwn(type, body, decoded)),
            SerfMessageType.Indirect => ("indirect", ReadOwn(type, body, decoded)),
            SerfMessageType.PieceRequest => ("fileRequest", ReadOwn(type, body, decoded)),
            SerfMessageType.PieceResponse => ("filePiece", ReadFilePiece(message, decoded)),
            SerfMessageType.CopyRequest => ("copyRequest", ReadOwn(type, body, decoded)),
            SerfMessageType.CopyResponse => ("copyResponse", ReadOwn(type, body, decoded)),
            SerfMessageType.RepairRequest => ("repairRequest", ReadOwn(type, body, decoded)),
            SerfMessageType.RepairResponse => ("repairResponse", ReadOwn(type, body, decoded)),
            SerfMessageType.Call => ("call", ReadOwn(type, body, decoded, depth)),
            SerfMessageType.EventBatch => ("eventBatch", ReadOwn(type, body, decoded)),
            SerfMessageType.KeptTable => ("keptTable", ReadOwn(type, body, decoded)),
            SerfMessageType.TreeEvent => ("treeEvent", ReadOwn(type, body, decoded, depth)),
            SerfMessageType.TreeReceipt => ("treeReceipt", ReadOwn(type, body, decoded)),
            _ when JobMessage.HasType(type) =>
                JobMessageDecoder.Read(type, body, decoded),
            _ => ((string?)null, (string?)null),
        };
        decoded.Error = decoded.Name is null ? $"no Serf message has type {message[0]}"
            : error is null ? null
            : $"{decoded.Name}: {error}";
        return decoded;
    }

    private static string? ReadPushPull(ReadOnlySpan<byte> body, DecodedObject decoded)
    {
        ReadStatus status = WireCodec.Read(body, out SerfPushPullView view);
        if (status != ReadStatus.Ok || CountEvents(view.Events) > DecodeEventCountMax)
        {
            return Reason(status == ReadStatus.Ok ? ReadStatus.TooLarge : status);
        }

        MsgpackReader events = new(view.Events);
        events.ReadArrayHeader(Limits.MemberCountMax, out int placeCount);
        decoded.Add("fields", new DecodedObject(null, FieldCollector.Collect(view)));
        decoded.Add("eventPlaces", (long)placeCount);
        return null;
    }

    // An entry is many times larger in the output than on the wire.
    private static int CountEvents(ReadOnlySpan<byte> events)
    {
        int count = 0;
        ListReader<EventBucketElement> buckets = new(events);
        while (count <= DecodeEventCountMax && buckets.TryNext(out EventBucketElement bucket))
        {
            MsgpackReader reader = new(bucket.Entries);
            reader.ReadArrayHeader(Limits.MemberCountMax, out int entryCount);
            count += 1 + entryCount;
        }

        return count;
    }

    // The options of a command are a part of its name, in which they are hard to read.
    private static string? ReadEvent(ReadOnlySpan<byte> body, DecodedObject decoded)
    {
        ReadStatus status = WireCodec.Read(body, out UserEventMessage message);
        if (status != ReadStatus.Ok)
        {
            return Reason(status);
        }

        List<DecodedField> fields = FieldCollector.Collect(message);
        if (message.Name.Length <= Limits.UserEventSizeMax
            && new UserEvent(0, ByteString.Copy(message.Name), null, false) is { Command: { } command } userEvent)
        {
            List<object?> excluded = [];
            for (int start = 0; start < command.Excluded.Length; start += RemoteCommand.KeySize)
            {
                excluded.Add(ByteString.FromText(command.Excluded.Substring(start, RemoteCommand.KeySize)));
            }

            List<DecodedField> options =
            [
                new("TimeoutSeconds", (long)command.TimeoutSeconds),
                new("Signed", userEvent.Signature is not null),
                new("Excluded", excluded),
            ];
            DecodedObject inner = new("command", [new("fields", new DecodedObject(null, options))]);
            fields.Add(new("command", inner, FieldUse.Content));
        }

        decoded.Add("fields", new DecodedObject(null, fields));
        return null;
    }

    private static string? ReadQuery(ReadOnlySpan<byte> body, DecodedObject decoded)
    {
        ReadStatus status = WireCodec.Read(body, out QueryMessage query);
        if (status != ReadStatus.Ok)
        {
            return Reason(status);
        }

        List<DecodedField> fields = FieldCollector.Collect(query);
        int index = fields.FindIndex(field => field.Key == "Filters");
        if (fields[index].Value is List<object?> filters)
        {
            fields[index] = fields[index] with { Use = FieldUse.Raw };
            List<object?> contents = filters.ConvertAll(ReadFilter);
            fields.Insert(index + 1, new DecodedField("filters", contents, FieldUse.Content));
        }

        // Only these queries carry a message of their own.
        if (query.Name.StartsWith("_serf_"u8) && query.Name.EndsWith("-key"u8)
            && !query.Payload.IsEmpty && query.Payload[0] == (byte)SerfMessageType.KeyRequest)
        {
            DecodedField request = ReadInner("payload", query.Payload, Limits.PacketDepthMax - 1);
            fields.Add(request with { Use = FieldUse.Content });
        }

        decoded.Add("fields", new DecodedObject(null, fields));
        return null;
    }

    private static object? ReadFilter(object? value)
    {
        byte[]? filter = (byte[]?)value;
        if (filter is [WireCodec.TagFilterKind, ..])
        {
            DecodedObject tag = new("filterTag", []);
            if (FieldCollector.Read<TagFilter>(filter.AsSpan(1), tag) is null)
            {
                return tag;
            }
        }
        else if (filter is [WireCodec.NodeFilterKind, _, ..])
        {
            List<object?> names = FieldCollector.Elements<TextElement>(
                filter.AsSpan(1), out ReadStatus status);
            if (status == ReadStatus.Ok)
            {
                return new DecodedObject("filterNode", [new DecodedField("fields", names)]);
            }
        }

        return filter;
    }

    private static string? ReadRelay(ReadOnlySpan<byte> body, DecodedObject decoded, int depth)
    {
        ReadStatus status = WireCodec.Read(body, out RelayHeader header, out ReadOnlySpan<byte> inner);
        if (status == ReadStatus.Ok)
        {
            DecodedObject fields = new(null, []);
            fields.Add("header", new DecodedObject(null, FieldCollector.Collect(header)));
            fields.Fields.Add(ReadInner("inner", inner, depth));
            decoded.Add("fields", fields, FieldUse.Content);
        }

        return Reason(status);
    }

    private static List<DecodedField>? ReadCall(ReadOnlySpan<byte> body, int depth) =>
        CallHeader.Read(body, out ReadOnlySpan<byte> inner) is not { } header ? null :
        [
            new("RoundTrip", (long)header.RoundTrip.TotalMilliseconds),
            new("PieceSize", (long)header.PieceSize),
            new("Known", (long)header.Known.Count),
            ReadInner("inner", inner, depth),
        ];

    private static List<DecodedField>? ReadBatch(ReadOnlySpan<byte> body)
    {
        using ByteBuffer content = new();
        return EventBatch.TryUnpack(body, content) ? [new("Size", (long)content.Length)] : null;
    }

    private static List<DecodedField>? ReadIndirect(ReadOnlySpan<byte> body)
    {
        if (!IndirectMessage.TryRead(body, out IndirectMessage indirect))
        {
            return null;
        }

        return
        [
            new(indirect.IsForwarded ? "Relay" : "To", ByteString.Copy(indirect.Node)),
            ReadInner("inner", indirect.Inner, depth: 0),
        ];
    }

    private static List<DecodedField>? ReadTreeEvent(ReadOnlySpan<byte> body, int depth)
    {
        if (!LongEventPlace.TryRead(body, out LongEventPlace place, out ReadOnlySpan<byte> userEvent))
        {
            return null;
        }

        return
        [
            new("Token", place.Token),
            new("MemberSum", (long)place.MemberSum),
            new("Position", (long)place.Position),
            ReadInner("inner", userEvent, depth),
        ];
    }

    private static List<DecodedField>? ReadTreeReceipt(ReadOnlySpan<byte> body) =>
        LongEventReceipt.Read(body) is { } receipt
            ? [new("From", (long)receipt.From), new("Count", (long)receipt.Tokens.Count)]
            : null;

    /// <summary>Decodes a Serf message, or shows the raw bytes if they are not one.</summary>
    private static DecodedField ReadInner(string key, ReadOnlySpan<byte> message, int depth)
    {
        bool mayRead = !message.IsEmpty && depth < Limits.PacketDepthMax;
        DecodedObject? inner = mayRead ? Read(message, depth + 1) : null;
        byte[]? bytes = message.IsNil() ? null : message.ToArray();
        return new DecodedField(key, inner is { Error: null } ? inner : bytes);
    }

    /// <summary>
    /// Messages specific to Serf.Native (<c>docs/protocol/README.md</c>). They are not encoded as maps,
    /// so their field names are defined here.
    /// </summary>
    private static string? ReadOwn(SerfMessageType type, ReadOnlySpan<byte> body, DecodedObject decoded, int depth = 0)
    {
        List<DecodedField>? fields = type switch
        {
            SerfMessageType.StoreRequest when StoreRequest.TryRead(body, out StoreRequest request) =>
            [
                new("Token", request.Token),
                new("From", request.From),
                new("To", request.To),
                new("Node", ByteString.Copy(request.Node)),
            ],
            SerfMessageType.StoreResponse when StoreResponse.TryRead(body, out StoreResponse piece) =>
            [
                new("Token", piece.Token),
                new("Next", piece.Next),
                new("Size", (long)piece.RawSize),
                new("PackedSize", (long)piece.Packed.Length),
            ],
            SerfMessageType.Once => VoteMessageDecoder.Message(body),
            SerfMessageType.OutputRequest => ReadOutputRequest(body),
            SerfMessageType.OutputResponse => ReadOutputPiece(body),
            SerfMessageType.Indirect => ReadIndirect(body),
            SerfMessageType.Call => ReadCall(body, depth),
            SerfMessageType.EventBatch => ReadBatch(body),
            SerfMessageType.TreeEvent => ReadTreeEvent(body, depth),
            SerfMessageType.TreeReceipt => ReadTreeReceipt(body),
            SerfMessageType.KeptTable or SerfMessageType.CopyRequest or SerfMessageType.CopyResponse
                or SerfMessageType.RepairRequest or SerfMessageType.RepairResponse =>
                [new("Size", (long)body.Length)],
            SerfMessageType.PieceRequest when PieceRequest.Read(body) is { } request =>
            [
                new("ID", request.Id.Span.ToArray()),
                new("Insists", request.Insists),
                new("Lane", (long)request.Lane),
                new("Wanted", request.Wanted),
                new("PartSize", (long)request.PartSize),
                new("Start", (long)request.Start),
            ],
            SerfMessageType.ResultRequest when ResultRequest.TryRead(body, out ResultRequest request) =>
            [
                new("Token", request.Token),
                new("Event", ByteString.FromText(request.Id.ToString())),
                new("Retry", request.Retry.Number),
                new("OutputSize", (long)request.OutputSizeMax),
                new("Node", request.Node),
                .. request.Retry.Stop is null ? [] : (List<DecodedField>)[new("Stop", true)],
            ],
            SerfMessageType.ResultResponse
                when ResultResponse.Read(body, out ulong token, out ReadOnlySpan<byte> node) is { } report =>
            [
                new("Token", token),
                new("Node", ByteString.Copy(node)),
                new("State", ByteString.FromText(RunsRecord.NameOf(report.State))),
                new("KeepsEvents", report.KeepsEvents),
                new("Results", new List<HandlerResult>(report.Results).ConvertAll(ReadResult)),
            ],
            _ => null,
        };
        if (fields is null)
        {
            bool isRequest = type is SerfMessageType.StoreRequest or SerfMessageType.ResultRequest;
            return Reason(isRequest ? ReadStatus.NeedMore : ReadStatus.Mismatch);
        }

        decoded.Add("fields", new DecodedObject(null, fields));
        return null;
    }

    private static List<DecodedField>? ReadOutputRequest(ReadOnlySpan<byte> body) =>
        OutputRequest.Read(body) is not { } request ? null :
        [
            new("Token", request.Token),
            new("Event", ByteString.FromText(request.Id.ToString())),
            new("Offset", request.Offset),
            new("Immediate", request.IsImmediate),
            new("Node", request.Node),
            new("SpreadMilliseconds", (long)request.Spread.TotalMilliseconds),
        ];

    private static List<DecodedField>? ReadOutputPiece(ReadOnlySpan<byte> body) =>
        OutputResponse.Read(body.ToArray()) is not { Piece: { } piece } response ? null :
        [
            new("Token", response.Token),
            new("Node", response.Node),
            new("Offset", piece.Offset),
            new("Size", piece.Size),
            new("Series", piece.Series),
            new("SeriesStart", piece.SeriesStart),
            new("Output", piece.Bytes.ToArray()),
        ];

    private static string? ReadFilePiece(ReadOnlySpan<byte> message, DecodedObject decoded)
    {
        if (PieceResponse.Read(message) is not { } piece)
        {
            return Reason(ReadStatus.Mismatch);
        }

        string[] statuses = ["piece", "busy", "nothing-yet", "not-fetching"];
        List<DecodedField> fields =
        [
            new("Status", ByteString.FromText(statuses[(int)piece.Status])),
            new("Number", (long)piece.Number),
            new("Size", (long)(message.Length - piece.Offset)),
        ];
        decoded.Add("fields", new DecodedObject(null, fields));
        return null;
    }

    private static DecodedObject ReadResult(HandlerResult result) => new(
        null,
        [
            new("Command", ByteString.FromText(result.Command)),
            new("Attempt", (long)result.Attempt),
            new("Failure", ByteString.FromText(result.Failure)),
            new("Milliseconds", (long)result.Duration.TotalMilliseconds),
            new("EndedAt", result.EndedAt),
            new("Over", result.IsOver),
            new("Output", result.Output),
        ]);
}
