using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Once;

/// <summary>
/// Keeps the set of voters in step with the members (<c>docs/protocol/once.md#which-change</c>). It only
/// proposes: the voters decide each change like a key.
/// </summary>
internal sealed class VoterReconfiguration(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, PaxosProposer proposer)
    : NodePart(node)
{
    // A smaller set gains nothing by removing a failed voter, and would lose it if it came back.
    private const int ShrinkCountMin = 3;
    private const int CandidateCount = 3;

    // Each voter waits this much longer than the one before it, so that they rarely compete.
    private static readonly TimeSpan _turn = TimeSpan.FromMilliseconds(200);

    // A member that this node does not know yet may be a voter that is alive.
    private static readonly TimeSpan _arrivalTime = TimeSpan.FromSeconds(3);

    // Members that stop together are seen to leave within this time. The last voter is never removed.
    private static readonly TimeSpan _leaveTime = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan _askInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _candidateTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan _statusLifetime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _handoverTimeout = TimeSpan.FromSeconds(5);

    private readonly List<Action<Instant>> _leaves = [];
    private Instant _leaveUntil;
    private Instant _handoverAskAt;
    private Instant _wantedSince = Instant.Never;
    private Instant _silentSince = Instant.Never;
    private Instant _metAt = Instant.Never;
    private Instant _askAt;
    private bool _isProposing;

    private enum Standing : byte
    {
        Alive,
        Leaving,

        /// <summary>It has left, or lost its votes, or nobody knows it any more.</summary>
        Gone,

        /// <summary>It is down, or cannot write its votes.</summary>
        Failed,
    }

    /// <summary>The set, a member or its status has changed.</summary>
    public void Wake(Instant now) => DueAt = store.Set is null ? DueAt : now;

    /// <summary>The node has a new set, or has become able to vote in it.</summary>
    public void OnVoterSetChanged(Instant now)
    {
        (_wantedSince, _silentSince, _askAt) = (Instant.Never, Instant.Never, now);
        Wake(now);
    }

    /// <summary>A member has come, gone or changed.</summary>
    public void OnMemberChanged(Instant now)
    {
        (_metAt, _wantedSince, _askAt) = (Instant.Min(_metAt, now), Instant.Never, now);
        Wake(now);
    }

    /// <summary>Waits until the other voters no longer need this node, which has left.</summary>
    public void HandOver(Action<Instant> onCompleted, Instant now)
    {
        if (!IsNeeded())
        {
            onCompleted(now);
            return;
        }

        _leaves.Add(onCompleted);
        (_leaveUntil, DueAt) = (now + _handoverTimeout, now);
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (_leaves.Count > 0)
        {
            AwaitHandover(now);
        }

        if (!gossip.Votes || _isProposing)
        {
            return;
        }

        VoterSet set = store.Set!;
        List<ClusterMember> candidates = peers.Live.FindAll(member => member.Status == MemberStatus.Alive
            && !set.Has(member.Name) && member.Name.Length <= VoterBootstrap.WinnerSizeMax);
        List<Voter> alive = [.. Array.FindAll(set.Voters, voter => StandingOf(voter, now) == Standing.Alive)];
        if (now < _metAt + _arrivalTime && Array.Exists(set.Voters, voter => peers.Find(voter.Name) is null))
        {
            DueAt = Instant.Min(DueAt, _metAt + _arrivalTime);
        }

        if (alive.Count == set.Voters.Length
            && (alive.Count == Limits.VoterCountMax || candidates.Count == 0))
        {
            (_wantedSince, _silentSince) = (Instant.Never, Instant.Never);
            return;
        }

        _wantedSince = Instant.Min(_wantedSince, now);
        int rank = alive.IndexOf(gossip.Self) is >= 0 and int index ? index : alive.Count;
        Instant turnAt =
            _wantedSince + (_turn * rank) + (alive.Count < set.Voters.Length ? _leaveTime : default);
        if (now < turnAt)
        {
            DueAt = Instant.Min(DueAt, turnAt);
        }
        else if (Choose(set, candidates, turnAt, now) is { } change)
        {
            _isProposing = true;
            proposer.Propose(change, at => (_isProposing, DueAt) = (false, at), now);
        }
    }

    // Adding comes first, so that the set does not get smaller than it must.
    private Voter? Choose(VoterSet set, List<ClusterMember> candidates, Instant since, Instant now)
    {
        Instant recently = now + -_statusLifetime;
        ClusterMember? fit = candidates.Find(member => peers.StatusOf(member.Name, recently) is { } status
            && status.Has(VoterTraits.Fit) && status.Set?.Lineage == set.Lineage);
        if (fit is not null && set.Voters.Length < Limits.VoterCountMax)
        {
            return new Voter(fit.Name, peers.StatusOf(fit.Name)!.Id);
        }

        if (fit is null && candidates.Count > 0)
        {
            bool isAwaited = now < since + _candidateTimeout;
            if (_askAt <= now)
            {
                gossip.Ask(peers.Some(candidates, CandidateCount), now);
                _askAt = now + (isAwaited ? _askInterval : _retryInterval);
            }

            DueAt = Instant.Min(DueAt, _askAt);
            if (isAwaited)
            {
                return null;
            }
        }

        Voter? Find(Standing standing) =>
            Array.FindIndex(set.Voters, voter => StandingOf(voter, now) == standing) is >= 0 and int index
                ? set.Voters[index]
                : null;

        // A leaving voter still votes, and may be needed to remove the failed ones.
        Voter? departing = Find(Standing.Gone) ?? Find(Standing.Leaving);
        return Find(Standing.Alive) is null && fit is null ? null
            : departing is { } voter ? Find(Standing.Failed) ?? RemovalFor(voter, set, now)
            : set.Voters.Length > ShrinkCountMin ? Find(Standing.Failed)
            : null;
    }

    // Voters may be dead without having failed yet. If the others would be no majority without the departing
    // voter, a silent one is removed first.
    private Voter? RemovalFor(Voter departing, VoterSet set, Instant now)
    {
        List<Voter> alive = [.. Array.FindAll(set.Voters, voter => StandingOf(voter, now) == Standing.Alive)];
        List<Voter> silent = alive.FindAll(
            voter => voter != gossip.Self && peers.StatusOf(voter.Name, now + -_statusLifetime) is null);
        if (silent.Count == 0 || alive.Count - silent.Count >= VoterSet.MajorityOf(set.Voters.Length - 1))
        {
            return departing;
        }

        _silentSince = Instant.Min(_silentSince, now);
        if (now >= _silentSince + _candidateTimeout && silent.Count < alive.Count)
        {
            return silent[0];
        }

        gossip.Ask(peers.Live.FindAll(member => silent.Exists(voter => voter.Name == member.Name)), now);
        bool isAwaited = now < _silentSince + _handoverTimeout;
        DueAt = Instant.Min(DueAt, now + (isAwaited ? _askInterval : _retryInterval));
        return null;
    }

    private Standing StandingOf(Voter voter, Instant now)
    {
        if (voter.Name == Node.Name)
        {
            return !Node.IsAlive ? Standing.Leaving : store.Error is null ? Standing.Alive : Standing.Failed;
        }

        VoterStatus? status = peers.StatusOf(voter.Name);
        return peers.Find(voter.Name) switch
        {
            null => now < _metAt + _arrivalTime ? Standing.Alive : Standing.Failed,
            { Status: MemberStatus.Failed } => Standing.Failed,
            { Status: MemberStatus.Left } or { AgreesOnVoters: false } => Standing.Gone,
            { Status: MemberStatus.Leaving } => Standing.Leaving,
            _ when status is not null && status.Id != voter.Id => Standing.Gone,
            _ => status?.Has(VoterTraits.Fit) == false ? Standing.Failed : Standing.Alive,
        };
    }

    // The node is a voter that could be replaced, or the new voters may still have to fetch its votes.
    private bool IsNeeded()
    {
        if (store.Set is not { } set || Node.State == LifecycleState.Shutdown)
        {
            return false;
        }

        int liveCount = Array.FindAll(
            set.Voters, voter => voter == gossip.Self || OncePeers.IsLive(peers.Find(voter.Name))).Length;
        bool hasSuccessor = peers.Live.Exists(static member => member.Status == MemberStatus.Alive);
        return hasSuccessor && liveCount >= VoterSet.MajorityOf(set.Voters.Length) && (set.Has(gossip.Self)
            || (set.Change == gossip.Self && !Array.Exists(set.Voters, voter =>
                peers.StatusOf(voter.Name) is { } status && status.Set?.Stamp == set.Stamp
                    && status.ReadyEpoch == set.Epoch)));
    }

    private void AwaitHandover(Instant now)
    {
        if (now >= _leaveUntil || !IsNeeded())
        {
            _leaves.ForEach(Node.Later);
            _leaves.Clear();
            return;
        }

        DueAt = now + _askInterval;
        if (_handoverAskAt <= now)
        {
            _handoverAskAt = DueAt;
            gossip.Ask(peers.Live.FindAll(member => store.Set!.Has(member.Name)), now);
        }
    }
}
