using System;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// Answers the requests of calls with this node's votes (<c>docs/protocol/once.md#calls</c>).
/// </summary>
internal sealed class OnceAcceptor(
    NodeContext node, VoteBook book, OncePeers peers, VoterGossip gossip, LegacyVoters legacy,
    OnceProposer proposer)
{
    public void Take(BallotRequest request, ClusterMember from, Instant now)
    {
        // A final winner holds in all sets of its lineage.
        bool isFinal = request.Wanted.IsFinal && !request.Key.IsEmpty;
        bool isCurrent = request.Stamp == book.Set?.Stamp && gossip.Votes;
        if (request.Stamp != book.Set?.Stamp || !book.Set.Has(gossip.Self))
        {
            peers.Send(from.Name, gossip.Status(now, wantsReply: request.Stamp != book.Set?.Stamp), now);
        }

        if (!isCurrent && !(isFinal && request.Stamp.Lineage == book.Set?.Lineage))
        {
            return;
        }

        VoteRequest wanted = new(request.Key, request.Wanted, request.KeepSeconds, from.Name);
        if (!book.Cast(wanted, Answer, Math.Min(request.NameSize, request.Key.Length)))
        {
            Answer(default);
        }

        if (isFinal)
        {
            proposer.NoteFinal(request.Key);
        }

        void Answer(Vote vote)
        {
            if (request.Token != 0 && isCurrent)
            {
                BallotAnswer answer = new(
                    request.Token,
                    book.Find(request.Key).Winner == vote.Winner
                        ? book.StateOf(request.Key)
                        : WinnerState.Open,
                    vote,
                    book.OpenRunsBeside(request.Key, request.NameSize));
                node.Later(at => peers.Send(from.Name, answer, at));
            }
        }
    }

    /// <summary>Takes a request for the vote of all members (<see cref="LegacyVoters"/>).</summary>
    public void Take(VoteRequest request, ClusterMember from)
    {
        book.IsInherited |= book.Set is null;
        legacy.NoteVoter(from, isVoter: true);
        book.Cast(request, vote => Answer(request, from, vote, book.Voters.Count + 1));
        if (request.Wanted.IsFinal)
        {
            proposer.NoteFinal(request.Key);
        }
    }

    /// <summary>Answers such a request.</summary>
    public static void Answer(NodeContext node, ClusterMember to, VoteAnswer answer)
    {
        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.VoteAnswer);
        answer.Write(message);
        node.Swim.SendUserMessage(to.Address, message.Written, checksum: true);
    }

    /// <summary>Counts the answer to such a request.</summary>
    public void Take(VoteAnswer answer, ClusterMember from)
    {
        if (proposer.Find(answer.Call) is not { Set: null } call)
        {
            return;
        }

        legacy.NoteVoter(from, isVoter: answer.Vote != default);
        (call.RememberedCount, call.HasNews) = (Math.Max(call.RememberedCount, answer.VoterCount), true);
        if (answer.Vote == default)
        {
            call.Abstainers.Add(from.Name);
        }
        else
        {
            proposer.Take(new BallotAnswer(answer.Call, WinnerState.Open, answer.Vote, []), from.Name);
        }
    }

    private void Answer(VoteRequest request, ClusterMember to, Vote vote, int voterCount)
    {
        VoteAnswer answer = new(request.Wanted.Promised.Call, vote, voterCount, node.Name);
        if (request.Wanted.IsFinal)
        {
            return;
        }

        node.Later(_ =>
        {
            if (to.Name == node.Name)
            {
                Take(answer, to);
            }
            else
            {
                Answer(node, to, answer);
            }
        });
    }
}
