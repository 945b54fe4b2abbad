using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Rpc;
using Serf.Coordinates;
using Serf.Deploys;
using Serf.Deploys.Kept;
using Serf.Jobs.Handlers;
using Serf.Jobs.Rpc;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Rpc.Server;

/// <summary>
/// The agent behind an <see cref="RpcSession"/>. All calls come on the node's thread. The agent calls each
/// <c>ended</c> exactly once, either immediately or later.
/// </summary>
internal interface IClientAgent : IJobsHost
{
    IMetrics Metrics => NoMetrics.Instance;

    /// <summary>Why health checks fail: the node is not ready, or has restarted and reaches no member.</summary>
    string? UnhealthyReason => NotReadyReason;

    /// <summary>The token that clients must send; empty for none.</summary>
    ByteString AuthKey { get; }

    /// <summary>The token of clients that may only read; empty for none.</summary>
    ByteString ReadAuthKey => default;

    DashboardReply Dashboard => DashboardReply.None;

    /// <summary>Null if the agent has no deploys.</summary>
    DeploysExtension? Deploys => null;

    /// <summary>Null if the agent does not vote.</summary>
    OnceCoordinator? Once => null;

    FileUploads Uploads => new(store: null);

    /// <inheritdoc cref="DeploysExtension.CheckKept"/>
    List<KeptStatus> Kept() => [];

    /// <inheritdoc cref="AlarmSurvey.Ask"/>
    void FindAlarms(Action<AlarmReport> found) => found(new([], []));

    /// <summary>The same for the metrics, for which an older survey will do.</summary>
    void FindAlarmsForScrape(Action<AlarmReport> found) => FindAlarms(found);

    /// <summary>Waits only for this node's handler thread. On the node's thread.</summary>
    /// <param name="found">Called once.</param>
    void FindOwnAlarms(Action<OwnAlarms> found) => found(new());

    /// <inheritdoc cref="FileExchange.ManifestOf"/>
    FileManifest? ManifestOf(ByteString id) => null;

    /// <inheritdoc cref="ClusterNode.PrunedMembers"/>
    IReadOnlyList<MemberInfo> PrunedMembers() => [];

    /// <param name="onCompleted">
    /// Called with null, or why the event was refused. A refused event is not sent to any stream.
    /// </param>
    void UserEvent(EventRequest request, Action<string?> onCompleted);

    /// <param name="onCompleted">Called with the number of addresses that have answered.</param>
    void Join(CallCompleted onCompleted, IReadOnlyList<ByteString> addresses, bool replay);

    /// <summary>Leaves the cluster. The agent frees its ports, answers, and exits.</summary>
    void Leave(CallCompleted onCompleted);

    /// <summary>Rereads the configuration. The files are read after this call has begun.</summary>
    void Reload(Action<ReloadReply, Instant> onCompleted) =>
        onCompleted(ReloadReply.Of(ReloadReply.Failed, ["this agent has no configuration"], []), Clock);

    /// <summary>The protected names in effect, in order, each with its signers as <c>NAME:KEY</c>.</summary>
    IReadOnlyList<KeyValuePair<string, List<string>>> ProtectedNames => [];

    /// <inheritdoc cref="ClusterNode.NeedsSignature"/>
    bool NeedsSignature(ByteString name) => true;

    /// <inheritdoc cref="ClusterNode.RefusalByAll"/>
    string? RefusalByAll(ByteString wireName, EventTarget? target, bool isQuery = false) => null;

    /// <summary>See <see cref="ClusterNode.RefusalBySome"/>.</summary>
    string? RefusalBySome(EventRequest request) => null;

    /// <inheritdoc cref="OtherStores.HoldsOnlyCopy"/>
    bool HoldsOnlyCopy => false;

    /// <summary>The setting <c>run_signers</c> in effect, as <c>NAME:KEY</c>.</summary>
    IReadOnlyList<string> CommandSigners => [];

    void ForceLeave(CallCompleted onCompleted, ReadOnlySpan<byte> node, bool prune);

    void SetTags(CallCompleted onCompleted, Tags set, IReadOnlyList<ByteString> delete);

    /// <summary>Replaces the comma-separated parts that a session adds to the values of the tags.</summary>
    void HoldTags(CallCompleted onCompleted, RpcSession holder, Tags parts) =>
        onCompleted("this agent holds no tags", 0, Clock);

