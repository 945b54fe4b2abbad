using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Once;

/// <summary>
/// Answers the requests of calls with this node's votes (<c>docs/protocol/once.md#calls</c>).
/// </summary>
internal sealed class PaxosAcceptor(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, LegacyVoters legacy,
    PaxosProposer proposer, VoteRelay relay, MemberSender sender)
{
    /// <param name="call">Null if the request has come in a packet.</param>
    public void HandleBallot(BallotRequest request, ClusterMember from, IncomingCall? call, Instant now)
    {
        // A final winner holds in all sets of its lineage.
        bool isFinal = request.Wanted.IsFinal && !request.Key.IsEmpty;
        bool isCurrent = request.Stamp == store.Set?.Stamp && gossip.Votes;
        if (request.Stamp != store.Set?.Stamp || !store.Set.Has(gossip.Self) || (call is not null && !isCurrent))
        {
            peers.Respond(from.Name, gossip.Status(now, wantsReply: request.Stamp != store.Set?.Stamp), call, now);
        }

        if (!isCurrent && !(isFinal && request.Stamp.Lineage == store.Set?.Lineage))
        {
            return;
        }

        // Release 1.18 would remove a voter that has only stopped. This node proposes the changes that are due.
        if (request.Key.IsEmpty && !from.Release.IsAtLeast119 && node.Options.Lifetime == NodeLifetime.Lasting)
        {
            return;
        }

        VoteRequest wanted = new(request.Key, request.Wanted, request.KeepSeconds, from.Name);
        if (!store.Cast(wanted, Respond, Math.Min(request.NameSize, request.Key.Length)))
        {
            Respond(default);
        }

        if (isFinal)
        {
            proposer.OnFinalWinner(request.Key);
        }

        void Respond(Vote vote)
        {
            if (request.Token != 0 && isCurrent)
            {
                BallotResponse response = new(
                    request.Token,
                    store.Find(request.Key).Winner == vote.Winner
                        ? store.StateOf(request.Key)
                        : WinnerState.Open,
                    vote,
                    store.OpenRunsBeside(request.Key, request.NameSize));
                node.Later(at => peers.Respond(from.Name, response, call, at));
            }
        }
    }

    /// <summary>Handles a request for the vote of all members (<see cref="LegacyVoters"/>).</summary>
    public void HandleVoteRequest(VoteRequest request, ClusterMember from)
    {
        store.IsInherited |= store.Set is null;
        legacy.RecordVoter(from, isVoter: true);

        // New stores could be a majority that knows none of the keys.
        if (store.IsNew && !request.Wanted.IsFinal)
        {
            return;
        }

        store.Cast(request, vote => Respond(request, from, vote, store.Voters.Count + 1));
        if (request.Wanted.IsFinal)
        {
            proposer.OnFinalWinner(request.Key);
        }
    }

    /// <summary>Counts the answer to such a request.</summary>
    public void HandleVoteResponse(VoteResponse response, ClusterMember from, WinnerState state = WinnerState.Open)
    {
        if (proposer.Find(response.Call) is not { Set: null } call)
        {
            return;
        }

        legacy.RecordVoter(from, isVoter: response.Vote != default);
        (call.RememberedCount, call.HasUpdates) = (Math.Max(call.RememberedCount, response.VoterCount), true);
        if (response.Vote == default)
        {
            call.Abstainers.Add(from.Name);
        }
        else
        {
            proposer.HandleResponse(new BallotResponse(response.Call, state, response.Vote, []), from.Name);
        }
    }

    private void Respond(VoteRequest request, ClusterMember to, Vote own, int voterCount)
    {
        if (!request.Wanted.IsFinal)
        {
            node.Later(now => relay.Confirm(request, own, Send, now));
        }

        void Send(Vote vote, WinnerState state)
        {
            VoteResponse response = new(request.Wanted.Promised.Call, vote, voterCount, node.Name);
            if (to.Name == node.Name)
            {
                HandleVoteResponse(response, to, state);
            }
            else
            {
                sender.SendPacket(to, response);
            }
        }
    }
}
