using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Persistence;
using Serf.Cluster.Store.Format;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Once;

/// <summary>
/// The durable state of a Paxos acceptor: its identity, the set of voters, and its votes
/// (<c>docs/protocol/once.md#file-of-votes</c>). The empty key stands for the next change of the set.
/// </summary>
internal sealed class VoteStore : IDataIdentity
{
    public const string FileName = "votes";

    /// <summary>Keys of a voter that has fetched the votes of all others. It refuses none of them.</summary>
    private const int ImportedKeyCountMax = Limits.VoterCountMax * Limits.OnceKeyReserveCountMax;

    /// <summary>Each piece of a transfer sorts all votes, so a fast link gets few and large ones.</summary>
    private const int FullPieceSize = 1 << 20;

    private const byte VoteKind = 2;
    private const byte VoterKind = 3;
    private const byte NoVoterKind = 4;
    private const byte ClockKind = 5;
    private const byte StandingKind = 6;
    private const byte EarlierVoterKind = 7;
    private const byte VoterIdKind = 8;

    // Another voter's time limit is rounded. A smaller difference is not worth a write.
    private const int RoundingSeconds = 2;

    // The limits on keys and voters keep the file smaller.
    private static readonly RecordFormat _format = new(
        version: 1, sizeMax: 512 << 20, "This node may have lost votes, so it takes a new voter ID");

    private readonly VoteTable _votes = new();
    private readonly HashSet<ByteString> _voters = new(ByteString.Comparer);
    private readonly Dictionary<ByteString, ulong> _ids = new(ByteString.Comparer);
    private readonly GroupCommit _journal;
    private readonly Func<long> _wallTime;
    private readonly Func<long> _steadyTime;
    private readonly long _clockOffset;
    private long _savedClock;
    private long _purgedAt;

    /// <param name="wallTime">Returns the milliseconds since 1970.</param>
    /// <param name="steadyTime">Returns the milliseconds of a monotonic clock.</param>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public VoteStore(IStateDirectory directory, DiskRunner disk, Func<long> wallTime, Func<long> steadyTime, ILog log)
    {
        _wallTime = wallTime;
        _steadyTime = steadyTime;
        Journal file = new(directory, FileName, _format);
        _journal = new GroupCommit(
            file, disk, WriteAll, error => log.Write(LogLevel.Err, "serf: Once: cannot vote: " + error));
        FileContent content = file.Open(log);
        HashSet<ByteString> departed = new(ByteString.Comparer);
        for (ReadOnlySpan<byte> records = content.Body; StoreRecord.TryRead(ref records, out StoreRecord record);)
        {
            Load(record, departed);
        }

        // The node cannot have fetched the votes for a set that it does not know.
        if (ReadyEpoch > (Set?.Epoch ?? 0))
        {
            ReadyEpoch = 0;
        }

        _clockOffset = _savedClock - (steadyTime() / 1000);
        IsInherited |= Id == 0 && _votes.Count + _voters.Count + departed.Count > 0;
        if (Id == 0 && !content.IsDamaged)
        {
            InheritPeers(departed);
        }

        if (content.IsDamaged)
        {
            // A voter that may have forgotten a promise must not vote again under its old identity.
            Id = 0;
            ReadyEpoch = 0;
            HasLostSet = Set is null;
        }
    }

    /// <inheritdoc cref="Voter.Id"/>
    public ulong Id { get; set; }

    /// <summary>The latest set that this node knows; null for none. It votes in no earlier one.</summary>
    public VoterSet? Set { get; private set; }

    /// <summary>The last epoch of the set's lineage for which this node has fetched the votes.</summary>
    public ulong ReadyEpoch { get; private set; }

    /// <summary>This node has been in a cluster with a release that has no agreed set.</summary>
    public bool IsInherited { get; set; }

    /// <summary>
    /// The file was damaged, and the node has known no set since. There may have been one, with keys that are taken.
    /// </summary>
    public bool HasLostSet { get; private set; }

