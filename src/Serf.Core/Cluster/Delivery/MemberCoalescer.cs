using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Merges member events (<c>docs/event-handlers.md#coalescing</c>). From the delivered events, the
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

    public void Absorb(MemberEvent happened, Instant now)
    {
        _ = _held.Add(happened);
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

        List<MemberNews> joined = _held.TakeNews(joinsOnly: true);
        if (_held.Count == 0)
        {
            Cancel();
        }

        Tell(joined);
    }

    /// <summary>
    /// A client has read the list of members and follows the events from here on. Each held change is
    /// therefore delivered, even if it is undone by then.
    /// </summary>
    public void NoteListed() => _held.NoteListed();

    protected override void Release() => Tell(_held.TakeNews(joinsOnly: false));

    private void Tell(List<MemberNews> held)
    {
        List<MemberNews> told = [];
        foreach (MemberNews news in held)
        {
            ByteString name = news.Member.Name;
            if (Reduce(news, _told.GetValueOrDefault(name)) is not { } reduced)
            {
                continue;
            }

            told.Add(reduced);
            if (news.Kind == SerfEventKind.MemberReap)
            {
                _told.Remove(name);
            }
            else
            {
                _told[name] = news.Member;
            }
        }

        foreach (MemberEvent happened in MemberBacklog.ToEvents(told))
        {
            Effects.Deliver(happened);
        }
    }

    /// <summary>
    /// Drops a failure that the member has recovered from, and changes that the application already knows.
    /// </summary>
    /// <param name="news">The held events of a member.</param>
    /// <param name="before">The member as the application last heard of it. Null for never.</param>
    /// <returns>Null when nothing is left.</returns>
    private static MemberNews? Reduce(in MemberNews news, MemberInfo? before)
    {
        if (news.IsListed)
        {
            return news;
        }

        bool isSame = before?.IsDescribedLike(news.Member) ?? false;
        bool wasUp = before is { Status: MemberStatus.Alive or MemberStatus.Leaving };
        if (news.IsBackAsBefore && !wasUp)
        {
            return new MemberNews(SerfEventKind.MemberJoin, news.Member);
        }

        if (news.IsBackAsBefore && before!.IsDescribedLike(news.Changed))
        {
            return isSame ? null : new MemberNews(SerfEventKind.MemberUpdate, news.Member);
        }

        bool isTold = isSame && news.Count == 1 && news.Kind switch
        {
            SerfEventKind.MemberFailed => before!.Status == MemberStatus.Failed,
            SerfEventKind.MemberLeave => before!.Status == MemberStatus.Left,
            _ => false,
        };
        return isTold ? null : news;
    }
}
