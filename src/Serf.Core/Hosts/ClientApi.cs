using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Coordinates;
using Serf.Deploys;
using Serf.Deploys.Kept;
using Serf.Jobs.Copies;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;
using Section = System.Collections.Generic.KeyValuePair<string, Serf.Wire.Messages.Tags>;

namespace Serf.Hosts;

/// <summary>
/// Carries out the requests of RPC and HTTP clients. The program adds those that need its configuration and files. On
/// the node thread.
/// </summary>
internal class ClientApi(AgentHost host) : IClientAgent
{
    private readonly SerfNode _node = host.Node;
    private readonly AlarmSurvey _alarms =
        new(host.Node, host.Platform, () => ServiceReason(host) ?? host.Joins.IsolationReason);

    /// <summary>Clients must poll for the end of a job.</summary>
    public bool RefusesJobWaits { get; init; }

    /// <summary>Events that have neither a receipt nor a refusal yet.</summary>
    public int OpenEventCount { get; private set; }

    /// <summary>Events that were refused for lack of room.</summary>
    public ulong RejectedEventCount { get; private set; }

    public virtual ByteString AuthKey => default;

    private long Now => host.WallTime;

    ILog IClientHost.Log => host.Log;

    IMetrics IClientAgent.Metrics => host.Metrics;

    Instant IClientHost.Clock => host.Now;

    long IClientHost.WallTime => Now;

    string? IClientHost.NotReadyReason => host.Joins.NotReadyReason;

    // With a default store, events are handled whatever the disk does.
    string? IClientAgent.UnhealthyReason => ServiceReason(host)
        ?? (_node.HasDefaultStore ? null : _node.Health.OwnDiskError) ?? host.Joins.IsolationReason;

    bool IClientAgent.HoldsOnlyCopy => _node.OtherStores.HoldsOnlyCopy(host.Now);

    IJobQueues IJobsHost.Jobs => _node.Jobs.Queues;

    JobEndWaits? IJobsHost.JobEnds => RefusesJobWaits ? null : _node.Jobs.Ends;

    PayloadReader? IJobsHost.Payloads => _node.Files.Store is null ? null : _node.Jobs.Payloads;

    IJobClients? IJobsHost.JobClients => host.JobClients;

    IApplications? IJobsHost.Applications => host.Applications;

    IStoredEvents? IClientAgent.StoredEvents => host.Router.Streamed;

    DeploysExtension? IClientAgent.Deploys => _node.Deploys;

    OnceCoordinator? IClientAgent.Once => _node.Once;

    FileUploads IClientAgent.Uploads => _node.Files.Uploads;

    FileManifest? IClientAgent.ManifestOf(ByteString id) => _node.Files.ManifestOf(id);

    // A client knows an agent of Serf.Native by its runtime.
    public virtual IReadOnlyList<Section> Stats() =>
    [
        new("agent", Tags.From([new(ByteString.FromText("name"), _node.Name)])),
        new("runtime", Tags.From([new(ByteString.FromText("version"), ByteString.FromText("dotnet"))])),
    ];

    // Until the node has joined, it does not know who gets the event.
    string? IClientAgent.RefusalByAll(ByteString wireName, EventTarget? target, bool isQuery) =>
        _node.RefusalByAll(wireName, target, countsThisNode: true, host.Now, isQuery) is { } refusal
        && host.Joins.NotReadyReason is null
            ? refusal
            : null;

    bool IClientAgent.NeedsSignature(ByteString name) => _node.NeedsSignature(name);

    string? IClientAgent.RefusalBySome(EventRequest request) =>
        _node.RefusalBySome(request.Name, request.Target, host.Now, request.Lifetime);

    IReadOnlyList<MemberInfo> IClientHost.Members()
    {
        _node.OnMembersListed();
        return [.. _node.Members(), .. _node.FailedBefore(host.Now)];
    }

    void IClientAgent.UserEvent(EventRequest request, Action<string?> onCompleted)
    {
        string coalesced = request.Coalesce ? " Coalesced: true." : " Coalesced: false.";
        LogRequest("user event", request.Name, coalesced, request.Payload);
        Send(request with { Trace = default }, (_, rejection) => onCompleted(rejection?.Text));
    }

    void IClientAgent.Join(CallCompleted onCompleted, IReadOnlyList<ByteString> addresses, bool replay)
    {
        List<string> texts = addresses.Select(static address => address.ToString()).ToList();
        host.Joins.Join(texts, replay, onCompleted);
    }