    /// <summary>The handlers behind a stream begin or cease to count, so that their events become no jobs.</summary>
    void SetHandlers(List<EventFilter> filters, bool isOpen)
    {
    }

    /// <inheritdoc cref="IWorkQueue.OnHandlerResumed"/>
    void OnHandlersResumed(List<EventFilter> filters, ulong first)
    {
    }

    /// <summary>The session has ended, and may have held tags.</summary>
    void ReleaseTags(RpcSession holder)
    {
    }

    /// <returns>Null, or the reason why the answer was refused.</returns>
    string? Respond(QueryEvent query, ReadOnlySpan<byte> payload);

    /// <summary>Tells the sender why a client has no answer. Another client or a handler may still have one.</summary>
    void Report(QueryEvent query, QuerySilence reason, byte[] detail)
    {
    }

    /// <summary>The network coordinate of a node; null if it is not known.</summary>
    Coordinate? GetCoordinate(ReadOnlySpan<byte> node);

    /// <param name="key">Base64; empty for a list.</param>
    /// <param name="report">
    /// Receives the answers of the nodes. It is complete when the call has ended.
    /// </param>
    void ChangeKeys(CallCompleted onCompleted, KeyOperation operation, ByteString key, KeyReport report);

    /// <summary>Rotates the whole cluster to a new key.</summary>
    /// <param name="onCompleted">
    /// Called with null or why the rotation is not finished, and the steps that were done.
    /// </param>
    void RotateKeys(RotateKeysRequest request, Action<string?, List<string>> onCompleted);

    /// <returns>
    /// Null, or the reason why the query was refused. The sink and the streams then receive nothing.
    /// </returns>
    EventRejection? Query(QueryParameters parameters, IQuerySink sink);

    /// <summary>The sink needs no more answers. The query may have ended already.</summary>
    void AbandonQuery(IQuerySink sink);

    /// <summary>Sections in order of their names.</summary>
    IReadOnlyList<KeyValuePair<string, Tags>> Stats();

    /// <returns>Null, or the reason why the request was refused. The sink then receives nothing.</returns>
    string? FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IResultSink sink);

    void ReadHistory(HistoryRequest request, IHistorySink sink);

    /// <summary>The sink needs no more records.</summary>
    /// <param name="sink">The sink of <see cref="FollowRuns"/> or <see cref="ReadHistory"/>.</param>
    void AbandonRecords(object sink);

    /// <inheritdoc cref="ClusterNode.EndRollout"/>
    void EndRollout(QueryRollout rollout)
    {
    }

    /// <summary>Makes, cancels or lists invites.</summary>
    /// <param name="onCompleted">Called with null or the error, when the change is on disk.</param>
    void Invite(InviteRequest request, Action<string?, InviteReply> onCompleted) =>
        onCompleted("this agent does not invite", new InviteReply("", []));

    HandlerList Handlers();

    /// <summary>Skips the events that wait for a handler.</summary>
    /// <param name="onCompleted">
    /// Called with the number of skipped events, which is null if no handler of events has the command, with the
    /// names of those that were in memory, and with the command's queues.
    /// </param>
    void SkipHandler(string command, Action<long?, EventCounts, List<ByteString>> onCompleted);

    /// <summary>Lists, retries or discards the failed events of the selected nodes.</summary>
    /// <param name="origin">Who asks, for the log.</param>
    /// <inheritdoc cref="RepairExchange.Ask"/>
    string? Repair(RepairRequest request, string origin, Action<List<RepairAnswer>> found) =>
        "this agent keeps no failed events";

    /// <summary>A client is too slow: an event, a log line or an answer was not sent to it.</summary>
    void RecordDropped()
    {
    }

    /// <summary>Null without an event store.</summary>
    IStoredEvents? StoredEvents => null;

    /// <summary>From now on <see cref="RpcSession.Deliver"/> is called with every event.</summary>
    void AttachEvents(RpcSession session);

    void DetachEvents(RpcSession session);

    /// <summary>
    /// Calls <see cref="RpcSession.DeliverLog"/> with the stored lines, oldest first, and from then on with
    /// every new one, of all levels: the session filters.
    /// </summary>
    void AttachLog(RpcSession session)
    {
    }

    void DetachLog(RpcSession session)
    {
    }
}
