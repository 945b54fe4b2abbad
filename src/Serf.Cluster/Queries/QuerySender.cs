using System;
using System.Buffers.Binary;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.Gossip;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>Sends queries to the cluster (<c>docs/protocol/cluster.md#queries</c>).</summary>
internal sealed class QuerySender(
    NodeContext node,
    LamportClock clock,
    IMemberView members,
    QueryResponseCollector open,
    QueryReceiver receiver,
    BroadcastQueues broadcasts)
{
    /// <summary>
    /// Members of a cluster in which each query requests acks, even if its caller does not want them. A query
    /// waits for the answer of a node that is not a member here only if the node has acknowledged it.
    /// </summary>
    private const int QuietAckMemberCountMax = 128;

    private const int ProtocolMin = 4;

    /// <summary>How long a query lasts unless it sets its own timeout. Grows with the cluster.</summary>
    public TimeSpan DefaultTimeout => node.Swim.Options.GossipInterval
        * BroadcastQueue.RetransmitLimit(node.Options.QueryTimeoutMultiplier, node.Swim.AliveCount);

    /// <returns>Null, or the reason why the query was refused. The sink is not called then.</returns>
    public EventRejection? Begin(QueryParameters parameters, IQuerySink sink, Instant now)
    {
        if (node.Options.ProtocolVersion < ProtocolMin)
        {
            return EventRejection.Invalid("Feature not supported");
        }

        if (node.State == LifecycleState.Shutdown)
        {
            return EventRejection.Invalid("Query called after Shutdown");
        }

        TimeSpan timeout = parameters.Timeout == TimeSpan.Zero ? DefaultTimeout : parameters.Timeout;
        Span<byte> ip = stackalloc byte[16];
        QueryMessage message = new()
        {
            LamportTime = clock.Time,
            Id = NewId(),
            Address = ip[..node.Swim.Address.WriteIp(ip)],
            Port = node.Swim.Address.Port,
            SourceNode = node.Name.Span,
            Filters = QuerySelection.Encode(parameters),
            Flags = FlagsOf(parameters),
            RelayFactor = parameters.RelayFactor,
            Timeout = Nanoseconds(timeout),
            Name = parameters.Name.Span,
            Payload = parameters.Payload,
        };
        if (WireCodec.SizeOf(message) > node.Options.QuerySizeMax)
        {
            return EventRejection.Invalid($"query exceeds limit of {node.Options.QuerySizeMax} bytes");
        }

        if (!QuerySelection.TryCreate(parameters, out QuerySelection? selection, out string? error))
        {
            return EventRejection.Invalid(error);
        }

        if (open.IsFull)
        {
            return new EventRejection(EventRejectionKind.Overload, "too many queries are open");
        }

        // The clock moves in the same call that reads it, so no two queries share a time and an identifier.
        clock.Increment();
        PendingQuery pending = Await(message, parameters, selection, sink);
        pending.End = now + timeout;
        open.Add(pending, now);
        receiver.HandleOwnQuery(message, parameters.Rollout, now);
        broadcasts.AddQuery(node.Encode(message));
        return null;
    }

    private static long Nanoseconds(TimeSpan time)
    {
        const long most = long.MaxValue / TimeSpan.NanosecondsPerTick;
        return Math.Clamp(time.Ticks, -most, most) * TimeSpan.NanosecondsPerTick;
    }

    private uint FlagsOf(QueryParameters parameters) =>
        (parameters.RequestAck || WantsQuietAcks(parameters) ? QueryMessage.FlagAck : 0)
        | (parameters.IsInternal && !MayBeLong(parameters) ? 0 : QueryMessage.FlagReports)
        | (parameters.Rollout is null ? 0 : QueryMessage.FlagBatch);

    // In a small cluster acks are requested even if the caller does not want them. They show whether a node
    // that is not a member here yet has received the query. Internal queries count members only.
    private bool WantsQuietAcks(QueryParameters parameters) =>
        members.Count <= QuietAckMemberCountMax && !parameters.IsInternal;

    // A list of many keys is longer than a packet.
    private static bool MayBeLong(QueryParameters parameters) =>
        parameters.Name.Span.SequenceEqual("_serf_list-keys"u8);

    private uint NewId()
    {
        Span<byte> bytes = stackalloc byte[4];
        node.Effects.Entropy.Fill(bytes);
        return BinaryPrimitives.ReadUInt32LittleEndian(bytes) & int.MaxValue;
    }

    /// <summary>Notes whose answers the query waits for.</summary>
    private PendingQuery Await(
        in QueryMessage message, QueryParameters parameters, QuerySelection selection, IQuerySink sink)
    {
        bool wantsResponses = !message.Name.SequenceEqual("_serf_ping"u8);
        bool isConflict = message.Name.SequenceEqual("_serf_conflict"u8);
        int awaitedMax = parameters.FilterNodes.Count > 0
            ? Math.Min(parameters.FilterNodes.Count, members.Count)
            : members.Count;
        PendingQuery pending = new(
            message.LamportTime, message.Id, sink, parameters.RequestAck, wantsResponses, awaitedMax)
        {
            EndDelay = parameters.EndDelay,
            AliveCount = parameters.FilterNodes.Count > 0 ? null : node.Swim.AliveCount,
        };
        foreach (ClusterMember member in members.All)
        {
            // A member that is leaving answers until it is gone, and may even stay. The node whose name is
            // disputed is not asked about itself.
            bool isThere = member.Status == MemberStatus.Alive
                || (member.Status == MemberStatus.Leaving && node.IsHeard(member));
            if (isThere
                && selection.Selects(member.Name, member.Name == node.Name ? node.Tags : member.Tags)
                && !(isConflict && member.Name.Equals(message.Payload)))
            {
                pending.Await(member.Name);
            }
        }

        return pending;
    }
}