    void IClientAgent.Leave(CallCompleted onCompleted) => host.Leave.LeaveAndEnd(onCompleted, host.Now);

    void IClientAgent.ForceLeave(CallCompleted onCompleted, ReadOnlySpan<byte> node, bool prune)
    {
        string suffix = prune ? " (prune)" : "";
        host.Log.Write(LogLevel.Info, $"agent: Force leaving node{suffix}: {ByteString.Copy(node)}");
        _node.BeginForceLeave(
            node,
            prune,
            (error, count, now) =>
            {
                if (error is not null)
                {
                    host.Log.Write(LogLevel.Warn, $"agent: failed to remove node{suffix}: {error}");
                }

                onCompleted(error, count, now);
            },
            host.Now);
    }

    void IClientAgent.SetTags(CallCompleted onCompleted, Tags set, IReadOnlyList<ByteString> delete)
    {
        if (TokenText.RefusalOf(set) is { } error)
        {
            onCompleted(error, 0, host.Now);
            return;
        }

        ChangeTags(own => Changed(own, set, delete), onCompleted);
    }

    void IClientAgent.SetHandlers(List<EventFilter> filters, bool isOpen) =>
        host.Rules.SetStreamFilters(filters, isOpen);

    void IClientAgent.OnHandlersResumed(List<EventFilter> filters, ulong first) =>
        _node.Jobs.WorkQueue.OnHandlerResumed(filters, first, host.Now);

    string? IClientAgent.Respond(QueryEvent query, ReadOnlySpan<byte> payload) =>
        _node.Respond(query, payload, host.Now);

    Coordinate? IClientAgent.GetCoordinate(ReadOnlySpan<byte> node) => _node.GetCachedCoordinate(node);

    void IClientAgent.ChangeKeys(CallCompleted onCompleted, KeyOperation operation, ByteString key, KeyReport report)
    {
        host.Log.Write(LogLevel.Info, "agent: Initiating " + operation switch
        {
            KeyOperation.Install => "key installation",
            KeyOperation.Use => "primary key change",
            KeyOperation.Remove => "key removal",
            _ => "key listing",
        });
        byte[] bytes = [];
        if (operation != KeyOperation.List && Base64Text.Decode(key.ToString(), out bytes) is { } error)
        {
            onCompleted(error, 0, host.Now);
            return;
        }

        _node.BeginKeyOperation(operation, bytes, report, onCompleted, host.Now);
    }

    void IClientAgent.RotateKeys(RotateKeysRequest request, Action<string?, List<string>> onCompleted)
    {
        // The node would change only its own key, and lock itself out.
        if (!request.IsForced && host.Joins.NotReadyReason is { } notReadyReason)
        {
            onCompleted($"{RpcErrors.OfNotReady(notReadyReason)}. Run this again later, or with -force", []);
            return;
        }

        host.Log.Write(LogLevel.Info, "agent: Initiating key rotation");
        new KeyRotation(_node, host.Platform, request, onCompleted).Begin();
    }

    void IClientHost.Audit(string kind, string name, string detail) =>
        host.Audit(new HistoryEntry(Now, kind, name.Length > 0 ? name : _node.Name.ToString(), Detail: detail));

    EventRejection? IClientAgent.Query(QueryParameters parameters, IQuerySink sink)
    {
        LogRequest("query", parameters.Name, "", parameters.Payload);
        EventRejection? rejection = _node.BeginQuery(parameters, sink, host.Now);
        if (rejection is not null)
        {
            host.Log.Write(LogLevel.Warn, "agent: failed to start user query: " + rejection.Text);
        }

        return rejection;
    }

    void IClientAgent.AbandonQuery(IQuerySink sink) => _node.AbandonQuery(sink);

    void IClientAgent.AttachEvents(RpcSession session) => host.Router.Attach(session);

    void IClientAgent.DetachEvents(RpcSession session) => host.Router.Detach(session);

    void IClientAgent.Report(QueryEvent query, QuerySilence reason, byte[] detail) =>
        _node.Report(query, reason, mayChange: true, detail);

    IReadOnlyList<MemberInfo> IClientHost.MembersOfCluster() => _node.MembersWithOverdue(host.Now);

    List<KeptStatus> IClientAgent.Kept() => _node.Deploys.CheckKept(host.Now)
        .ConvertAll(status => status with { Verdict = _node.Deploys.VerdictOf(status) });

    void IClientAgent.FindAlarms(Action<AlarmReport> found) => _alarms.Ask(found);

    void IClientAgent.FindAlarmsForScrape(Action<AlarmReport> found) => _alarms.Ask(found, isScrape: true);

