using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Cluster.History;

namespace Serf.Once;

/// <summary>Decides what is wrong with <c>serf once</c> (<c>docs/protocol/alarms.md#rules</c>).</summary>
internal static class OnceAlarms
{
    /// <param name="ends">Those that any node knows.</param>
    /// <param name="now">Milliseconds since 1970.</param>
    public static IEnumerable<Alarm> FailedJobs(IEnumerable<OnceEnd> ends, long now)
    {
        foreach (IGrouping<string, OnceEnd> job in ends.GroupBy(static end => end.Name))
        {
            OnceEnd last = LastOf(job);

            // A success from a clock that was ahead would overrule each failure until its time has come.
            if (last.Failure.Length == 0 && job.Any(end => !end.IsAhead(now)))
            {
                last = LastOf(job.Where(end => !end.IsAhead(now)));
            }

            if (last.Failure.Length > 0)
            {
                string reason = last.Key == last.Name ? last.Failure : $"{last.Failure} ({last.Key})";
                string end = FailureText.IsControlC(last.Failure) ? "was stopped" : "failed";
                string text = $"Job {job.Key} {end} on {last.Node}";
                yield return new Alarm(Alarm.Once, job.Key, text, reason, [last.Node])
                {
                    Remedy = OnceRemedies.OfJob(last),
                };
            }
        }
    }

    /// <summary>A notice and no alarm, because nothing is broken while both are up.</summary>
    /// <param name="pairs">The <see cref="OnceCoordinator.VoterPair"/> of each node.</param>
    public static List<Alarm> TwoVoters(IEnumerable<List<string>> pairs)
    {
        if (pairs.FirstOrDefault(static one => one.Count == 2) is not { } pair)
        {
            return [];
        }

        string text = $"serf once has only two voters, {pair[0]} and {pair[1]}, so it runs no job unless both are up";
        return [new(Alarm.Voters, "", text, "", pair) { Remedy = "Add a third server, even one without the jobs" }];
    }

    private static OnceEnd LastOf(IEnumerable<OnceEnd> ends) =>
        ends.Aggregate(static (one, other) => other.IsAfter(one) ? other : one);
}