    /// <summary>The other nodes that may have votes (<see cref="KnownStores"/>), in any order.</summary>
    public IReadOnlySet<ByteString> Voters => _voters;

    /// <summary>Why the last write has failed; null if it has not.</summary>
    public string? Error => _journal.Error;

    /// <inheritdoc cref="GroupCommit.IsUntested"/>
    public bool IsUntested => _journal.IsUntested;

    public int Count => _votes.Count;

    /// <summary>A key of <c>serf once</c> has not expired. The empty one is for a change of the voters.</summary>
    public bool IsInUse => _votes.All.Any(one => !one.Key.IsEmpty && one.Value.Until >= Now);

    // Seconds for which this store's agents have run. A wall clock may jump, and would free all keys.
    private long Now => _clockOffset + (_steadyTime() / 1000);

    public Vote Find(ByteString key) => _votes.Find(key, Now).Vote;

    public WinnerState StateOf(ByteString key) => _votes.Find(key, Now).State;

    /// <inheritdoc cref="VoteTable.OpenRunsBeside"/>
    public List<OpenRun> OpenRunsBeside(ByteString key, int nameSize) =>
        _votes.OpenRunsBeside(key, nameSize, Now);

    public void SetVoter(ByteString name, bool isVoter)
    {
        bool wasVoter = _voters.Contains(name);
        if (!isVoter)
        {
            _voters.Remove(name);
            _ids.Remove(name);
        }
        else if (_voters.Count < Limits.OnceVoterCountMax)
        {
            _voters.Add(name);
        }

        if (_voters.Contains(name) != wasVoter)
        {
            WriteVoter(name, _journal.Unwritten);
            _journal.Flush();
        }
    }

    /// <returns>The last known <see cref="Voter.Id"/> of one of the <see cref="Voters"/>; 0 for none.</returns>
    public ulong IdOf(ByteString name) => _ids.TryGetValue(name, out ulong id) ? id : 0;

    /// <summary>Lets a server be added to the set while it is down.</summary>
    public void RecordId(ByteString name, ulong id)
    {
        if (_voters.Contains(name) && IdOf(name) != id)
        {
            _ids[name] = id;
            WriteVoter(name, _journal.Unwritten);
            _journal.Flush();
        }
    }

    /// <summary>Grants the request unless a higher ballot has come before.</summary>
    /// <param name="stored">Called with the vote once it is on disk. Not called if the write fails.</param>
    /// <param name="nameSize">See <see cref="KeptVote.NameSize"/>.</param>
    /// <returns>False if there is no room for the key. No vote is ever dropped before it expires.</returns>
    public bool Cast(in VoteRequest request, Action<Vote> stored, int nameSize = 0)
    {
        if (!_votes.HasRoomFor(request.Key, nameSize) && _purgedAt != Now)
        {
            Purge();
        }

        // The caller repeats a request that gets no answer.
        if (_journal.WaitingCount >= OnceRunTracker.ResponseCountMax)
        {
            return true;
        }

        if (!_votes.HasRoomFor(request.Key, nameSize))
        {
            return false;
        }

        KeptVote old = _votes.Find(request.Key, Now);
        Vote wanted = request.Wanted;
        bool isGranted = !old.Vote.IsFinal && !old.Vote.Promised.IsAbove(wanted.Promised);
        KeptVote kept =
            old.Merge(new KeptVote(isGranted ? wanted : default, Now + request.KeepSeconds, nameSize));
        Keep(request.Key, old, kept);

        // An unchanged vote waits as well, because its write may still be in progress.
        _journal.Flush(() => stored(kept.Vote));
        return true;
    }

    /// <summary>Notes what has become of a call, if it is the key's winner here.</summary>
    public void RecordWinner(ByteString key, ulong call, WinnerState state)
    {
        KeptVote old = _votes.Find(key, Now);
        if (old.Vote.Accepted != default && old.Vote.Winner.Call == call && state > old.State)
        {
            Keep(key, old, old with { State = state });
            _journal.Flush();
        }
    }

