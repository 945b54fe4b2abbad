using System;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>
/// Answers the requests of calls with this node's votes (<c>docs/protocol/once.md#calls</c>).
/// </summary>
internal sealed class PaxosAcceptor(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, PaxosProposer proposer)
{
    /// <param name="call">Null if the request has come in a packet.</param>
    public void HandleBallot(BallotRequest request, ClusterMember from, IncomingCall? call, Instant now)
    {
        bool isSameSet = request.Stamp == store.Set?.Stamp;
        bool isCurrent = isSameSet && gossip.Votes && !gossip.IsYielding;

        // A voter that cannot vote yet leaves a packet unanswered, but a call always needs an answer.
        bool staysSilent = isSameSet && store.Set!.Has(gossip.Self) && call is null;
        if (!isCurrent && !staysSilent)
        {
            peers.Respond(from.Name, gossip.Status(now, wantsReply: !isSameSet), call, now);
        }

        // A final winner holds in all sets of its lineage.
        bool isFinal = request.Wanted.IsFinal && !request.Key.IsEmpty;
        bool holdsHere = isFinal && request.Stamp.Lineage == store.Set?.Lineage;
        if (!isCurrent && !holdsHere)
        {
            return;
        }

        VoteRequest wanted = new(request.Key, request.Wanted, request.KeepSeconds);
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
}
