using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Once;

/// <summary>
/// Passes a request for the vote of all members on to the set (<c>docs/protocol/once.md#earlier-releases</c>). The set
/// may decide keys alone, before it knows of an earlier release. So this node grants only what a majority of the set
/// has granted too, and each quorum with this node intersects those of the set.
/// </summary>
internal sealed class VoteRelay(NodeContext node, VoteStore store, OncePeers peers)
{
    // The oldest request makes room. Its call repeats it, if it still waits.
    private const int RequestCountMax = 1024;

    private readonly List<Relayed> _requests = [];

    /// <param name="own">This node's vote after the request, as it is on disk.</param>
    /// <param name="respond">Gets the answer for the call. Does not run if the set does not answer.</param>
    public void Confirm(VoteRequest request, Vote own, Action<Vote, WinnerState> respond, Instant now)
    {
        if (store.Set is not { } set)
        {
            respond(own, WinnerState.Open);
            return;
        }

        Relayed? relayed = _requests.Find(one => one.Request == request && one.Set.Stamp == set.Stamp);
        if (relayed is null)
        {
            relayed = new Relayed(node.Random.NextUInt64() | 1, request, set, respond) { Latest = own };
            _requests.RemoveRange(0, _requests.Count < RequestCountMax ? 0 : 1);
            _requests.Add(relayed);
        }

        if (!TryRefuse(relayed, own, store.StateOf(request.Key)))
        {
            BallotRequest ballot = new(relayed.Token, set.Stamp, request.KeepSeconds, 0, request.Key, request.Wanted);
            Array.ForEach(set.Voters, voter => peers.Send(voter.Name, ballot, now));
        }
    }

    public void HandleResponse(BallotResponse response, ByteString from)
    {
        if (_requests.Find(one => one.Token == response.Token) is not { } relayed || !relayed.Set.Has(from)
            || response.Vote == default || TryRefuse(relayed, response.Vote, response.State))
        {
            return;
        }

        relayed.Grantors.Add(from);
        relayed.Latest = response.Vote.Accepted.IsAbove(relayed.Latest.Accepted) ? response.Vote : relayed.Latest;
        if (relayed.Grantors.Count >= VoterSet.MajorityOf(relayed.Set.Voters.Length))
        {
            _requests.Remove(relayed);
            relayed.Respond(relayed.Latest, WinnerState.Open);
        }
    }

    // An answer does not name its request. The call would take any of its own ballots in a refusal for a grant.
    private bool TryRefuse(Relayed relayed, Vote vote, WinnerState state)
    {
        Vote wanted = relayed.Request.Wanted;
        if (vote.Promised == wanted.Promised && (vote.Accepted == wanted.Promised) == (wanted.Accepted != default))
        {
            return false;
        }

        _requests.Remove(relayed);
        if (vote.IsFinal)
        {
            relayed.Respond(vote, state);
        }
        else if (vote.Promised.Call != wanted.Promised.Call)
        {
            relayed.Respond(new Vote(vote.Promised, default, default), WinnerState.Open);
        }

        return true;
    }

    private sealed record Relayed(ulong Token, VoteRequest Request, VoterSet Set, Action<Vote, WinnerState> Respond)
    {
        public HashSet<ByteString> Grantors { get; } = new(ByteString.Comparer);

        /// <summary>The grant with the highest accepted ballot.</summary>
        public Vote Latest { get; set; }
    }
}