    /// <summary>The set is from before a reset or a succession, which relies on this node not voting in it.</summary>
    public bool HasLeft(VoterSet set) => set.Generation < Set?.Generation;

    /// <summary>Learns of a later set. From now on, this node gives no vote in the previous one.</summary>
    /// <param name="freshId">Taken in another lineage, because the node may return to this one.</param>
    public void Adopt(VoterSet set, ulong freshId)
    {
        Invariant.Holds(set.Lineage != Set?.Lineage || set.Epoch > Set.Epoch, "the epoch of a lineage only rises");
        _votes.Remove(default);
        if (Set is not null && Set.Lineage != set.Lineage)
        {
            CloseForeignVotes();
            ReadyEpoch = 0;
            if (HasLeft(set) || !Array.Exists(set.Voters, voter => voter.Id == Id))
            {
                Id = freshId;
            }
        }

        Set = set;
        HasLostSet = false;
        WriteStanding(_journal.Unwritten);
        _journal.Flush();
    }

    /// <summary>The node is in another cluster now, to which its votes mean nothing.</summary>
    /// <param name="freshId">Taken because the node may return to the voters that know its ID.</param>
    /// <param name="keepsSet">Calls in progress use the set, until that of the new cluster replaces it.</param>
    public void Forget(ulong freshId, bool keepsSet)
    {
        _votes.Purge(long.MaxValue);
        _voters.Clear();
        _ids.Clear();
        Id = freshId;
        ReadyEpoch = 0;
        HasLostSet = false;
        if (!keepsSet)
        {
            Set = null;
        }

        _journal.Invalidate();
        WriteStanding(_journal.Unwritten);
        _journal.Flush();
    }

    /// <summary>Makes this node another voter, which keeps the votes.</summary>
    public void ChangeId(ulong id)
    {
        Id = id;
        ReadyEpoch = 0;
        WriteStanding(_journal.Unwritten);
        _journal.Flush();
    }

    bool IDataIdentity.KnowsDataOf(ByteString node) => Voters.Contains(node);

    /// <summary>This node has the votes that it needs for the current set.</summary>
    public void RecordReady()
    {
        Invariant.Holds(Set is not null && Set.Voters.Any(voter => voter.Id == Id), "only a voter becomes ready");
        ReadyEpoch = Set.Epoch;
        WriteStanding(_journal.Unwritten);
        _journal.Flush();
    }

    /// <summary>Copies votes for another voter, in the order of their keys.</summary>
    /// <param name="after">Only later keys are wanted.</param>
    /// <returns>The last key that has fitted; empty if all have.</returns>
    public ByteString Export(ByteString after, int pieceSize, ByteBuffer output)
    {
        if (pieceSize >= Limits.StorePieceSize)
        {
            pieceSize = Math.Max(pieceSize, FullPieceSize);
        }

        List<KeyValuePair<ByteString, KeptVote>> votes =
            [.. _votes.All.Where(one => one.Key > after && one.Value.Until >= Now)];
        votes.Sort(static (left, right) => left.Key.CompareTo(right.Key));
        foreach ((ByteString key, KeptVote kept) in votes)
        {
            Varint.WriteText(key.Span, output);
            kept.Vote.Write(output);
            WriteDetails(kept with { Until = kept.Until - Now + 1 }, output);
            if (output.Length >= pieceSize)
            {
                return key;
            }
        }

        return default;
    }

    /// <summary>Merges what another node's <see cref="Export"/> has written.</summary>
    /// <param name="wantsOpen">Takes the votes that are not final too. They must be of this lineage.</param>
    public void Import(ReadOnlySpan<byte> source, bool wantsOpen)
    {
        for (VarintReader parts = new(source); !parts.Rest.IsEmpty;)
        {
            ByteString key = ByteString.Copy(parts.Text());
            KeptVote other = ReadDetails(Vote.Read(ref parts), ref parts);
            bool isWanted = wantsOpen || other.Vote.IsFinal;
            if (isWanted && !parts.IsDamaged)
            {
                ImportVote(key, other);
            }
        }

        _journal.Flush();
    }

