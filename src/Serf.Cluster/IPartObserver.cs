using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The calls from lower parts of a node to higher ones, which they must not know. <see cref="SerfNode"/> passes
/// each call on at once.
/// </summary>
internal interface IPartObserver
{
    /// <summary>Tells whether this node may go by its wall clock.</summary>
    MemberClocks Clocks { get; }

    /// <summary>A member is alive and was not before.</summary>
    void OnMemberJoined(ByteString name);

    /// <summary>A member has failed, has left, or was reaped.</summary>
    void OnMemberGone(ByteString name, Instant now);

    /// <summary>A member event is about to be delivered.</summary>
    void OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now);

    /// <summary>A node has announced that it leaves, or was forced to. It may not be a member.</summary>
    void OnLeaveIntent(ReadOnlySpan<byte> name, bool isMember, Instant now);

    /// <returns>Null if this node may send a user event of this name.</returns>
    EventRejection? RejectionOf(ReadOnlySpan<byte> wireName, byte[]? payload);

    /// <summary>Another live member has an event store, and has reported no error of its disk.</summary>
    bool HasOtherWorkingStore { get; }

    /// <summary>The default store is from another cluster, which this one must not hear of.</summary>
    /// <param name="time">The event clock at the start. Later events are of this agent, and stay.</param>
    void OnClusterChanged(ulong time, Instant now);

    /// <summary>The sum over the table of kept events, for a state exchange.</summary>
    ulong KeptSum { get; }

    /// <returns>The name with a <see cref="SenderMark"/>; empty if this node sends the event without one.</returns>
    ByteString MarkedName(ReadOnlySpan<byte> wireName);

    /// <summary>Decides for an event that this node is the first to store.</summary>
    EventClass ClassOf(UserEvent userEvent);

    /// <summary>The work queue has tombstones.</summary>
    bool HasFinishedJobs { get; }

    /// <summary>The event store is full, and wants to compact these files.</summary>
    FinishedJobs FindFinishedJobs(List<OldFile> files);

    /// <returns>The hashes of the names that are queues, or have been.</returns>
    IEnumerable<uint> QueueHashes();

    /// <returns>Whether this node has a handler for all user events, or a <c>user:NAME</c> for such a hash.</returns>
    bool HasEventHandlerForAny(HashSet<uint> hashes);

    /// <returns>Whether events of this name are jobs of a declared queue.</returns>
    bool IsQueue(ByteString name);

    /// <returns>Whether an event that this node sends now is a job.</returns>
    bool IsJob(UserEvent unsent);

    /// <summary>A user event is about to be delivered. This comes first, because jobs are never coalesced.</summary>
    void OnEventAccepted(UserEvent userEvent, Instant now);

    /// <summary>A job has a new state, or has left the table.</summary>
    void OnJobChanged(EventId id, Instant now);

    /// <summary>A stored event of this node is queued for gossip.</summary>
    void OnEventSent(UserEvent userEvent, Instant now);

    /// <summary>A stored event of this node is about to be sent under another Lamport time.</summary>
    void OnEventRetimed(EventId stored, EventId sent, Instant now);

    /// <summary>An event of this node has collided with events of other nodes, and was sent under a new ID.</summary>
    /// <param name="collisionCount">The number of those nodes that have precedence over this one.</param>
    void OnEventResent(EventId first, EventId again, int collisionCount, Instant now);
}
