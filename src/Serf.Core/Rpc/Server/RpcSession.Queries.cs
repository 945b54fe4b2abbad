using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;

namespace Serf.Rpc.Server;

/// <summary>
/// Commands whose answers are records: queries (<c>docs/protocol/rpc.md#query</c>), results of handlers and
/// the history (<c>docs/protocol/rpc.md#runs</c>).
/// </summary>
internal sealed partial class RpcSession
{
    /// <summary>
    /// Queries that one RPC connection has open: it must leave some of <see cref="Limits.PendingQueryCountMax"/> for
    /// other connections.
    /// </summary>
    public const int OpenQueryCountMax = Limits.PendingQueryCountMax / 2;

    /// <summary>
    /// Events whose handlers one RPC connection follows: it must leave some of <see cref="Limits.RunWatchCountMax"/>
    /// for other connections.
    /// </summary>
    public const int RunWatchCountMax = Limits.RunWatchCountMax / 2;

    /// <summary>Histories that one RPC connection reads or follows.</summary>
    public const int HistoryStreamCountMax = 16;

    // Time between the last answer and the end. When the original's client reads the end, it drops answers
    // that it has not handled yet. The original's agent sends the end seconds later.
    private static readonly TimeSpan _endDelay = TimeSpan.FromMilliseconds(100);

    private void StartQuery(QueryRequest request)
    {
        if (_openQueries.Count >= OpenQueryCountMax)
        {
            Reply("too many queries are open");
            return;
        }

        if (request.IsChecked && RefusalByAll(request.Name, request.Target, isQuery: true) is { } refusal)
        {
            Reply(refusal);
            return;
        }

        QueryParameters parameters = new()
        {
            Name = request.Name,
            Payload = request.Payload,
            FilterNodes = request.FilterNodes,
            FilterTags = request.FilterTags,
            RequestAck = request.RequestAck,
            RelayFactor = request.RelayFactor,
            Timeout = Duration(request.Timeout),
            EndDelay = request.Prompt ? TimeSpan.Zero : _endDelay,
            Rollout = request.Batch ? _rollout ??= new QueryRollout() : null,
        };

        // The agent passes on answers only after this call, so none comes before the reply.
        OpenQuery query = new(this, Sequence, request.Reports, parameters.Rollout);
        _openQueries.Add(query);
        _isReplyDue = true;
        EventRejection? rejection = AgentOperations.Query(_agent, parameters, query, mayPing: true);
        if (rejection is not null)
        {
            _openQueries.Remove(query);
        }

        ReplyOnce(rejection?.Text);
    }

    private void FollowRuns(FollowRunsRequest request)
    {
        if ((request.Retry || request.Stops) && Access != ClientAccess.Full)
        {
            RejectReader();
            return;
        }

        if (!EventId.TryParse(request.Id, out EventId id))
        {
            Reply("invalid event ID");
            return;
        }

        if (CountOpen(isHistory: false) >= RunWatchCountMax)
        {
            Reply("too many events are waited for");
            return;
        }

        request.IsReadOnly = Access != ClientAccess.Full;
        request.OutputSize = Math.Clamp(request.OutputSize, 0, Limits.RunOutputSizeMax);
        RecordStream stream = new(this, Sequence) { WantsOutput = request.WantsOutput };
        TimeSpan limit = request.Timeout == 0 ? FollowRunsRequest.PollTimeout : Duration(request.Timeout);
        Open(stream, _agent.FollowRuns(id, request, limit, stream));
    }

    private void StopRuns(ulong sequence)
    {
        if (_recordStreams.Find(open => open.Sequence == sequence && !open.IsHistory) is { } stream)
        {
            _agent.AbandonRecords(stream);
            ((IResultSink)stream).Ended();
        }
    }

    private void ReadHistory(HistoryRequest request)
    {
        if (CountOpen(isHistory: true) >= HistoryStreamCountMax)
        {
            Reply("too many histories are open");
            return;
        }

        if (request.Last is < 0 or > Limits.HistoryCountMax)
        {
            Reply($"Last must be a number up to {Limits.HistoryCountMax}");
            return;
        }

        RecordStream stream = new(this, Sequence) { IsHistory = true };
        Open(stream, null);
        _agent.ReadHistory(request, stream);
    }

    private int CountOpen(bool isHistory) =>
        _recordStreams.Count(open => open.IsHistory == isHistory);

