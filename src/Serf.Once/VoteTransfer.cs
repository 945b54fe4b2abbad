using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>
/// Fetches the votes that this node needs before it votes in a new set, and hands over its own
/// (<c>docs/protocol/once.md#changing-the-voters</c>). A node answers only after it has stored the new set,
/// so the votes that it hands over are its last ones of the previous set.
/// </summary>
/// <param name="onReady">Runs when this node has become able to vote.</param>
internal sealed class VoteTransfer(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, KnownStores stores,
    AbsentMembers absent, PeerTransfers transfers, Action<Instant> onReady)
    : NodePart(node)
{
    private const int PullCountMax = 8;

    private readonly List<Pull> _pulls = [];

    // The members whose votes this node has fetched for the current set, and until when their offers repeat.
    private readonly HashSet<ByteString> _fetched = new(ByteString.Comparer);
    private readonly Dictionary<Voter, Instant> _imported = [];
    private VoterStamp _stamp;

    private bool IsNeeded => store.Set is { } set && set.Has(gossip.Self) && !gossip.Votes;

    /// <summary>The set or the members have changed.</summary>
    public void Wake(Instant now)
    {
        if (IsNeeded)
        {
            DueAt = now;
        }
    }

    /// <summary>A member has sent its status.</summary>
    public void HandleStatus(VoterStatus status, ByteString from, Instant now)
    {
        if (WantsForeignVotes(status, from, now))
        {
            Add(from, isForeign: true, now);
        }

        if (IsReady(status))
        {
            Wake(now);
        }
    }

    /// <param name="call">Null if the response needs a connection of its own.</param>
    public void HandlePull(VotePull pull, ClusterMember from, IncomingCall? call, Instant now)
    {
        gossip.HandleStatus(pull.Status, from, now);
        VoterStatus status = gossip.Status(now);
        using ByteBuffer votes = new();
        ByteString last = store.Export(pull.After, (call?.Header ?? CallHeader.Plain).PieceSize, votes);
        VotePullResponse piece = new(pull.Token, last, status, votes.Written.ToArray());
        store.Save(() => Node.Later(at =>
        {
            if (call is null)
            {
                peers.Send(from.Name, piece, at, isStreamed: true);
            }
            else
            {
                call.Respond(Node.Name, piece);
            }
        }));
    }

    public void HandleResponse(VotePullResponse piece, ClusterMember from, Instant now)
    {
        gossip.HandleStatus(piece.Status, from, now);
        ForgetOtherSet();
        if (_pulls.Find(one => one.Token == piece.Token && one.Source == from.Name) is not { Fetch: { } fetch } pull
            || piece.Status.Set?.Stamp != store.Set?.Stamp)
        {
            return;
        }

        transfers.Complete(fetch);
        store.Import(piece.Votes, wantsOpen: !pull.IsForeign);
        DueAt = now;

        // Only a source that was ready before its first piece has handed over all that it has fetched.
        if (pull.After.IsEmpty)
        {
            pull.First = piece.Status;
        }

        VoterStatus first = pull.First!;
        Voter source = new(from.Name, piece.Status.Id);
        bool isUseful = pull.IsForeign || IsReady(first) || Counts(source);
        bool hasMore = isUseful && piece.Last > pull.After;
        bool startsOver = StartsOver(pull, piece.Status, hasMore);
        if (hasMore || startsOver)
        {
            pull.After = startsOver ? default : piece.Last;
            pull.Token = Node.Random.NextUInt64();
            pull.FailureCount = 0;
            pull.AskAt = now;
            TryAsk(pull, now);
            return;
        }

        _pulls.Remove(pull);
        if (pull.IsForeign)
        {
            _imported.Keys.Where(one => _imported[one] <= now).ToList().ForEach(one => _imported.Remove(one));
            _imported[source] = now + VoterGossip.ForeignTime;
        }
        else if (IsReady(first))
        {
            Finish(now);
        }
        else if (Counts(source))
        {
            _fetched.Add(source.Name);
        }
    }

    public override void Advance(Instant now)
    {
        ForgetOtherSet();
        if (IsNeeded && Counts(gossip.Self))
        {
            _fetched.Add(Node.Name);
        }

        if (IsNeeded && HasEnough())
        {
            Finish(now);
        }

        List<ClusterMember> sources = IsNeeded ? Sources() : [];
        List<ClusterMember> useful = sources.FindAll(IsUseful);
        peers.Some(useful, PullCountMax).ForEach(source => Add(source.Name, isForeign: false, now));
        _pulls.RemoveAll(pull => !IsWorthKeeping(pull, useful));
        _pulls.ForEach(pull => TryAsk(pull, now));

        // A source may become ready through members that this node does not reach.
        gossip.Ask(sources.FindAll(source => store.Set?.Has(source.Name) == true && !IsUseful(source)), now);
        DueAt = _pulls.Count > 0 || IsNeeded ? now + Node.Requests.RetryDelay(default, attempt: 1) : Instant.Never;
    }

    public override void Verify()
    {
        Invariant.Holds(_pulls.Count(static pull => pull.IsOpen) <= PullCountMax);
        Invariant.Holds(_pulls.Count == 0 || DueAt != Instant.Never, "a pull will be repeated");
        foreach (Pull pull in _pulls)
        {
            Invariant.Holds(_pulls.Find(one => one.Source == pull.Source) == pull, "a source has one pull");
            Invariant.Holds(pull.After.IsEmpty || pull.First is not null);
        }

        // A node whose metadata lacks its release takes no part.
        if (IsNeeded && peers.Find(Node.Name) is { SharesWork: true })
        {
            Invariant.Holds(DueAt != Instant.Never, "a voter that is not ready keeps fetching");
        }
    }

    private bool WantsForeignVotes(VoterStatus status, ByteString from, Instant now)
    {
        if (!status.Has(VoterTraits.HasForeignVotes) || !gossip.Votes || status.Set?.Lineage != store.Set!.Lineage)
        {
            return false;
        }

        // The member repeats its offer after the votes were fetched.
        return !_imported.TryGetValue(new Voter(from, status.Id), out Instant until) || until <= now;
    }

    /// <param name="status">The source's status in its latest piece.</param>
    private bool StartsOver(Pull pull, VoterStatus status, bool hasMore)
    {
        // The earlier pieces came from another voter of that name.
        if (pull.First!.Id != status.Id)
        {
            return true;
        }

        bool hasBecomeReady = !IsReady(pull.First) && IsReady(status);
        if (!hasMore || pull.IsForeign || !hasBecomeReady)
        {
            return false;
        }

        // One source that has become ready saves the votes of several others.
        return store.Set!.Epoch == 1 || _fetched.Count + 1 < store.Set.SourceCount;
    }

    private bool IsWorthKeeping(Pull pull, List<ClusterMember> useful)
    {
        if (pull.IsOpen || useful.Exists(source => source.Name == pull.Source))
        {
            return true;
        }

        return pull.IsForeign && peers.Find(pull.Source) is { } member && peers.MayVote(member)
            && OncePeers.IsLive(member);
    }

    private List<ClusterMember> Sources()
    {
        if (store.Set is not { Epoch: > 1 } set)
        {
            return peers.Live;
        }

        Voter[] voters = set.Voters.Length > set.Previous.Length ? set.Voters : set.Previous;
        return [.. voters.Select(voter => peers.Find(voter.Name))
            .OfType<ClusterMember>()
            .Where(member => member.SharesWork && member.Name != Node.Name)];
    }

    private bool IsUseful(ClusterMember source)
    {
        if (peers.StatusOf(source.Name) is not { } status || IsReady(status))
        {
            return true;
        }

        return !_fetched.Contains(source.Name) && Counts(new Voter(source.Name, status.Id));
    }

    private bool IsReady(VoterStatus status) => store.Set is { } set && status.IsReadyIn(set);

    private bool Counts(Voter source) =>
        store.Set is not { Epoch: > 1 } set || Array.IndexOf(set.Previous, source) >= 0;

    private bool HasEnough()
    {
        VoterSet set = store.Set!;
        if (set.Epoch > 1)
        {
            return _fetched.Count >= set.SourceCount;
        }

        if (!set.InheritsVotes)
        {
            return true;
        }

        // The first set takes what all live members know.
        if (!peers.Live.TrueForAll(member => _fetched.Contains(member.Name)))
        {
            return false;
        }

        // After a succession, each new voter must have left the set before.
        if (set.Generation > 0)
        {
            return Array.TrueForAll(set.Voters, voter => _fetched.Contains(voter.Name) || absent.IsRetired(voter.Name));
        }

        // After an upgrade the sources must be a majority, as they had to be for a call.
        return _fetched.Count >= VoterSet.MajorityOf(stores.Others().Count + 1);
    }

    private void ForgetOtherSet()
    {
        if (store.Set is { } set && set.Stamp != _stamp)
        {
            _imported.Clear();
            _stamp = set.Stamp;
            _fetched.Clear();
            Cancel(static _ => true);
        }
    }

    private void Add(ByteString source, bool isForeign, Instant now)
    {
        ForgetOtherSet();
        if (!_pulls.Exists(pull => pull.Source == source))
        {
            _pulls.Add(new Pull(source, isForeign) { Token = Node.Random.NextUInt64(), AskAt = now });
            DueAt = now;
        }
    }

    private void TryAsk(Pull pull, Instant now)
    {
        if (pull.IsOpen || now < pull.AskAt || peers.Find(pull.Source) is not { } source)
        {
            return;
        }

        List<Pull> open = _pulls.FindAll(static one => one.IsOpen);
        if (open.Count >= PullCountMax)
        {
            return;
        }

        // All sources have much the same votes. So only one at a time gets past its first piece: it may be enough.
        if (pull.First is not null && open.Exists(static one => one is { First: not null, FailureCount: 0 }))
        {
            return;
        }

        pull.Fetch = new PieceFetch(source, "votes", at =>
        {
            pull.AskAt = at + Node.Requests.RetryDelay(source.Address, pull.FailureCount, isUrgent: true);
            pull.FailureCount++;
            DueAt = at;
        });
        transfers.Begin(pull.Fetch, new VotePull(pull.Token, pull.After, gossip.Status(now)), now);
    }

    private void Cancel(Predicate<Pull> match)
    {
        _pulls.FindAll(pull => pull.IsOpen && match(pull)).ForEach(pull => transfers.Cancel(pull.Fetch!));
        _pulls.RemoveAll(match);
    }

    private void Finish(Instant now)
    {
        Cancel(static pull => !pull.IsForeign);
        if (IsNeeded)
        {
            store.RecordReady();
            onReady(now);
        }
    }

    private sealed class Pull(ByteString source, bool isForeign)
    {
        public ByteString Source => source;

        /// <summary>The source has keys that were decided without this node, which does not wait for them.</summary>
        public bool IsForeign => isForeign;

        /// <summary>It stays the same for a piece, so that a late response counts.</summary>
        public ulong Token { get; set; }

        public ByteString After { get; set; }

        /// <summary>The status in the first piece.</summary>
        public VoterStatus? First { get; set; }

        public PieceFetch? Fetch { get; set; }

        public bool IsOpen => Fetch is { IsClosed: false };

        public int FailureCount { get; set; }

        public Instant AskAt { get; set; }
    }
}
