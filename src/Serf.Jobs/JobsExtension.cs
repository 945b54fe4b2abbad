using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Jobs.Copies;
using Serf.Jobs.Handlers;
using Serf.Jobs.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Jobs;

/// <summary>Adds jobs to a node: the work queue, the senders of jobs, and the copies of their files.</summary>
internal sealed class JobsExtension : INodeExtension
{
    private readonly ClusterNode _node;
    private readonly ClusterParts _parts;
    private readonly NodeContext _context;
    private readonly FileHandover _fileHandover;
    private readonly LargeJobSender _largeJobs;
    private readonly KeyedSender _keyedSender;
    private readonly DelayedSender _delayedSender;
    private readonly JobDeposits _deposits;

    public JobsExtension(ClusterNode node)
    {
        _node = node;
        _parts = node.Parts;
        _context = _parts.Context;
        StoreWriter? writer = _parts.Events.Stored?.Writer;
        WorkQueue = new WorkQueueCoordinator(
            _context, _parts.EventState, _parts.Members, _parts.Peers, _parts.Store,
            _parts.Events.Stored, _parts.Dispatcher.CutOff, node.Absent);
        _context.Queues = WorkQueue;

        JobFiles files = WorkQueue.JobFiles;
        CopyHolders holders = new(_context, _parts.Members, WorkQueue.MayHaveStore);
        Copies = new JobCopies(_context, holders, files, node.Files) { OnFetched = WorkQueue.SeekJobs };
        node.Files.Owners.Queues = Copies;
        files.OnChanged = node.Files.OnJobsChanged;
        files.IsWithinReach = Copies.IsWithinReach;
        Payloads = new PayloadReader(_context, node.Files);
        _fileHandover = new FileHandover(_context, holders, Copies, files, node.Files, _parts.Peers);

        _largeJobs = WorkQueue.NewLargeJobSender(
            node.Files, _parts.Peers, Copies.HasOtherHolder, _fileHandover.Survey, node.Send);
        ResultCollector results = node.Results.Collector;
        results.Queues = new JobReports(_context, _parts.Members, WorkQueue);
        LastingRuns lastingRuns = new(_context, WorkQueue, results);
        _keyedSender = WorkQueue.NewKeyedSender(_parts.Events.Processor, writer, lastingRuns.Survey);
        _delayedSender = WorkQueue.NewDelayedSender(_parts.Events.Processor, _keyedSender);
        _deposits = WorkQueue.NewDeposits(_parts.Members, _parts.Peers, writer, ReachesStore);
        Ends = new JobEndWaits(_context, WorkQueue.IsOpen);
        WorkQueue.OnJobChanged = (id, now) =>
        {
            results.OnChanged(id, now);
            Ends.OnJobChanged(id);
        };
    }

    /// <summary>The work queue, for the host and its <c>one:</c> handlers.</summary>
    public WorkQueueCoordinator WorkQueue { get; }

    /// <summary>The work queue, for clients.</summary>
    public IJobQueues Queues => WorkQueue.Administration;

    /// <summary>The clients that wait until the table says that a job is over.</summary>
    public JobEndWaits Ends { get; }

    public JobCopies Copies { get; }

    public PayloadReader Payloads { get; }

    public PayloadRefusals PayloadRefusals => _largeJobs.Refusals;

    /// <inheritdoc cref="ClusterMember.SharesWork"/>
    public bool SharesWork => _parts.Members.Find(_context.Name.Span)!.SharesWork;

    NodePart[] INodeExtension.PartsBeforeStore => [WorkQueue];

    NodePart[] INodeExtension.PartsAfterStore =>
        [_delayedSender, _keyedSender, Ends, Copies, _fileHandover, _largeJobs.FirstCopies, _deposits, Payloads];

    /// <summary>Such an event must go through <see cref="ClusterNode.Send"/>, to wait for a member's store.</summary>
    public bool NeedsOtherStore(ByteString wireName) => _deposits.Concerns(wireName.Span);

