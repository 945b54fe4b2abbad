using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The calls from lower parts of a node to higher ones and to the extensions, which they must not know.
/// <see cref="ClusterNode"/> passes each call on at once.
/// </summary>
internal interface IPartObserver
{
    /// <summary>Tells whether this node may go by its wall clock.</summary>
    MemberClocks Clocks { get; }

    /// <summary>A member is alive and was not before.</summary>
    void OnMemberJoined(ByteString name);

    /// <summary>A member has failed, has left, or was reaped.</summary>
    void OnMemberGone(ByteString name, Instant now);

    /// <inheritdoc cref="INodeExtension.OnMemberEvent"/>
    void OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now);

    /// <inheritdoc cref="INodeExtension.OnLeaveIntent"/>
    void OnLeaveIntent(ReadOnlySpan<byte> name, bool isMember, Instant now);

    /// <inheritdoc cref="INodeExtension.RejectionOf"/>
    EventRejection? RejectionOf(ReadOnlySpan<byte> wireName, byte[]? payload);

    /// <summary>Another live member has an event store, and has reported no error of its disk.</summary>
    bool HasOtherWorkingStore { get; }

    /// <inheritdoc cref="INodeExtension.EarlierWork"/>
    string? EarlierWork { get; }

    /// <inheritdoc cref="INodeExtension.OnClusterChanged"/>
    void OnClusterChanged(ulong time, Instant now);

    /// <inheritdoc cref="INodeExtension.StateSum"/>
    ulong StateSum { get; }

    /// <inheritdoc cref="INodeExtension.OnEventAccepted"/>
    void OnEventAccepted(UserEvent userEvent, Instant now);

    /// <inheritdoc cref="INodeExtension.OnEventsSkipped"/>
    void OnEventsSkipped(List<UserEvent> events, Instant now);

    /// <inheritdoc cref="INodeExtension.OnEventSent"/>
    void OnEventSent(UserEvent userEvent, Instant now);

    /// <inheritdoc cref="INodeExtension.OnEventRetimed"/>
    void OnEventRetimed(EventId stored, EventId sent, Instant now);

    /// <inheritdoc cref="INodeExtension.OnEventResent"/>
    void OnEventResent(EventId first, EventId again, int collisionCount, Instant now);
}
