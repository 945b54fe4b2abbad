using System;
using Serf.Cluster.Persistence;

namespace Serf.Once;

/// <summary>
/// All that a node remembers about the jobs of <c>serf once</c> for its alarms (<c>docs/protocol/once.md#alarms</c>).
/// On the node's thread.
/// </summary>
internal sealed class OnceResults
{
    public OnceEnds Ends { get; } = new();

    public OnceJobs Jobs { get; } = new();

    /// <summary>The runs on this node that have no end yet.</summary>
    public OnceMarks OwnRuns { get; } = new("once-runs", "The node cannot tell which jobs of serf once it was running");

    public OnceMarks Forgotten { get; } =
        new("once-forgotten", "Only other members know which jobs of serf once were removed");

    /// <inheritdoc cref="OnceEnds.Open"/>
    public void Open(ResultFiles files)
    {
        Ends.Open(files);
        Jobs.Open(files);
        OwnRuns.Open(files);
        Forgotten.Open(files);
    }

    public bool IsEmpty(long now) => Jobs.List(now).Count + Ends.List(now).Count + Forgotten.All.Count == 0;

    public bool Knows(string name, long now) => JobOf(name, now) is not null || EndOf(name, now) is not null;

    /// <summary>A command has ended on any member, or could not start.</summary>
    public void AddEnd(OnceEnd end)
    {
        bool isByHand = !end.IsScheduled && JobOf(end.Name, end.At) is not null;
        Ends.Add(end, now: end.At, isByHand);

        // The success of an earlier period mends no failure.
        if (end.Failure.Length > 0 || EndOf(end.Name, end.At) is { Failure.Length: > 0 })
        {
            return;
        }

        // Any other key does not run again, so it cannot become overdue.
        if (end.IsScheduled || isByHand)
        {
            Jobs.AddSuccess(end.Name, end.At);
        }
    }

    /// <summary>A run has no result. It fails as of its start, so any success since then overrules it.</summary>
    public void AddLoss(OnceMark run, string node, string failure, long now)
    {
        // A time in the future is from before a correction of the clock.
        long? forgottenAt = Forgotten.Find(run.Name)?.At;
        long? succeededAt = JobOf(run.Name, run.At)?.SucceededAt;
        if ((forgottenAt >= run.At && forgottenAt <= now) || (succeededAt > run.At && succeededAt <= now))
        {
            return;
        }

        Ends.Add(new OnceEnd(run.Key, run.At, node, failure), now);
    }

    /// <summary>Drops what has happened to a job until the order. What has happened since then stays.</summary>
    /// <returns>Whether the order is new to this node.</returns>
    public bool Forget(OnceMark order, long now)
    {
        if (Forgotten.Find(order.Name) is { } known && (known.Id == order.Id || IsLater(known.At)))
        {
            return false;
        }

        if (JobOf(order.Name, now) is { } job && !IsLater(job.SeenAt))
        {
            Jobs.Remove(job.Name);
        }

        // Members that miss the order keep the failure, and only a success overrules them.
        if (EndOf(order.Name, now) is { Failure.Length: > 0 } end && !IsLater(end.At))
        {
            Ends.Add(end with { At = Math.Max(order.At, end.At + 1), Failure = "" }, now);
        }

        Forgotten.Put(order);
        return Forgotten.Find(order.Name) == order;

        // A time in the future is from before a correction of the clock.
        bool IsLater(long time) => time > order.At && time <= now;
    }

    private OnceJob? JobOf(string name, long now) => Jobs.List(now).Find(job => job.Name == name);

    private OnceEnd? EndOf(string name, long now) => Ends.List(now).Find(end => end.Name == name);
}
