using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Delivery;

/// <summary>
/// Member events that wait for a consumer. For each member, the backlog keeps only the events needed to reach
/// its current state. The consumer ends up with the same list of members as if it had seen all events.
/// </summary>
internal sealed class MemberBacklog
{
    // The order of the events. Joins come last, because earlier events of a member go before its join.
    private static readonly SerfEventKind[] _kinds =
    [
        SerfEventKind.MemberFailed, SerfEventKind.MemberLeave, SerfEventKind.MemberUpdate,
        SerfEventKind.MemberReap, SerfEventKind.MemberJoin,
    ];

    // Capacity that an empty backlog keeps: after a large cluster has formed, few members change at a time.
    private const int KeptCapacityMax = 256;

    private readonly int _countMax;
    private readonly List<PendingMemberEvents> _update = [];
    private readonly Dictionary<ByteString, int> _places = new(ByteString.Comparer);

    /// <param name="countMax">Members whose changes are kept.</param>
    public MemberBacklog(int countMax) => _countMax = countMax;

    /// <summary>Members with a waiting event.</summary>
    public int Count => _update.Count;

    /// <summary>Members whose newest change is a join.</summary>
    internal int JoinCount { get; private set; }

    /// <returns>False if this change or an earlier one was left out.</returns>
    public bool Add(MemberEvent changed)
    {
        bool isWhole = true;
        foreach (MemberInfo member in changed.Members)
        {
            isWhole &= Add(changed.Kind, member);
        }

        return isWhole;
    }

    /// <summary>
    /// Removes and returns all events. One event carries several members where the order allows it.
    /// </summary>
    public List<MemberEvent> Take() => ToEvents(TakeUpdates(joinsOnly: false));

    /// <summary>
    /// Creates one event of each kind, plus extra events only for members that changed in a different order.
    /// </summary>
    internal static List<MemberEvent> ToEvents(List<PendingMemberEvents> update)
    {
        List<MemberEvent> events = [];
        int[] told = new int[update.Count];
        int unfinished = update.Count;
        while (unfinished > 0)
        {
            foreach (SerfEventKind kind in _kinds)
            {
                List<MemberInfo> members = [];
                for (int index = 0; index < told.Length; index++)
                {
                    PendingMemberEvents one = update[index];
                    if (told[index] < one.Count && one[told[index]].Kind == kind)
                    {
                        members.Add(one[told[index]].Member);
                        unfinished -= ++told[index] == one.Count ? 1 : 0;
                    }
                }

                if (members.Count > 0)
                {
                    events.Add(new MemberEvent(kind, members));
                }
            }
        }

        return events;
    }

    /// <param name="joinsOnly">Takes only the events of members whose newest change is a join.</param>
    internal List<PendingMemberEvents> TakeUpdates(bool joinsOnly)
    {
        List<PendingMemberEvents> taken = [];
        int kept = 0;
        _places.Clear();
        for (int index = 0; index < _update.Count; index++)
        {
            PendingMemberEvents update = _update[index];
            if (joinsOnly && update.Kind != SerfEventKind.MemberJoin)
            {
                _places.Add(update.Member.Name, kept);
                _update[kept++] = update;
            }
            else
            {
                taken.Add(update);
            }
        }

        _update.RemoveRange(kept, _update.Count - kept);
        if (kept == 0 && _update.Capacity > KeptCapacityMax)
        {
            _update.Capacity = 0;
            _places.TrimExcess();
        }

        JoinCount = 0;
        return taken;
    }

    /// <summary>A client has read the list of members.</summary>
    internal void OnMembersListed()
    {
        for (int index = 0; index < _update.Count; index++)
        {
            _update[index] = _update[index] with { IsListed = true };
        }
    }

