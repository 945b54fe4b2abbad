using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// Sends the responses of this node, and forwards those of other nodes
/// (<c>docs/protocol/cluster.md#query-responses</c>). A forged query may name the address of a victim, so the
/// number of responses to non-member addresses is limited
/// (<c>docs/protocol/wire.md#limited-answers</c>).
/// </summary>
internal sealed class QueryResponder(
    NodeContext node, IMemberView members, QueryResponseCollector open, PeerClient peers)
    : NodePart(node)
{
    /// <summary>
    /// Answers and acks in one second to addresses that belong to no member. These are enough for a few
    /// queries of a node that has just joined, and too few to flood the victim of a forged query.
    /// </summary>
    public const int UnverifiedResponseCountMax = 16;

    /// <summary>
    /// Searches in one second through all members for an address without a name. Only very old nodes leave
    /// out the name.
    /// </summary>
    public const int UnnamedLookupCountMax = 256;

    /// <summary>Answers waiting to be sent a second time. Further answers are sent only once.</summary>
    private const int RepeatedResponseCountMax = 1024;

    /// <summary>Flag in a report: an answer may still follow.</summary>
    public const byte ReportMayChange = 8;

    // Nodes below this version of the gossip protocol do not unwrap relayed messages.
    private const byte RelayProtocolMin = 5;

    // Bytes for the header of the payload and for the header of a relayed copy.
    private const int ReportOverhead = 64;

    private readonly DeadlineIndex<RepeatedResponse> _repeats = new();
    private readonly RateLimiter _unverifiedResponses = new(UnverifiedResponseCountMax);
    private readonly RateLimiter _unnamedLookups = new(UnnamedLookupCountMax);
    private readonly ByteBuffer _relayed = new();

    public override Instant Deadline => _repeats.Earliest;

    /// <summary>Answers a query, once.</summary>
    /// <returns>Null, or the reason why no answer was sent.</returns>
    public string? Respond(QueryEvent query, ReadOnlySpan<byte> payload, Instant now)
    {
        QueryResponseMessage response = NewResponse(query);
        response.Payload = payload;
        int size = WireCodec.SizeOf(response);
        bool isLong = size > Node.Options.QueryResponseSizeMax;
        if (size > SizeMaxFor(query))
        {
            return $"response exceeds limit of {SizeMaxFor(query)} bytes";
        }

        if (query.Responded)
        {
            return "response already sent";
        }

        if (now > query.Deadline)
        {
            return "response is past the deadline";
        }

        if (isLong ? !SendLong(query, response, now) : !Send(query, response, now))
        {
            return "failed to send the response to " + query.Source;
        }

        query.Responded = true;
        return null;
    }

    /// <summary>
    /// Reports to the sender of a query why this node has no answer, if the sender asked for that.
    /// </summary>
    /// <param name="mayChange">An answer may still follow.</param>
    /// <param name="detail">Truncated if it would make the packet too long.</param>
    public void Report(
        QueryEvent query, QuerySilence reason, bool mayChange, ReadOnlySpan<byte> detail, Instant now)
    {
        if (!query.WantsReport || query.Responded || now > query.Deadline)
        {
            return;
        }

        // The output of a failed handler may contain secrets, which are for members only.
        detail = IsMember(query.SourceNode.Span, query.Source, now) ? detail : default;
        QueryResponseMessage report = NewResponse(query);
        report.Flags = QueryResponseMessage.FlagAck;
        report.Report = (byte)((byte)reason | (mayChange ? ReportMayChange : 0));
        int room = Node.Options.QueryResponseSizeMax - WireCodec.SizeOf(report) - ReportOverhead;
        report.Payload = detail[..Math.Clamp(room, 0, detail.Length)];
        _ = Send(query, report, now);
    }

    /// <summary>The size of the longest answer message that the sender of the query accepts.</summary>
    public int SizeMaxFor(QueryEvent query) =>
        TakesLongResponse(query) ? Limits.LongResponseSizeMax : Node.Options.QueryResponseSizeMax;

    /// <summary>Bytes of the message with this answer.</summary>
    public int SizeOf(QueryEvent query, ReadOnlySpan<byte> payload)
    {
        QueryResponseMessage response = NewResponse(query);
        response.Payload = payload;
        return WireCodec.SizeOf(response);
    }

    /// <summary>Acknowledges the query to its sender.</summary>
    public void Acknowledge(QueryEvent query, Instant now)
    {
        QueryResponseMessage ack = NewResponse(query);
        ack.Flags = QueryResponseMessage.FlagAck;
        ack.AliveCount = query.WantsReport ? (uint)Node.Swim.AliveCount : 0;
        if (!Send(query, ack, now))
        {
            Node.ThrottledLog.Write(now, LogLevel.Err, $"serf: failed to send ack to {query.Source}");
        }
    }

    /// <summary>
    /// Forwards a response to its recipient. Only responses are forwarded, and only to members, because a
    /// relay must not become an open forwarder.
    /// </summary>
    /// <returns>False if the message cannot be decoded.</returns>
    public bool Forward(ReadOnlySpan<byte> body, Instant now)
    {
        if (WireCodec.Read(body, out RelayHeader header, out ReadOnlySpan<byte> inner) != ReadStatus.Ok
            || inner.IsEmpty || header.Port is < 1 or > ushort.MaxValue
            || !NodeAddress.TryFromBytes(header.Ip, (ushort)header.Port, out NodeAddress target))
        {
            return false;
        }

        if (inner[0] == (byte)SerfMessageType.QueryResponse && IsMember(header.DestinationName, target, now))
        {
            Node.Swim.SendUserMessage(target, inner, checksum: false);
        }
        else
        {
            Node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing to relay a message to {target}");
        }

        return true;
    }

    public override void Advance(Instant now)
    {
        while (_repeats.First is { } response && response.Deadline <= now)
        {
            _repeats.Remove(response);
            Node.Swim.SendUserMessage(response.Target, response.Message, checksum: false);
        }
    }

    // Long answers are sent over streams. Only members that run this program accept them.
    private bool TakesLongResponse(QueryEvent query) =>
        query.WantsReport
        && members.Find(query.SourceNode.Span) is { } member && member.Address == query.Source;

    private bool SendLong(QueryEvent query, in QueryResponseMessage response, Instant now)
    {
        if (query.SourceNode == Node.Name)
        {
            open.HandleOwnResponse(response);
            return true;
        }

        using ByteBuffer message = new();
        Span<byte> space = message.GetSpan(WireCodec.SizeOf(response));
        message.Advance(WireCodec.Write(response, space));
        return peers.Send(query.Source, message.Written, now, Ended) != StreamId.None;

        void Ended(PeerOutcome outcome, Instant at)
        {
            if (outcome.Error is { } error)
            {
                Node.ThrottledLog.Write(
                    at, LogLevel.Err, $"serf: failed to send a long response to {query.Source}: {error}");
            }
        }
    }

    private QueryResponseMessage NewResponse(QueryEvent query) =>
        new() { LamportTime = query.LamportTime, Id = query.Id, From = Node.Name.Span };

    /// <summary>
    /// Sends a response straight to the sender of the query, and copies of it through other nodes.
    /// </summary>
    /// <returns>Whether the direct response was sent. The relayed copies are best effort.</returns>
    private bool Send(QueryEvent query, in QueryResponseMessage response, Instant now)
    {
        ReadOnlySpan<byte> targetName = query.SourceNode.Span;
        if (query.Source == Node.Swim.Address && Node.Name.Equals(targetName))
        {
            open.HandleOwnResponse(response);
            return true;
        }

        // A non-member address may belong to a node that has just joined, a node whose name is disputed, a
        // tool, or the victim of a forged query.
        bool isMember = IsMember(targetName, query.Source, now);
        if (!isMember && !_unverifiedResponses.TryTake(now))
        {
            return false;
        }

        ReadOnlySpan<byte> message = Node.Encode(response);
        bool isSent = Node.Swim.SendUserMessage(query.Source, message, checksum: false);

        // Relays matter most when this node has no route to the sender.
        if (isMember && query.RelayFactor > 0 && members.Count > query.RelayFactor)
        {
            SendThroughOthers(query, message);
        }

        Instant again = now + Node.Options.ResponseRepeatDelay;
        if (isSent && again > now && again <= query.Deadline
            && _repeats.Count < RepeatedResponseCountMax && DropsDuplicates(targetName, query.Source))
        {
            _repeats.Set(new RepeatedResponse(query.Source, message.ToArray()), again);
        }

        return isSent;
    }

    /// <summary>
    /// The member ignores duplicate responses. That feature arrived together with relaying, which produces
    /// duplicates.
    /// </summary>
    private bool DropsDuplicates(ReadOnlySpan<byte> name, in NodeAddress address) =>
        members.Find(name) is { } member && member.Address == address
        && member.Versions.ProtocolMax >= RelayProtocolMin;

    private void SendThroughOthers(QueryEvent query, ReadOnlySpan<byte> message)
    {
        Span<byte> ip = stackalloc byte[16];
        RelayHeader header = new()
        {
            Ip = ip[..query.Source.WriteIp(ip)],
            Port = query.Source.Port,
            DestinationName = query.SourceNode.Span,
        };
        int size = WireCodec.SizeOf(header) + message.Length;
        if (size > Node.Options.QueryResponseSizeMax)
        {
            return;
        }

        _relayed.Clear();
        Span<byte> wrapped = _relayed.GetSpan(size);
        message.CopyTo(wrapped[WireCodec.Write(header, wrapped)..]);

        // The search ends after three random draws for each member. Finding fewer relays than requested is
        // harmless.
        Span<int> chosen = stackalloc int[query.RelayFactor];
        int count = 0;
        for (int draw = 0; draw < 3 * members.Count && count < query.RelayFactor; draw++)
        {
            int index = Node.Random.Next(members.Count);
            ClusterMember member = members.All[index];
            if (member.Status == MemberStatus.Alive && member.Name != Node.Name
                && member.Versions.ProtocolMax >= RelayProtocolMin && !chosen[..count].Contains(index))
            {
                chosen[count++] = index;
                Node.Swim.SendUserMessage(member.Address, wrapped[..size], checksum: false);
            }
        }
    }

    // Old nodes omit the name, so all members must be searched for the address, and one packet may trigger
    // that thousands of times. Above the limit, the sender is treated as a non-member.
    private bool IsMember(ReadOnlySpan<byte> name, in NodeAddress address, Instant now)
    {
        if (!name.IsEmpty)
        {
            return members.Find(name) is { } named && named.Address == address;
        }

        return _unnamedLookups.TryTake(now) && members.HasAt(address);
    }
}

/// <summary>An answer that is sent a second time, in case the first packet was lost.</summary>
internal sealed class RepeatedResponse(NodeAddress target, byte[] message) : DeadlineEntry
{
    public NodeAddress Target { get; } = target;

    public byte[] Message { get; } = message;
}
