using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Cluster;

// Passes the calls of lower parts on to higher ones.
internal sealed partial class SerfNode : IPartObserver
{
    MemberClocks IPartObserver.Clocks => _clocks;

    void IPartObserver.OnMemberJoined(ByteString name) => _queries.Collector.MemberJoined(name);

    void IPartObserver.OnMemberGone(ByteString name, Instant now) => _queries.Collector.MemberGone(name, now);

    void IPartObserver.OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
        _clocks.OnMembersChanged();
        _membership.Outdated.OnMemberEvent(kind, member, now);
        _once.OnMemberChanged(kind, member, now);
        _membership.Persisted.Record();
        _results.Selection.OnMemberEvent(kind, member, now);
        _workQueue.OnMemberEvent(kind, member);
        Kept.Exchange.OnMemberChanged(now);
        Kept.Copies.Wake(now);
        JobCopies.Wake(now);
        if (kind == SerfEventKind.MemberJoin)
        {
            JobCopies.ForgetFailures();
        }

        _events.Stored?.Return.OnMembersChanged(now);
        if (member.Name == Name)
        {
            Kept.Requests.Wake(now);
        }
    }

    void IPartObserver.OnLeaveIntent(ReadOnlySpan<byte> name, bool isMember, Instant now)
    {
        _membership.Outdated.Wake(now);
        _once.OnLeave(name, isMember, now);
    }

    EventRejection? IPartObserver.RejectionOf(ReadOnlySpan<byte> wireName, byte[]? payload) =>
        RejectionOfKept(wireName, payload) ?? _workQueue.RejectionOf(wireName) ?? RejectionOfOnlyCopy(wireName)
        ?? _deposits.RejectionOf(wireName);

    bool IPartObserver.HasOtherWorkingStore => Health.HasOtherWorkingStore;

    void IPartObserver.OnClusterChanged(ulong time, Instant now)
    {
        _workQueue.ForgetEarlierAgents(time, now);
        Kept.ForgetEarlierAgents(now);
        _once.ForgetEarlierAgents();
    }

    ulong IPartObserver.KeptSum => Kept.Table.Sum;

    ByteString IPartObserver.MarkedName(ReadOnlySpan<byte> wireName) => _workQueue.MarkedName(wireName);

    EventClass IPartObserver.ClassOf(UserEvent userEvent) => _workQueue.ClassOf(userEvent);

    bool IPartObserver.HasFinishedJobs => _workQueue.Administration.HasFinishedJobs;

    FinishedJobs IPartObserver.FindFinishedJobs(List<OldFile> files) =>
        _workQueue.Administration.FindFinishedJobs(files);

    IEnumerable<uint> IPartObserver.QueueHashes() => _workQueue.Administration.QueueHashes();

    bool IPartObserver.HasEventHandlerForAny(HashSet<uint> hashes) =>
        _workQueue.Administration.HasEventHandlerForAny(hashes);

    bool IPartObserver.IsQueue(ByteString name) => _workQueue.IsQueue(name);

    bool IPartObserver.IsJob(UserEvent unsent) => JobClassifier.CanBeJob(unsent) && Jobs.IsQueue(unsent.Name);

    void IPartObserver.OnEventAccepted(UserEvent userEvent, Instant now)
    {
        _workQueue.Accept(userEvent, now);
        if (userEvent.Keep is { } mark)
        {
            userEvent.WasReportedUnwritable = _results.Responder.HasReportedUnwritable(userEvent.Id);
            Kept.Accept(userEvent, mark, now);
        }
        else if (Kept.Table.Entries.Count > 0)
        {
            Kept.AcceptPlain(userEvent, now);
        }

        if (userEvent.Files is { } files)
        {
            Files.OnEventAccepted(userEvent, files, now);
        }
    }

    void IPartObserver.OnJobChanged(EventId id, Instant now)
    {
        _results.OnJobChanged(id, now);
        JobEnds.OnJobChanged(id);
    }

    void IPartObserver.OnEventSent(UserEvent userEvent, Instant now) => _workQueue.Grantor.RecordSent(userEvent, now);

    void IPartObserver.OnEventRetimed(EventId stored, EventId sent, Instant now) =>
        _workQueue.Retime(stored, sent, now);

    void IPartObserver.OnEventResent(EventId first, EventId again, int collisionCount, Instant now)
    {
        // Only stored events can be jobs.
        if (_events.Stored is not null)
        {
            _workQueue.Collisions.OnResent(first, again, collisionCount, now);
        }

        _node.Later(at => _results.Rename(first, again, at));
    }
}
