using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Once;

/// <summary>
/// Keeps the set of voters in step with the members (<c>docs/protocol/once.md#which-change</c>). It only
/// proposes: the voters decide each change like a key.
/// </summary>
internal sealed class VoterReconfiguration(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, VoterRoster roster, PaxosProposer proposer,
    MissingVoters missing)
    : NodePart(node)
{
    // A smaller set gains nothing by removing a failed voter, and would lose it if it came back.
    private const int ShrinkCountMin = 3;
    private const int CandidateCount = 3;

    // Each voter waits this much and two round trips longer than the one before it, so that they rarely compete.
    private static readonly TimeSpan _turn = TimeSpan.FromMilliseconds(200);

    // Members that stop together are seen to leave within this time. The last voter is never removed.
    private static readonly TimeSpan _leaveTime = TimeSpan.FromMilliseconds(100);

    // How often a candidate that cannot vote is checked again, and a silent voter, for which a leaving one may wait.
    private static readonly TimeSpan _recheckInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _silentInterval = TimeSpan.FromMilliseconds(500);

    private Instant _wantedSince = Instant.Never;
    private Instant _silentSince = Instant.Never;
    private Instant _askAt;
    private Proposal? _proposal;

    // A change that a voter has accepted, and that this node has declined to complete.
    private InterruptedChange? _interrupted;

    /// <summary>The set, a member or its status has changed.</summary>
    public void Wake(Instant now)
    {
        if (store.Set is not null)
        {
            DueAt = now;
        }
    }

    /// <summary>The node has a new set, has become able to vote in it, or a voter's standing has changed.</summary>
    public void Reconsider(Instant now)
    {
        _wantedSince = Instant.Never;
        _silentSince = Instant.Never;
        _askAt = now;
        Wake(now);
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!gossip.Votes)
        {
            return;
        }

        if (_proposal is not null)
        {
            RenewStatuses(_proposal, now);
            return;
        }

        VoterSet set = store.Set!;
        List<ClusterMember> candidates = roster.Candidates(now);
        List<Voter> alive = roster.With(VoterStanding.Alive, now);
        if (roster.AwaitsArrivals(now))
        {
            DueAt = roster.ArrivalsEnd;
        }

        List<Voter> improvements = roster.Improvements(candidates, now);
        int expectedCount = roster.With(VoterStanding.Expected, now).Count;
        bool mayAllStay = alive.Count + expectedCount == set.Voters.Length;
        if (mayAllStay && improvements.Count == 0 && !WantsCandidate(candidates, expectedCount))
        {
            _wantedSince = Instant.Never;
            _silentSince = Instant.Never;
            return;
        }

        _wantedSince = Instant.Min(_wantedSince, now);
        int rank = alive.IndexOf(gossip.Self) is >= 0 and int index ? index : alive.Count;
        TimeSpan roundTrip = peers.RoundTripTo(set);
        Instant turnAt = _wantedSince + ((_turn + (2 * roundTrip)) * rank)
            + (alive.Count < set.Voters.Length ? _leaveTime + roundTrip : default);
        if (now < turnAt)
        {
            DueAt = Instant.Min(DueAt, turnAt);
        }
        else if (InterruptedIn(set) is { } interrupted && !IsNoLoss(set, interrupted.Change, now)
            && !MostAnswer(set.Next(interrupted.Change), now))
        {
            AwaitMajority(interrupted, now);
        }
        else if (Choose(set, candidates, improvements, turnAt, now) is { } change)
        {
            // A proposal may wait seconds for a majority, and further voters may retire meanwhile.
            VoterSet next = set.Next(change);
            bool isOptional = improvements.Contains(change) && OutlastsDepartures(next, now);
            _proposal = new Proposal(set, change, NeedsMajority: isOptional && MostAnswer(next, now));
            RenewStatuses(_proposal, now);
            proposer.Propose(
                change,
                () => !isOptional || OutlastsDepartures(next, Node.Swim.Now),
                MayPropose,
                EndProposal,
                now);
        }
    }

    // The end of a proposal is reported as later work.
    public override void Verify() => Invariant.Holds(
        (_proposal is not null) == proposer.IsChanging || Node.HasLaterWork,
        "changes wait only for a proposal in progress");

    private void EndProposal(Instant now)
    {
        _proposal = null;
        DueAt = now;
    }

    // A change that was chosen for the majority that it leaves needs that majority's promises. A recent status is too
    // little: its sender may have stopped since, and the voter that is to go may have promised in its place.
    private bool? MayPropose(Voter change, Predicate<Voter> hasPromised, Instant now)
    {
        (VoterSet set, Voter own, bool needsMajority) = _proposal!;
        VoterSet next = set.Next(change);

        // Another change may have been chosen, so none may take its place. But its reason may be long gone.
        if (change == own ? !needsMajority : IsNoLoss(set, change, now))
        {
            return true;
        }

        // A voter that is being added gets no ballot.
        if (VoterRoster.HasMajority(next, voter => set.Has(voter) ? hasPromised(voter) : roster.Answers(voter, now)))
        {
            return true;
        }

        if (VoterRoster.HasMajority(next, voter => hasPromised(voter) || roster.Answers(voter, now)))
        {
            return null;
        }

        if (change != own && InterruptedIn(set)?.Change != change)
        {
            _interrupted = new InterruptedChange(set, change);
        }

        return false;
    }

    // On slow disks, a promise takes longer than a status lasts.
    private void RenewStatuses(Proposal proposal, Instant now)
    {
        InterruptedChange? interrupted = InterruptedIn(proposal.Set);
        if (proposal.NeedsMajority || interrupted is not null)
        {
            gossip.Ask(new List<Voter>(proposal.Set.Next(interrupted?.Change ?? proposal.Change).Voters), now);
            DueAt = Instant.Min(DueAt, now + _silentInterval);
        }
    }

    private InterruptedChange? InterruptedIn(VoterSet set) => _interrupted?.Set == set ? _interrupted : null;

    // It removes a voter that is down or is going, and would soon be of no use to the present set either.
    private bool IsNoLoss(VoterSet set, Voter change, Instant now) =>
        set.Has(change) && !roster.With(VoterStanding.Alive, now).Contains(change);

    private bool MostAnswer(VoterSet set, Instant now) =>
        VoterRoster.HasMajority(set, voter => roster.Answers(voter, now));

    private void AwaitMajority(InterruptedChange interrupted, Instant now)
    {
        VoterSet next = interrupted.Set.Next(interrupted.Change);
        List<Voter> silent = [.. next.Voters.Where(voter => !roster.Answers(voter, now))];
        AskSilent(silent, now);
        if (!interrupted.IsReported && silent.TrueForAll(IsKnownAsUnable))
        {
            interrupted.IsReported = true;
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: Once: the voters cannot change: an interrupted change to {next} comes first, and would leave "
                + $"no majority{missing.Unanswered(next, silent.ConvertAll(static voter => voter.Name))}");
        }

        // One that has lost its votes, or cannot write them, still sends its status.
        bool IsKnownAsUnable(Voter voter) =>
            peers.RecentStatusOf(voter.Name, now) is not null || peers.IsSilent(voter.Name, _silentSince, now);
    }

    private bool WantsCandidate(List<ClusterMember> candidates, int expectedCount)
    {
        if (!roster.IsFull)
        {
            return candidates.Count > 0;
        }

        // A candidate that could not vote is asked again while an absent voter could be replaced.
        return expectedCount > 0 && !candidates.TrueForAll(roster.MayBeFit);
    }

    // Adding comes first, so that the set does not get smaller than it must.
    private Voter? Choose(
        VoterSet set, List<ClusterMember> candidates, List<Voter> improvements, Instant since, Instant now)
    {
        ClusterMember? fit = candidates.Find(member => peers.RecentStatusOf(member.Name, now) is { } status
            && status.Has(VoterTraits.Fit) && status.Set?.Lineage == set.Lineage
            && !IsRenamed(member, status.Id, set));
        if (fit is not null && !roster.IsFull)
        {
            return new Voter(fit.Name, peers.StatusOf(fit.Name)!.Id);
        }

        if (fit is null && candidates.Count > 0)
        {
            bool isAwaited = candidates.Exists(member => now < since + peers.PatienceWith(member.Name));
            if (_askAt <= now)
            {
                gossip.Ask(peers.Some(candidates, CandidateCount), now);
                _askAt = now + (isAwaited ? peers.AskInterval : _recheckInterval);
            }

            DueAt = Instant.Min(DueAt, _askAt);
            if (isAwaited)
            {
                return null;
            }
        }

        bool hasHeir = fit is not null || roster.With(VoterStanding.Alive, now).Count > 0
            || roster.With(VoterStanding.Expected, now).Count > 0;
        if (!hasHeir)
        {
            return null;
        }

        // No improvement counts on a candidate that has not answered.
        bool isUncertain = fit is null && candidates.Exists(roster.MayBeFit);
        return ChooseWithoutAdding(set, isUncertain ? [] : improvements, now);
    }

    // Its former name must go first. With both in the set, a majority would be harder to reach. The original of a
    // clone still answers after the clone has joined.
    private bool IsRenamed(ClusterMember member, ulong id, VoterSet set) =>
        Array.Exists(set.Voters, voter => voter.Id == id && voter.Name != Node.Name
            && peers.StatusOf(voter.Name, member.JoinedAt + peers.StatusLifetimeOf(voter.Name)) is null);

    // A leaving voter still votes, and may be needed for the other changes.
    private Voter? ChooseWithoutAdding(VoterSet set, List<Voter> improvements, Instant now)
    {
        List<Voter> departing = roster.Departing(now);
        bool mayShrink = departing.Count > 0 || set.Voters.Length > ShrinkCountMin;
        if (mayShrink && roster.With(VoterStanding.Failed, now) is [Voter failed, ..])
        {
            return failed;
        }

        improvements = improvements.FindAll(change => OutlastsDepartures(set.Next(change), now));
        int index = improvements.FindIndex(change => MostAnswer(set.Next(change), now));
        if (index >= 0)
        {
            // A departing voter that is silent goes before one that may return. The same voters answer afterwards.
            Voter change = improvements[index];
            return set.Has(change) && departing.FindAll(voter => !roster.Answers(voter, now)) is [Voter lost, ..]
                ? lost
                : change;
        }

        if (improvements.Count > 0)
        {
            List<Voter> silent = [.. set.Voters.Where(voter => !roster.Answers(voter, now))];
            AskSilent(silent, now);
            if (silent.Exists(voter => now < _silentSince + peers.PatienceWith(voter.Name)))
            {
                return null;
            }
        }

        return departing.Count > 0 ? RemovalFor(departing[0], set, now) : null;
    }

    // A leaving voter may be gone before the next change. The others must then be a majority once they are back.
    private bool OutlastsDepartures(VoterSet next, Instant now)
    {
        List<Voter> departing = roster.Departing(now);
        return VoterRoster.HasMajority(next, voter => !departing.Contains(voter));
    }

    // Voters may be dead without having failed yet. If the others would be no majority without the departing
    // voter, a silent one is removed first, unless it would be expected back.
    private Voter? RemovalFor(Voter departing, VoterSet set, Instant now)
    {
        List<Voter> alive = roster.With(VoterStanding.Alive, now);
        List<Voter> silent = alive.FindAll(
            voter => !roster.Answers(voter, now) && roster.LifetimeOf(voter, now) != NodeLifetime.Lasting);
        if (silent.Count == 0 || alive.Count - silent.Count >= VoterSet.MajorityOf(set.Voters.Length - 1))
        {
            return departing;
        }

        AskSilent(silent, now);
        int index = silent.FindIndex(voter => peers.IsSilent(voter.Name, _silentSince, now));
        return index >= 0 && silent.Count < alive.Count ? silent[index] : null;
    }

    private void AskSilent(List<Voter> silent, Instant now)
    {
        _silentSince = Instant.Min(_silentSince, now);
        gossip.Ask(silent, now);
        bool isAwaited = silent.Exists(voter => now < _silentSince + (2 * peers.PatienceWith(voter.Name)));
        DueAt = Instant.Min(DueAt, now + (isAwaited ? peers.AskInterval : _silentInterval));
    }

    /// <param name="NeedsMajority">The change is worth making only if a majority of the resulting set is up.</param>
    private sealed record Proposal(VoterSet Set, Voter Change, bool NeedsMajority);

    private sealed class InterruptedChange(VoterSet set, Voter change)
    {
        public VoterSet Set => set;

        public Voter Change => change;

        public bool IsReported { get; set; }
    }
}
