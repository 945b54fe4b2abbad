using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Once;

/// <summary>
/// Keeps a node that has left running while the other voters need it (<c>docs/protocol/once.md#leaving</c>).
/// </summary>
internal sealed class VoterHandover(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, VoterRoster roster)
    : NodePart(node)
{
    // The timeout grows by the round trips of two changes, each with its turns, ballots and transfer.
    private const int RoundTripCount = 24;

    // The leave must end even if too few voters are up to decide the removal.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);

    private readonly List<Action<Instant>> _leaves = [];
    private Instant _until;

    /// <summary>Waits until the other voters no longer need this node, which has left.</summary>
    public void Begin(Action<Instant> onCompleted, Instant now)
    {
        if (!IsNeeded(now))
        {
            onCompleted(now);
            return;
        }

        _leaves.Add(onCompleted);
        _until = now + _timeout;
        DueAt = now;
    }

    /// <summary>The set or a member's status has changed.</summary>
    public void Wake(Instant now)
    {
        if (_leaves.Count > 0)
        {
            DueAt = now;
        }
    }

    public override void Advance(Instant now)
    {
        if (now >= _until + (RoundTripCount * peers.RoundTripTo(store.Set)) || !IsNeeded(now))
        {
            if (store.Set is { } set && TakesLastMajority(set, now))
            {
                Node.Log.Write(
                    LogLevel.Warn,
                    $"serf: Once: this node retires while too many of the voters {set} are down to replace it. "
                    + "When they are back, 'serf once -reset-voters' is needed");
            }

            DueAt = Instant.Never;
            _leaves.ForEach(Node.Later);
            _leaves.Clear();
            return;
        }

        DueAt = now + peers.AskInterval;
        gossip.Ask(new List<Voter>(store.Set!.Voters), now);
    }

    public override void Verify() =>
        Invariant.Holds((_leaves.Count > 0) == (DueAt != Instant.Never), "a leave waits only for a limited time");

    private bool IsNeeded(Instant now)
    {
        if (store.Set is not { } set || Node.State == LifecycleState.Shutdown)
        {
            return false;
        }

        // A voter that has just been removed is still a source of votes.
        if (!set.Has(gossip.Self) && set.Change != gossip.Self)
        {
            return false;
        }

        bool MayAnswer(Voter voter) => OncePeers.IsLive(peers.Find(voter.Name)) || roster.Answers(voter, now);

        bool hasHeir = peers.Live.Exists(static member => member.Status == MemberStatus.Alive)
            || roster.With(VoterStanding.Expected, now).Exists(voter => roster.Answers(voter, now));
        if (!hasHeir)
        {
            return false;
        }

        if (!IsSettled(set, MayAnswer))
        {
            return true;
        }

        if (!VoterRoster.HasMajority(set, MayAnswer))
        {
            // A node that retires just after its start may not have met the voters that can decide its removal.
            bool mayMeetMore = roster.AwaitsArrivals(now) && roster.Departing(now).Contains(gossip.Self);
            return mayMeetMore || TakesLastMajority(set, now);
        }

        if (Node.Options.Lifetime != NodeLifetime.Lasting)
        {
            return set.Has(gossip.Self);
        }

        // A change that is due may need this node's vote, and the next server may stop as soon as this one has.
        List<ClusterMember> candidates = roster.Candidates(now);
        bool mayAdd = !roster.IsFull && candidates.Exists(roster.MayBeFit);
        if (mayAdd || roster.Departing(now).Count > 0)
        {
            return true;
        }

        return roster.Improvements(candidates, now).Exists(one => VoterRoster.HasMajority(set.Next(one), MayAnswer));
    }

    // Without this node the set needs a reset, so the voters that are expected back get all the time that there is.
    private bool TakesLastMajority(VoterSet set, Instant now)
    {
        List<Voter> departing = roster.Departing(now);
        return departing.Remove(gossip.Self)
            && roster.With(VoterStanding.Expected, now).Count > 0
            && VoterRoster.HasMajority(set, voter => !departing.Contains(voter))
            && !VoterRoster.HasMajority(set, voter => !departing.Contains(voter) && voter != gossip.Self);
    }

    // Each majority of the set has a ready voter, from which its others can fetch, or waiting would not help.
    private bool IsSettled(VoterSet set, Predicate<Voter> mayAnswer)
    {
        bool IsReady(Voter voter) =>
            voter == gossip.Self ? gossip.Votes : peers.StatusOf(voter.Name)?.IsReadyIn(set) == true;

        return !VoterRoster.HasMajority(set, voter => !IsReady(voter))
            || !Array.Exists(set.Voters, voter => !IsReady(voter) && mayAnswer(voter));
    }
}
