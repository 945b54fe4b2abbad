using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Rpc;
using Serf.Coordinates;
using Serf.Fixtures;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>An agent whose answers are set beforehand and whose calls are written down.</summary>
internal sealed class FakeAgent : IClientAgent, ILog
{
    private Instant _clock;

    public List<string> Calls { get; } = [];

    public Action<Action<OwnAlarms>> OnFindOwnAlarms { get; set; } = static found => found(new());

    public List<string> Lines { get; } = [];

    public int DroppedRecordCount { get; private set; }

    public List<MemberInfo> MemberList { get; } = [];

    public List<KeyValuePair<string, Tags>> Sections { get; } = [];

    public string? Refusal { get; set; }

    /// <summary>Events end only when a test calls one of <see cref="EventEnds"/>.</summary>
    public bool HoldsEvents { get; set; }

    public List<Action<string?>> EventEnds { get; } = [];

    public string? NotReadyReason { get; set; }

    public CannedQueues Queues => field ??= new(Calls);

    public IJobQueues Jobs => Queues;

    public IJobClients? JobClients { get; set; }

    public IStoredEvents? StoredEvents { get; set; }

    public int JoinCount { get; set; }

    /// <summary>When set, calls that may end later wait for <see cref="Complete"/>.</summary>
    public bool IsSlow { get; set; }

    public List<string> History { get; } = [];

    public CallCompleted? Waiting { get; private set; }

    /// <summary>The sink of the last query that was not refused.</summary>
    public IQuerySink? LastQuery { get; private set; }

    /// <summary>The parameters of the last query.</summary>
    public TimeSpan LastEndPause { get; private set; }

    /// <summary>Sends records to the streams while an event or a query is accepted.</summary>
    public Action? Taking { get; set; }

    /// <summary>Time that passes whenever it is asked for.</summary>
    public TimeSpan ClockStep { get; set; }

    public Instant Clock => _clock += ClockStep;

    public ILog Log => this;

    public List<string> Audits { get; } = [];

    public void Audit(string kind, string name, string detail) => Audits.Add($"{kind} {name}: {detail}");

    public void RecordDropped() => DroppedRecordCount++;

    public ByteString AuthKey { get; set; }

    public ByteString ReadAuthKey { get; set; }

    /// <summary>The one name that needs no signature.</summary>
    public string? OpenName { get; set; }

    public bool NeedsSignature(ByteString name) => name.ToString() != OpenName;

    public void Write(LogLevel level, string text) => Lines.Add(level + " " + text);

    public IReadOnlyList<MemberInfo> Members() => MemberList;

    public void FindOwnAlarms(Action<OwnAlarms> found) => OnFindOwnAlarms(found);

    public void UserEvent(EventRequest request, Action<string?> ended)
    {
        string bytes = request.Payload is null ? "nil" : Convert.ToHexString(request.Payload);
        Calls.Add($"event {request.Name} {bytes} {request.Coalesce}");
        Taking?.Invoke();
        if (HoldsEvents)
        {
            EventEnds.Add(ended);
            return;
        }

        ended(Refusal);
    }

    public void Join(CallCompleted ended, IReadOnlyList<ByteString> addresses, bool replay)
    {
        Calls.Add($"join {string.Join(",", addresses)} {replay}");
        Run(ended);
    }

    public string? Repair(RepairRequest request, string origin, Action<List<RepairAnswer>> found)
    {
        Calls.Add($"repair {request.Action}");
        found([]);
        return null;
    }

    public void Leave(CallCompleted ended)
    {
        Calls.Add("leave");
        Run(ended);
    }

    public void ForceLeave(CallCompleted ended, ReadOnlySpan<byte> node, bool prune)
    {
        Calls.Add($"force-leave {Encoding.UTF8.GetString(node)} {prune}");
        Run(ended);
    }

    public void SetTags(CallCompleted ended, Tags set, IReadOnlyList<ByteString> delete)
    {
        List<string> pairs = [];
        foreach ((ByteString key, ByteString value) in set.Entries)
        {
            pairs.Add(key + "=" + value);
        }

        Calls.Add($"tags {string.Join(",", pairs)} -{string.Join(",", delete)}");
        Run(ended);
    }

    public string? Respond(QueryEvent query, ReadOnlySpan<byte> payload)
    {
        Calls.Add($"respond {query.Name} {Convert.ToHexString(payload)}");
        return Refusal;
    }

