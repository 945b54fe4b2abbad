using System;
using System.Collections.Generic;
using Serf.Cluster;

namespace Serf.Jobs.WorkQueue;

/// <summary>What a node knows about a queue, for its alarms.</summary>
internal sealed record QueueCondition(QueueSummary Summary)
{
    /// <summary>Jobs may wait for this long behind runs that do not end, unless those have a longer timeout.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromMinutes(15);

    /// <summary>For how long jobs have waited while no run began or ended; null unless that is too long.</summary>
    public TimeSpan? StalledFor { get; init; }

    /// <summary>This node refuses further jobs for lack of room.</summary>
    public bool IsFull { get; init; }

    /// <summary>The queue has delayed jobs, and this node refuses further ones for lack of room.</summary>
    public bool IsFullOfDelayed { get; init; }

    /// <summary>The last of the jobs that are given up; null if there is none, or if it is not known.</summary>
    public JobFailure? LastFailed { get; init; }

    /// <summary>The last failure; null unless the <see cref="FailureStreak"/> lasts.</summary>
    public JobFailure? LastFailing { get; init; }

    /// <summary>The <see cref="WorkerGrace"/> is over.</summary>
    public bool IsWorkerOverdue { get; init; }

    /// <inheritdoc cref="WorkerGrace.LastWorker"/>
    public string LastWorker { get; init; } = "";

    /// <summary>The nodes on which different commands share its jobs.</summary>
    public List<string> SharingNodes { get; init; } = [];
}

/// <summary>The last failure of a job.</summary>
/// <param name="Node">Empty if its name is not known.</param>
internal sealed record JobFailure(EventId Id, string Node, string Reason);