    /// <summary>Writes the clock and whatever a failed write has left out.</summary>
    /// <param name="stored">Runs when all is on disk. Does not run if the write fails.</param>
    public void Save(Action? stored = null)
    {
        WriteClock(_journal.Unwritten);
        _journal.Flush(stored ?? (static () => { }));
    }

    /// <summary>Asserts the invariants of the tables in memory (<c>docs/protocol/once.md#invariants</c>).</summary>
    public void Verify()
    {
        _votes.Verify();
        Invariant.Holds(ReadyEpoch <= (Set?.Epoch ?? 0), "a node is ready only for a set that it knows");
        Invariant.Holds(Set is null or { Epoch: > 0, Voters.Length: > 0 and <= Limits.VoterCountMax });
        Invariant.Holds(!HasLostSet || Set is null, "a set ends the loss of one");
        Invariant.Holds(_ids.Keys.All(_voters.Contains), "only known stores have an ID");
    }

    private static void WriteRecord(byte kind, ReadOnlySpan<byte> body, ByteBuffer output)
    {
        int start = StoreRecord.Begin(kind, output);
        output.Write(body);
        StoreRecord.End(start, output);
    }

    private static void WriteDetails(KeptVote kept, ByteBuffer output)
    {
        Varint.Write((ulong)kept.Until, output);
        Varint.Write((ulong)kept.NameSize, output);
        Varint.Write((ulong)kept.State, output);
    }

    private static KeptVote ReadDetails(Vote vote, ref VarintReader parts) => new(
        vote,
        (long)parts.Number(long.MaxValue / 2),
        (int)parts.Number(Limits.OnceKeySizeMax),
        (WinnerState)parts.Number((ulong)WinnerState.Released));

    // Release 1.12 has written the file.
    private void InheritPeers(HashSet<ByteString> departed)
    {
        // The file does not say which of these were removed. If they return as a majority, they need no other vote.
        departed.ExceptWith(_voters);
        if (departed.Count > _voters.Count + 1)
        {
            _voters.UnionWith([.. departed.Order().Take(Limits.OnceVoterCountMax - _voters.Count)]);
        }
    }

    // The other lineage has not decided these keys with these ballots. They are taken, and no call has won.
    private void CloseForeignVotes()
    {
        foreach ((ByteString key, KeptVote kept) in _votes.All.ToList())
        {
            if (kept.Vote.Accepted != default && kept.State != WinnerState.Released)
            {
                Vote taken = new(Ballot.Final, Ballot.Final, kept.Vote.Winner with { Call = 0 });
                Keep(key, kept, kept with { Vote = taken, State = WinnerState.Ended });
            }
        }
    }

    private void ImportVote(ByteString key, KeptVote other)
    {
        if (key.Length is 0 or > OnceMessage.InstanceKeySizeMax || _votes.Count >= ImportedKeyCountMax)
        {
            return;
        }

        KeptVote old = _votes.Find(key, Now);
        long until = Now + Math.Min(other.Until, OnceCoordinator.KeepSecondsMax);
        if (until <= old.Until + RoundingSeconds)
        {
            until = old.Until;
        }

        Keep(key, old, old.Merge(other with { Until = until }));
    }

    private void Purge()
    {
        _purgedAt = Now;
        _votes.Purge(_purgedAt);
    }

    /// <param name="old">The default if the vote has expired.</param>
    private void Keep(ByteString key, KeptVote old, KeptVote kept)
    {
        Invariant.Holds(!old.Vote.Promised.IsAbove(kept.Vote.Promised), "a promise never falls");
        Invariant.Holds(!old.Vote.Accepted.IsAbove(kept.Vote.Accepted), "an accepted ballot never falls");
        Invariant.Holds(old.Until <= kept.Until, "no vote expires earlier than promised");
        if (old.Vote.Accepted == kept.Vote.Accepted)
        {
            // In another lineage, a final winner loses the number of its call.
            Invariant.Holds(old.Vote.Winner.Node == kept.Vote.Winner.Node, "a ballot keeps its winner");
        }

        if (kept != old)
        {
            _votes.Set(key, kept);
            WriteClock(_journal.Unwritten);
            WriteVote(key, kept, _journal.Unwritten);
        }
    }

