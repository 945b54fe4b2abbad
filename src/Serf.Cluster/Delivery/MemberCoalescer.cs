using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Delivery;

/// <summary>
/// Merges member events (<c>docs/protocol/agent.md#coalescing-of-member-events</c>). From the delivered events, the
/// application can reconstruct the members, addresses, tags and statuses that this node lists. <c>leaving</c>
/// is treated as alive.
/// </summary>
internal sealed class MemberCoalescer(TimeSpan coalescePeriod, TimeSpan quiescentPeriod, ISerfEffects effects)
    : Coalescer(coalescePeriod, quiescentPeriod, effects)
{
    private readonly MemberBacklog _held = new(int.MaxValue);

    // Each member as the application last heard of it, except those that are gone permanently.
    private readonly Dictionary<ByteString, MemberInfo> _told = new(ByteString.Comparer);

    /// <summary>The number of remembered names. Only members are remembered.</summary>
    internal int KnownCount => _told.Count;

    public void Absorb(MemberEvent memberEvent, Instant now)
    {
        _ = _held.Add(memberEvent);
        Absorbed(now);
    }

    /// <summary>
    /// Passes on only the events of members that joined, because a user event or a query must not come before
    /// the join of its sender.
    /// </summary>
    public void ReleaseJoins()
    {
        if (_held.JoinCount == 0)
        {
            return;
        }

        List<PendingMemberEvents> joined = _held.TakeUpdates(joinsOnly: true);
        if (_held.Count == 0)
        {
            Cancel();
        }

        Deliver(joined);
    }

    /// <summary>
    /// A client has read the list of members and follows the events from here on. Each held change is
    /// therefore delivered, even if it is undone by then.
    /// </summary>
    public void OnMembersListed() => _held.OnMembersListed();

    protected override void Release() => Deliver(_held.TakeUpdates(joinsOnly: false));

    private void Deliver(List<PendingMemberEvents> held)
    {
        List<PendingMemberEvents> told = [];
        foreach (PendingMemberEvents update in held)
        {
            ByteString name = update.Member.Name;
            if (Reduce(update, _told.GetValueOrDefault(name)) is not { } reduced)
            {
                continue;
            }

            told.Add(reduced);
            if (update.Kind == SerfEventKind.MemberReap)
            {
                _told.Remove(name);
            }
            else
            {
                _told[name] = update.Member;
            }
        }

        foreach (MemberEvent memberEvent in MemberBacklog.ToEvents(told))
        {
            Effects.Deliver(memberEvent);
        }
    }

    /// <summary>
    /// Drops a failure that the member has recovered from, and changes that the application already knows.
    /// </summary>
    /// <param name="update">The held events of a member.</param>
    /// <param name="before">The member as the application last heard of it. Null for never.</param>
    /// <returns>Null when nothing is left.</returns>
    private static PendingMemberEvents? Reduce(in PendingMemberEvents update, MemberInfo? before)
    {
        if (update.IsListed)
        {
            return update;
        }

        bool isSame = before?.IsDescribedLike(update.Member) ?? false;
        bool wasUp = before is { Status: MemberStatus.Alive or MemberStatus.Leaving };
        if (update.IsBackAsBefore && !wasUp)
        {
            return new PendingMemberEvents(SerfEventKind.MemberJoin, update.Member);
        }

        if (update.IsBackAsBefore && before!.IsDescribedLike(update.Changed))
        {
            return isSame ? null : new PendingMemberEvents(SerfEventKind.MemberUpdate, update.Member);
        }

        bool isTold = isSame && update.Count == 1 && update.Kind switch
        {
            SerfEventKind.MemberFailed => before!.Status == MemberStatus.Failed,
            SerfEventKind.MemberLeave => before!.Status == MemberStatus.Left,
            _ => false,
        };
        return isTold ? null : update;
    }
}
