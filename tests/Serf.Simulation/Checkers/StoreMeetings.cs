using System;
using System.Collections.Generic;

namespace Serf.Simulation.Checkers;

/// <summary>
/// The simulator's own record of which event stores have met, and when. Two stores owe each other the events from
/// then on, whatever their lineages say.
/// </summary>
internal sealed class StoreMeetings
{
    // By store: the stores that it has met, itself or through others, and from which Lamport time on.
    private readonly Dictionary<object, Dictionary<object, ulong>> _met = new(ReferenceEqualityComparer.Instance);

    /// <summary>Two stores exchange states.</summary>
    /// <returns>
    /// Records that, and is called once both have it on disk. It takes a time that no clock of the world has passed.
    /// </returns>
    public Action<ulong> Meet(object one, object other)
    {
        KeyValuePair<object, ulong>[] ofOne = [.. Of(one)];
        KeyValuePair<object, ulong>[] ofOther = [.. Of(other)];
        ulong before = Since(one, other);
        return clock =>
        {
            Learn(one, ofOther, Math.Min(before, clock));
            Learn(other, ofOne, Math.Min(before, clock));
        };
    }

    /// <returns>The Lamport time from which the two have a common past; the highest number if they have none.</returns>
    public ulong Since(object one, object other)
    {
        Dictionary<object, ulong> theirs = Of(other);
        ulong since = ulong.MaxValue;
        foreach ((object third, ulong mine) in Of(one))
        {
            since = Math.Min(since, Math.Max(mine, theirs.GetValueOrDefault(third, ulong.MaxValue)));
        }

        return since;
    }

    /// <returns>The stores that have met another one.</returns>
    public object[] Joined() => [.. _met.Keys.Where(store => _met[store].Count > 1)];

    private void Learn(object store, KeyValuePair<object, ulong>[] known, ulong shared)
    {
        foreach ((object third, ulong since) in known.Where(pair => !Of(store).ContainsKey(pair.Key)))
        {
            Of(store).Add(third, Math.Max(since, shared));
        }
    }

    private Dictionary<object, ulong> Of(object store)
    {
        if (!_met.TryGetValue(store, out Dictionary<object, ulong>? met))
        {
            met = new Dictionary<object, ulong>(ReferenceEqualityComparer.Instance) { [store] = 0 };
            _met.Add(store, met);
        }

        return met;
    }
}
