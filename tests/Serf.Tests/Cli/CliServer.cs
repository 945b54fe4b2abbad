using System;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Coordinates;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Tests.Cli;

/// <summary>
/// A small agent on a port of 127.0.0.1. It serves one connection after the other with a real RPC session.
/// </summary>
internal sealed class CliServer : IClientAgent, ILog, IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Thread _thread;
    private volatile bool _isStopped;
    private IQuerySink? _query;
    private IResultSink? _runs;

    public CliServer()
    {
        _listener.Start();
        _thread = new Thread(Serve) { IsBackground = true };
        _thread.Start();
    }

    public string Address => "127.0.0.1:" + ((IPEndPoint)_listener.LocalEndpoint).Port;

    public List<MemberInfo> MemberList { get; } = [];

    public CannedQueues Queues => field ??= new(Calls);

    public IJobQueues Jobs => Queues;

    public List<string> Calls { get; } = [];

    public List<SerfEvent> Events { get; } = [];

    public List<string> History { get; } = [];

    public List<KeyValuePair<string, Tags>> Sections { get; } = [];

    public string? Refusal { get; set; }

    /// <summary>The error for one event, or null. A <see cref="SocketException"/> ends the connection.</summary>
    public Func<EventRequest, string?>? Judge { get; set; }

    public Func<EventRequest, EventId> IdOf { get; set; } = static _ => new(5, 6);

    /// <summary>The records of a query. A name alone is an ack, a name with a payload is an answer.</summary>
    public List<(string Name, byte[]? Payload)> Answers { get; } = [];

    /// <summary>Ends the connection before the query.</summary>
    public bool DiesDuringQueries { get; set; }

    /// <summary>
    /// Ends the connection at a request for members, as the original does for a bad expression.
    /// </summary>
    public bool DropsMemberRequests { get; set; }

    /// <summary>Why the agent has not joined its cluster yet.</summary>
    public string? NotReadyReason { get; set; }

    public int JoinCount { get; set; } = 1;

    public ByteString AuthKey { get; set; }

    public ByteString ReadAuthKey { get; set; }

    public ILog Log => this;

    public void Dispose()
    {
        _isStopped = true;
        _listener.Stop();
        _thread.Join();
    }

    public void Write(LogLevel level, string text)
    {
    }

    public void AddMember(string name, ushort port, MemberStatus status, params (string Key, string Value)[] tags)
    {
        List<KeyValuePair<ByteString, ByteString>> pairs = [];
        foreach ((string key, string value) in tags)
        {
            pairs.Add(new(ByteString.FromText(key), ByteString.FromText(value)));
        }

        MemberList.Add(new(
            ByteString.FromText(name), NodeAddress.FromIPv4(0x7F000001, port), Tags.From(pairs), status,
            new NodeVersions(1, 5, 2, 2, 5, 5))
        {
            IsExpected = status == MemberStatus.Failed,
        });
    }

    public IReadOnlyList<MemberInfo> Members() => MemberList;

    public void UserEvent(EventRequest request, Action<string?> ended)
    {
        string bytes = request.Payload is null ? "nil" : Convert.ToHexString(request.Payload);
        string lifetime = request.Lifetime == 0 ? "" : $" {request.Lifetime}s";
        Calls.Add($"event {request.Name} {bytes} {request.Coalesce}{lifetime}");
        ended(Refusal ?? Judge?.Invoke(request));
    }

    public void Join(CallCompleted ended, IReadOnlyList<ByteString> addresses, bool replay)
    {
        Calls.Add($"join {string.Join(",", addresses)} {replay}");
        ended(Refusal, JoinCount, default);
    }

    public void Leave(CallCompleted ended)
    {
        Calls.Add("leave");
        ended(Refusal, 0, default);
    }

    public void ForceLeave(CallCompleted ended, ReadOnlySpan<byte> node, bool prune)
    {
        Calls.Add($"force-leave {ByteString.Copy(node)} {prune}");
        ended(Refusal, 0, default);
    }

    public void SetTags(CallCompleted ended, Tags set, IReadOnlyList<ByteString> delete)
    {
        List<string> pairs = [];
        foreach ((ByteString key, ByteString value) in set.Entries)
        {
            pairs.Add(key + "=" + value);
        }

        Calls.Add($"tags {string.Join(",", pairs)} -{string.Join(",", delete)}");
        ended(Refusal, 0, default);
    }

    public string? Respond(QueryEvent query, ReadOnlySpan<byte> payload) => Refusal;

    /// <summary>The result of every key command.</summary>
    public KeyReport KeyReport { get; } = new();

    public void ChangeKeys(CallCompleted ended, KeyOperation operation, ByteString key, KeyReport report)
    {
        Calls.Add($"{operation} {key}");
        report.NodeCount = KeyReport.NodeCount;
        foreach ((ByteString node, ByteString message) in KeyReport.Messages)
        {
            report.Messages[node] = message;
        }

        foreach ((string listed, int count) in KeyReport.Keys)
        {
            report.Count(listed, count);
        }

        ended(Refusal, 0, default);
    }

    public Dictionary<string, Coordinate> Coordinates { get; } = [];

    public Coordinate? GetCoordinate(ReadOnlySpan<byte> node) =>
        Coordinates.GetValueOrDefault(ByteString.Copy(node).ToString());

    public EventRejection? Query(QueryParameters parameters, IQuerySink sink)
    {
        List<string> tags = [];
        foreach ((ByteString key, ByteString value) in parameters.FilterTags.Entries)
        {
            tags.Add(key + "=" + value);
        }

        string bytes = parameters.Payload is null ? "nil" : Convert.ToHexString(parameters.Payload);
        Calls.Add(
            $"query {parameters.Name} {bytes} [{string.Join(",", parameters.FilterNodes)}] "
            + $"[{string.Join(",", tags)}] {parameters.RequestAck} {parameters.RelayFactor} {parameters.Timeout}");
        _query = Refusal is null ? sink : null;
        return EventRejection.Invalid(Refusal);
    }

    public void AbandonQuery(IQuerySink sink)
    {
    }

    public IReadOnlyList<KeyValuePair<string, Tags>> Stats() => Sections;

    /// <summary>The words of nodes on the handlers of any event.</summary>
    public List<(string Node, EventReport Report)> Reports { get; } = [];

    public List<HistoryEntry> Entries { get; } = [];

    public void Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        Calls.Add("publish " + request.Name);
        sent(
            new EventReceipt(IdOf(request)),
            Judge?.Invoke(request) is { } full
                ? new(EventRejectionKind.Overload, full)
                : EventRejection.Invalid(Refusal));
    }

    public string? FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IResultSink sink)
    {
        Calls.Add($"runs {id} {request.Follow} {request.Retry} {request.OutputSize} {limit}");
        _runs = Refusal is null ? sink : null;
        return Refusal;
    }

    public void ReadHistory(HistoryRequest request, IHistorySink sink)
    {
        Calls.Add($"history {request.Name} {request.Follow}");
        Entries.ForEach(sink.Add);
        sink.Ended();
    }

    public void AbandonRecords(object sink)
    {
    }

    public void RotateKeys(RotateKeysRequest request, Action<string?, List<string>> ended)
    {
        Calls.Add($"rotate-keys {request.IsForced} {string.Join(',', request.Allowed ?? [])}".TrimEnd());
        ended(Refusal, ["All have the new key"]);
    }

    /// <summary>What happens while the agent asks its members for their alarms.</summary>
    public Action? OnSurvey { get; set; }

    public void FindAlarms(Action<AlarmReport> found)
    {
        OnSurvey?.Invoke();
        found(new([], []));
    }

    public List<HandlerState> HandlerList { get; } = [];

    public long EventCount { get; set; }

    public HandlerList Handlers() => new(HandlerList, EventCount);

    public void SkipHandler(string command, Action<long?, EventCounts, List<ByteString>> ended)
    {
        Calls.Add("skip-handler " + command);
        int index = HandlerList.FindIndex(one => one.Command == command);
        ended(
            index < 0 || HandlerList[index].Queues is { Count: > 0 } ? null : HandlerList[index].Waiting,
            new(),
            index < 0 ? [] : [.. HandlerList[index].Queues ?? []]);
    }

    public void AttachEvents(RpcSession session)
    {
    }

    public void DetachEvents(RpcSession session)
    {
    }

    public void AttachLog(RpcSession session)
    {
        foreach (string line in History)
        {
            session.DeliverLog(LogLevel.Info, line);
        }

        foreach (SerfEvent serfEvent in Events)
        {
            session.Deliver(serfEvent, default);
        }
    }

    public void DetachLog(RpcSession session)
    {
    }

    private bool AnswerQuery(IQuerySink query)
    {
        _query = null;
        foreach ((string name, byte[]? payload) in Answers)
        {
            if (payload is null)
            {
                query.Acked(ByteString.FromText(name));
            }
            else
            {
                query.Answered(ByteString.FromText(name), payload);
            }
        }

        if (!DiesDuringQueries)
        {
            query.Ended();
        }

        return !DiesDuringQueries;
    }

    private void Serve()
    {
        byte[] buffer = new byte[4096];
        while (true)
        {
            try
            {
                using Socket socket = _listener.AcceptSocket();
                Connection connection = new(socket);
                RpcSession session = new(this, connection, new TokenGuard());
                int size;
                while (!connection.IsDone && (size = socket.Receive(buffer)) > 0)
                {
                    if (DropsMemberRequests && buffer.AsSpan(0, size).IndexOf("members"u8) >= 0)
                    {
                        break;
                    }

                    session.Receive(buffer.AsSpan(0, size), default);
                    if (_runs is { } runs)
                    {
                        _runs = null;
                        Reports.ForEach(one => runs.Reported(ByteString.FromText(one.Node), one.Report));
                        runs.Ended();
                    }

                    if (_query is { } query && !AnswerQuery(query))
                    {
                        break;
                    }

                    // Ends the connection of a monitor after the last record, as if the agent had failed.
                    if (Events.Count > 0 && connection.RecordCount >= Events.Count + History.Count)
                    {
                        break;
                    }
                }

                session.Closed();
            }
            catch (Exception end) when (end is SocketException or ObjectDisposedException or InvalidOperationException)
            {
                // The client has closed the connection, or the test has ended.
                if (_isStopped)
                {
                    return;
                }
            }
        }
    }

    private sealed class Connection(Socket socket) : IRpcOutput
    {
        public bool IsDone { get; private set; }

        public int RecordCount { get; private set; }

        public long PendingSize => 0;

        public int PendingRecordCount => 0;

        public string ClientText => "client";

        public void Send(ReadOnlySpan<byte> unit, bool record)
        {
            RecordCount += record ? 1 : 0;
            socket.Send(unit);
        }

        public void Close() => IsDone = true;
    }
}