    /// <inheritdoc cref="LeavingJobs.Begin"/>
    public void MarkLeaving(JobLease lease, Instant now) =>
        WorkQueue.Leaving.Begin(((HeldLease)lease).Job, lease.IsLeaving, now);

    /// <inheritdoc cref="LeavingJobs.End"/>
    public LastMessage? EndLeaving(Instant now)
    {
        LastMessage? results = WorkQueue.Leaving.End(now);
        if (results is not null)
        {
            _context.RunLaterWork(now);
        }

        return results;
    }

    /// <summary>After <see cref="ClusterNode.FinishWork"/>, tells what is lost if this node's data goes.</summary>
    /// <returns>Null if members have all of it, or if the node is not expected to lose its data.</returns>
    public string? StrandedWork(Instant now)
    {
        bool isEphemeral = _context.Options.Lifetime == NodeLifetime.Ephemeral;
        bool isAlone = _node.OtherStores.HoldsOnlyCopy(now);

        // An agent without an event store does not hand its table over at a signal.
        bool isTableAlone = WorkQueue.IsTableUnconfirmed || (_parts.Store is null && isAlone);
        if (isEphemeral && isTableAlone && WorkQueue.JobCount is > 0 and int jobCount)
        {
            return $"no other member has confirmed that it stores {Jobs(jobCount)} of this ephemeral node";
        }

        // The last server of a cluster has nobody to hand its files to.
        bool needsHeir = isEphemeral || _parts.Members.HasOtherAlive || isAlone;
        if (needsHeir && _fileHandover.UnconfirmedCount is > 0 and int count)
        {
            return $"no other member has confirmed that it stores the files of {Jobs(count)}";
        }

        return null;

        static string Jobs(int count) => count == 1 ? "1 job" : $"{count} jobs";
    }

    void INodeExtension.Start(Instant now)
    {
        WorkQueue.Start(WasAlone(now), now);
        Copies.Start();
    }

    bool INodeExtension.Owns(SerfMessageType type) => JobMessage.HasType(type) || type == SerfMessageType.CopyRequest;

    bool INodeExtension.IsOnlyForOwnCluster(SerfMessageType type) => JobMessage.HasType(type);

    bool INodeExtension.HandleMessage(SerfMessageType type, ReadOnlySpan<byte> body, Instant now) =>
        JobMessage.HasType(type) && WorkQueue.HandleMessage(type, body, now);

    bool INodeExtension.HandleCall(SerfMessageType type, ReadOnlySpan<byte> body, IncomingCall call, Instant now) =>
        type == SerfMessageType.CopyRequest
            ? _fileHandover.HandleCall(body, call.Stream)
            : WorkQueue.HandleMessage(type, body, now, call);

    void INodeExtension.OnStoreSeen(StoreDigest? digest, Instant now) => WorkQueue.OnStoreSeen(now);

    void INodeExtension.OnMemberChanged(ByteString name, bool isGone, Instant now) =>
        WorkQueue.OnMemberChanged(name, isGone, now);

