using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Watch;

/// <summary>
/// Decides when <c>serf watch</c> drops a member that the agent no longer lists; see docs/protocol/commands.md#watch.
/// All times are in milliseconds.
/// </summary>
/// <param name="settle">How long a member must be gone.</param>
/// <param name="keepPercent">The old list is kept if more than this percentage disappears at once.</param>
/// <param name="keepTime">The longest time to keep the old list.</param>
/// <param name="tell">Receives a message when keeping the old list starts or stops.</param>
internal sealed class MemberListDebouncer(long settle, int keepPercent, long keepTime, Action<string> tell)
{
    // Members that disappear or return within this window are treated as simultaneous, because gossip about
    // them arrives at different times.
    private const long Spread = 2000;

    // For this long after joining, an agent may know only part of its cluster.
    private const long RejoinTime = 5000;

    private const long Never = long.MaxValue;

    // The listed members, and those that were dropped within the spread.
    private readonly Dictionary<ByteString, Entry> _entries = new(ByteString.Comparer);
    private bool _isAfterGap;
    private long _holdEnd = Never;
    private long _lastTooManyAt;

    /// <summary>Whether to call <see cref="IsCutOff"/> before the next update.</summary>
    public bool MayBeCutOff => _isAfterGap && keepPercent < 100;

    private bool IsHeld => _holdEnd != Never;

    /// <summary>The agent does not answer, or is not ready.</summary>
    public void RecordGap() => _isAfterGap = true;

    /// <summary>
    /// Whether the agent came back with no peers and therefore knows nothing about the listed members. It may
    /// still be ready, like the first node of a cluster.
    /// </summary>
    /// <param name="known">All members that the agent knows, without filters.</param>
    public bool IsCutOff(List<RpcMember> known)
    {
        List<RpcMember> living = known.FindAll(static member => member.Status == "alive");
        return living.Count == 1 && _entries.Count > (_entries.ContainsKey(living[0].Name) ? 1 : 0);
    }

    /// <param name="present">The members that the agent lists now.</param>
    /// <returns>The present members, plus the missing ones that are kept, as last seen. Unordered.</returns>
    public List<RpcMember> Update(List<RpcMember> present, long now)
    {
        if (!IsHeld)
        {
            Forget(entry => entry.IsDropped && now - entry.DropAt > Spread);
        }

        Observe(present, now);
        Judge(_entries.Count - present.Count, now);
        List<RpcMember> list = [];
        foreach (Entry entry in _entries.Values)
        {
            if (IsHeld || now < entry.DropAt)
            {
                list.Add(entry.Member);
            }
            else if (!entry.IsDropped)
            {
                // The spread counts from now, however late this call is.
                entry.IsDropped = true;
                entry.DropAt = now;
            }
        }

        return list;
    }

    private void Observe(List<RpcMember> present, long now)
    {
        foreach (Entry entry in _entries.Values)
        {
            if (_isAfterGap && (IsHeld || !entry.IsDropped))
            {
                entry.DropAt = now + Math.Max(settle, RejoinTime);
            }
            else if (entry.DropAt == Never)
            {
                entry.DropAt = now + settle;
            }
        }

        _isAfterGap = false;
        foreach (RpcMember member in present)
        {
            _entries[member.Name] = new Entry(member);
        }
    }

    private void Judge(int goneCount, long now)
    {
        bool areTooMany = 100L * goneCount > (long)keepPercent * _entries.Count;
        _lastTooManyAt = areTooMany ? now : _lastTooManyAt;
        string gone = $"{goneCount} of {_entries.Count} members are gone";
        if (!IsHeld && areTooMany && IsAnyDue(now))
        {
            _holdEnd = now + keepTime;
            string time = GoDuration.ToText(TimeSpan.FromTicks(keepTime * TimeSpan.TicksPerMillisecond));
            tell($"{gone} at once, keeping the old list for up to {time}");
        }
        else if (IsHeld && (goneCount == 0 || now >= _holdEnd || now - _lastTooManyAt >= Spread))
        {
            _holdEnd = Never;
            Forget(entry => entry.DropAt <= now);
            tell(goneCount == 0 ? "all members are back" : $"{gone}, switching to the new list");
        }
    }

    private bool IsAnyDue(long now)
    {
        foreach (Entry entry in _entries.Values)
        {
            if (!entry.IsDropped && entry.DropAt <= now)
            {
                return true;
            }
        }

        return false;
    }

    private void Forget(Predicate<Entry> isOver)
    {
        foreach (Entry entry in _entries.Values)
        {
            if (isOver(entry))
            {
                _entries.Remove(entry.Member.Name);
            }
        }
    }

    private sealed class Entry(RpcMember member)
    {
        public RpcMember Member { get; } = member;

        public long DropAt { get; set; } = Never;

        public bool IsDropped { get; set; }
    }
}
