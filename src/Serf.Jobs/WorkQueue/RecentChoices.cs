using System;
using System.Collections.Generic;
using Serf.Cluster;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The jobs that this node has chosen for a member's last credits. A repeated request must get the same ones, or the
/// first would stay leased to a member that has not heard of them.
/// </summary>
internal sealed class RecentChoices
{
    // Each handler of the member has one request open.
    private const int CountMax = 16;

    private readonly List<Choice> _choices = [];

    /// <param name="choose">Runs unless the request has come before.</param>
    public List<EventId> To(ulong token, Func<List<EventId>> choose)
    {
        if (_choices.Find(one => one.Token == token) is { } earlier)
        {
            return earlier.Jobs;
        }

        List<EventId> jobs = choose();
        if (jobs.Count > 0)
        {
            _choices.Add(new Choice(token, jobs));
            _choices.RemoveRange(0, Math.Max(_choices.Count - CountMax, 0));
        }

        return jobs;
    }

    private sealed class Choice(ulong token, List<EventId> jobs)
    {
        public ulong Token => token;

        public List<EventId> Jobs => jobs;
    }
}
