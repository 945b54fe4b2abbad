using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>What has become of a voter.</summary>
internal enum VoterStanding : byte
{
    Alive,

    /// <summary>It is lasting, and is stopping, is down or cannot write its votes. It may only be replaced.</summary>
    Expected,

    /// <summary>Any other voter that is down, unknown, or cannot write its votes.</summary>
    Failed,

    /// <summary>It is leaving for good, and still votes.</summary>
    Leaving,

    /// <summary>It has left for good, was removed, or has lost its votes.</summary>
    Gone,
}

/// <summary>
/// Compares the latest set of voters with the members (<c>docs/protocol/once.md#which-change</c>). A
/// <i>server</i> is a member that may vote and is not ephemeral.
/// </summary>
internal sealed class VoterRoster(
    NodeContext node, VoteStore store, OncePeers peers, IMemberView members, AbsentMembers absent)
{
    // Any majority of six servers has three of five voters, but may have only two of the four that remain
    // in the middle of a replacement.
    private const int SpareCountMin = 2;

    // A member that this node does not know yet may be a voter that is alive.
    private static readonly TimeSpan _arrivalTime = TimeSpan.FromSeconds(3);

    /// <summary>Until then, a voter that is no member counts as alive.</summary>
    public Instant ArrivalsEnd { get; private set; } = Instant.Never;

    public bool IsFull => Set.Voters.Length == Limits.VoterCountMax;

    private VoterSet Set => store.Set!;

    /// <summary>Another member has come, gone or changed.</summary>
    public void OnMemberChanged(Instant now) => ArrivalsEnd = Instant.Min(ArrivalsEnd, now + _arrivalTime);

    /// <summary>A voter is no member yet, perhaps only because this node has just started.</summary>
    public bool AwaitsArrivals(Instant now) =>
        now < ArrivalsEnd && Array.Exists(Set.Voters, voter => peers.Find(voter.Name) is null);

    public List<Voter> With(VoterStanding standing, Instant now) => Where(voter => StandingOf(voter, now) == standing);

    /// <summary>The voters that must go, those that are gone first.</summary>
    public List<Voter> Departing(Instant now) =>
        [.. With(VoterStanding.Gone, now), .. With(VoterStanding.Leaving, now)];

    /// <summary>The live members that could be added. They are ephemeral only if no server can vote.</summary>
    public List<ClusterMember> Candidates(Instant now)
    {
        List<ClusterMember> all = peers.Live.FindAll(member => member.Status == MemberStatus.Alive && MayJoin(member));
        if (HasConfiguredStore(now))
        {
            all.RemoveAll(member => peers.HasDefaultStore(member.Name));
        }

        List<ClusterMember> servers = all.FindAll(static member => member.Lifetime != NodeLifetime.Ephemeral);
        return servers.Exists(MayBeFit) || HasServer(VoterStanding.Alive, now) || HasServer(VoterStanding.Expected, now)
            ? servers
            : all;
    }

    public bool MayBeFit(ClusterMember member) => peers.StatusOf(member.Name)?.Has(VoterTraits.Fit) != false;

    public NodeLifetime LifetimeOf(Voter voter, Instant now) => LifetimeOf(voter.Name, now);

    /// <summary>
    /// The changes that make a later loss of the majority less likely. Each may cost the majority now, which
    /// <see cref="HasMajority"/> tells.
    /// </summary>
    public List<Voter> Improvements(List<ClusterMember> candidates, Instant now)
    {
        List<ClusterMember> successors = candidates.FindAll(MayBeFit);
        bool hasConfigured = With(VoterStanding.Alive, now).Exists(voter => peers.HasConfiguredStore(voter.Name))
            || (IsFull && successors.Exists(member => peers.HasConfiguredStore(member.Name)));
        if (hasConfigured && Where(voter => peers.HasDefaultStore(voter.Name)) is [_, ..] displaced)
        {
            return displaced;
        }

        bool hasServer = HasServer(VoterStanding.Alive, now);
        List<Voter> changes = [];
        bool hasNewServer = IsFull && successors.Exists(static one => one.Lifetime != NodeLifetime.Ephemeral);
        if (hasServer || hasNewServer)
        {
            changes = Where(voter => LifetimeOf(voter, now) == NodeLifetime.Ephemeral);
        }

        if (IsFull && With(VoterStanding.Expected, now) is [_, ..] expected && MayReplace(successors.Count, now))
        {
            changes.AddRange(expected);
        }

        // A server that is down votes when it is back, perhaps as a part of the only majority.
        bool hasAnyServer = hasServer || HasServer(VoterStanding.Expected, now);
        if (!IsFull && successors.Count == 0 && hasAnyServer)
        {
            // The former name of a renamed voter has that voter's ID.
            changes.AddRange(AbsentSpares(now).FindAll(
                spare => spare.Id != 0 && !Array.Exists(Set.Voters, voter => voter.Id == spare.Id)));
        }

        return changes;
    }

    /// <summary>The voter has just shown that it votes. One that leaves does so until its process ends.</summary>
    public bool Answers(Voter voter, Instant now)
    {
        if (voter.Name == node.Name)
        {
            return voter.Id == store.Id && store.Error is null;
        }

        if (peers.RecentStatusOf(voter.Name, now) is not { } status || status.Id != voter.Id)
        {
            return false;
        }

        return status.Has(VoterTraits.Fit) || peers.Find(voter.Name)?.Status != MemberStatus.Alive;
    }

    public static bool HasMajority(VoterSet set, Func<Voter, bool> counts) =>
        set.Voters.Count(counts) >= VoterSet.MajorityOf(set.Voters.Length);

    private List<Voter> Where(Func<Voter, bool> match) => [.. Set.Voters.Where(match)];

    // Whether a live server may take the place of a voter that is expected back.
    private bool MayReplace(int successorCount, Instant now)
    {
        if (successorCount == 0)
        {
            return false;
        }

        return successorCount >= SpareCountMin || AbsentSpares(now).Count > 0 || LosesMajorityByDeparture(now);
    }

    private NodeLifetime LifetimeOf(ByteString name, Instant now) =>
        peers.Find(name)?.Lifetime ?? absent.InfoOf(name, now).Lifetime;

    private bool MayJoin(ClusterMember member) =>
        !Set.Has(member.Name) && member.Name.Length <= VoterBootstrap.WinnerSizeMax;

    private bool HasServer(VoterStanding standing, Instant now) =>
        With(standing, now).Exists(voter => LifetimeOf(voter, now) != NodeLifetime.Ephemeral
            && !(peers.HasDefaultStore(voter.Name) && HasConfiguredStore(now)));

    // A voter that is down for a while keeps default stores out, but one that is going does not.
    private bool HasConfiguredStore(Instant now) => peers.HasFitConfiguredStore() || Array.Exists(
        Set.Voters,
        voter => peers.HasConfiguredStore(voter.Name)
            && StandingOf(voter, now) is VoterStanding.Alive or VoterStanding.Expected);

    // The ID is 0 if it is unknown.
    private List<Voter> AbsentSpares(Instant now)
    {
        List<ByteString> names = absent.Unseen(now);
        members.FindOthers(member => absent.Of(member) == Presence.Expected && peers.MayVote(member))
            .ForEach(member => names.Add(member.Name));
        return [.. names.Where(name => !Set.Has(name) && LifetimeOf(name, now) == NodeLifetime.Lasting)
            .Where(name => !peers.HasDefaultStore(name) || !HasConfiguredStore(now))
            .Select(name => new Voter(name, store.IdOf(name)))];
    }

    // A voter may be dead without having failed yet.
    private bool LosesMajorityByDeparture(Instant now) => Departing(now).Count > 0
        && With(VoterStanding.Alive, now).Count(voter => Answers(voter, now))
            < VoterSet.MajorityOf(Set.Voters.Length - 1);

    private VoterStanding StandingOf(Voter voter, Instant now)
    {
        bool isLasting = LifetimeOf(voter, now) == NodeLifetime.Lasting;
        VoterStanding unable = isLasting ? VoterStanding.Expected : VoterStanding.Failed;
        bool isExpected = absent.Of(voter.Name, now) == Presence.Expected;
        if (voter.Name == node.Name)
        {
            if (node.IsAlive)
            {
                return store.Error is null ? VoterStanding.Alive : unable;
            }

            return isExpected ? VoterStanding.Expected : VoterStanding.Leaving;
        }

        VoterStatus? status = peers.StatusOf(voter.Name);
        return peers.Find(voter.Name) switch
        {
            null when absent.IsRetired(voter.Name) => VoterStanding.Gone,
            null when isExpected && isLasting => VoterStanding.Expected,
            null => now < ArrivalsEnd ? VoterStanding.Alive : VoterStanding.Failed,
            { Status: MemberStatus.Failed } when !isLasting => VoterStanding.Failed,

            // It votes again after its upgrade. Its removal could leave a set that only it can change.
            { WorksApart: true } member when member.Status == MemberStatus.Alive || isExpected => unable,
            { SharesWork: false } => VoterStanding.Gone,
            { Status: MemberStatus.Leaving } when !isExpected => VoterStanding.Leaving,
            _ when status is not null && status.Id != voter.Id => VoterStanding.Gone,
            { Status: MemberStatus.Alive } => status?.Has(VoterTraits.Fit) == false ? unable : VoterStanding.Alive,
            _ => isExpected ? VoterStanding.Expected : VoterStanding.Gone,
        };
    }
}
