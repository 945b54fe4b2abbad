using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Once;

/// <summary>
/// Fetches the votes that this node needs before it votes in a new set, and hands over its own
/// (<c>docs/protocol/once.md#changing-the-voters</c>). A node answers only after it has stored the new set,
/// so the votes that it hands over are its last ones of the previous set.
/// </summary>
/// <param name="onReady">Runs when this node has become able to vote.</param>
internal sealed class VoteTransfer(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, LegacyVoters legacy,
    Action<Instant> onReady)
    : NodePart(node)
{
    private const int PullCountMax = 8;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    private readonly List<Pull> _pulls = [];

    // The members whose votes this node has fetched for the current set, and until when their offers repeat.
    private readonly HashSet<ByteString> _fetched = new(ByteString.Comparer);
    private readonly Dictionary<Voter, Instant> _imported = [];
    private VoterStamp _stamp;

    private bool IsNeeded => store.Set?.Has(gossip.Self) == true && !gossip.Votes;

    /// <summary>The set or the members have changed.</summary>
    public void Wake(Instant now) => DueAt = IsNeeded ? now : DueAt;

    /// <summary>A member has sent its status.</summary>
    public void HandleStatus(VoterStatus status, ByteString from, Instant now)
    {
        if (status.Has(VoterTraits.HasForeignVotes) && gossip.Votes
            && status.Set?.Lineage == store.Set!.Lineage
            && !(_imported.TryGetValue(new Voter(from, status.Id), out Instant until) && now < until)
            && !_pulls.Exists(pull => pull.Source == from))
        {
            Ask(new Pull(from, IsForeign: true), now);
        }
    }

    public void HandlePull(VotePull pull, ClusterMember from, Instant now)
    {
        gossip.HandleStatus(pull.Status, from, now);
        VoterStatus status = gossip.Status(now);
        using ByteBuffer votes = new();
        ByteString last = store.Export(pull.After, votes);
        VotePullResponse piece = new(pull.Token, last, status, votes.Written.ToArray());
        store.Save(() => Node.Later(at => peers.Send(from.Name, piece, at, isStreamed: true)));
    }

    public void HandleResponse(VotePullResponse piece, ClusterMember from, Instant now)
    {
        gossip.HandleStatus(piece.Status, from, now);
        ForgetOtherSet();
        if (_pulls.Find(one => one.Token == piece.Token && one.Source == from.Name) is not { } pull
            || store.Set is not { } set || piece.Status.Set?.Stamp != set.Stamp)
        {
            return;
        }

        _pulls.Remove(pull);
        store.Import(piece.Votes, wantsOpen: !pull.IsForeign);

        // Only a source that was ready before its first piece has handed over all that it has fetched.
        Voter source = new(from.Name, piece.Status.Id);
        bool isReady = (pull.After.IsEmpty || pull.IsReady) && piece.Status.ReadyEpoch == set.Epoch;
        bool isSame = pull.After.IsEmpty || pull.SourceId == source.Id;
        if (!isSame || piece.Last > pull.After)
        {
            ByteString after = isSame ? piece.Last : default;
            Ask(pull with { After = after, IsReady = isReady, SourceId = source.Id }, now);
        }
        else if (pull.IsForeign)
        {
            new List<Voter>(_imported.Keys)
                .FindAll(one => _imported[one] <= now)
                .ForEach(one => _imported.Remove(one));
            _imported[source] = now + VoterGossip.ForeignTime;
        }
        else if (isReady)
        {
            Finish(now);
        }
        else
        {
            CountFetched(source, set);
            DueAt = _fetched.Contains(source.Name) ? now : DueAt;
        }
    }

    public override void Advance(Instant now)
    {
        ForgetOtherSet();
        List<Pull> late = _pulls.FindAll(pull => pull.Until <= now);
        _pulls.RemoveAll(pull => pull.Until <= now);
        late.FindAll(pull => pull.IsForeign && OncePeers.IsLive(peers.Find(pull.Source)))
            .ForEach(pull => Ask(pull, now));
        DueAt = _pulls.Count > 0 || IsNeeded ? now + (_timeout / 4) : Instant.Never;
        if (!IsNeeded)
        {
            return;
        }

        VoterSet set = store.Set!;
        CountFetched(gossip.Self, set);
        if (HasEnough(set))
        {
            Finish(now);
            return;
        }

        List<Voter> voters = [.. set.Previous, .. set.Voters];
        List<ClusterMember> sources = set.Epoch == 1
            ? peers.Live
            : voters.ConvertAll(voter => peers.Find(voter.Name)!)
                .FindAll(member => member is not null && member.Name != Node.Name);

        // A source may become ready through members that this node does not reach.
        gossip.Ask(sources.FindAll(source => _fetched.Contains(source.Name) && set.Has(source.Name)), now);
        foreach (ClusterMember source in peers.Some(sources, sources.Count))
        {
            bool isReady = peers.StatusOf(source.Name) is { } status && status.Set?.Stamp == set.Stamp
                && status.ReadyEpoch == set.Epoch;
            if (_pulls.Count < PullCountMax && (isReady || !_fetched.Contains(source.Name))
                && !_pulls.Exists(pull => pull.Source == source.Name))
            {
                Pull? earlier = late.Find(pull => pull.Source == source.Name);
                Ask(earlier ?? new Pull(source.Name, IsForeign: false), now);
            }
        }
    }

    private void CountFetched(Voter source, VoterSet set)
    {
        if (set.Epoch == 1 || Array.IndexOf(set.Previous, source) >= 0)
        {
            _fetched.Add(source.Name);
        }
    }

    // The first set takes what all live members know. After an upgrade they must also be a majority, as they
    // had to be for a call.
    private bool HasEnough(VoterSet set) => set.Epoch > 1
        ? _fetched.Count >= set.SourceCount
        : !set.InheritsVotes || (peers.Live.TrueForAll(member => _fetched.Contains(member.Name))
            && (set.Generation > 0 || _fetched.Count >= VoterSet.MajorityOf(legacy.Others().Count + 1)));

    private void ForgetOtherSet()
    {
        if (store.Set is { } set && set.Stamp != _stamp)
        {
            _imported.Clear();
            _stamp = set.Stamp;
            _fetched.Clear();
            _pulls.Clear();
        }
    }

    private void Ask(Pull pull, Instant now)
    {
        ForgetOtherSet();

        // A busy voter needs longer for a large piece.
        pull = pull with { Token = Node.Random.NextUInt64(), Timeout = pull.Timeout + _timeout };
        _pulls.Add(pull with { Until = now + (pull.Timeout < 5 * _timeout ? pull.Timeout : 5 * _timeout) });
        peers.Send(
            pull.Source, new VotePull(pull.Token, pull.After, gossip.Status(now)), now, isStreamed: true);
        DueAt = Instant.Min(DueAt, now + (_timeout / 4));
    }

    private void Finish(Instant now)
    {
        _pulls.Clear();
        if (IsNeeded)
        {
            store.RecordReady();
            onReady(now);
        }
    }

    /// <param name="IsForeign">
    /// The source has votes of another lineage. This node does not wait for them.
    /// </param>
    private sealed record Pull(ByteString Source, bool IsForeign)
    {
        public ulong Token { get; init; }

        public ByteString After { get; init; }

        public ulong SourceId { get; init; }

        public bool IsReady { get; init; }

        public TimeSpan Timeout { get; init; }

        public Instant Until { get; init; }
    }
}
