using System;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>
/// Another lineage that this node has met and not adopted (<c>docs/protocol/once.md#two-lineages</c>). A voter that
/// leaves its lineage cannot return to it, so if two sides adopt each other's, neither has a majority. A node therefore
/// goes against the order of lineages only after the other side has had the time to follow that order, and has not.
/// </summary>
internal sealed class RivalLineage
{
    // Nodes that have just met know all members of both sides by then.
    private static readonly TimeSpan _settleTime = TimeSpan.FromSeconds(3);

    private Meeting? _meeting;

    /// <summary>This node would adopt the lineage, if its holder keeps it.</summary>
    public bool IsPreferred => _meeting is { IsPreferred: true };

    public Instant Deadline =>
        _meeting is null ? Instant.Never : _meeting.Since + (_settleTime * (_meeting.IsAsked ? 2 : 1));

    /// <summary>A member has told of another lineage.</summary>
    /// <returns>Whether a wait has begun, so that the member must hear of this node's set.</returns>
    public bool Record(ulong lineage, ByteString holder, bool isPreferred, Instant now)
    {
        // A third lineage must not make the wait begin again and again.
        if (_meeting is { IsPreferred: true } waiting && (waiting.Lineage != lineage || isPreferred))
        {
            return false;
        }

        if (isPreferred || _meeting is not { IsPreferred: false, IsAsked: false })
        {
            _meeting = new(lineage, holder, isPreferred, now);
        }

        return isPreferred;
    }

    /// <summary>Call this when a member tells of the lineage, after <see cref="Record"/>.</summary>
    public bool HasPrevailed(ulong lineage, Instant now) =>
        _meeting is { IsPreferred: true } meeting && meeting.Lineage == lineage && now >= meeting.Since + _settleTime;

    /// <returns>The member to ask again now, because views may have changed; null for none.</returns>
    public ByteString? TakeDueHolder(Instant now)
    {
        if (_meeting is not { } meeting || now < Deadline)
        {
            return null;
        }

        // A member that does not answer is no reason to keep waiting.
        if (meeting.IsAsked)
        {
            Forget();
            return null;
        }

        _meeting = meeting with { IsAsked = true };
        return meeting.Holder;
    }

    /// <summary>A member has this node's lineage.</summary>
    public void ForgetHolder(ByteString member)
    {
        if (_meeting is { } meeting && meeting.Holder == member)
        {
            Forget();
        }
    }

    public void Forget() => _meeting = null;

    private sealed record Meeting(ulong Lineage, ByteString Holder, bool IsPreferred, Instant Since)
    {
        public bool IsAsked { get; init; }
    }
}
