using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>What the live members' clocks say about this node's.</summary>
internal enum ClockVerdict : byte
{
    /// <summary>Too few of them have told their time.</summary>
    Unknown,

    /// <summary>It is near the median. So is the clock of a node that is alone, unless it knows better.</summary>
    Confirmed,

    Outvoted,
}

/// <summary>
/// The wall clocks of the live members, as their acks have told them, and whether they outvote this node's
/// (<c>docs/protocol/queue.md#wrong-clocks</c>).
/// </summary>
internal sealed class MemberClocks(NodeContext node, IMemberView members)
{
    /// <summary>How often <see cref="Compare"/> pings.</summary>
    public static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>A slow sender and a fast worker together make a job early by twice this.</summary>
    public const long ToleranceMilliseconds = 2500;

    private const long JumpMillisecondsMin = 250;
    private const int AskCountMax = 64;

    // The end of the year 9999. Any difference of earlier times fits into a TimeSpan.
    private const long WallTimeMax = 253_402_300_799_999;

    // A member whose reading is younger is not asked again.
    private static readonly TimeSpan _freshTime = TimeSpan.FromSeconds(1);

    // A lead is the milliseconds that a wall clock is ahead of this node's monotonic one.
    private readonly Dictionary<ByteString, Reading> _readings = new(ByteString.Comparer);
    private long _ownLead;

    // The bounds for the leads of the other live members, each in ascending order; null after a change.
    private (long[] Lower, long[] Upper)? _bounds;
    private Instant _askAt = Instant.LongAgo;

    // How far this node's clock is ahead of those of most members, including the absent ones; 0 unless that is known.
    private long _knownError;

    /// <summary>A member has answered a ping.</summary>
    /// <returns>False if the member is not alive, or has told no possible time.</returns>
    public bool Record(ByteString name, TimeSpan roundTrip, long wallTime, Instant now)
    {
        NoticeJump(now);
        if (wallTime is <= 0 or > WallTimeMax || members.Find(name.Span) is not { Status: MemberStatus.Alive })
        {
            Forget(name);
            return false;
        }

        long lower = LeadOf(wallTime, now);
        _readings[name] = new Reading(lower, lower + (long)roundTrip.TotalMilliseconds, now);
        _bounds = null;

        // The members may be gone before the next job asks for a verdict.
        if (IsFar(_readings[name]))
        {
            _ = Judge(now, out _);
        }

        return true;
    }

    public void Forget(ByteString name)
    {
        _readings.Remove(name);
        _bounds = null;
    }

    /// <summary>A member has joined, or has changed its release.</summary>
    public void OnMembersChanged() => _bounds = null;

    /// <returns>The milliseconds that a member's clock is ahead of this node's; null if it has told no time.</returns>
    public long? OffsetOf(ByteString member, Instant now)
    {
        NoticeJump(now);
        return _readings.TryGetValue(member, out Reading reading) ? reading.Middle - _ownLead : null;
    }

    /// <summary>The same for all members that have told their time, in no order.</summary>
    public IEnumerable<long> Offsets(Instant now)
    {
        NoticeJump(now);
        return _readings.Values.Select(reading => reading.Middle - _ownLead);
    }

    /// <param name="error">If this node's clock is outvoted, the milliseconds that it is ahead; otherwise 0.</param>
    public ClockVerdict Judge(Instant now, out long error)
    {
        NoticeJump(now);
        _bounds ??= FindBounds();
        long lower = MedianWithOwn(_bounds.Value.Lower);
        long upper = MedianWithOwn(_bounds.Value.Upper);
        long distance = _ownLead - Math.Clamp(_ownLead, lower, upper);
        error = Math.Abs(distance) > ToleranceMilliseconds ? distance : 0;
        if (error != 0 || _knownError != 0)
        {
            ReviewKnownError(error);
        }

        if (_knownError != 0)
        {
            error = _knownError;
        }

        if (error != 0)
        {
            return ClockVerdict.Outvoted;
        }

        bool isNear = lower >= _ownLead - ToleranceMilliseconds && upper <= _ownLead + ToleranceMilliseconds;
        return isNear ? ClockVerdict.Confirmed : ClockVerdict.Unknown;
    }

