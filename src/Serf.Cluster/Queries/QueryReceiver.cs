using System;
using System.Collections.Generic;
using Serf.Cluster.Delivery;
using Serf.Cluster.Events;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.RegularExpressions;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// Receives queries (<c>docs/protocol/cluster.md#receiving-a-query</c>): it drops duplicates, applies the
/// filters, sends the ack, and passes the query to the application, or to <see cref="InternalQueries"/>.
/// </summary>
internal sealed class QueryReceiver(
    NodeContext node, LamportClock clock, QueryResponder responder, InternalQueries internals,
    EventDispatcher dispatcher)
{
    /// <summary>Queries of one Lamport time whose identifiers are kept.</summary>
    public const int QueriesPerTimeMax = 1024;

    /// <summary>
    /// Units of work that tag filters of queries may take in one second, each a few microseconds at the
    /// worst: room for a hundred small expressions, and a fraction of a second for what a hostile peer sends.
    /// </summary>
    public const long FilterWeightMax = 50_000;

    private readonly RecentMessages _seen = new(node.Options.QueryBufferCount);
    private readonly RegexCache _expressions = new();
    private readonly RateLimiter _filterWeight = new(FilterWeightMax);

    // At most one for each client.
    private readonly List<QueryRollout> _rollouts = [];

    /// <summary>Earlier queries are not delivered: the node answered them before its restart.</summary>
    public ulong TimeMin { get; set; }

    /// <summary>This node sends a query.</summary>
    /// <param name="rollout">Hears of other rollouts until <see cref="EndRollout"/>; null for none.</param>
    public void HandleOwnQuery(in QueryMessage query, QueryRollout? rollout, Instant now)
    {
        rollout?.RecordOwn(query);
        if (rollout is not null && !_rollouts.Contains(rollout))
        {
            _rollouts.Add(rollout);
        }

        _ = HandleQuery(query, now);
    }

    public void EndRollout(QueryRollout rollout) => _rollouts.Remove(rollout);

    /// <returns>Whether the query is new, and must be gossiped further.</returns>
    public bool HandleQuery(in QueryMessage query, Instant now)
    {
        if (!IsNew(query, now))
        {
            return false;
        }

        node.Metrics.Add(Metric.Queries, 1);
        int end = Signature.IndexIn(query.Name);
        node.Metrics.Add(Metric.QueriesByName, end < 0 ? query.Name : query.Name[..end], 1);
        for (int index = 0; index < _rollouts.Count && (query.Flags & QueryMessage.FlagBatch) != 0; index++)
        {
            _rollouts[index].HandleQuery(query);
        }

        if (IsForThisNode(query, now))
        {
            Receive(query, now);
        }

        return (query.Flags & QueryMessage.FlagNoBroadcast) == 0 && !internals.Rejects(query.Name);
    }

    private bool IsNew(in QueryMessage query, Instant now)
    {
        if (!node.IsPlausible(query.LamportTime, clock.Time, now))
        {
            return false;
        }

        clock.Witness(query.LamportTime);
        if (query.LamportTime < TimeMin)
        {
            return false;
        }

        if (query.LamportTime < clock.Time - ulong.Min(clock.Time, (ulong)node.Options.QueryBufferCount))
        {
            node.ThrottledLog.Write(
                now,
                LogLevel.Warn,
                $"serf: received old query {ByteString.Copy(query.Name)} "
                + $"from time {query.LamportTime} (current: {clock.Time})");
            return false;
        }

        // A hash is never 0.
        ulong hash = query.Id | (1UL << 32);
        if (_seen.Holds(query.LamportTime, hash)
            || _seen.CountOf(query.LamportTime) >= QueriesPerTimeMax)
        {
            return false;
        }

        _seen.Add(query.LamportTime, new RecentMessage(hash));
        return true;
    }

    private bool IsForThisNode(in QueryMessage query, Instant now)
    {
        bool passes = QueryFilter.Passes(
            query.Filters,
            node.Name,
            node.Tags,
            _expressions,
            ref _filterWeight.Left(now),
            out string? error);
        if (error is not null)
        {
            node.ThrottledLog.Write(now, LogLevel.Warn, $"{error}");
        }

        return passes;
    }

    private void Receive(in QueryMessage query, Instant now)
    {
        if (!NodeAddress.TryFromBytes(query.Address, query.Port, out NodeAddress source) || query.Port == 0)
        {
            node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: query has no valid reply address");
            return;
        }

        QueryEvent queryEvent = new(
            query.LamportTime,
            query.Id,
            Signature.TakeFrom(ByteString.Copy(query.Name), out Signature? signature),
            query.Payload.IsNil() ? null : query.Payload.ToArray(),
            ByteString.Copy(query.SourceNode),
            source,
            query.RelayFactor,
            now + new TimeSpan(query.Timeout / TimeSpan.NanosecondsPerTick))
        {
            WantsReport = (query.Flags & QueryMessage.FlagReports) != 0,
            IsBatch = (query.Flags & QueryMessage.FlagBatch) != 0,
            Signature = signature,
        };
        if ((query.Flags & QueryMessage.FlagAck) != 0)
        {
            responder.Acknowledge(queryEvent, now);
        }

        node.Snapshot?.RecordQuery(query.LamportTime, now);
        if (query.Name.StartsWith("_serf_"u8))
        {
            internals.Handle(queryEvent, now);
        }
        else
        {
            ByteString target = signature is null ? default : QueryFilter.TargetOf(query.Filters);
            queryEvent.Admission = node.Effects.Gate?.Admit(queryEvent, target, node.Effects.WallTime);
            dispatcher.Emit(queryEvent);
        }
    }
}
