using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Delivery;
using Serf.Cluster.Handlers;
using Serf.Cluster.Queries;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>
/// Event streams, the monitor, and the queries that were streamed (<c>docs/protocol/rpc.md#streams</c>).
/// </summary>
internal sealed partial class RpcSession
{
    /// <summary>The filter list of one RPC stream; it is kept as long as the stream.</summary>
    public const int FilterSizeMax = 16 * 1024;

    /// <summary>Query events one RPC connection may still answer; the oldest is evicted.</summary>
    public const int QueryCountMax = 1024;

    /// <summary>
    /// Records waiting in one RPC stream before new ones are dropped, if they take more bytes than
    /// <see cref="Limits.RpcStreamSizeKept"/>.
    /// </summary>
    public const int StreamDepthMax = 512;

    /// <summary>Streams on one RPC connection.</summary>
    public const int StreamCountMax = 256;

    // By the number of the level.
    private static readonly string[] _levelNames = ["TRACE", "DEBUG", "INFO", "WARN", "ERR"];

    private readonly List<EventStream> _streams = [];
    private readonly List<QueryToResponse> _queries = [];
    private MemberBacklog? _late;
    private ulong? _monitor;
    private LogLevel _monitorLevel;
    private ulong _queryIdLast;
    private bool _isDroppingLogs;
    private bool _isAttached;
    private bool _isAwaitingRoom;

    /// <returns>Whether a stream of the client received the event, and the client may respond.</returns>
    public bool Deliver(SerfEvent serfEvent, Instant now)
    {
        // An event in the middle of this client's own command shows that the agent has accepted the command.
        // The reply goes first, because careless clients assume that the next message is the reply.
        ReplyOnce("");
        AnswerBefore(serfEvent);

        bool isCurrent = SendLate(now);
        if (serfEvent is MemberEvent changed && !(isCurrent && HasRoom()))
        {
            KeepLate(changed);
            return false;
        }

        // Nobody must wait for the answer of a client that may not respond.
        return SendToAll(serfEvent, now) && Access == ClientAccess.Full;
    }

    /// <summary>The node has lost user events. Tells the streams that have asked for gaps.</summary>
    public void DeliverGap(Instant now)
    {
        ReplyOnce("");
        foreach (EventStream stream in _streams.FindAll(static stream => stream.HasUserEvents))
        {
            if (stream.Stored is { IsPlain: false } stored)
            {
                stored.Continue();
            }
            else
            {
                KeepGap(stream);
            }
        }

        SendLate(now);
    }

    /// <summary>
    /// Sends the gaps and the member events that a client was too slow for. It is called when the client has
    /// read what it was sent, and before every other event.
    /// </summary>
    /// <returns>False while the client is still too slow.</returns>
    public bool SendLate(Instant now)
    {
        if (_late is null && !_isAwaitingRoom)
        {
            return true;
        }

        if (!HasRoom())
        {
            return false;
        }

        _isAwaitingRoom = false;
        foreach (EventStream stream in _streams.FindAll(static stream => stream.IsGapDue))
        {
            stream.IsGapDue = false;
            Send("", stream.Sequence, new MarkRecord(isGap: true), isRecord: true);
        }

        List<MemberEvent> events = _late?.Take() ?? [];
        _late = null;
        foreach (MemberEvent memberEvent in events)
        {
            SendToAll(memberEvent, now);
        }

        for (int index = 0; index < _streams.Count; index++)
        {
            _streams[index].Stored?.Continue();
        }

        // The records above may have used up the room again.
        return !_isAwaitingRoom;
    }

    /// <param name="line">Whole line, time stamp first, without its final newline.</param>
    public void DeliverLog(LogLevel level, string line)
    {
        if (_monitor is not { } sequence || level < _monitorLevel)
        {
            return;
        }

        if (!HasRoom())
        {
            // Logged once until the client reads lines again, because this line goes to the monitor, too.
            bool isLogged = _isDroppingLogs;
            _isDroppingLogs = true;
            ReportDropped("agent.ipc: Dropping logs to ipc.client: ", isLogged);
            return;
        }

        _isDroppingLogs = false;
        Send("", sequence, new LogRecord(line), isRecord: true);
    }

    private bool SendToAll(SerfEvent serfEvent, Instant now)
    {
        bool isSent = false;

        // By index: writing a log line may end this session.
        for (int index = 0; index < _streams.Count; index++)
        {
            if (serfEvent is UserEvent { IsStored: true } userEvent && TryOffer(_streams[index], userEvent))
            {
                continue;
            }

            if (!_streams[index].Matches(serfEvent))
            {
                continue;
            }

            // Room for a member event was checked earlier, and the event goes to all streams.
            if (serfEvent is not MemberEvent && !HasRoom())
            {
                KeepGap(_streams[index]);
                ReportDropped("agent.ipc: Dropping event to ipc.client: ");
                continue;
            }

            QueryEvent? query = serfEvent as QueryEvent;
            ulong id = query is null ? 0 : Register(query, now);
            TimeSpan timeout = query is not null && _streams[index].WantsReports
                ? new TimeSpan(Math.Clamp((query.Deadline - now).Ticks, 1, TimeSpan.TicksPerDay))
                : default;
            isSent |= !_streams[index].IsPassive;
            Send("", _streams[index].Sequence, new StreamRecord(serfEvent, id, timeout), isRecord: true);
        }

        return isSent;
    }