    private bool Add(SerfEventKind kind, MemberInfo member)
    {
        bool isKnown = _places.TryGetValue(member.Name, out int index);
        if (!isKnown && _update.Count == _countMax)
        {
            return false;
        }

        PendingMemberEvents before = isKnown ? _update[index] : default;
        PendingMemberEvents after = isKnown ? before.Then(kind, member) : new PendingMemberEvents(kind, member);
        JoinCount += after.Kind == SerfEventKind.MemberJoin ? 1 : 0;
        if (!isKnown)
        {
            _places.Add(member.Name, _update.Count);
            _update.Add(after);
            return true;
        }

        _update[index] = after;
        JoinCount -= before.Kind == SerfEventKind.MemberJoin ? 1 : 0;
        return after.Count > before.Count;
    }
}

/// <summary>
/// The events of one member that still have to be delivered, oldest first: its departures, and then its
/// current state. A join or an update is left out if the member failed or left after it.
/// </summary>
internal readonly struct PendingMemberEvents
{
    // The maximum number of departures to keep. A member that moves often departs from another address each
    // time. The first departure always stays, because the application knows that address.
    private const int EarlierCountMax = 4;

    private readonly (SerfEventKind Kind, MemberInfo Member)[] _earlier;

    public PendingMemberEvents(SerfEventKind kind, MemberInfo member)
        : this(kind, member, member, [])
    {
    }

    private PendingMemberEvents(
        SerfEventKind kind, MemberInfo member, MemberInfo changed, (SerfEventKind, MemberInfo)[] earlier)
    {
        Kind = kind;
        Member = member;
        Changed = changed;
        _earlier = earlier;
    }

    /// <summary>The newest change.</summary>
    public SerfEventKind Kind { get; }

    /// <summary>The member as it is now.</summary>
    public MemberInfo Member { get; }

    /// <summary>The member as it was at the newest change, before updates that came after it.</summary>
    public MemberInfo Changed { get; }

    /// <summary>A list of the members has shown one of these changes.</summary>
    public bool IsListed { get; init; }

    /// <summary>The number of events.</summary>
    public int Count => _earlier.Length + 1;

    /// <summary>The member joined, and before that it only failed, with the same address and tags.</summary>
    public bool IsBackAsBefore
    {
        get
        {
            foreach ((SerfEventKind kind, MemberInfo member) in _earlier)
            {
                if (kind != SerfEventKind.MemberFailed || !member.IsDescribedLike(Changed))
                {
                    return false;
                }
            }

            return Kind == SerfEventKind.MemberJoin;
        }
    }

    public (SerfEventKind Kind, MemberInfo Member) this[int index] =>
        index < _earlier.Length ? _earlier[index] : (Kind, Member);

    /// <summary>Adds one more change.</summary>
    public PendingMemberEvents Then(SerfEventKind kind, MemberInfo member)
    {
        bool wasGone = IsDeparture(Kind);
        if (!wasGone && !IsDeparture(kind))
        {
            // A join stays a join, with the newest tags.
            bool joins = Kind == SerfEventKind.MemberJoin || kind == SerfEventKind.MemberJoin;
            SerfEventKind told = joins ? SerfEventKind.MemberJoin : kind;
            MemberInfo changed = kind == SerfEventKind.MemberJoin ? member : Changed;
            return new PendingMemberEvents(told, member, changed, _earlier) { IsListed = IsListed };
        }

        List<(SerfEventKind Kind, MemberInfo Member)> earlier = [.. _earlier];
        if (wasGone)
        {
            earlier.Add((Kind, Member));
        }

        if (IsDeparture(kind))
        {
            earlier.RemoveAll(past => past.Kind == kind && past.Member.Address == member.Address);
        }

        if (earlier.Count > EarlierCountMax)
        {
            earlier.RemoveAt(1);
        }

        return new PendingMemberEvents(kind, member, member, [.. earlier]) { IsListed = IsListed };
    }

    private static bool IsDeparture(SerfEventKind kind) =>
        kind is SerfEventKind.MemberLeave or SerfEventKind.MemberFailed or SerfEventKind.MemberReap;
}
