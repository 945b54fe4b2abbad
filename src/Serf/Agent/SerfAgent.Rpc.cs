using System;
using System.Collections.Generic;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Agent.Api.Rpc;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Agent.Lifecycle;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Coordinates;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;
using Section = System.Collections.Generic.KeyValuePair<string, Serf.Wire.Messages.Tags>;

namespace Serf.Agent;

// The agent's side of RPC commands. On the node thread.
internal sealed partial class SerfAgent : IClientAgent
{
    private readonly Dictionary<RpcSession, LogFollower> _logFollowers = [];
    private IReadOnlyList<HandlerRule>? _handlerList;
    private ulong _droppedRecordCount;
    private ulong _rejectedEventCount;

    /// <summary>All keys that the section <c>loss</c> can have. It shows only those with a loss.</summary>
    public static string[] LossKinds { get; } =
    [
        "broadcasts", "handler_events", "jobs", "late_events", "missed_events", "packets",
        "refused_events", "refused_requests", "rpc_records",
    ];

    ILog IClientAgent.Log => _log;

    IMetrics IClientAgent.Metrics => _metrics;

    Instant IClientAgent.Clock => MonotonicClock.Now;

    long IClientAgent.WallTime => Now;

    string? IClientAgent.NotReadyReason => _joins.NotReadyReason;

    /// <summary>The token that clients must send; empty for none.</summary>
    public ByteString AuthKey { get; }

    /// <inheritdoc/>
    public ByteString ReadAuthKey { get; }

    IReadOnlyList<MemberInfo> IClientAgent.Members()
    {
        _node.OnMembersListed();
        return [.. _node.Members(), .. _node.FailedBefore(MonotonicClock.Now)];
    }

    void IClientAgent.UserEvent(EventRequest request, Action<string?> onCompleted)
    {
        _log.Write(LogLevel.Debug, () => Describe(request));
        Send(request, (_, rejection) =>
        {
            RecordRejection(rejection);
            onCompleted(rejection?.Text);
        });
    }

    void IClientAgent.Join(CallCompleted onCompleted, IReadOnlyList<ByteString> addresses, bool replay)
    {
        List<string> texts = new List<ByteString>(addresses).ConvertAll(static address => address.ToString());
        _joins.Begin(texts, replay, onCompleted);
    }

    void IClientAgent.Leave(CallCompleted onCompleted) =>
        FinishJobs(_storedEndTime, now => LeaveAndEnd(onCompleted, now), MonotonicClock.Now);

    private void LeaveAndEnd(CallCompleted onCompleted, Instant start) => Leave(start, (error, count, now) =>
    {
        onCompleted(error, count, now);

        // A second leave fails immediately. Only the end of the first one ends the agent.
        if (_leavingCount == 0)
        {
            _notices.Post(new AgentNotice(AgentNoticeKind.Shutdown));
        }
    });

    void IClientAgent.ForceLeave(CallCompleted onCompleted, ReadOnlySpan<byte> node, bool prune)
    {
        string mark = prune ? " (prune)" : "";
        _log.Write(LogLevel.Info, $"agent: Force leaving node{mark}: {ByteString.Copy(node)}");
        _node.BeginForceLeave(
            node,
            prune,
            (error, count, now) =>
            {
                if (error is not null)
                {
                    _log.Write(LogLevel.Warn, $"agent: failed to remove node{mark}: {error}");
                }

                onCompleted(error, count, now);
            },
            MonotonicClock.Now);
    }

    void IClientAgent.SetTags(CallCompleted onCompleted, Tags set, IReadOnlyList<ByteString> delete) =>
        _tags.Set(() => Changed(set, delete), MonotonicClock.Now, onCompleted);

    private Tags Changed(Tags set, IReadOnlyList<ByteString> delete)
    {
        HashSet<ByteString> gone = new(delete, ByteString.Comparer);
        List<KeyValuePair<ByteString, ByteString>> entries = [.. _node.Tags.Entries];
        entries.RemoveAll(tag => gone.Contains(tag.Key));
        entries.AddRange(set.Entries);
        return Tags.From(entries);
    }

    string? IClientAgent.Respond(QueryEvent query, ReadOnlySpan<byte> payload) =>
        _node.Respond(query, payload, MonotonicClock.Now);

    Coordinate? IClientAgent.GetCoordinate(ReadOnlySpan<byte> node) => _node.GetCachedCoordinate(node);

    void IClientAgent.ChangeKeys(CallCompleted onCompleted, KeyOperation operation, ByteString key, KeyReport report)
    {
        _log.Write(LogLevel.Info, "agent: Initiating " + operation switch
        {
            KeyOperation.Install => "key installation",
            KeyOperation.Use => "primary key change",
            KeyOperation.Remove => "key removal",
            _ => "key listing",
        });
        byte[] bytes = [];
        if (operation != KeyOperation.List && Base64Text.Decode(key.ToString(), out bytes) is { } error)
        {
            onCompleted(error, 0, MonotonicClock.Now);
            return;
        }

        _node.BeginKeyOperation(operation, bytes, report, onCompleted, MonotonicClock.Now);
    }

    void IClientAgent.RotateKeys(RotateKeysRequest request, Action<string?, List<string>> onCompleted)
    {
        _log.Write(LogLevel.Info, "agent: Initiating key rotation");
        new KeyRotation(_node, _entropy, request, onCompleted).Begin();
    }