    /// <returns>Whether a <see cref="StoredStream"/> sends the event, now or later.</returns>
    private bool TryOffer(EventStream stream, UserEvent stored)
    {
        // A plain stream that runs out of room goes on from the store. An event that coalescing has held back cannot
        // be its first, because the client has had later ones.
        if (stream.Stored is null && !HasRoom() && stream.Matches(stored)
            && _agent.StoredEvents is { } store && stored.Position + 1 == store.End)
        {
            stream.Stored = StoredStream.ForPlain(this, stream, store, stored.Position);
        }

        if (stream.Stored?.Covers(stored) != true)
        {
            return false;
        }

        stream.Stored.Offer(stored, isMerging: false);
        return true;
    }

    // Without the change, the client would have the member in the wrong state permanently.
    private void KeepLate(MemberEvent changed)
    {
        if (!_streams.Exists(stream => stream.Matches(changed)))
        {
            return;
        }

        _late ??= new MemberBacklog(Limits.LateMemberCountMax);
        _output.AwaitRoom();
        if (!_late.Add(changed))
        {
            _streams.FindAll(stream => stream.Matches(changed)).ForEach(KeepGap);
            ReportDropped("agent.ipc: Dropping event to ipc.client: ");
        }
    }

    private void KeepGap(EventStream stream)
    {
        if (stream is { WantsGaps: true, IsGapDue: false })
        {
            stream.IsGapDue = true;
            AwaitRoom();
        }
    }

    private void AwaitRoom()
    {
        _isAwaitingRoom = true;
        _output.AwaitRoom();
    }

    private void ReportDropped(string text, bool isLogged = false)
    {
        _agent.RecordDropped();
        if (!isLogged)
        {
            _agent.Log.Write(LogLevel.Warn, text + _output.ClientText);
        }
    }

    private void OpenStream(StreamRequest request)
    {
        ByteString text = request.Filters;
        bool isShort = text.Length <= FilterSizeMax;
        List<EventFilter> filters = isShort ? [.. EventFilter.ParseList(text.Span)] : [];
        if (!isShort || filters.Exists(static filter => !filter.IsValid))
        {
            Reply(RpcNames.InvalidFilter);
        }
        else if (_streams.Exists(open => open.Sequence == Sequence))
        {
            Reply("Stream with given sequence exists");
        }
        else if (_streams.Count >= StreamCountMax)
        {
            Reply("Too many streams");
        }
        else
        {
            // The reply first, so that no record comes before it.
            Reply("");
            EventStream stream = new(
                Sequence, filters, request.IsPassive, request.WantsGaps, request.WantsReports);
            _streams.Add(stream);
            AddHandlers(stream, request.Handled ?? []);
            if (!_isAttached)
            {
                _isAttached = true;
                _agent.AttachEvents(this);
            }

            if (request.Resumes && stream.HasUserEvents && _agent.StoredEvents is { } store)
            {
                stream.Stored = new StoredStream(this, stream, store, isPlain: false);
                stream.Stored.Start(request.Position);
            }
        }
    }

    // A handled event is no longer kept for a queue, which a read-only client must not cause.
    private void AddHandlers(EventStream stream, IReadOnlyList<ByteString> names)
    {
        for (int index = 0; index < names.Count && Access == ClientAccess.Full; index++)
        {
            ByteString name = names[index];
            if (stream.Filters.Exists(one => one.Type is "*" or "user" && (one.Name.IsEmpty || one.Name == name)))
            {
                stream.Handlers.Add(new("user", name));
            }
        }

        if (stream.Handlers.Count > 0)
        {
            _agent.SetHandlers(stream.Handlers, isOpen: true);
        }
    }

    private void EndStream(EventStream stream)
    {
        stream.Stored = null;
        if (stream.Handlers.Count > 0)
        {
            _agent.SetHandlers(stream.Handlers, isOpen: false);
        }
    }

    private void OpenMonitor(string name)
    {
        string word = name.ToUpperInvariant();
        int level = Array.IndexOf(_levelNames, word);
        if (level < 0)
        {
            Reply("Unknown log level: " + word);
        }
        else if (_monitor is not null)
        {
            Reply("Monitor already exists");
        }
        else
        {
            Reply("");
            _monitor = Sequence;
            _monitorLevel = (LogLevel)level;
            _isDroppingLogs = false;
            _agent.AttachLog(this);
        }
    }