    public IReadOnlyList<KeyValuePair<string, Tags>> Stats() => Sections;

    public IResultSink? LastRuns { get; private set; }

    public FollowRunsRequest LastRunsRequest { get; private set; }

    public List<HistoryEntry> Entries { get; } = [];

    public EventRejectionKind RefusalKind { get; set; }

    /// <summary>The request of the last call of <see cref="Publish"/>.</summary>
    public EventRequest LastEvent { get; private set; }

    public void Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        LastEvent = request;
        Calls.Add("publish " + request.Name);
        sent(new EventReceipt(new EventId(5, 6)), Refused());
    }

    public string? FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IResultSink sink)
    {
        Calls.Add($"runs {id} {request.Follow} {request.Retry} {request.OutputSize} {limit}");
        if (Refusal is null)
        {
            (LastRuns, LastRunsRequest) = (sink, request);
        }

        return Refusal;
    }

    public void ReadHistory(HistoryRequest request, IHistorySink sink)
    {
        Calls.Add($"history {request.Name} {request.Follow}");
        Entries.ForEach(sink.Add);
        if (!request.Follow)
        {
            sink.Ended();
        }
    }

    public void AbandonRecords(object sink) => Calls.Add("abandon records");

    public void RotateKeys(RotateKeysRequest request, Action<string?, List<string>> ended)
    {
        Calls.Add($"rotate-keys {request.IsForced} {string.Join(',', request.Allowed ?? [])}".TrimEnd());
        ended(Refusal, ["All have the new key"]);
    }

    public List<HandlerState> HandlerList { get; } = [];

    public HandlerList Handlers() => new(HandlerList, EventCount: 7);

    public void SkipHandler(string command, Action<long?, EventCounts, List<ByteString>> ended)
    {
        Calls.Add("skip-handler " + command);
        int index = HandlerList.FindIndex(one => one.Command == command);
        ended(
            index < 0 || HandlerList[index].Queues is { Count: > 0 } ? null : HandlerList[index].Waiting,
            new(),
            index < 0 ? [] : [.. HandlerList[index].Queues ?? []]);
    }

    /// <summary>The answer to the next key command.</summary>
    public KeyReport KeyReport { get; set; } = new();

    public void ChangeKeys(CallCompleted ended, KeyOperation operation, ByteString key, KeyReport report)
    {
        Calls.Add($"{operation} {key}");
        foreach ((ByteString node, ByteString message) in KeyReport.Messages)
        {
            report.Messages[node] = message;
        }

        foreach ((string listed, int count) in KeyReport.Keys)
        {
            report.Count(listed, count);
        }

        report.NodeCount = KeyReport.NodeCount;
        report.ErrorCount = KeyReport.ErrorCount;
        report.ResponseCount = KeyReport.ResponseCount;
        Run(ended);
    }

    /// <summary>The coordinate of any node.</summary>
    public Coordinate? Coordinate { get; set; }

    public Coordinate? GetCoordinate(ReadOnlySpan<byte> node)
    {
        Calls.Add("coordinate " + Encoding.UTF8.GetString(node));
        return Coordinate;
    }

    public EventRejection? Query(QueryParameters parameters, IQuerySink sink)
    {
        List<string> tags = [];
        foreach ((ByteString key, ByteString value) in parameters.FilterTags.Entries)
        {
            tags.Add(key + "=" + value);
        }

        string payload = parameters.Payload is null ? "nil" : Convert.ToHexString(parameters.Payload);
        Calls.Add(
            $"query {parameters.Name} {payload} [{string.Join(",", parameters.FilterNodes)}] "
            + $"[{string.Join(",", tags)}] {parameters.RequestAck} {parameters.RelayFactor} {parameters.Timeout}");
        LastQuery = Refusal is null ? sink : null;
        LastEndPause = parameters.EndDelay;
        Taking?.Invoke();
        return Refused();
    }

    private EventRejection? Refused() => Refusal is null ? null : new EventRejection(RefusalKind, Refusal);

    public void AbandonQuery(IQuerySink sink) => Calls.Add("abandon query");

    public void AttachEvents(RpcSession session) => Calls.Add("attach events");

    public void DetachEvents(RpcSession session) => Calls.Add("detach events");

    public void AttachLog(RpcSession session)
    {
        Calls.Add("attach log");
        foreach (string line in History)
        {
            session.DeliverLog(LogLevel.Info, line);
        }
    }

    public void DetachLog(RpcSession session) => Calls.Add("detach log");

    public void Complete()
    {
        CallCompleted ended = Waiting!;
        Waiting = null;
        ended(Refusal, JoinCount, default);
    }

    private void Run(CallCompleted ended)
    {
        if (IsSlow)
        {
            Waiting = ended;
        }
        else
        {
            ended(Refusal, JoinCount, default);
        }
    }
}

