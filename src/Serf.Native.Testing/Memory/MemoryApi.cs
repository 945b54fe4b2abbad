using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Coordinates;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Native.Memory;

/// <summary>
/// What the sessions of a <see cref="MemoryAgent"/> need for jobs and hosted handlers. Its clients make all other calls
/// on their own nodes.
/// </summary>
internal sealed class MemoryApi(MemoryHost host, SerfNode node, MemoryHandlers handlers) : IClientAgent
{
    private readonly List<Watch> _watches = [];
    private int _publishCount;

    /// <summary>A job is not accepted yet, or its output is being fetched.</summary>
    public bool IsAwaited => _publishCount > 0 || _watches.Count > 0;

    public ILog Log => host.Log;

    public Instant Clock => host.Now;

    public long WallTime => host.WallTime;

    public ByteString AuthKey => default;

    public IJobQueues Jobs => node.Jobs.Queues;

    public IJobClients? JobClients => field ??= new JobClients(this, node, handlers, handlers, handlers.Runs);

    public IApplications? Applications => handlers.Applications;

    public IReadOnlyList<MemberInfo> Members() => node.Members();

    public IReadOnlyList<MemberInfo> MembersOfCluster() => node.MembersWithOverdue(host.Now);

    // A client knows an agent of Serf.Native by its runtime.
    public IReadOnlyList<KeyValuePair<string, Tags>> Stats() =>
    [
        new("agent", Tags.From([new(ByteString.FromText("name"), node.Name)])),
        new("runtime", Tags.From([new(ByteString.FromText("version"), ByteString.FromText("dotnet"))])),
    ];

    public void Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        _publishCount++;
        node.Send(
            request.Order,
            (receipt, rejection) =>
            {
                _publishCount--;
                sent(receipt, rejection);
            },
            host.Now);
    }

    public string? FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IResultSink sink)
    {
        Watch watch = new(sink, _watches);
        _watches.Add(watch);
        ByteString only = ByteString.FromText(request.Node ?? "");
        string? refusal = node.BeginRunWatch(
            id, request.Follow, retry: default, request.OutputSize, limit, watch, host.Now, only);
        if (refusal is not null)
        {
            _watches.Remove(watch);
        }

        return refusal;
    }

    public void AbandonRecords(object sink)
    {
        if (_watches.Find(one => one.Sink == sink) is { } watch)
        {
            _watches.Remove(watch);
            node.AbandonRunWatch(watch);
        }
    }

    // A client subscribes to the changes of the members, but nothing reads its list.
    public void AttachEvents(RpcSession session)
    {
    }

    public void DetachEvents(RpcSession session)
    {
    }

    public void UserEvent(EventRequest request, Action<string?> onCompleted) => throw NotForJobs();

    public void Join(CallCompleted onCompleted, IReadOnlyList<ByteString> addresses, bool replay) => throw NotForJobs();

    public void Leave(CallCompleted onCompleted) => throw NotForJobs();

    public void ForceLeave(CallCompleted onCompleted, ReadOnlySpan<byte> node, bool prune) => throw NotForJobs();

    public void SetTags(CallCompleted onCompleted, Tags set, IReadOnlyList<ByteString> delete) => throw NotForJobs();

    public string? Respond(QueryEvent query, ReadOnlySpan<byte> payload) => throw NotForJobs();

    public Coordinate? GetCoordinate(ReadOnlySpan<byte> node) => throw NotForJobs();

    public void ChangeKeys(CallCompleted onCompleted, KeyOperation operation, ByteString key, KeyReport report) =>
        throw NotForJobs();

    public void RotateKeys(RotateKeysRequest request, Action<string?, List<string>> onCompleted) => throw NotForJobs();

    public EventRejection? Query(QueryParameters parameters, IQuerySink sink) => throw NotForJobs();

    public void AbandonQuery(IQuerySink sink) => throw NotForJobs();

    public void ReadHistory(HistoryRequest request, IHistorySink sink) => throw NotForJobs();

    public HandlerList Handlers() => throw NotForJobs();

    public void SkipHandler(string command, Action<long?, EventCounts, List<ByteString>> onCompleted) =>
        throw NotForJobs();

    public void AttachLog(RpcSession session) => throw NotForJobs();

    public void DetachLog(RpcSession session) => throw NotForJobs();

    private static NotSupportedException NotForJobs() => new("An agent in memory serves only calls for jobs.");

    private sealed class Watch(IResultSink sink, List<Watch> open) : IResultSink
    {
        public IResultSink Sink => sink;

        public void Reported(ByteString node, EventReport report) => sink.Reported(node, report);

        public void Ended()
        {
            open.Remove(this);
            sink.Ended();
        }
    }
}