    /// <summary>Whether a member's clock is too far from the median, as far as this node can tell.</summary>
    public bool IsOutvoted(ByteString member, Instant now)
    {
        NoticeJump(now);
        _bounds ??= FindBounds();
        long median = Math.Clamp(_ownLead, MedianWithOwn(_bounds.Value.Lower), MedianWithOwn(_bounds.Value.Upper));
        return _readings.TryGetValue(member, out Reading reading)
            && Math.Abs(reading.Middle - median) > ToleranceMilliseconds;
    }

    /// <summary>This node's wall time, or that of the members if they outvote it. Only for pauses.</summary>
    public long AgreedTime(Instant now)
    {
        Judge(now, out long error);
        return node.WallTime - error;
    }

    /// <summary>Judges, and pings members while the verdict is unknown. Probes would take a second for each.</summary>
    /// <inheritdoc cref="Judge" path="/param"/>
    public ClockVerdict Compare(Instant now, out long error)
    {
        ClockVerdict verdict = Judge(now, out error);
        if (verdict == ClockVerdict.Unknown && now >= _askAt)
        {
            _askAt = now + AskInterval;
            Ask(now);
        }

        return verdict;
    }

    private static long LeadOf(long wallTime, Instant now) => wallTime - (now.Nanoseconds / 1_000_000);

    private static bool Votes(ClusterMember member) =>
        member is { Status: MemberStatus.Alive, Release.IsSupported: true };

    private bool IsFar(Reading reading) =>
        Math.Abs(_ownLead - Math.Clamp(_ownLead, reading.Lower, reading.Upper)) > ToleranceMilliseconds;

    // A partition makes no clock right. But only most of all members can show that, or a few wrong clocks that have
    // died would keep a right one outvoted.
    private void ReviewKnownError(long error)
    {
        int count = 1 + members.FindOthers(static member => Votes(member) || member.IsExpected).Count;
        int farCount = _readings.Values.Count(IsFar);
        int nearCount = 1 + _readings.Count - farCount;
        if (2 * nearCount >= count)
        {
            _knownError = 0;
        }
        else if (2 * farCount > count)
        {
            _knownError = error;
        }
    }

    // Of two clocks in the middle, the earlier one counts.
    private long MedianWithOwn(long[] others)
    {
        int middle = others.Length / 2;
        long before = middle > 0 ? others[middle - 1] : long.MinValue;
        long after = middle < others.Length ? others[middle] : long.MaxValue;
        return Math.Clamp(_ownLead, before, after);
    }

    // A clock that has not been read may show any time.
    private (long[] Lower, long[] Upper) FindBounds()
    {
        Reading unread = new(long.MinValue, long.MaxValue, Instant.LongAgo);
        List<Reading> all = members.FindOthers(Votes).ConvertAll(one => _readings.GetValueOrDefault(one.Name, unread));
        return ([.. all.Select(static one => one.Lower).Order()], [.. all.Select(static one => one.Upper).Order()]);
    }

    private void Ask(Instant now)
    {
        List<ClusterMember> wanted = members.FindOthers(member => Votes(member) && !IsFresh(member));
        wanted.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        int first = wanted.Count > AskCountMax ? node.Random.Next(wanted.Count) : 0;
        for (int index = 0; index < Math.Min(wanted.Count, AskCountMax); index++)
        {
            ClusterMember member = wanted[(first + index) % wanted.Count];
            node.Swim.AskHealth(member.Name, member.Address, now);
        }

        bool IsFresh(ClusterMember member) =>
            _readings.TryGetValue(member.Name, out Reading reading) && now < reading.At + _freshTime;
    }

    // The clock was set, or the machine has slept and its monotonic clock has stood still.
    private void NoticeJump(Instant now)
    {
        long lead = LeadOf(node.WallTime, now);
        if (Math.Abs(lead - _ownLead) >= JumpMillisecondsMin)
        {
            _readings.Clear();
            _bounds = null;
            _knownError = 0;
        }

        _ownLead = lead;
    }

    /// <summary>The member has read its clock at some time during the round trip.</summary>
    private readonly record struct Reading(long Lower, long Upper, Instant At)
    {
        public long Middle => (Lower + Upper) / 2;
    }
}