    private void Stop(ulong stream)
    {
        // A monitor and a stream may have the same number. Then both end.
        if (_monitor == stream)
        {
            DetachMonitor();
        }

        foreach (IRpcCommands extension in _extensions)
        {
            extension.Stop(stream);
        }

        StopRuns(stream);
        int index = _streams.FindIndex(open => open.Sequence == stream);
        if (index >= 0)
        {
            EventStream ended = _streams[index];
            _streams.RemoveAt(index);
            EndStream(ended);
            DetachIfIdle();
        }

        Reply("");
    }

    private void Respond(RespondRequest request)
    {
        Expire(Now);
        int index = _queries.FindIndex(pending => pending.Id == request.Id);
        if (index < 0)
        {
            Reply("No pending queries matching ID");
            return;
        }

        if (request.Reason is RpcNames.Failed or RpcNames.TooLong)
        {
            QuerySilence reason = request.Reason == RpcNames.Failed ? QuerySilence.Failed : QuerySilence.TooLong;
            _agent.Report(_queries[index].Query, reason, request.Payload ?? []);
            Reply("");
            return;
        }

        if (request.Reason is { Length: > 0 })
        {
            Reply("invalid reason");
            return;
        }

        // The query is kept until its deadline, so that a second answer gets the right error.
        string? rejection = _agent.Respond(_queries[index].Query, request.Payload);
        Reply(rejection is null ? "" : RpcNames.RespondFailed + rejection);
    }

    private ulong Register(QueryEvent query, Instant now)
    {
        Expire(now);
        if (_queries.Count >= QueryCountMax)
        {
            _queries.RemoveAt(0);
        }

        _queryIdLast++;
        _queries.Add(new(_queryIdLast, query));
        return _queryIdLast;
    }

    private void Expire(Instant now) => _queries.RemoveAll(pending => pending.Query.Deadline < now);

    // The connection counts the records of all its streams together. Their limit therefore grows with the
    // number of streams.
    private bool HasRoom()
    {
        int streams = Math.Max(_streams.Count + _openQueries.Count + (_monitor is null ? 0 : 1), 1);
        bool isShort = _output.PendingRecordCount < StreamDepthMax * streams
            || _output.PendingSize < Limits.RpcStreamSizeKept;
        return isShort && _output.HasRoom;
    }

    private void DetachAll()
    {
        DetachMonitor();
        _streams.ForEach(EndStream);
        _streams.Clear();
        DetachIfIdle();
        _openQueries.ForEach(_agent.AbandonQuery);
        _openQueries.Clear();
        _recordStreams.ForEach(_agent.AbandonRecords);
        _recordStreams.Clear();
        _queries.Clear();
        Array.ForEach(_extensions, static extension => extension.Closed());
        _agent.ReleaseTags(this);
        _agent.Uploads.Hold(_heldId, default);
        _heldId = default;
        if (!_uploadId.IsEmpty)
        {
            _agent.Uploads.OnClientGone(_uploadId);
        }

        if (_rollout is not null)
        {
            _agent.EndRollout(_rollout);
        }
    }

    private void DetachMonitor()
    {
        if (_monitor is not null)
        {
            _monitor = null;
            _agent.DetachLog(this);
        }
    }

    private void DetachIfIdle()
    {
        if (_isAttached && _streams.Count == 0)
        {
            _isAttached = false;
            _late = null;
            _agent.DetachEvents(this);
        }
    }

    private readonly record struct QueryToResponse(ulong Id, QueryEvent Query);

    /// <summary>An open stream. It gets the events that a filter matches, except those with files.</summary>
    private sealed record EventStream(
        ulong Sequence, List<EventFilter> Filters, bool IsPassive, bool WantsGaps, bool WantsReports)
    {
        public bool IsGapDue { get; set; }

        /// <summary>The events that the client passes to handlers. It only observes the others.</summary>
        public List<EventFilter> Handlers { get; } = [];

        /// <summary>Sends the user events if the stream can be resumed, or has once run out of room.</summary>
        public StoredStream? Stored { get; set; }

        public bool HasUserEvents => Filters.Exists(static filter => filter.Type is "*" or "user");

        public bool Matches(SerfEvent serfEvent) => Names(serfEvent) && serfEvent.Admission?.Rejection is null;

        /// <summary>The stream would get the event if its signature allowed that.</summary>
        public bool Names(SerfEvent serfEvent)
        {
            // A predicate would be allocated for each event.
            bool isWanted = false;
            foreach (EventFilter filter in Filters)
            {
                isWanted = isWanted || filter.Matches(serfEvent);
            }

            return isWanted && serfEvent is not UserEvent { Files: not null };
        }
    }
}