    void INodeExtension.OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
        WorkQueue.OnMemberEvent(kind, member);
        Copies.Wake(now);
        if (kind == SerfEventKind.MemberJoin)
        {
            Copies.ForgetFailures();
        }
    }

    void INodeExtension.OnSignersChanged(Instant now) => Copies.Wake(now);

    string? INodeExtension.EarlierWork => WorkQueue.CountEarlierJobs() switch
    {
        0 => null,
        1 => "1 job",
        int count => $"{count} jobs",
    };

    void INodeExtension.OnClusterChanged(ulong time, Instant now) => WorkQueue.ForgetEarlierAgents(time, now);

    IEventSender INodeExtension.SenderBefore(IEventSender next) => new JobSender(
        _context, _largeJobs, _delayedSender, _keyedSender, _deposits, _fileHandover, next, _parts.Store is not null);

    EventRejection? INodeExtension.RejectionOf(ReadOnlySpan<byte> wireName, byte[]? payload) =>
        WorkQueue.RejectionOf(wireName) ?? RejectionOfOnlyCopy(wireName) ?? _deposits.RejectionOf(wireName);

    void INodeExtension.OnEventAccepted(UserEvent userEvent, Instant now) => WorkQueue.Accept(userEvent, now);

    void INodeExtension.OnEventsSkipped(List<UserEvent> events, Instant now) =>
        WorkQueue.Handover?.AddSkipped(events, now);

    void INodeExtension.OnEventSent(UserEvent userEvent, Instant now) => WorkQueue.Grantor.RecordSent(userEvent, now);

    void INodeExtension.OnEventRetimed(EventId stored, EventId sent, Instant now) =>
        WorkQueue.Retime(stored, sent, now);

    void INodeExtension.OnEventResent(EventId first, EventId again, int collisionCount, Instant now)
    {
        // Only stored events can be jobs.
        if (_parts.Store is not null)
        {
            WorkQueue.Collisions.OnResent(first, again, collisionCount, now);
        }
    }

    void INodeExtension.AddLosses(List<KeyValuePair<string, string>> losses) =>
        losses.Add(new("jobs", NodeContext.Text(WorkQueue.LostCount)));

    // Waits until the handlers have finished their jobs, and other members have the open ones.
    void INodeExtension.FinishWork(TimeSpan limit, bool retires, Action<Instant> onCompleted, Instant now)
    {
        // A server that returns keeps its files, and its restart must not wait for large ones.
        if (retires || _context.Options.Lifetime != NodeLifetime.Lasting)
        {
            _fileHandover.Begin(now);
        }

        WorkQueue.BeginEnd(limit, _node.StaysUp, () => _fileHandover.IsBusy, onCompleted, now);
    }

    void INodeExtension.BeforeLeave(Action<Instant> onCompleted, Instant now) => _fileHandover.Close(onCompleted, now);

    void INodeExtension.OnShutdown() => WorkQueue.Close();

    // A node that has retired has forgotten its members, but its store still has their lineage.
    private bool WasAlone(Instant now)
    {
        AbsentMembers absent = _node.Absent;
        if (!absent.AreLastPeersStored)
        {
            return false;
        }

        return absent.HasBeenInCluster
            ? absent.IsLastMember(now)
            : !absent.ExpectsAny(now) && _parts.Events.Stored is { Writer.Lineages.Count: 0 };
    }

    private bool ReachesStore(Instant now) =>
        _node.Health.HasOtherWorkingStore && !_node.OtherStores.HoldsOnlyCopy(now);

    // A job would go with this node, whereas its sender can keep it, or take it to another agent.
    private EventRejection? RejectionOfOnlyCopy(ReadOnlySpan<byte> wireName)
    {
        if (_context.Options.Lifetime != NodeLifetime.Ephemeral)
        {
            return null;
        }

        bool isAlone = _node.OtherStores.HoldsOnlyCopy(_context.Swim.Now);
        if (!isAlone && wireName.IndexOf(EventFiles.TagName.Span) < 0)
        {
            return null;
        }

        UserEvent unsent = new(0, ByteString.Copy(wireName), null, coalesce: false);
        if (!WorkQueue.IsJob(unsent))
        {
            return null;
        }

        if (isAlone)
        {
            return new EventRejection(
                EventRejectionKind.Overload,
                "this node has not heard from its cluster yet: it is ephemeral, and takes no job while it reaches no "
                + "other node with an event store");
        }

        if (unsent.Files is not null && Copies.LacksHolder(unsent))
        {
            return new EventRejection(
                EventRejectionKind.Unfit,
                "the files of the job would be only on this ephemeral node, because no node that it selects is up. "
                + "Send it again later, or through a server");
        }

        return null;
    }
}
