using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;

namespace Serf.Swim.Membership;

/// <summary>All members, in a list for probes and random draws, and by name. In a simulation, tables may
/// share <see cref="BaseMembers"/>. Each then copies the members that it changes.</summary>
internal sealed class MemberTable
{
    /// <summary>Members that were forgotten and whose last incarnation is kept for a moment.</summary>
    private const int TombstoneCountMax = 1024;

    /// <summary>Bits in the record of the members that were sent a message.</summary>
    public const int SentBitCount = 64;

    private readonly List<SwimMember> _list = [];

    // Null marks a shared member that was forgotten here.
    private readonly Dictionary<ByteString, SwimMember?> _names = new(ByteString.Comparer);
    private readonly Dictionary<ByteString, SwimMember?>.AlternateLookup<ReadOnlySpan<byte>> _spans;
    private readonly int[] _sentBitUses = new int[SentBitCount];
    private readonly int[] _stateCounts = new int[(int)MemberState.Left + 1];
    private readonly bool _knowsEager;
    private BaseMembers? _base;

    /// <param name="knowsEager">Members with the <see cref="EagerFlag"/> are considered eager.</param>
    public MemberTable(bool knowsEager)
    {
        _knowsEager = knowsEager;
        _spans = _names.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    public IReadOnlyList<SwimMember> List => _list;

    public MemberTombstones Tombstones { get; } = new(TombstoneCountMax);

    public int Count => _list.Count;

    /// <summary>Bytes that the records of all members take in a state exchange, at most.</summary>
    public long RecordSize { get; private set; }

    /// <summary>Alive and suspect members.</summary>
    public int AliveCount { get; private set; }

    public int EagerCount { get; private set; }

    public int OtherCount => AliveCount - EagerCount;

    /// <summary>There are too many eager members to look at all of them in each round.</summary>
    public bool IsLargeEagerCluster => EagerCount > SentBitCount;

    /// <summary>When the last eager member died.</summary>
    public Instant EagerDeath { get; private set; } = Instant.LongAgo;

    public Instant OtherDeath { get; private set; } = Instant.LongAgo;

    /// <summary>Equal on two nodes that have the same knowledge of members.</summary>
    public BucketChecksums Sums { get; } = new();

    /// <summary>Changes whenever the eager or the living members may have changed.</summary>
    public long Version { get; private set; }

    /// <summary>Claims that were accepted.</summary>
    public long ClaimCount { get; private set; }

    public SwimMember this[int index] => _list[index];

    public SwimMember? Find(ReadOnlySpan<byte> name) =>
        _spans.TryGetValue(name, out SwimMember? member) ? member : _base?.Find(name);

    /// <returns>The first member at the address that is not gone, or null.</returns>
    public SwimMember? FindAt(in NodeAddress address)
    {
        foreach (SwimMember member in _list)
        {
            if (member.Address == address && !member.IsGone)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>Takes over the members of a whole cluster, in a random order.</summary>
    public void TakeOver(BaseMembers members, ref Prng prng)
    {
        Invariant.Holds(_list.Count == 0);
        _base = members;
        _list.Capacity = members.List.Length;
        _list.AddRange(members.List);
        foreach (SwimMember member in members.List)
        {
            CountIn(member, 1);
            Sums.Replace(member.Bucket, 0, member.CountedHash);
        }

        Shuffle(ref prng);
    }

    /// <summary>Replaces a shared member by a copy. Call this before a member is changed.</summary>
    /// <returns>The member of this table.</returns>
    public SwimMember EnsureWritable(SwimMember shared)
    {
        if (!shared.IsShared)
        {
            return shared;
        }

        SwimMember own = shared.Clone();
        _names.Add(own.Name, own);

        // Few members ever change in a simulation, so the search costs less than an index by name.
        Span<SwimMember> list = CollectionsMarshal.AsSpan(_list);
        int index = 0;
        while (!ReferenceEquals(list[index], shared))
        {
            index++;
        }

        list[index] = own;
        Version++;
        return own;
    }

    /// <summary>Inserts a new member at a random position in the list.</summary>
    public void Add(SwimMember member, ref Prng prng)
    {
        Invariant.Holds(member.IsGone);
        ref SwimMember? place = ref CollectionsMarshal.GetValueRefOrAddDefault(_names, member.Name, out _);
        Invariant.Holds(place is null);
        place = member;
        member.IsEager = _knowsEager && EagerFlag.IsIn(member.Meta);
        member.SentBitNumber = (byte)LeastUsedSentBit();
        CountIn(member, 1);
        _list.Add(member);
        int last = _list.Count - 1;
        if (last > 0)
        {
            int other = prng.Next(last);
            (_list[last], _list[other]) = (_list[other], _list[last]);
        }
    }

    public void SetState(SwimMember member, MemberState state, Instant now)
    {
        CountIn(member, -1);
        member.State = state;
        member.StateChange = now;
        CountIn(member, 1);
        if (state == MemberState.Dead && member.IsEager)
        {
            EagerDeath = now;
        }
        else if (state == MemberState.Dead)
        {
            OtherDeath = now;
        }
    }

    /// <summary>A claim about the member was accepted.</summary>
    public void RecordClaim(SwimMember member, Instant now)
    {
        member.ClaimedAt = now;
        member.ClaimNumber = ++ClaimCount;
    }

    public void SetMeta(SwimMember member, ReadOnlySpan<byte> meta)
    {
        CountIn(member, -1);
        member.Meta = meta.ToArray();
        member.IsEager = _knowsEager && EagerFlag.IsIn(meta);
        CountIn(member, 1);
    }

    /// <summary>Call this after any change to what peers learn about a member.</summary>
    public void CountChange(SwimMember member)
    {
        ulong hash = MemberHash.Of(member);
        Sums.Replace(member.Bucket, member.CountedHash, hash);
        member.CountedHash = hash;
    }

    public int CountOf(MemberState state) => _stateCounts[(int)state];

    /// <summary>Forgets the members that are gone for longer than <paramref name="age"/>, but never <paramref
    /// name="self"/>.</summary>
    public void Reap(SwimMember self, TimeSpan age, Instant now)
    {
        int kept = 0;
        for (int index = 0; index < _list.Count; index++)
        {
            SwimMember member = _list[index];
            if (member.IsGone && !ReferenceEquals(member, self) && now - member.StateChange > age)
            {
                Forget(member.Name);
                Tombstones.Add(member.Name, member.Incarnation, now);
                CountIn(member, -1);
                continue;
            }

            _list[kept++] = member;
        }

        bool isFewer = kept < _list.Count;
        _list.RemoveRange(kept, _list.Count - kept);
        if (isFewer && kept <= SentBitCount)
        {
            SpreadSentBits();
        }
    }

    public void Shuffle(ref Prng prng) => prng.Shuffle(CollectionsMarshal.AsSpan(_list));

    private int LeastUsedSentBit()
    {
        int least = 0;
        for (int index = 1; index < SentBitCount; index++)
        {
            least = _sentBitUses[index] < _sentBitUses[least] ? index : least;
        }

        return least;
    }

    // Members had to share bits while the cluster was larger.
    private void SpreadSentBits()
    {
        foreach (SwimMember member in _list)
        {
            if (_sentBitUses[member.SentBitNumber] > 1 && !member.IsShared)
            {
                _sentBitUses[member.SentBitNumber]--;
                member.SentBitNumber = (byte)LeastUsedSentBit();
                _sentBitUses[member.SentBitNumber]++;
            }
        }
    }

    /// <param name="change">
    /// 1 for an added member, -1 for a removed member. A changed member is counted with both.
    /// </param>
    private void CountIn(SwimMember member, int change)
    {
        _sentBitUses[member.SentBitNumber] += change;
        RecordSize += change * (AliveClaimHandler.MemberRecordOverhead + member.Name.Length + member.Meta.Length);
        _stateCounts[(int)member.State] += change;
        AliveCount += member.IsGone ? 0 : change;
        EagerCount += member.IsEager && !member.IsGone ? change : 0;
        Version++;
    }

    private void Forget(ByteString name)
    {
        if (_base?.Find(name.Span) is null)
        {
            _names.Remove(name);
        }
        else
        {
            _names[name] = null;
        }
    }
}
