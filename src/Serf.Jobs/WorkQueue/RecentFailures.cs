using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Lets the jobs of a queue that have failed share their reasons and their lists of workers. After an outage these
/// are equal in thousands of jobs, and would take more memory than small payloads do.
/// </summary>
internal sealed class RecentFailures
{
    private const int CountMax = 16;

    private static readonly ByteString _unkept =
        ByteString.FromText("too many jobs pause to keep each reason: see the worker's log");

    private readonly List<JobState> _states = [];

    /// <returns>The state, but without its reason unless a recent failure has the same.</returns>
    public JobState WithoutOwnReason(JobState state)
    {
        if (_states.Exists(known => known.Reason == state.Reason))
        {
            return state;
        }

        // The next job with this reason keeps it.
        _ = Share(state);
        return state with { Reason = _unkept };
    }

    /// <returns>A state with the same content.</returns>
    public JobState Share(JobState state)
    {
        JobState? sameReason = _states.Find(known => known.Reason == state.Reason);
        JobState? sameWorkers = _states.Find(known => known.FailedOn.AsSpan().SequenceEqual(state.FailedOn));
        JobState shared = state with
        {
            Reason = (sameReason ?? state).Reason,
            FailedOn = (sameWorkers ?? state).FailedOn,
        };
        if (sameReason is not null && sameWorkers is not null)
        {
            return shared;
        }

        if (_states.Count == CountMax)
        {
            _states.RemoveAt(0);
        }

        _states.Add(shared);
        return shared;
    }
}
