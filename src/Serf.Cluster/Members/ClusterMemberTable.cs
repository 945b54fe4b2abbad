using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>
/// The table of members, ordered by name, with the lists of failed and left ones. A state exchange may bring
/// very many members at once, so the order is restored only when it is next needed.
/// </summary>
internal sealed class ClusterMemberTable : IMemberView
{
    // The capacity that _fresh keeps. One state exchange may bring a million members.
    private const int FreshKept = 1024;

    private static readonly Comparer<ClusterMember> _nameOrder = Comparer<ClusterMember>.Create(
        static (left, right) => left.Name.CompareTo(right.Name));

    private readonly ByteString _ownName;
    private readonly List<ClusterMember> _ordered = [];

    // New members that are not yet in _ordered.
    private readonly List<ClusterMember> _fresh = [];
    private readonly List<ClusterMember> _failed = [];
    private readonly List<ClusterMember> _left = [];
    private readonly Dictionary<ByteString, ClusterMember> _byName = new(ByteString.Comparer);
    private readonly Dictionary<ByteString, ClusterMember>.AlternateLookup<ReadOnlySpan<byte>> _lookup;
    private int _erasedCount;
    private Predicate<ClusterMember>? _isOtherAlive;

    public ClusterMemberTable(ByteString ownName)
    {
        _ownName = ownName;
        _lookup = _byName.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    public IReadOnlyList<ClusterMember> All
    {
        get
        {
            Settle();
            return _ordered;
        }
    }

    public IReadOnlyList<ClusterMember> Failed => _failed;

    public IReadOnlyList<ClusterMember> Left => _left;

    public int Count => _byName.Count;

    public IntentChecksums Sums { get; } = new();

    // The predicate is kept, because a busy node asks for each event.
    public bool HasOtherAlive =>
        Exists(_isOtherAlive ??= member => member.Status == MemberStatus.Alive && member.Name != _ownName);

    public ClusterMember At(int index)
    {
        if (_erasedCount > 0)
        {
            Settle();
        }

        return index < _ordered.Count ? _ordered[index] : _fresh[index - _ordered.Count];
    }

    public ClusterMember? Find(ReadOnlySpan<byte> name) =>
        _lookup.TryGetValue(name, out ClusterMember? member) ? member : null;

    public bool HasAliveAt(NodeAddress address) =>
        Exists(member => member.Address == address && member.Status == MemberStatus.Alive);

    public bool HasAt(NodeAddress address) => Exists(member => member.Address == address);

    public void Add(ClusterMember member)
    {
        _byName.Add(member.Name, member);
        _fresh.Add(member);
        Sums.Add(member.Name, member.Status, member.StatusTime);
    }

    public void Remove(ClusterMember member)
    {
        Invariant.Holds(!member.IsErased, "a member is erased once");
        Unlist(member);
        _byName.Remove(member.Name);
        Sums.Remove(member.Name, member.Status, member.StatusTime);
        member.IsErased = true;
        _erasedCount++;
    }

    public void SetStatus(ClusterMember member, MemberStatus status)
    {
        Invariant.Holds(!member.IsErased, "an erased member does not change");
        if (status is MemberStatus.Leaving or MemberStatus.Failed)
        {
            Invariant.Holds(member.Status == MemberStatus.Alive, "only a live member fails or begins to leave");
        }

        Unlist(member);
        Sums.Remove(member.Name, member.Status, member.StatusTime);
        member.SetStatus(status);
        Sums.Add(member.Name, status, member.StatusTime);
        ListOf(status)?.Add(member);
    }

    public void SetStatusTime(ClusterMember member, ulong time)
    {
        Invariant.Holds(!member.IsErased, "an erased member does not change");
        Invariant.Holds(time >= member.StatusTime, "a status time never falls");
        Sums.Remove(member.Name, member.Status, member.StatusTime);
        member.StatusTime = time;
        member.JoinHeardAt = Instant.Never;
        Sums.Add(member.Name, member.Status, time);
    }

    public List<ClusterMember> FindOthers(Predicate<ClusterMember> match)
    {
        List<ClusterMember> others = [];
        for (int index = 0; index < Count; index++)
        {
            if (At(index).Name != _ownName && match(At(index)))
            {
                others.Add(At(index));
            }
        }

        return others;
    }

    /// <summary>All members, for checks. Unlike <see cref="All"/> and <see cref="At"/>, it reorders nothing.</summary>
    public Dictionary<ByteString, ClusterMember>.ValueCollection Unordered() => _byName.Values;

    /// <summary>Asserts that the lists and the sums follow from the members.</summary>
    /// <param name="lost">The sums count these as failed.</param>
    public void Verify(IReadOnlyList<ClusterMember> lost)
    {
        IntentChecksums sums = new();
        int goneCount = 0;
        foreach (ClusterMember member in _byName.Values)
        {
            member.Verify();
            sums.Add(member.Name, member.Status, member.StatusTime);
            goneCount += ListOf(member.Status) is null ? 0 : 1;
        }

        foreach (ClusterMember peer in lost)
        {
            sums.Add(peer.Name, MemberStatus.Failed, peer.StatusTime);
        }

        Invariant.Holds(Sums.IsSameAs(sums), "the sums are those of the members and the lost peers");
        Invariant.Holds(_failed.Count + _left.Count == goneCount, "each member that is gone is listed once");
        Invariant.Holds(_failed.TrueForAll(static one => one is { Status: MemberStatus.Failed, IsErased: false }));
        Invariant.Holds(_left.TrueForAll(static one => one is { Status: MemberStatus.Left, IsErased: false }));
        Invariant.Holds(CountMembersIn(_ordered) + CountMembersIn(_fresh) == Count);
        Invariant.Holds(_ordered.Count + _fresh.Count == Count + _erasedCount);
        for (int index = 1; index < _ordered.Count; index++)
        {
            Invariant.Holds(_ordered[index - 1].Name < _ordered[index].Name);
        }
    }

    private int CountMembersIn(List<ClusterMember> list)
    {
        int count = 0;
        foreach (ClusterMember member in list)
        {
            Invariant.Holds(member.IsErased == (Find(member.Name.Span) != member));
            count += member.IsErased ? 0 : 1;
        }

        return count;
    }

    private bool Exists(Predicate<ClusterMember> match)
    {
        for (int index = 0; index < Count; index++)
        {
            if (match(At(index)))
            {
                return true;
            }
        }

        return false;
    }

    private List<ClusterMember>? ListOf(MemberStatus status) => status switch
    {
        MemberStatus.Failed => _failed,
        MemberStatus.Left => _left,
        _ => null,
    };

    private void Unlist(ClusterMember member)
    {
        if (ListOf(member.Status) is { } list && list.IndexOf(member) is >= 0 and int index)
        {
            list[index] = list[^1];
            list.RemoveAt(list.Count - 1);
        }
    }

    private void Settle()
    {
        if (_erasedCount > 0)
        {
            Compact(_ordered);
            Compact(_fresh);
            _erasedCount = 0;
        }

        if (_fresh.Count == 0)
        {
            return;
        }

        // The two lists are merged from the end, so that no member moves twice. Usually one member is
        // inserted.
        _fresh.Sort(_nameOrder);
        int old = _ordered.Count - 1;
        int fresh = _fresh.Count - 1;
        CollectionsMarshal.SetCount(_ordered, _ordered.Count + _fresh.Count);
        for (int index = _ordered.Count - 1; fresh >= 0; index--)
        {
            if (old >= 0 && _nameOrder.Compare(_ordered[old], _fresh[fresh]) > 0)
            {
                _ordered[index] = _ordered[old--];
            }
            else
            {
                _ordered[index] = _fresh[fresh--];
            }
        }

        _fresh.Clear();
        if (_fresh.Capacity > FreshKept)
        {
            _fresh.TrimExcess();
        }
    }

    private static void Compact(List<ClusterMember> list) =>
        list.RemoveAll(static member => member.IsErased);
}

/// <summary>
/// The members, for parts that read them. Only <see cref="MembershipTracker"/> and <see cref="IntentTracker"/> change
/// their status.
/// </summary>
internal interface IMemberView
{
    /// <summary>All members, ordered by name.</summary>
    IReadOnlyList<ClusterMember> All { get; }

    IReadOnlyList<ClusterMember> Failed { get; }

    /// <summary>Members that left and are remembered for a while.</summary>
    IReadOnlyList<ClusterMember> Left { get; }

    int Count { get; }

    /// <summary>A member other than this node is alive.</summary>
    bool HasOtherAlive { get; }

    ClusterMember? Find(ReadOnlySpan<byte> name);

    /// <summary>
    /// Members in any order, for a search that does not depend on order. Cheaper than <see cref="All"/> while
    /// members come and go.
    /// </summary>
    ClusterMember At(int index);

    /// <summary>All members except this node, in any order.</summary>
    List<ClusterMember> FindOthers(Predicate<ClusterMember> match);

    /// <summary>A member that is alive has the address.</summary>
    bool HasAliveAt(NodeAddress address);

    /// <summary>A member has the address, whatever its status.</summary>
    bool HasAt(NodeAddress address);
}
