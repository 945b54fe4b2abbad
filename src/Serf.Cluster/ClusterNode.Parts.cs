using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster;

// Passes the calls of lower parts on to higher ones, and to the extensions.
internal abstract partial class ClusterNode : IPartObserver
{
    MemberClocks IPartObserver.Clocks => _clocks;

    bool IPartObserver.HasOtherWorkingStore => Health.HasOtherWorkingStore;

    ulong IPartObserver.StateSum =>
        Array.Find(_extensions, static extension => extension.StateSum != 0)?.StateSum ?? 0;

    string? IPartObserver.EarlierWork
    {
        get
        {
            string[] work = [.. _extensions.Select(static extension => extension.EarlierWork).OfType<string>()];
            return work.Length == 0 ? null : string.Join(" and ", work);
        }
    }

    void IPartObserver.OnMemberJoined(ByteString name) => _queries.Collector.MemberJoined(name);

    void IPartObserver.OnMemberGone(ByteString name, Instant now) => _queries.Collector.MemberGone(name, now);

    void IPartObserver.OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
        _clocks.OnMembersChanged();
        _membership.Persisted.Record();
        foreach (INodeExtension extension in _extensions)
        {
            extension.OnMemberEvent(kind, member, now);
        }
    }

    void IPartObserver.OnLeaveIntent(ReadOnlySpan<byte> name, bool isMember, Instant now)
    {
        foreach (INodeExtension extension in _extensions)
        {
            extension.OnLeaveIntent(name, isMember, now);
        }
    }

    void IPartObserver.OnClusterChanged(ulong time, Instant now) =>
        Array.ForEach(_extensions, extension => extension.OnClusterChanged(time, now));

    EventRejection? IPartObserver.RejectionOf(ReadOnlySpan<byte> wireName, byte[]? payload)
    {
        foreach (INodeExtension extension in _extensions)
        {
            if (extension.RejectionOf(wireName, payload) is { } rejection)
            {
                return rejection;
            }
        }

        return null;
    }

    void IPartObserver.OnEventAccepted(UserEvent userEvent, Instant now)
    {
        foreach (INodeExtension extension in _extensions)
        {
            extension.OnEventAccepted(userEvent, now);
        }

        if (userEvent.Files is { } files)
        {
            Files.OnEventAccepted(userEvent, files, now);
        }
    }

    void IPartObserver.OnEventsSkipped(List<UserEvent> events, Instant now) =>
        Array.ForEach(_extensions, extension => extension.OnEventsSkipped(events, now));

    void IPartObserver.OnEventSent(UserEvent userEvent, Instant now)
    {
        foreach (INodeExtension extension in _extensions)
        {
            extension.OnEventSent(userEvent, now);
        }
    }

    void IPartObserver.OnEventRetimed(EventId stored, EventId sent, Instant now) =>
        Array.ForEach(_extensions, extension => extension.OnEventRetimed(stored, sent, now));

    void IPartObserver.OnEventResent(EventId first, EventId again, int collisionCount, Instant now) =>
        Array.ForEach(_extensions, extension => extension.OnEventResent(first, again, collisionCount, now));
}
