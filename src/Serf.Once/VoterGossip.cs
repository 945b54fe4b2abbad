using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Once;

/// <summary>
/// Spreads the latest set of voters, and adopts later ones (<c>docs/protocol/once.md#learning-the-set</c>).
/// </summary>
/// <param name="onAdopted">Runs when this node has adopted a set.</param>
internal sealed class VoterGossip(
    NodeContext node, VoteStore store, OncePeers peers, KnownStores stores, Action<Instant> onAdopted)
    : NodePart(node)
{
    private const int SampleCount = 3;
    private const int SmallClusterSize = 32;
    private const int StatusRequestCountMax = 8;
    private const int EstablishedMilliseconds = 60_000;

    // An age falls behind by the time that its messages take, so nodes may disagree on the order of closer ones.
    private const int AgeErrorMilliseconds = 2000;

    /// <summary>How long a node offers the voters the keys that were decided without them.</summary>
    public static readonly TimeSpan ForeignTime = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(30);

    // Members that are asked for their status until they answer.
    private readonly List<(ByteString Name, Instant Since, int SendCount, Instant RepeatAt)> _statusRequests = [];
    private readonly RivalLineage _rival = new();
    private Instant _sampleAt = Instant.Never;
    private Instant _foreignUntil = Instant.LongAgo;

    // Nodes that disagree on the age of a lineage can each adopt the other's, so it is not left to their wall clocks.
    private (ulong Lineage, Instant At)? _founding;

    public Voter Self => new(Node.Name, store.Id);

    /// <summary>This node is a voter of the latest set that it knows, and has the votes for it.</summary>
    public bool Votes => store.Set is { } set && set.Has(Self) && store.ReadyEpoch == set.Epoch;

    /// <inheritdoc cref="VoterTraits.Fit"/>
    /// <remarks>A voter would lose its place for being unfit, so it is fit until a write has failed.</remarks>
    public bool IsFit
    {
        get
        {
            if (!Node.IsAlive || store.Error is not null)
            {
                return false;
            }

            if (store.Set?.Has(Self) == true)
            {
                return true;
            }

            // A default store leaves the votes to the configured ones.
            return !store.IsUntested && !(Node.HasDefaultStore && peers.HasFitConfiguredStore());
        }
    }

    /// <summary>This node is about to give way to another lineage, which may have decided the same keys.</summary>
    public bool IsYielding => _rival.IsPreferred;

    public override Instant Deadline => Instant.Min(
        Instant.Min(_sampleAt, _rival.Deadline), Earliest(_statusRequests, static one => one.RepeatAt));

    // The servers of a small cluster keep each other's IDs, because it may lack a live one for a free place.
    private bool IsSmall => store.Voters.Count <= SmallClusterSize;

    public VoterStatus Status(Instant now, bool wantsReply = false) => new(
        store.Id,
        store.ReadyEpoch,
        (wantsReply ? VoterTraits.WantsReply : 0)
            | (IsFit ? VoterTraits.Fit : 0)
            | (store.Set is null && stores.MayMissVotes ? VoterTraits.MissesMember : 0)
            | (Node.HasDefaultStore ? VoterTraits.DefaultStore : 0)
            | (store.HasLostSet ? VoterTraits.LostSet : 0)
            | (store.IsInherited ? VoterTraits.Inherited : 0)
            | (now < _foreignUntil ? VoterTraits.HasForeignVotes : 0),
        store.Set)
    {
        Age = AgeOf(store.Set, now),
    };

    /// <summary>A member has come or returned.</summary>
    public void RecordAlive(ByteString name, Instant now)
    {
        _sampleAt = Instant.Min(_sampleAt, now + _interval);
        if (store.Set is not { } set)
        {
            return;
        }

        bool wantsId = IsLasting(name) && IsSmall;
        if (set.Has(name) || set.Has(Node.Name) || wantsId)
        {
            Greet(name, now);
        }
    }

    /// <summary>Asks members for their status.</summary>
    public void Ask(List<ClusterMember> members, Instant now)
    {
        VoterStatus status = Status(now, wantsReply: true);
        members.ForEach(member => peers.Ask(member.Name, status, now));
    }

    /// <summary>Asks voters for their status, also those that have left.</summary>
    public void Ask(List<Voter> voters, Instant now) => Ask(
        voters.ConvertAll(voter => peers.Find(voter.Name)!)
            .FindAll(member => member is not null && member.Name != Node.Name),
        now);

    /// <summary>Asks a few members, because this node may not know the latest set.</summary>
    public void Sample(Instant now) => Ask(peers.Some(peers.Live, SampleCount), now);

    /// <summary>Not so a set that new nodes may have made just before they met the minority of their cluster.</summary>
    public bool IsEstablished(VoterSet set) => IsEstablished(set, AgeOf(set, Node.Swim.Now));

    public void HandleStatus(VoterStatus status, ClusterMember from, Instant now)
    {
        peers.Record(from.Name, status, now);
        store.IsInherited |= store.Set is null && status.Has(VoterTraits.Inherited);
        if (status.Set is { } set && Weigh(set, status.Age, from.Name, now))
        {
            RecordAge(set, status.Age, now);
            Adopt(set, isAnnounced: false, now);
        }
        else if (store.Set is { } own && own.Lineage == status.Set?.Lineage)
        {
            RecordAge(own, status.Age, now);
            _rival.ForgetHolder(from.Name);
        }

        if (IsLasting(from.Name) && IsSmall && from.Name.Length <= VoterBootstrap.WinnerSizeMax
            && status.Set is { } known && known.Lineage == store.Set?.Lineage)
        {
            store.RecordId(from.Name, status.Id);
        }

        bool needsReply = status.Has(VoterTraits.WantsReply) || IsBehind(status);
        if (needsReply && !store.IsUntested)
        {
            peers.Send(from.Name, Status(now), now);
        }
    }

    /// <summary>Sends the other voters this node's status. They replace it if it cannot vote.</summary>
    public void NotifyVoters(Instant now) =>
        Ask(peers.Live.FindAll(member => store.Set is { } set && set.Has(Self) && set.Has(member.Name)), now);

    /// <param name="isAnnounced">This node has made the set, and tells all members.</param>
    public void Adopt(VoterSet set, bool isAnnounced, Instant now)
    {
        VoterSet? before = store.Set;
        bool isOtherLineage = before is not null && before.Lineage != set.Lineage;
        if (before?.Lineage != set.Lineage && store.Count > 0)
        {
            _foreignUntil = now + ForeignTime;
        }

        if (isOtherLineage)
        {
            _rival.Forget();
        }

        if (isAnnounced && set.Epoch == 1)
        {
            _founding = (set.Lineage, now);
        }

        store.Adopt(set, freshId: Node.Random.NextUInt64() | 1);
        if (set.Generation > (before?.Generation ?? 0))
        {
            stores.ForgetAbsent();
        }

        Node.Log.Write(
            isOtherLineage && store.Count > 0 ? LogLevel.Warn : LogLevel.Debug,
            isOtherLineage
                ? $"serf: Once: the voters {set} replace {before}, who have voted apart from them"
                : $"serf: Once: the voters are {set}");

        // A voter that changes its lineage has been in a cluster whose other members do not know yet.
        bool wasOtherVoter = isOtherLineage && before!.Has(Node.Name);
        if (isAnnounced || wasOtherVoter)
        {
            VoterStatus status = Status(now);
            peers.Live.ForEach(member => peers.Send(member.Name, status, now));
        }

        bool hasLostVotes = set.Has(Node.Name) && !set.Has(Self);
        if (isAnnounced || now < _foreignUntil || hasLostVotes)
        {
            Array.ForEach(set.Voters, voter => Greet(voter.Name, now));
        }

        onAdopted(now);
    }

    public override void Advance(Instant now)
    {
        if (_sampleAt <= now)
        {
            _sampleAt = now + (_interval / 2) + Node.Random.NextDelay(_interval);
            Ask(peers.Some(store.Set is null ? [] : peers.Live, 1), now);
        }

        if (_rival.TakeDueHolder(now) is { } holder)
        {
            Greet(holder, now);
        }

        _statusRequests.RemoveAll(one => IsSettled(one.Name, one.Since, one.SendCount));
        for (int index = 0; index < _statusRequests.Count; index++)
        {
            (ByteString name, Instant since, int count, Instant repeatAt) = _statusRequests[index];
            if (repeatAt <= now)
            {
                _statusRequests[index] =
                    (name, since, count + 1, now + peers.RetryDelay(name, count, isUrgent: false));
                _ = peers.TryRequest(name, Status(now, wantsReply: true), count, now);
            }
        }
    }

    private bool IsSettled(ByteString name, Instant since, int sendCount)
    {
        if (sendCount >= StatusRequestCountMax)
        {
            return true;
        }

        if (sendCount == 0 || peers.StatusOf(name, since) is not { } status)
        {
            return false;
        }

        return status.Id == 0 || status.Set?.Stamp == store.Set?.Stamp;
    }

    private bool IsBehind(VoterStatus status)
    {
        if (status.Id == 0 || store.Set is not { } own)
        {
            return false;
        }

        // Two nodes may each prefer their own lineage, and must not answer each other for ever.
        if (status.Set is { } other && other.Lineage != own.Lineage)
        {
            return false;
        }

        return own.Supersedes(status.Set);
    }

    /// <returns>See <see cref="VoterStatus.Age"/>.</returns>
    private int AgeOf(VoterSet? set, Instant now) => _founding is { } founding && founding.Lineage == set?.Lineage
        ? (int)Math.Clamp((now - founding.At).TotalMilliseconds, 1, EstablishedMilliseconds)
        : 0;

    private void RecordAge(VoterSet set, int age, Instant now)
    {
        if (age > AgeOf(set, now))
        {
            _founding = (set.Lineage, now + TimeSpan.FromMilliseconds(-age));
        }
    }

    private bool IsEstablished(VoterSet set, int age)
    {
        if (set.Voters.Length == 1)
        {
            return false;
        }

        // Nobody tells the age after a restart of all nodes, or if an earlier release has begun the lineage.
        if (age == 0)
        {
            return (ulong)Math.Max(Node.Effects.WallTime - EstablishedMilliseconds, 0) > set.FoundedAt;
        }

        return age >= EstablishedMilliseconds;
    }

    /// <returns>Whether to adopt a member's set now.</returns>
    private bool Weigh(VoterSet other, int age, ByteString holder, Instant now)
    {
        if (store.Set is not { } own || own.Lineage == other.Lineage)
        {
            return other.Supersedes(store.Set);
        }

        // All nodes have the same order of lineages, so those that follow it never adopt each other's.
        bool isPreferred = IsPreferred(other, age, own);
        if (isPreferred && other.Supersedes(own))
        {
            return true;
        }

        // Only this node's view speaks against the order, and that may be incomplete, as just after a join.
        if (_rival.Record(other.Lineage, holder, isPreferred, now))
        {
            Greet(holder, now);
        }

        return _rival.HasPrevailed(other.Lineage, now);
    }

    /// <summary>The order of <see cref="VoterSet.Supersedes"/>, except where that would lose keys or voters.</summary>
    private bool IsPreferred(VoterSet other, int age, VoterSet own)
    {
        // A machine from a cluster that is long gone must not take a working cluster's voters away.
        bool isOtherAlive = HasLiveMajority(other);
        bool isOwnAlive = HasLiveMajority(own);
        if (isOtherAlive != isOwnAlive && (isOtherAlive ? IsEstablished(other, age) : IsEstablished(own)))
        {
            return isOtherAlive;
        }

        // A founder's wrong clock must not let new voters replace those that have the cluster's keys.
        int? lead = ComparableAge(age, isOtherAlive) - ComparableAge(AgeOf(own, Node.Swim.Now), isOwnAlive);
        if (other.Generation == own.Generation && lead is > AgeErrorMilliseconds or < -AgeErrorMilliseconds)
        {
            return lead > 0;
        }

        return other.Supersedes(own);
    }

    /// <returns>Null if only the time of its founding can tell.</returns>
    private static int? ComparableAge(int age, bool hasLiveMajority)
    {
        if (age > 0)
        {
            return age;
        }

        // Nobody can fetch the keys of these voters, so they count as old after a restart has lost their age.
        return hasLiveMajority ? null : EstablishedMilliseconds;
    }

    private bool HasLiveMajority(VoterSet set) => VoterRoster.HasMajority(set, voter => MayVoteIn(set, voter));

    private bool MayVoteIn(VoterSet set, Voter voter)
    {
        if (voter.Name == Node.Name && store.HasLeft(set))
        {
            return false;
        }

        return OncePeers.IsLive(peers.Find(voter.Name));
    }

    private bool IsLasting(ByteString name) => peers.Find(name)?.Lifetime == NodeLifetime.Lasting;

    private void Greet(ByteString name, Instant now)
    {
        _statusRequests.RemoveAll(one => one.Name == name);
        if (name != Node.Name && OncePeers.IsLive(peers.Find(name)))
        {
            _statusRequests.Add((name, now, 0, now));
        }
    }
}
