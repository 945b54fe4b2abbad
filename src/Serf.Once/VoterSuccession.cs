using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Once;

/// <summary>
/// Hands the votes of renamed voters over to their new names, if the others are too few to decide that change
/// (<c>docs/protocol/once.md#renamed-voters</c>). No node ever votes under another's name.
/// </summary>
internal sealed class VoterSuccession(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, VoterBootstrap bootstrap,
    AbsentMembers absent)
    : NodePart(node)
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(500);

    /// <summary>The set, a member or its status has changed.</summary>
    public void Wake(Instant now)
    {
        if (DueAt == Instant.Never && IsSuccessor(Node.Name, store.Id))
        {
            DueAt = now;
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        VoterSet set = store.Set!;
        int majority = VoterSet.MajorityOf(set.Voters.Length);
        Voter[] missing = Array.FindAll(set.Voters, voter => !IsPresent(voter));
        if (!Node.IsAlive || !IsSuccessor(Node.Name, store.Id))
        {
            return;
        }

        // The other voters can decide the change themselves.
        if (set.Voters.Length - missing.Length >= majority && CanBecomeReady(set))
        {
            return;
        }

        // This node may be a clone. A voter that is merely out of reach could be deciding keys with the original.
        DueAt = now + _interval;
        if (!Array.TrueForAll(
            missing, voter => absent.IsRetired(voter.Name) || absent.HasVanished(voter.Name, now) || IsReplaced(voter)))
        {
            return;
        }

        List<ClusterMember> holders = [];
        HashSet<ulong> ids = [store.Id];
        bool isFirst = true;
        foreach (ClusterMember member in peers.Live)
        {
            if (peers.RecentStatusOf(member.Name, now) is not { } status
                || status.Set?.Stamp != set.Stamp || !status.Has(VoterTraits.Fit))
            {
                continue;
            }

            bool isSuccessor = IsSuccessor(member.Name, status.Id);
            if (isSuccessor && member.Name < Node.Name)
            {
                isFirst = false;
            }

            if (!isSuccessor && !set.Has(new Voter(member.Name, status.Id)))
            {
                continue;
            }

            // A clone has the same ID as its original, and counts only once.
            if (ids.Add(status.Id))
            {
                holders.Add(member);
            }
        }

        // The stores of a majority have every key that was decided, and one of them would know a later set. A node
        // that is alone becomes a voter only at a call.
        if (isFirst && gossip.IsFit && peers.Live.Count > 0 && ids.Count >= majority)
        {
            Node.Log.Write(LogLevel.Info, $"serf: Once: taking over from the voters {set}, who have other names now");
            bootstrap.Found(holders, set.Generation + 1, now);
            return;
        }

        gossip.Ask(peers.Live.FindAll(member => MayHoldVotes(member.Name, set)), now);
    }

    // The voters of a changed set first fetch the votes, from a ready one or from half of the previous set.
    private bool CanBecomeReady(VoterSet set)
    {
        if (set.Epoch == 1 || store.ReadyEpoch == set.Epoch)
        {
            return true;
        }

        if (set.Previous.Count(IsPresent) >= set.SourceCount)
        {
            return true;
        }

        return Array.Exists(set.Voters, one => IsPresent(one) && peers.StatusOf(one.Name)?.IsReadyIn(set) == true);
    }

    private bool MayHoldVotes(ByteString name, VoterSet set) =>
        peers.StatusOf(name) is not { } status || Array.Exists(set.Voters, voter => voter.Id == status.Id);

    private bool IsPresent(Voter voter) => OncePeers.IsLive(peers.Find(voter.Name)) && !IsReplaced(voter);

    // Another node has the voter's name now, so the voter cannot vote, just as if it had been removed.
    private bool IsReplaced(Voter voter)
    {
        if (!OncePeers.IsLive(peers.Find(voter.Name)))
        {
            return false;
        }

        if (voter.Name == Node.Name)
        {
            return store.Id != voter.Id;
        }

        return peers.StatusOf(voter.Name) is { } status && status.Id != voter.Id;
    }

    private bool IsSuccessor(ByteString name, ulong id) =>
        store.Set is { } set && !set.Has(new Voter(name, id)) && Array.Exists(set.Voters, voter => voter.Id == id);
}
