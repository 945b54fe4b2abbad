using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Signing;

namespace Serf.Cluster.Results;

// Runs on request, for the retry of one event or of many.
internal sealed partial class HandlerResultStore
{
    /// <summary>All runs of a retry have succeeded.</summary>
    public Action<UserEvent> OnMended { get; set; } = static _ => { };

    /// <summary>Keeps an event of the store in memory until <see cref="Release"/>, with all its results.</summary>
    /// <returns>Null if there is no room.</returns>
    public EventRuns? Hold(UserEvent userEvent, List<HandlerResult> storedResults)
    {
        EventRuns entry = Add(userEvent);
        if (_entries.GetValueOrDefault(userEvent.Id) != entry)
        {
            return null;
        }

        entry.Complete(storedResults);
        entry.HoldCount++;
        return entry;
    }

    public void Release(EventRuns entry)
    {
        entry.HoldCount--;
        Settle(entry);
    }

    /// <summary>Runs handlers again for an event that has no such run in progress.</summary>
    /// <param name="plan">From <see cref="RetryPlan"/>; not empty.</param>
    /// <param name="onEnded">Gets null or the first failure, when all runs have ended.</param>
    public void Repeat(EventRuns entry, List<HandlerResult> plan, Admission? admission, Action<string?>? onEnded = null)
    {
        entry.RepeatCount += plan.Count;
        entry.RepeatFailure = null;
        entry.OnRepeated = onEnded;
        handlers.Repeat(entry.Event, plan, admission, missing: () =>
        {
            EndRepeat(entry, RetryPlan.HandlerGone);
            Settle(entry);
        });
    }

    private void EndRepeat(EventRuns entry, string? failure)
    {
        entry.RepeatFailure ??= failure;
        if (--entry.RepeatCount != 0)
        {
            return;
        }

        if (entry.RepeatFailure is null)
        {
            OnMended(entry.Event);
        }

        Action<string?>? onEnded = entry.OnRepeated;
        entry.OnRepeated = null;
        onEnded?.Invoke(entry.RepeatFailure);
    }
}
