using System.Collections.Generic;

namespace Serf.Cluster.Store;

/// <summary>
/// Recognises the copies of events that a member has sent before this node joined, once the node has a later event of
/// that member (<c>docs/protocol/events.md#provisional-clusters</c>). They would run after that event.
/// </summary>
/// <param name="time">The node accepts no event before this Lamport time.</param>
/// <param name="wallTime">When the node joined, in milliseconds since 1970.</param>
/// <param name="members">The members when the node joined, as in <see cref="EventOrigin.Sender"/>. The Lamport
/// times of other senders do not show whether an event came before that.</param>
internal sealed class ArrivalCutoff(ulong time, long wallTime, HashSet<uint> members)
{
    // By member: when it has sent its first event that the node has.
    private readonly Dictionary<uint, long> _firstSentAt = [];

    /// <summary>The node has stored an event.</summary>
    public void Record(in EventOrigin origin)
    {
        if (origin.FirstTime == 0 && origin.PreviousTime < time && members.Contains(origin.Sender))
        {
            _firstSentAt.TryAdd(origin.Sender, origin.SentAt);
        }
    }

    public bool Excludes(in EventOrigin copy)
    {
        if (copy.FirstTime >= time)
        {
            return false;
        }

        // A member that is cut off goes on using low Lamport times.
        if (copy.SentAt >= wallTime)
        {
            return false;
        }

        // A new machine with the member's name uses the low Lamport times again, but later by its clock.
        return _firstSentAt.TryGetValue(copy.Sender, out long firstSentAt) && copy.SentAt <= firstSentAt;
    }
}
