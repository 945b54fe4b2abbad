using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// The queries of this node that still accept responses
/// (<c>docs/protocol/cluster.md#collecting-responses</c>). A query ends when all members that it waits for
/// have answered, or when it times out.
/// </summary>
internal sealed class QueryResponseCollector(NodeContext node, IMemberView members) : NodePart(node)
{
    private readonly List<PendingQuery> _open = [];
    private readonly DeadlineIndex<PendingQuery> _deadlines = new();

    public override Instant Deadline => _deadlines.Earliest;

    public bool IsFull => _open.Count >= Limits.PendingQueryCountMax;

    public void Add(PendingQuery query, Instant now)
    {
        _open.Add(query);
        _deadlines.Set(query, query.IsComplete ? now : query.End);
    }

    /// <summary>Closes the query without calling its sink again.</summary>
    public void Abandon(IQuerySink sink)
    {
        if (_open.Find(query => ReferenceEquals(query.Sink, sink)) is { } abandoned)
        {
            Close(abandoned);
        }
    }

    /// <summary>
    /// Handles a response from another node. A response to a query that is not open is late or forged, and is
    /// dropped.
    /// </summary>
    public void HandleResponse(in QueryResponseMessage response, Instant now)
    {
        if (Find(response) is not { } query)
        {
            return;
        }

        if (response.From.Length is 0 or > Limits.NameSizeMax)
        {
            Node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing a response with an invalid sender");
            return;
        }

        // The query also spreads to members that this node has not heard of yet.
        if (query.TryAwaitUnknown(response.AliveCount))
        {
            _deadlines.Set(query, query.End);
        }

        AddResponse(query, response.From, response.IsAck, PayloadOf(response), response.Report, now);
    }

    /// <summary>Handles this node's response to its own query. It needs no packet.</summary>
    public void HandleOwnResponse(in QueryResponseMessage response)
    {
        if (Find(response) is not { } query)
        {
            return;
        }

        bool isAck = response.IsAck;
        byte report = response.Report;
        byte[]? payload = PayloadOf(response);
        Node.Later(now =>
        {
            // A query with a timeout of zero or less gets no response, not even from its own node.
            if (query.Deadline > now)
            {
                AddResponse(query, Node.Name.Span, isAck, payload, report, now);
            }
        });
    }

    public void MemberJoined(ByteString name)
    {
        foreach (PendingQuery query in _open)
        {
            if (query.WaitAgain(name))
            {
                _deadlines.Set(query, query.End);
            }
        }
    }

    public void MemberGone(ByteString name, Instant now)
    {
        foreach (PendingQuery query in _open)
        {
            query.StopWaiting(name);
            EndIfComplete(query, now);
        }
    }

    public override void Advance(Instant now)
    {
        while (_deadlines.First is { } query && query.Deadline <= now)
        {
            End(query);
        }
    }

    public void EndAll()
    {
        while (_open.Count > 0)
        {
            End(_open[0]);
        }
    }

    private static byte[]? PayloadOf(in QueryResponseMessage response) =>
        response.Payload.IsNil() ? null : response.Payload.ToArray();

    private PendingQuery? Find(in QueryResponseMessage response)
    {
        foreach (PendingQuery query in _open)
        {
            if (query.Id == response.Id && query.Time == response.LamportTime)
            {
                return query;
            }
        }

        return null;
    }

    private void AddResponse(
        PendingQuery query,
        ReadOnlySpan<byte> from,
        bool isAck,
        byte[]? payload,
        byte report,
        Instant now)
    {
        if (query.IsEnded)
        {
            return;
        }

        // A node whose join has not arrived here may have received the query. Its response counts, and is
        // logged.
        ClusterMember? member = members.Find(from);
        bool isNew = query.TryTake(from, isAck, member is not null);
        if (report != 0)
        {
            AddReport(query, member?.Name ?? ByteString.Copy(from), report, payload, now);
        }

        if (!isNew)
        {
            Metric duplicate = isAck ? Metric.QueryDuplicateAcks : Metric.QueryDuplicateResponses;
            Node.Metrics.Add(duplicate, report == 0 ? 1 : 0);
            return;
        }

        ByteString name = member?.Name ?? ByteString.Copy(from);
        if (member is null)
        {
            Node.ThrottledLog.Write(
                now, LogLevel.Warn, $"serf: Answer to a query from {name}, which is not a member");
        }

        Node.Metrics.Add(isAck ? Metric.QueryAcks : Metric.QueryResponses, 1);
        if (!isAck)
        {
            query.Sink.Answered(name, payload);
        }
        else if (query.WantsAcks)
        {
            query.Sink.Acked(name);
        }

        if (isAck && query.AwaitResponse(from))
        {
            _deadlines.Set(query, query.End);
        }

        EndIfComplete(query, now);
    }

    // A report is sent as an ack, so that nodes that do not support reports treat it as a duplicate ack.
    private void AddReport(
        PendingQuery query, ByteString name, byte report, byte[]? detail, Instant now)
    {
        bool isFinal = (report & QueryResponder.ReportMayChange) == 0;
        if (query.TrySettle(name.Span, isFinal))
        {
            query.Sink.Silent(name, (QuerySilence)(report & ~QueryResponder.ReportMayChange), detail);
            EndIfComplete(query, now);
        }
    }

    // The next Advance ends the query, because the end may begin other work.
    private void EndIfComplete(PendingQuery query, Instant now)
    {
        Instant end = now + query.EndDelay;
        if (query.IsComplete && !query.IsEnded && query.Deadline > end)
        {
            _deadlines.Set(query, end);
        }
    }

    private void End(PendingQuery query)
    {
        Close(query);
        (int asked, List<ByteString> missing) = query.Count();
        query.Sink.Closing(asked, missing);
        query.Sink.Ended();
    }

    private void Close(PendingQuery query)
    {
        query.IsEnded = true;
        _deadlines.Remove(query);
        _open.Remove(query);
    }
}
