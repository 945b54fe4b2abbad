using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc;
using Serf.Wire;

namespace Serf.Cli.Decode;

/// <summary>
/// Decodes gossip messages and the Serf messages inside them. A message that cannot be decoded completely has
/// no fields, except for a push/pull, which keeps the members read before the error.
/// </summary>
internal static class MessageReadings
{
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
    public static ReadingObject Read(MessageType type, ReadOnlySpan<byte> body)
    {
        ReadingObject message = new(NameOf(type), []);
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
            _ => FieldCollector.Read<ErrReply>(body, message),
        };
        return message;
    }

    private static string? ReadSerf(ReadOnlySpan<byte> content, ReadingObject message)
    {
        // Nodes ignore an empty message without reporting an error.
        ReadingObject? serf = content.IsEmpty ? null : Read(content);
        if (serf?.Error is null)
        {
            message.Add("serf", serf);
        }

        return serf?.Error;
    }

    private static string? ReadAck(ReadOnlySpan<byte> body, ReadingObject message)
    {
        ReadStatus status = WireCodec.TryRead(body, out Ack ack);
        if (status != ReadStatus.Ok)
        {
            return Reason(status);
        }

        List<Reading> fields = FieldCollector.Collect(ack);
        Span<double> vector = stackalloc double[Limits.CoordinateDimensionCountMax];
        if (!ack.Payload.IsEmpty && ack.Payload[0] == CoordinateVersion
            && WireCodec.TryRead(ack.Payload[1..], out CoordinateMessage read, vector) == ReadStatus.Ok)
        {
            // SeqNo, Payload
            fields[1] = fields[1] with { Use = FieldUse.Raw };
            ReadingObject coordinate = new(null, FieldCollector.Collect(read));
            fields.Add(new Reading("coordinate", coordinate, FieldUse.Content));
        }

        message.Add("fields", new ReadingObject(null, fields));
        return null;
    }

    /// <param name="body">A full or partial push/pull.</param>
    private static string? ReadMembers(ReadOnlySpan<byte> body, ReadingObject message)
    {
        MsgpackReader reader = new(body);
        ReadStatus status = WireCodec.TryRead(ref reader, out PushPullHeader header);
        if (status != ReadStatus.Ok)
        {
            return Reason(status);
        }

        int start = reader.Consumed;
        int count = 0;
        while (count < header.NodeCount && status == ReadStatus.Ok)
        {
            status = WireCodec.TryRead(ref reader, out NodeRecord _);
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
        int place = message.Fields.Count;
        string? error = ReadSerf(state, message);
        FieldUse use = error is null ? FieldUse.Raw : FieldUse.Always;
        message.Fields.Insert(place, new Reading("userState", state.ToArray(), use));
        return error is null ? null : "user state: " + error;
    }

    // There may be a million nodes. Each is read when it is printed.
    private static IEnumerable<ReadingObject> ReadNodes(byte[] records, int count)
    {
        int position = 0;
        for (; count > 0; count--)
        {
            MsgpackReader reader = new(records.AsSpan(position));
            WireCodec.TryRead(ref reader, out NodeRecord record);
            position += reader.Consumed;
            yield return new ReadingObject(null, FieldCollector.Collect(record));
        }
    }

    // A digest's checksums mean nothing to a human, so they are omitted.
    private static string? ReadDigest(ReadOnlySpan<byte> content, ReadingObject message)
    {
        Span<ulong> sums = stackalloc ulong[HashSums.Count];
        if (!StateDigest.TryRead(content, sums, out StateDigest digest))
        {
            return Reason(ReadStatus.Mismatch);
        }

        return digest.UserState.IsEmpty ? null : ReadSerf(digest.UserState, message);
    }

    private static string? ReadDifference(ReadOnlySpan<byte> content, ReadingObject message)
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
    private static ReadingObject Read(ReadOnlySpan<byte> message, int depth = 0)
    {
        SerfMessageType type = (SerfMessageType)message[0];
        ReadingObject reading = new(null, []);
        ReadOnlySpan<byte> body = message[1..];
        (reading.Name, string? fault) = type switch
        {
            SerfMessageType.Leave => ("leave", FieldCollector.Read<LeaveIntent>(body, reading)),
            SerfMessageType.Join => ("join", FieldCollector.Read<JoinIntent>(body, reading)),
            SerfMessageType.PushPull => ("pushPull", ReadPushPull(body, reading)),
            SerfMessageType.UserEvent => ("userEvent", FieldCollector.Read<UserEventMessage>(body, reading)),
            SerfMessageType.Query => ("query", ReadQuery(body, reading)),
            SerfMessageType.QueryResponse =>
                ("queryResponse", FieldCollector.Read<QueryResponseMessage>(body, reading)),

            // A responder that does not know the name answers nil, which reads as a member without a name.
            SerfMessageType.ConflictResponse =>
                ("conflictResponse", FieldCollector.Read<ConflictResponse>(body, reading)),
            SerfMessageType.KeyRequest => ("keyRequest", FieldCollector.Read<KeyRequest>(body, reading)),
            SerfMessageType.KeyResponse => ("keyResponse", FieldCollector.Read<KeyResponse>(body, reading)),
            SerfMessageType.Relay => ("relay", ReadRelay(body, reading, depth)),
            SerfMessageType.StoreRequest => ("storeRequest", ReadOwn(type, body, reading)),
            SerfMessageType.StorePiece => ("storePiece", ReadOwn(type, body, reading)),
            SerfMessageType.VoteRequest => ("voteRequest", ReadOwn(type, body, reading)),
            SerfMessageType.VoteAnswer => ("voteAnswer", ReadOwn(type, body, reading)),
            SerfMessageType.Once => ("once", ReadOwn(type, body, reading)),
            SerfMessageType.RunsRequest => ("runsRequest", ReadOwn(type, body, reading)),
            SerfMessageType.RunsAnswer => ("runsAnswer", ReadOwn(type, body, reading)),
            _ when ItemMessage.HasType(type) =>
                ItemReadings.Read(type, body, reading),
            _ => ((string?)null, (string?)null),
        };
        reading.Error = reading.Name is null ? $"no Serf message has type {message[0]}"
            : fault is null ? null
            : $"{reading.Name}: {fault}";
        return reading;
    }

    private static string? ReadPushPull(ReadOnlySpan<byte> body, ReadingObject reading)
    {
        ReadStatus status = WireCodec.TryRead(body, out SerfPushPullView view);
        if (status != ReadStatus.Ok || CountEvents(view.Events) > Limits.DecodeEventCountMax)
        {
            return Reason(status == ReadStatus.Ok ? ReadStatus.TooLarge : status);
        }

        MsgpackReader events = new(view.Events);
        events.TryReadArrayHeader(Limits.MemberCountMax, out int placeCount);
        reading.Add("fields", new ReadingObject(null, FieldCollector.Collect(view)));
        reading.Add("eventPlaces", (long)placeCount);
        return null;
    }

    // An entry is many times larger in the output than on the wire.
    private static int CountEvents(ReadOnlySpan<byte> events)
    {
        int count = 0;
        ListReader<EventBucketElement> buckets = new(events);
        while (count <= Limits.DecodeEventCountMax && buckets.TryNext(out EventBucketElement bucket))
        {
            MsgpackReader reader = new(bucket.Entries);
            reader.TryReadArrayHeader(Limits.MemberCountMax, out int entryCount);
            count += 1 + entryCount;
        }

        return count;
    }

    private static string? ReadQuery(ReadOnlySpan<byte> body, ReadingObject reading)
    {
        ReadStatus status = WireCodec.TryRead(body, out QueryMessage query);
        if (status != ReadStatus.Ok)
        {
            return Reason(status);
        }

        List<Reading> fields = FieldCollector.Collect(query);
        int place = fields.FindIndex(field => field.Key == "Filters");
        if (fields[place].Value is List<object?> filters)
        {
            fields[place] = fields[place] with { Use = FieldUse.Raw };
            List<object?> contents = filters.ConvertAll(ReadFilter);
            fields.Insert(place + 1, new Reading("filters", contents, FieldUse.Content));
        }

        // Only these queries carry a message of their own.
        if (query.Name.StartsWith("_serf_"u8) && query.Name.EndsWith("-key"u8)
            && !query.Payload.IsEmpty && query.Payload[0] == (byte)SerfMessageType.KeyRequest)
        {
            Reading request = ReadInner("payload", query.Payload, Limits.PacketDepthMax - 1);
            fields.Add(request with { Use = FieldUse.Content });
        }

        reading.Add("fields", new ReadingObject(null, fields));
        return null;
    }

    private static object? ReadFilter(object? value)
    {
        byte[]? filter = (byte[]?)value;
        if (filter is [WireCodec.TagFilterKind, ..])
        {
            ReadingObject tag = new("filterTag", []);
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
                return new ReadingObject("filterNode", [new Reading("fields", names)]);
            }
        }

        return filter;
    }

    private static string? ReadRelay(ReadOnlySpan<byte> body, ReadingObject reading, int depth)
    {
        ReadStatus status = WireCodec.TryRead(body, out RelayHeader header, out ReadOnlySpan<byte> inner);
        if (status == ReadStatus.Ok)
        {
            ReadingObject fields = new(null, []);
            fields.Add("header", new ReadingObject(null, FieldCollector.Collect(header)));
            fields.Fields.Add(ReadInner("inner", inner, depth));
            reading.Add("fields", fields, FieldUse.Content);
        }

        return Reason(status);
    }

    /// <summary>Decodes a Serf message, or shows the raw bytes if they are not one.</summary>
    private static Reading ReadInner(string key, ReadOnlySpan<byte> message, int depth)
    {
        bool mayRead = !message.IsEmpty && depth < Limits.PacketDepthMax;
        ReadingObject? inner = mayRead ? Read(message, depth + 1) : null;
        byte[]? bytes = message.IsNil() ? null : message.ToArray();
        return new Reading(key, inner is { Error: null } ? inner : bytes);
    }

    /// <summary>
    /// Messages specific to Serf.Native (<c>docs/protocol/extensions.md</c>). They are not encoded as maps,
    /// so their field names are defined here.
    /// </summary>
    private static string? ReadOwn(SerfMessageType type, ReadOnlySpan<byte> body, ReadingObject reading)
    {
        List<Reading>? fields = type switch
        {
            SerfMessageType.StoreRequest when StoreRequest.TryRead(body, out StoreRequest request) =>
            [
                new("Token", request.Token),
                new("From", request.From),
                new("To", request.To),
                new("Node", ByteString.Copy(request.Node)),
            ],
            SerfMessageType.StorePiece when StorePiece.TryRead(body, out StorePiece piece) =>
            [
                new("Token", piece.Token),
                new("Next", piece.Next),
                new("Size", (long)piece.RawSize),
                new("PackedSize", (long)piece.Packed.Length),
            ],
            SerfMessageType.VoteRequest => VoteReadings.Request(body),
            SerfMessageType.VoteAnswer => VoteReadings.Answer(body),
            SerfMessageType.Once => VoteReadings.Message(body),
            SerfMessageType.RunsRequest when RunsRequest.TryRead(body, out RunsRequest request) =>
            [
                new("Token", request.Token),
                new("Event", ByteString.FromText(request.Id.ToString())),
                new("Retry", request.Retry.Number),
                new("OutputSize", (long)request.OutputSizeMax),
                new("Node", ByteString.Copy(request.Node)),
            ],
            SerfMessageType.RunsAnswer
                when RunsAnswer.Read(body, out ulong token, out ReadOnlySpan<byte> node) is { } report =>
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
            bool isRequest = type is SerfMessageType.StoreRequest or SerfMessageType.RunsRequest;
            return Reason(isRequest ? ReadStatus.NeedMore : ReadStatus.Mismatch);
        }

        reading.Add("fields", new ReadingObject(null, fields));
        return null;
    }

    private static ReadingObject ReadResult(HandlerResult result) => new(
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
