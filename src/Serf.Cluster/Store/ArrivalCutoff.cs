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
    // By member: a time of its own clock that is no later than the join.
    private readonly Dictionary<uint, long> _joinedAt = [];

    /// <summary>The node has stored an event.</summary>
    /// <param name="now">Milliseconds since 1970.</param>
    public void Record(in EventOrigin origin, long now)
    {
        if (origin.FirstTime == 0 && origin.PreviousTime < time && members.Contains(origin.Sender))
        {
            // Either clock may be wrong, so only a duration carries over.
            _joinedAt.TryAdd(origin.Sender, origin.SentAt - (now - wallTime));
        }
    }

    public bool Excludes(in EventOrigin copy)
    {
        if (copy.FirstTime >= time)
        {
            return false;
        }

        // A member that is cut off goes on using low Lamport times, and so does a new machine with its name.
        return _joinedAt.TryGetValue(copy.Sender, out long joinedAt) && copy.SentAt < joinedAt;
    }
}
