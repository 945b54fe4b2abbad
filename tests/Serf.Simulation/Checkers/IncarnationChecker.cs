using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Simulation.Checkers;

/// <summary>
/// The incarnation that one observer believes of one subject never becomes lower. A record that was forgotten
/// begins anew, and so does one whose name was taken over from another address.
/// </summary>
internal sealed class IncarnationChecker
{
    private readonly Dictionary<object, (uint Incarnation, bool Left, NodeAddress Address)> _latest =
        new(ReferenceEqualityComparer.Instance);

    /// <param name="record">The observer's record, by identity.</param>
    /// <param name="state">The state in the record.</param>
    /// <param name="incarnation">The incarnation of the claim.</param>
    /// <param name="address">Where the subject is.</param>
    /// <returns>The reason the history is illegal, or null.</returns>
    public string? Observe(object record, MemberState state, uint incarnation, NodeAddress address)
    {
        bool known = _latest.TryGetValue(record, out (uint Incarnation, bool Left, NodeAddress Address) before);
        _latest[record] = (incarnation, state == MemberState.Left, address);
        bool replaced = before.Left && before.Address != address;
        return known && incarnation < before.Incarnation && !replaced
            ? $"incarnation stepped back from {before.Incarnation} to {incarnation}"
            : null;
    }
}