/// <summary>A connection that keeps what is sent; a stalled one counts it as not taken.</summary>
internal sealed class FakeOutput : IRpcOutput
{
    public List<byte[]> Units { get; } = [];

    public bool IsClosed { get; private set; }

    public long PendingSize { get; set; }

    public int PendingRecordCount { get; set; }

    public bool IsStalled { get; set; }

    public string ClientText => "127.0.0.1:5000";

    public void Send(ReadOnlySpan<byte> unit, bool record)
    {
        Units.Add(unit.ToArray());
        if (IsStalled)
        {
            PendingSize += unit.Length;
            PendingRecordCount += record ? 1 : 0;
        }
    }

    public void Close() => IsClosed = true;

    public string TakeAll()
    {
        List<string> texts = [];
        foreach (byte[] unit in Units)
        {
            texts.Add(Values.Text(unit));
        }

        Units.Clear();
        return string.Join("; ", texts);
    }
}

/// <summary>
/// MessagePack as text in which equal values look equal, whatever the order of map entries.
/// </summary>
internal static class Values
{
    public static string Text(ReadOnlySpan<byte> bytes)
    {
        MsgpackReader reader = new(bytes);
        List<string> values = [];
        while (!reader.Remaining.IsEmpty)
        {
            values.Add(One(ref reader));
        }

        return string.Join(" | ", values);
    }

    /// <summary>The length of the first value.</summary>
    public static int SizeOfFirst(ReadOnlySpan<byte> bytes)
    {
        MsgpackReader reader = new(bytes);
        Assert.Equal(ReadStatus.Ok, reader.Skip(32));
        return reader.Consumed;
    }

    private static string One(ref MsgpackReader reader)
    {
        if (reader.TryReadNil())
        {
            return "nil";
        }

        byte code = reader.Remaining[0];
        if (code is 0xC2 or 0xC3)
        {
            Assert.Equal(ReadStatus.Ok, reader.ReadBool(out bool flag));
            return flag ? "true" : "false";
        }

        if (code is (>= 0xA0 and <= 0xBF) or (>= 0xD9 and <= 0xDB) or (>= 0xC4 and <= 0xC6))
        {
            Assert.Equal(ReadStatus.Ok, reader.ReadRaw(1 << 20, out ReadOnlySpan<byte> raw));
            return code is >= 0xC4 and <= 0xC6
                ? "<" + Convert.ToHexString(raw) + ">"
                : "'" + Encoding.Latin1.GetString(raw) + "'";
        }

        if (code is 0xCB)
        {
            Assert.Equal(ReadStatus.Ok, reader.ReadDouble(out double real));
            return real.ToString("R", System.Globalization.CultureInfo.InvariantCulture);
        }

        List<string> items = [];
        if (code is (>= 0x80 and <= 0x8F) or 0xDE or 0xDF)
        {
            Assert.Equal(ReadStatus.Ok, reader.ReadMapHeader(1 << 20, out int pairs));
            for (int index = 0; index < pairs; index++)
            {
                items.Add(One(ref reader) + ":" + One(ref reader));
            }

            items.Sort(StringComparer.Ordinal);
            return "{" + string.Join(",", items) + "}";
        }

        if (code is (>= 0x90 and <= 0x9F) or 0xDC or 0xDD)
        {
            Assert.Equal(ReadStatus.Ok, reader.ReadArrayHeader(1 << 20, out int count));
            for (int index = 0; index < count; index++)
            {
                items.Add(One(ref reader));
            }

            // Members come in no promised order.
            items.Sort(StringComparer.Ordinal);
            return "[" + string.Join(",", items) + "]";
        }

        Assert.Equal(ReadStatus.Ok, reader.ReadInt64(out long number));
        return ((ulong)number).ToString(System.Globalization.CultureInfo.InvariantCulture);
    }
}
