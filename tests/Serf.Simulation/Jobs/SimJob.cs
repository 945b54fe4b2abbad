using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Serf.Cluster;
using Serf.Jobs;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Jobs;

/// <summary>A job as the checker knows it.</summary>
/// <param name="payload">Its own number, or that of an earlier job that it equals.</param>
internal sealed class SimJob(int number, int payload, JobLife sender, Instant sentAt) : ISentEvent
{
    public const string Name = "queue";

    public int Number { get; } = number;

    /// <summary>Spaces fill its payload up to this size.</summary>
    public int Size { get; init; }

    public byte[] Payload => field ??= Encoding.ASCII.GetBytes(payload.ToString(CultureInfo.InvariantCulture).PadRight(Size));

    public JobLife Sender { get; } = sender;

    public Instant SentAt { get; } = sentAt;

    /// <summary>Zero for none.</summary>
    public TimeSpan Delay { get; init; }

    public ByteString WireName => Delay == TimeSpan.Zero
        ? ByteString.FromText(Name)
        : EventTarget.Of([], []).WithDelay(Delay).AddTo(ByteString.FromText(Name));

    /// <summary>How far its send time is after the true one; null until a node has shown it.</summary>
    public TimeSpan? TimeError { get; set; }

    /// <summary>A fast clock that no majority could outvote has given it a time after the end of the world.</summary>
    public bool IsPostponed => TimeError > TimeSpan.FromSeconds(30);

    /// <summary>It is cancelled long before its time, and never runs.</summary>
    public bool IsWithdrawn { get; set; }

    /// <summary>Why its agent could not delay it; null unless that has happened.</summary>
    public string? Refusal { get; set; }

    /// <summary>Null unless it is sent with a key.</summary>
    public SimKey? Key { get; set; }

    /// <summary>When its sender has reported success.</summary>
    public Instant AcceptedAt { get; set; } = Instant.Never;

    /// <summary>
    /// Above 1 for equal jobs that are sent beside a member of HashiCorp Serf. Nothing tells their runs apart.
    /// </summary>
    public int CopyCount { get; set; } = 1;

    /// <summary>Its run kills the agent.</summary>
    public bool IsPoison { get; set; }

    /// <summary>How long its runs take; null to draw that.</summary>
    public TimeSpan? RunTime { get; set; }

    /// <summary>Its runs fail.</summary>
    public bool Fails { get; set; }

    /// <summary>The slots whose handlers give it back.</summary>
    public int[] GivenBackBy { get; set; } = [];

    /// <summary>Those under which nodes have received it.</summary>
    public HashSet<EventId> Ids { get; } = [];

    /// <summary>The agents that keep jobs, and have delivered its event.</summary>
    public List<JobNews> Arrivals { get; } = [];

    /// <summary>The agents that have reported its end. A requested retry cancels the reports of a failure.</summary>
    public List<(JobNews News, bool IsSuccess)> Ends { get; } = [];

    /// <summary>Its failed runs since it was sent.</summary>
    public int FailureCount { get; set; }

    public bool WasRetried { get; set; }

    /// <summary>All of them, whether or not a run began.</summary>
    public List<JobTurn> Grants { get; } = [];

    /// <summary>Those in which a run has begun.</summary>
    public List<JobTurn> Turns { get; } = [];

    string ISentEvent.Name => Name;

    public bool IsFor(Machine machine) => true;

    public override string ToString() => $"item {Number}";
}

/// <summary>An agent has learned something about a job.</summary>
internal readonly record struct JobNews(JobLife Agent, Instant At);

/// <summary>One node has a job: from the moment it gets it until the job ends or goes back.</summary>
internal sealed record JobTurn(SimJob Job, JobLife Agent, Instant GivenAt)
{
    /// <summary>By slot, why the node did not count on another one then; null where it did.</summary>
    public required Excuse?[] Rifts { get; init; }

    /// <summary>The running nodes that must have known by then that the job had ended.</summary>
    public required List<JobLife> Witnesses { get; init; }

    /// <summary>The node was on the smaller side of a partition, and the first seconds were over.</summary>
    public required bool IsInMinority { get; init; }

    public bool IsRunning { get; set; }

    /// <summary>The last run has ended, and the agent has noted that.</summary>
    public bool IsDone { get; set; }

    public bool HasFailed { get; set; }

    public bool IsGivenBack { get; set; }

    /// <summary>Why the job may run again when this turn has returned it unfinished.</summary>
    public Excuse ExcuseAfterReturn => IsGivenBack ? JobExcuses.AgainAfterGivingBack : JobExcuses.AgainAfterFailedRun;

    public Instant ReturnedAt { get; set; } = Instant.Never;
}