    void IClientAgent.Audit(string kind, string name, string detail) =>
        Audit(new HistoryEntry(Now, kind, name.Length > 0 ? name : _node.Name.ToString(), Detail: detail));

    void ISerfEffects.Audit(HistoryEntry entry) => Audit(entry);

    private void Audit(HistoryEntry entry)
    {
        _log.Write(LogLevel.Info, $"agent: Audit: {entry.Kind} {entry.Name}: {entry.Detail}");
        RecordEntry(entry);
    }

    EventRejection? IClientAgent.Query(QueryParameters parameters, IQuerySink sink)
    {
        _log.Write(LogLevel.Debug, () =>
            $"agent: Requesting query send: {parameters.Name}. Payload: {GoText.Quote(parameters.Payload)}");
        EventRejection? rejection = _node.BeginQuery(parameters, sink, MonotonicClock.Now);
        if (rejection is not null)
        {
            _log.Write(LogLevel.Warn, "agent: failed to start user query: " + rejection.Text);
        }

        return rejection;
    }

    void IClientAgent.AbandonQuery(IQuerySink sink) => _node.AbandonQuery(sink);

    void IClientAgent.RecordDropped() => _droppedRecordCount++;

    void IClientAgent.AttachEvents(RpcSession session) => _eventSessions.Add(session);

    void IClientAgent.DetachEvents(RpcSession session) => _eventSessions.Remove(session);

    void IClientAgent.AttachLog(RpcSession session)
    {
        LogFollower follower = new(session, _mailbox);
        _logFollowers.Add(session, follower);
        _log.History.Subscribe(follower.Accept);
    }

    void IClientAgent.DetachLog(RpcSession session)
    {
        if (_logFollowers.Remove(session, out LogFollower? follower))
        {
            follower.Stop();
            _log.History.Unsubscribe(follower.Accept);
        }
    }

    IReadOnlyList<Section> IClientAgent.Stats() =>
    [
        new("agent", AgentOptions.ToTags(_options.Label.IsEmpty
            ? [new("name", _node.Name.ToString())]
            : [new("label", _options.Label.ToString()), new("name", _node.Name.ToString())])),
        new("event_handlers", HandlerStats()),
        .. _store is null ? (Section[])[] : [new("event_store", AgentOptions.ToTags(_node.StoreStats()))],
        .. LossStats(),
        .. _node.OnceStats() is { Count: > 0 } once
            ? [new("once", AgentOptions.ToTags(once))]
            : (Section[])[],
        .. ReloadStats(),
        new("runtime", RuntimeStats()),
        new("serf", AgentOptions.ToTags(_node.Stats(MonotonicClock.Now))),
        .. SignerStats(),
        new("tags", _node.LocalMember.Tags),
    ];

    private static string Describe(EventRequest request)
    {
        string coalesced = request.Coalesce ? "true" : "false";
        return $"agent: Requesting user event send: {request.Name}. Coalesced: {coalesced}. "
            + $"Payload: {GoText.Quote(request.Payload)}";
    }

    private static Tags RuntimeStats()
    {
        string processors = Environment.ProcessorCount.ToString(CultureInfo.InvariantCulture);
        return AgentOptions.ToTags(
        [
            new("arch", RuntimeInformation.ProcessArchitecture == Architecture.X64 ? "amd64" : "arm64"),
            new("cpu_count", processors),
            new("goroutines", ThreadCount().ToString(CultureInfo.InvariantCulture)),
            new("max_procs", processors),
            new("os", "linux"),
            new("version", "dotnet" + Environment.Version),
        ]);
    }

    // The threads of this process. Without /proc, those of the thread pool.
    private static int ThreadCount() =>
        Libc.TryStat("/proc/self/task", out FileStat stat)
            ? (int)stat.LinkCount - 2
            : ThreadPool.ThreadCount;

    private Tags HandlerStats()
    {
        // The map has one command for each filter, as in the original.
        List<KeyValuePair<string, string>> entries = [];
        foreach (HandlerRule handler in _handlerList ?? _options.EventHandlers)
        {
            entries.Add(new(handler.Filter.Type + ":" + handler.Filter.Name, handler.Command));
        }

        return AgentOptions.ToTags(entries);
    }

    // The original does not have this section. It appears only after a loss, so the usual output stays the
    // same.
    private Section[] LossStats()
    {
        List<KeyValuePair<string, string>> losses = [.. _node.Losses()];
        foreach ((string kind, ulong count) in (ReadOnlySpan<(string, ulong)>)
        [
            ("handler_events", (ulong)_handlers.DroppedCount), ("packets", _effects.DroppedPacketCount),
            ("refused_requests", _rejectedEventCount), ("rpc_records", _droppedRecordCount),
        ])
        {
            if (count > 0)
            {
                losses.Add(new(kind, count.ToString(CultureInfo.InvariantCulture)));
            }
        }

        return losses.Count == 0 ? [] : [new("loss", AgentOptions.ToTags(losses))];
    }

    private void Send(EventRequest request, Action<ulong, EventRejection?> onCompleted) => _node.SendUserEvent(
        request.Name.Span, request.Payload, request.Coalesce, request.Lifetime, onCompleted, MonotonicClock.Now);

    private void RecordRejection(EventRejection? rejection)
    {
        if (rejection is not null)
        {
            _rejectedEventCount += rejection.Kind == EventRejectionKind.Overload ? 1UL : 0UL;
            _log.Write(LogLevel.Warn, "agent: failed to send user event: " + rejection.Text);
        }
    }
}
