using System;
using System.Collections.Generic;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Lets the jobs of a queue that have failed share their reasons and their lists of workers. After an outage these
/// are equal in thousands of jobs, and would take more memory than small payloads do.
/// </summary>
internal sealed class RecentFailures
{
    private const int CountMax = 16;

    private readonly List<JobState> _states = [];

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
