using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>What has become of the winner of a key. A later value replaces an earlier one.</summary>
internal enum WinnerState : byte
{
    /// <summary>Its command may be running.</summary>
    Open = 0,

    Ended = 1,

    /// <summary>
    /// It will never start its command, so the key's next instance may choose another call.
    /// </summary>
    Released = 2,
}

/// <summary>All that a voter keeps for one key.</summary>
/// <param name="Until">In the seconds of <see cref="VoteStore"/>'s clock.</param>
/// <param name="NameSize">
/// The start of the key that all its periods share; 0 for a key without periods.
/// </param>
internal readonly record struct KeptVote(
    Vote Vote, long Until, int NameSize = 0, WinnerState State = WinnerState.Open)
{
    /// <summary>What a voter may assume that has this vote and learns of another voter's.</summary>
    public KeptVote Merge(KeptVote other)
    {
        KeptVote later = other.Vote.Accepted.IsAbove(Vote.Accepted) ? other : this;
        bool isSameWinner = other.Vote.Winner == Vote.Winner;
        Ballot promised = other.Vote.Promised.IsAbove(Vote.Promised) ? other.Vote.Promised : Vote.Promised;
        return new(
            later.Vote with { Promised = promised },
            Math.Max(Until, other.Until),
            Math.Max(NameSize, other.NameSize),
            isSameWinner ? (WinnerState)Math.Max((byte)State, (byte)other.State) : later.State);
    }
}

/// <summary>The winner of another period of a key, whose command may still be running.</summary>
internal readonly record struct OpenRun(ByteString Key, Winner Winner);

/// <summary>The votes in memory, with the indexes for limits and for the runs of periodic keys.</summary>
internal sealed class VoteTable
{
    /// <summary>The part of that reserve which only the keys of periods may use.</summary>
    private const int PeriodReserveCount = Limits.OnceKeyCountMax / 2;

    /// <summary>Keys that begin alike, up to which they may use the reserve.</summary>
    private const int GroupKeyCountMax = 256;

    private readonly Dictionary<ByteString, KeptVote> _votes = new(ByteString.Comparer);
    private readonly Dictionary<ByteString, int> _groupCounts = new(ByteString.Comparer);

    // The keys of each name whose winners are open, oldest first.
    private readonly Dictionary<ByteString, List<ByteString>> _open = new(ByteString.Comparer);

    public int Count => _votes.Count;

    /// <summary>In any order, including those that have expired since the last purge.</summary>
    public IEnumerable<KeyValuePair<ByteString, KeptVote>> All => _votes;

    /// <returns>The default if there is none, or if it has expired.</returns>
    public KeptVote Find(ByteString key, long now) =>
        _votes.TryGetValue(key, out KeptVote kept) && kept.Until >= now ? kept : default;

    public void Set(ByteString key, KeptVote kept)
    {
        Remove(key);
        _votes.Add(key, kept);
        ByteString group = GroupOf(key, kept.NameSize);
        _groupCounts[group] = _groupCounts.GetValueOrDefault(group) + 1;
        if (IsOpen(kept))
        {
            _open.TryAdd(group, []);
            _open[group].Add(key);
        }
    }

    public void Remove(ByteString key)
    {
        if (!_votes.Remove(key, out KeptVote kept))
        {
            return;
        }

        ByteString group = GroupOf(key, kept.NameSize);
        if (--_groupCounts[group] == 0)
        {
            _groupCounts.Remove(group);
        }

        if (IsOpen(kept))
        {
            _open[group].Remove(key);
            if (_open[group].Count == 0)
            {
                _open.Remove(group);
            }
        }
    }

    public void Purge(long now) => _votes.Keys.Where(key => _votes[key].Until < now).ToList().ForEach(Remove);

    /// <summary>Beyond the usual limit, only keys that have few others like them get a vote.</summary>
    public bool HasRoomFor(ByteString key, int nameSize)
    {
        if (_votes.Count < Limits.OnceKeyCountMax)
        {
            return true;
        }

        // A change of the voters is never refused, and a known key needs no more room.
        if (key.IsEmpty || _votes.ContainsKey(key))
        {
            return true;
        }

        int countMax = Limits.OnceKeyReserveCountMax - (nameSize > 0 ? 0 : PeriodReserveCount);
        return _votes.Count < countMax && _groupCounts.GetValueOrDefault(GroupOf(key, nameSize)) < GroupKeyCountMax;
    }

    /// <summary>The open winners of the other periods of a key. If there are too many, the latest.</summary>
    public List<OpenRun> OpenRunsBeside(ByteString key, int nameSize, long now)
    {
        List<ByteString> keys = nameSize == 0 ? [] : _open.GetValueOrDefault(GroupOf(key, nameSize), []);
        keys = keys.FindAll(other => other != key && _votes[other].Until >= now);
        return keys[Math.Max(keys.Count - BallotResponse.OpenRunCountMax, 0)..]
            .ConvertAll(other => new OpenRun(other, _votes[other].Vote.Winner));
    }

    /// <summary>Asserts that both indexes follow from the votes.</summary>
    public void Verify()
    {
        Dictionary<ByteString, int> counts = new(ByteString.Comparer);
        int openCount = 0;
        foreach ((ByteString key, KeptVote kept) in _votes)
        {
            ByteString group = GroupOf(key, kept.NameSize);
            counts[group] = counts.GetValueOrDefault(group) + 1;
            openCount += IsOpen(kept) ? 1 : 0;
        }

        Invariant.Holds(counts.Count == _groupCounts.Count, "only groups with keys are counted");
        foreach ((ByteString group, int count) in counts)
        {
            Invariant.Holds(_groupCounts.GetValueOrDefault(group) == count, "the count of a group is that of its keys");
        }

        foreach ((ByteString group, List<ByteString> keys) in _open)
        {
            Invariant.Holds(keys.Count > 0);
            foreach (ByteString key in keys)
            {
                KeptVote kept = _votes.GetValueOrDefault(key);
                Invariant.Holds(IsOpen(kept) && GroupOf(key, kept.NameSize) == group, "a listed run is open");
            }

            openCount -= keys.Count;
        }

        Invariant.Holds(openCount == 0, "each open run is listed once");
    }

    private static bool IsOpen(KeptVote kept) =>
        kept is { NameSize: > 0, State: WinnerState.Open } && kept.Vote.Accepted != default;

    // The keys of one application usually begin with the same word: order-1, order-2.
    private static ByteString GroupOf(ByteString key, int nameSize)
    {
        if (nameSize > 0)
        {
            return ByteString.Copy(key.Span[..Math.Min(nameSize, key.Length)]);
        }

        int size = 0;
        while (size < key.Length && char.IsAsciiLetter((char)key.Span[size]))
        {
            size++;
        }

        return ByteString.Copy(key.Span[..size]);
    }
}
