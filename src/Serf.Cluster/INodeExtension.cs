using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>
/// A feature that plugs into a <see cref="ClusterNode"/>. Calls come on the node's thread. The defaults add nothing.
/// </summary>
internal interface INodeExtension
{
    /// <summary>Parts with timers that advance before the event store, which writes in the same pass.</summary>
    NodePart[] PartsBeforeStore => [];

    /// <summary>The other parts with timers.</summary>
    NodePart[] PartsAfterStore => [];

    /// <summary>A sum over the state that members compare in a state exchange. Only one extension has one.</summary>
    ulong StateSum => 0;

    /// <summary>Names the accepted work that earlier agents have left in the store; null for none.</summary>
    string? EarlierWork => null;

    void Start(Instant now)
    {
    }

    /// <summary>Whether messages and calls of this type are for this extension.</summary>
    bool Owns(SerfMessageType type) => false;

    /// <summary>Whether a member of another cluster must get no answer to this type.</summary>
    bool IsOnlyForOwnCluster(SerfMessageType type) => Owns(type);

    /// <returns>False if the message cannot be decoded.</returns>
    bool HandleMessage(SerfMessageType type, ReadOnlySpan<byte> body, Instant now) => false;

    /// <returns>False if the message is no request.</returns>
    bool HandleCall(SerfMessageType type, ReadOnlySpan<byte> body, IncomingCall call, Instant now) => false;

    /// <summary>A state exchange has shown that a member has an event store.</summary>
    void OnStoreSeen(StoreDigest? digest, Instant now)
    {
    }

    /// <summary>The gossip layer reports that a member has joined, gone or changed its metadata.</summary>
    void OnMemberChanged(ByteString name, bool isGone, Instant now)
    {
    }

    /// <summary>A member event is about to be delivered. The first is the join of the node itself.</summary>
    void OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
    }

    /// <summary>A node has announced that it leaves, or was forced to. It may not be a member.</summary>
    void OnLeaveIntent(ReadOnlySpan<byte> name, bool isMember, Instant now)
    {
    }

    /// <summary>The signers of this node have changed.</summary>
    void OnSignersChanged(Instant now)
    {
    }

    /// <summary>The store is from another cluster, and no extension has <see cref="EarlierWork"/>.</summary>
    /// <param name="time">The event clock at the start. Later events are of this agent, and stay.</param>
    void OnClusterChanged(ulong time, Instant now)
    {
    }

    /// <returns>The stage that gets the events of clients before <paramref name="next"/> does.</returns>
    IEventSender SenderBefore(IEventSender next) => next;

    /// <returns>Null if this node may send such a user event. The last stage asks this.</returns>
    EventRejection? RejectionOf(ReadOnlySpan<byte> wireName, byte[]? payload) => null;

    /// <summary>A user event is about to be coalesced or delivered.</summary>
    void OnEventAccepted(UserEvent userEvent, Instant now)
    {
    }

    /// <summary>A new node has fetched events from before its start. Its handlers do not get them.</summary>
    void OnEventsSkipped(List<UserEvent> events, Instant now)
    {
    }

    /// <summary>A stored event of this node is queued for gossip.</summary>
    void OnEventSent(UserEvent userEvent, Instant now)
    {
    }

    /// <summary>A stored event of this node is about to be sent under another Lamport time.</summary>
    void OnEventRetimed(EventId stored, EventId sent, Instant now)
    {
    }

    /// <summary>An event of this node has collided with events of other nodes, and was sent under a new ID.</summary>
    /// <param name="collisionCount">The number of those nodes that have precedence over this one.</param>
    void OnEventResent(EventId first, EventId again, int collisionCount, Instant now)
    {
    }

    /// <summary>Adds its counters to <see cref="ClusterNode.Losses"/>.</summary>
    void AddLosses(List<KeyValuePair<string, string>> losses)
    {
    }

    /// <inheritdoc cref="ClusterNode.FinishWork"/>
    void FinishWork(TimeSpan limit, bool retires, Action<Instant> onCompleted, Instant now) => onCompleted(now);

    /// <summary>The host is going to wait for this extension before it leaves.</summary>
    bool KeepsNodeUp(Instant now) => false;

    /// <summary>The last step before the node announces its leave.</summary>
    void BeforeLeave(Action<Instant> onCompleted, Instant now) => onCompleted(now);

    /// <summary>The node has left, and can still exchange messages.</summary>
    void AfterLeave(Action<Instant> onCompleted, Instant now) => onCompleted(now);

    void OnShutdown()
    {
    }
}
