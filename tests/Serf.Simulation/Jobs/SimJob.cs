using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Simulation.Jobs;

/// <summary>A job as the checker knows it. Its payload is its number.</summary>
/// <param name="senders">Two for equal jobs, which are to run twice.</param>
internal sealed class SimJob(int number, JobAgent[] senders, Instant sentAt)
{
    public const string Name = "queue";

    public int Number { get; } = number;

    public JobAgent[] Senders { get; } = senders;

    public Instant SentAt { get; } = sentAt;

    /// <summary>Its two senders may not have heard of each other.</summary>
    public bool MayMissTwin { get; set; }

    /// <summary>Its run kills the agent.</summary>
    public bool IsPoison { get; set; }

    /// <summary>All machines that had it on their disks are gone for good.</summary>
    public bool IsOrphaned { get; set; }

    /// <summary>Those under which nodes have received it.</summary>
    public HashSet<EventId> Ids { get; } = [];

    /// <summary>How often a node has taken it, whether or not a run began.</summary>
    public int TakeCount { get; set; }

    /// <summary>Nodes that have died while they held it, also before a handler had taken it.</summary>
    public int DeathCount { get; set; }

    /// <summary>Its failed runs since it was sent, or since an operator retried it.</summary>
    public int FailureCount { get; set; }

    public bool WasRetried { get; set; }

    public int ConfirmedCount { get; set; }

    public Instant ConfirmedAt { get; set; }

    /// <summary>Those in which a run has begun.</summary>
    public List<JobTurn> Turns { get; } = [];

    public override string ToString() => $"item {Number}";
}

/// <summary>One node has a job: from the moment it gets it until the job ends or goes back.</summary>
internal sealed record JobTurn(SimJob Job, JobAgent Agent, Instant GivenAt)
{
    /// <summary>By slot, why the node did not count on another one then; null where it did.</summary>
    public required JobCoveragePoint?[] Rifts { get; init; }

    /// <summary>The living nodes that knew a done mark by then.</summary>
    public required List<JobAgent> Witnesses { get; init; }

    public bool IsRunning { get; set; }

    /// <summary>The last run has ended, and the agent has noted that.</summary>
    public bool IsDone { get; set; }

    public bool HasFailed { get; set; }

    public Instant ReturnedAt { get; set; } = Instant.Never;
}