    private void WriteClock(ByteBuffer output, bool isForced = false)
    {
        if (isForced || _savedClock != Now)
        {
            _savedClock = Now;
            int start = StoreRecord.Begin(ClockKind, output);
            Varint.Write((ulong)_savedClock, output);
            StoreRecord.End(start, output);
        }
    }

    // Releases before 1.18 read only up to the time on the wall clock.
    private void WriteVote(ByteString key, KeptVote kept, ByteBuffer output)
    {
        int start = StoreRecord.Begin(VoteKind, output);
        Varint.WriteText(key.Span, output);
        kept.Vote.Write(output);
        Varint.Write((ulong)Math.Max((_wallTime() / 1000) + kept.Until - Now, 0), output);
        WriteDetails(kept, output);
        StoreRecord.End(start, output);
    }

    private void WriteVoter(ByteString name, ByteBuffer output)
    {
        WriteRecord(_voters.Contains(name) ? VoterKind : NoVoterKind, name.Span, output);
        if (IdOf(name) is not 0 and ulong id)
        {
            int start = StoreRecord.Begin(VoterIdKind, output);
            new Voter(name, id).Write(output);
            StoreRecord.End(start, output);
        }
    }

    private void WriteStanding(ByteBuffer output)
    {
        int start = StoreRecord.Begin(StandingKind, output);
        Varint.Write(Id, output);
        Varint.Write(ReadyEpoch, output);
        Varint.Write(IsInherited ? 1UL : 0, output);
        VoterSet.Write(Set, output);
        Varint.Write(0, output);
        Varint.Write(HasLostSet ? 1UL : 0, output);
        StoreRecord.End(start, output);
    }

    private void WriteAll(ByteBuffer output)
    {
        Purge();
        WriteClock(output, isForced: true);
        WriteStanding(output);
        foreach (ByteString name in _voters)
        {
            WriteVoter(name, output);
        }

        foreach ((ByteString key, KeptVote kept) in _votes.All)
        {
            WriteVote(key, kept, output);
        }
    }

    /// <param name="departed">Gets the nodes that have ceased to be one of the <see cref="Voters"/>.</param>
    private void Load(in StoreRecord record, HashSet<ByteString> departed)
    {
        VarintReader parts = new(record.Body);
        switch (record.Kind)
        {
            case VoteKind:
                ByteString key = ByteString.Copy(parts.Text());
                Vote vote = Vote.Read(ref parts);
                long left = (long)parts.Number(long.MaxValue / 2) - (_wallTime() / 1000);
                _votes.Set(
                    key, parts.Rest.IsEmpty ? new(vote, _savedClock + left) : ReadDetails(vote, ref parts));
                break;
            case VoterKind or EarlierVoterKind:
                _voters.Add(ByteString.Copy(record.Body));
                break;
            case VoterIdKind:
                // This record implies the one before it, which may be damaged.
                Voter voter = Voter.Read(ref parts);
                _voters.Add(voter.Name);
                _ids[voter.Name] = voter.Id;
                break;
            case NoVoterKind:
                departed.Add(ByteString.Copy(record.Body));
                _ids.Remove(ByteString.Copy(record.Body));
                _voters.Remove(ByteString.Copy(record.Body));
                break;
            case ClockKind:
                _savedClock = (long)parts.Number(long.MaxValue / 4);
                break;
            case StandingKind:
                VoterStamp? before = Set?.Stamp;
                Id = parts.Number();
                ReadyEpoch = parts.Number();
                IsInherited = parts.Number() != 0;
                Set = VoterSet.Read(ref parts);
                HasLostSet = Set is null && parts.Rest is [_, 1, ..];
                if (Set?.Stamp != before)
                {
                    _votes.Remove(default);
                }

                break;
        }
    }
}