    void IClientAgent.FindOwnAlarms(Action<OwnAlarms> found) => _node.Summaries.FindOwnAlarms(host.Platform, found);

    IReadOnlyList<MemberInfo> IClientAgent.PrunedMembers() => _node.PrunedMembers();

    void IClientHost.Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        if (request.Target?.Bytes == ClosingEvent.Target.Bytes)
        {
            PublishClosing(request with { Name = ClosingEvent.Target.AddTo(request.Name) }, sent);
            return;
        }

        if (request.Target is { } target)
        {
            EventRejection? invalid = host.Joins.NotReadyReason is { } notReadyReason
                ? new EventRejection(EventRejectionKind.Overload, RpcErrors.OfNotReady(notReadyReason))
                : EventRejection.Invalid(target.Check(_node.MembersWithOverdue(host.Now))
                    ?? (target is { Files: { } files, Keep: null } && !(files.IsPayload && request.Payload is [_, ..])
                        ? _node.Files.Uploads.Check(files.Id)
                        : null));
            if (invalid is not null)
            {
                sent(default, invalid);
                return;
            }

            request.Name = target.AddTo(request.Name);
        }

        Send(request, sent);
    }

    /// <param name="change">Gets the tags that users have set.</param>
    protected virtual void ChangeTags(Func<Tags, Tags> change, CallCompleted onCompleted) =>
        _node.BeginSetTags(change(_node.Tags), onCompleted, host.Now);

    // An agent that waits for its last jobs still takes their calls, but nothing new should be sent its way.
    private static string? ServiceReason(AgentHost host) =>
        host.Node.IsStopping ? RpcNames.Leaving : host.Joins.NotReadyReason;

    private void PublishClosing(EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        bool isValid = new UserEvent(0, request.Name, null, coalesce: false).IsClosing
            && request.Payload?.Length <= Limits.UserEventSizeMax && ClosingEvent.Parse(request.Payload) is not null;
        if (!isValid)
        {
            sent(default, EventRejection.Invalid("the closing event of the rollout is not valid"));
        }
        else if (_node.MembersOfCluster(host.Now).Any(MayMistakeClosing))
        {
            sent(new EventReceipt(host.Recorder.RecordClosing(request.Name, request.Payload)), null);
        }
        else
        {
            Send(request, sent);
        }
    }

    // HashiCorp Serf would take it for a user event.
    private static bool MayMistakeClosing(MemberInfo member) => !member.Release.IsSupported
        && member.Versions != default && (member.Status != MemberStatus.Left || member.IsExpected);

    string? IClientAgent.FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IResultSink sink)
    {
        // The node would count nobody but itself.
        if (request.Follow && host.Joins.NotReadyReason is { } notReadyReason)
        {
            return RpcErrors.OfNotReady(notReadyReason);
        }

        if (request.IsReadOnly && !_node.HasRoomForRunReader)
        {
            return "too many events are waited for";
        }

        RetryRequest retry = request.Retry || request.Stops
            ? new(request.Retry ? Math.Max((ulong)Now, 1) : 0, Signature.Read(request.Signature))
            : default;
        TimeSpan? patience =
            request.UnknownTimeout > 0 ? new(request.UnknownTimeout / TimeSpan.NanosecondsPerTick) : null;
        ByteString only = ByteString.FromText(request.Node ?? "");
        return _node.BeginRunWatch(
            id, request.Follow, retry, request.OutputSize, limit, sink, host.Now, only, patience);
    }

    string? IClientAgent.Repair(RepairRequest request, string origin, Action<List<RepairAnswer>> found)
    {
        // The node would ask nobody but itself.
        if (host.Joins.NotReadyReason is { } notReadyReason)
        {
            return RpcErrors.OfNotReady(notReadyReason);
        }

        if (request.Action != RepairAction.List)
        {
            string verb = request.Action == RepairAction.Retry ? "retry" : "discard";
            string subject = request.Name.IsEmpty ? $"{request.Id}" : $"{request.Name}";
            host.Log.Write(LogLevel.Info, $"agent: Request {origin} to {verb} failed events {subject}");
        }

        return _node.Results.Repairs.Ask(request, _node.MembersWithOverdue(host.Now), found);
    }

    void IClientAgent.ReadHistory(HistoryRequest request, IHistorySink sink) =>
        host.Recorder.Readers.ReadOf(_node, request, sink);

    void IClientAgent.AbandonRecords(object sink)
    {
        if (sink is IResultSink runs)
        {
            _node.AbandonRunWatch(runs);
        }

        host.Recorder.Readers.Abandon(sink);
    }

    void IClientAgent.EndRollout(QueryRollout rollout) => _node.EndRollout(rollout);

    HandlerList IClientAgent.Handlers()
    {
        List<HandlerState> all = host.Handlers.List().Select(WithFetch).ToList();
        return new(
            all.ConvertAll(
                one => one.Queues is null ? one : one with { Waiting = one.Waiting + CountJobs(one, all) }),
            host.Recorder.EventCount);
    }

    void IClientAgent.SkipHandler(string command, Action<long?, EventCounts, List<ByteString>> onCompleted) =>
        host.Handlers.Do(handlers =>
        {
            List<ByteString> queues = [];
            EventCounts counts = new();
            long? count = handlers.Skip(command, queues, counts);
            host.Platform.Post(_ =>
            {
                host.Applications?.OnSkipped(command);
                onCompleted(count, counts, queues);
            });
        });

    // The log keeps its last lines unformatted, with all that they refer to. So none may refer to a large payload.
    private void LogRequest(string kind, ByteString name, string detail, byte[]? payload)
    {
        int size = payload?.Length ?? 0;
        byte[]? shown = size <= Limits.UserEventSizeMax ? payload : null;
        host.Log.Write(LogLevel.Debug, () => $"agent: Requesting {kind} send: {name}.{detail} Payload: "
            + (size <= Limits.UserEventSizeMax ? GoText.Quote(shown) : $"{size} bytes"));
    }

    private static Tags Changed(Tags own, Tags set, IReadOnlyList<ByteString> delete)
    {
        HashSet<ByteString> gone = new(delete, ByteString.Comparer);
        List<KeyValuePair<ByteString, ByteString>> entries = [.. own.Entries];
        entries.RemoveAll(tag => gone.Contains(tag.Key));
        entries.AddRange(set.Entries);
        return Tags.From(entries);
    }

    private HandlerState WithFetch(HandlerState handler) =>
        handler.WithFiles is { } id && _node.Files.AwaitedBy(id) is { } set
            ? handler with
            {
                IsRunning = false,
                Pause = set.Manifest is null
                    ? $"for {set}"
                    : $"for {set}: {_node.Files.FetchedOf(id) / 10}% of {FileManifest.SizeText(set.Size)}",
            }
            : handler;

    // The open jobs of a handler's queues, except those that its entries show as running.
    private long CountJobs(HandlerState handler, List<HandlerState> all)
    {
        long count = -all.Count(other => other.Command == handler.Command && other.Job.Length > 0);
        count += handler.Queues!.Distinct(ByteString.Comparer).Sum(name => (long)_node.Jobs.Queues.CountOpen(name));
        return Math.Max(count, 0);
    }

    private void Send(EventRequest request, Action<EventReceipt, EventRejection?> onCompleted)
    {
        if (request.IsPaced && FindOverrun(request.Name) is { } events)
        {
            string text = $"event queue is full: the handler for {events} is too far behind. See 'serf handlers'";
            onCompleted(default, new EventRejection(EventRejectionKind.Overload, text));
            return;
        }

        OpenEventCount++;
        _node.Send(
            request.Order,
            (receipt, rejection) =>
            {
                OpenEventCount--;
                RecordRejection(rejection);
                onCompleted(receipt, rejection);
            },
            host.Now);
    }

    /// <returns>The filters of a handler for the name whose events the store may soon drop; null for none.</returns>
    private string? FindOverrun(ByteString wireName)
    {
        if (host.Handlers.FirstNeeded >= _node.SafeFrom)
        {
            return null;
        }

        // A handler of another name may be the sender, and would wait for itself.
        UserEvent sent = new(0, wireName, null, coalesce: false);
        foreach (HandlerState handler in host.Handlers.List())
        {
            if (handler.Needs is not { } needs || needs.From >= _node.SafeFrom)
            {
                continue;
            }

            foreach (EventFilter filter in needs.Filters)
            {
                if (filter.Names(sent))
                {
                    return handler.Events;
                }
            }
        }

        return null;
    }

    private void RecordRejection(EventRejection? rejection)
    {
        // Such a job is sent once its queue is created.
        if (rejection is { Kind: not EventRejectionKind.NoQueue })
        {
            if (rejection.Kind == EventRejectionKind.Overload)
            {
                RejectedEventCount++;
            }

            host.Log.Write(LogLevel.Warn, "agent: failed to send user event: " + rejection.Text);
        }
    }
}