    private void Open(RecordStream stream, string? rejection)
    {
        Reply(rejection);
        if (rejection is null)
        {
            _recordStreams.Add(stream);
        }
    }

    /// <summary>One query that has not ended.</summary>
    private sealed class OpenQuery(
        RpcSession session, ulong sequence, bool wantsReports, QueryRollout? rollout) : IQuerySink
    {
        private bool _isDropping;

        public void Acked(ByteString name) => Pass(new QueryRecord(RpcNames.Ack, name, null));

        public void Answered(ByteString name, byte[]? payload) =>
            Pass(new QueryRecord(RpcNames.Response, name, payload));

        public void Silent(ByteString name, QuerySilence reason, byte[]? detail)
        {
            if (wantsReports && RpcNames.KindOf(reason) is { } kind)
            {
                Pass(new QueryRecord(kind, name, detail));
            }
        }

        public void Closing(int askedCount, IReadOnlyList<ByteString> missing)
        {
            foreach ((ByteString node, ByteString sender) in rollout?.TakeOvertaken() ?? [])
            {
                // Never dropped: the rollout would go on.
                QueryRecord record = new(RpcNames.Overtaken, node, sender.Span.ToArray());
                session.Send("", sequence, record, isRecord: true);
            }

            if (!wantsReports)
            {
                return;
            }

            string asked = askedCount.ToString(CultureInfo.InvariantCulture);
            Pass(new QueryRecord(RpcNames.Asked, default, ByteText.ToBytes(asked)));
            foreach (ByteString name in missing)
            {
                Pass(new QueryRecord(RpcNames.Missing, name, null));
            }
        }

        public void Ended()
        {
            // Never dropped: the client waits for it.
            if (!session.IsClosed)
            {
                session._openQueries.Remove(this);
            }

            session.Send("", sequence, new QueryRecord(RpcNames.Done, default, null), isRecord: true);
        }

        private void Pass(QueryRecord record)
        {
            if (session.IsClosed || session.HasRoom())
            {
                session.Send("", sequence, record, isRecord: true);
                return;
            }

            session.ReportDropped("agent.ipc: Dropping query answers to ipc.client: ", isLogged: _isDropping);
            _isDropping = true;
        }
    }

    /// <summary>The records of one command.</summary>
    private sealed class RecordStream(RpcSession session, ulong sequence) : IOutputSink, IHistorySink
    {
        // Bytes of output in one record. Larger arrays would burden the garbage collector of both sides.
        private const int OutputSizeMax = 32 * 1024;

        // The record that marks the end of the runs.
        private RunsRecord _last;

        public ulong Sequence => sequence;

        public bool IsHistory { get; init; }

        public bool WantsOutput { get; init; }

        public bool IsReadOnly => session.Access != ClientAccess.Full;

        public bool HasRoomForOutput => HasRoom && session._output.PendingSize < Limits.RpcStreamSizeKept;

        public bool HasUnsent => !session.IsClosed && session._output.PendingSize > 0;

        public bool HasRoom => session._output.HasRoom;

        public void Reported(ByteString node, EventReport report) =>
            session.Send("", sequence, new RunsRecord(node, report), isRecord: true);

        public void Printed(ByteString node, long skipped, ReadOnlySpan<byte> bytes)
        {
            for (; skipped != 0 || !bytes.IsEmpty; skipped = 0)
            {
                byte[] part = bytes[..Math.Min(bytes.Length, OutputSizeMax)].ToArray();
                RunsRecord record = new(node, RunsRecord.OutputState, false, []) { Output = part, Skipped = skipped };
                session.Send("", sequence, record, isRecord: true);
                bytes = bytes[part.Length..];
            }
        }

        public void Add(HistoryEntry entry) =>
            session.Send("", sequence, new HistoryRecord(entry), isRecord: true);

        public void Concluded(EventFate fate) =>
            _last = new RunsRecord { JobState = fate.State, JobWorker = fate.Worker, JobFailure = fate.Failure };

        void IResultSink.Ended() => End(_last);

        void IHistorySink.Ended(string error) => End(default(HistoryRecord), error);

        private void End<TRecord>(in TRecord record, string error = "")
            where TRecord : struct, IRecord
        {
            session._recordStreams.Remove(this);
            session.Send(error, sequence, record, isRecord: true);
        }
    }
}
