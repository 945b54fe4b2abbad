using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The promises of a delay, by the simulator's own time. No worker gets a job before the delay has passed since its
/// client's call, and a minority of wrong clocks changes that by at most five seconds. While most running clocks are
/// right, a right one accepts the job, and a free worker with a right one starts it within a second.
/// </summary>
internal sealed class DelayChecker : AgentObserver
{
    /// <summary>
    /// A cluster is healthy this long after its last fault. A worker that backs off pauses for up to 30 seconds.
    /// </summary>
    public static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(35);

    private static readonly TimeSpan _lateMax = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _minorityErrorMax = TimeSpan.FromSeconds(5);

    // From the decision to take a job until its handler has it, and from a corrected clock until it is confirmed.
    private static readonly TimeSpan _decisionTime = TimeSpan.FromSeconds(2);

    // The wait for members that may be gone for good: docs/jobs.md#when-a-job-runs-twice.
    private static readonly TimeSpan _workerWait = TimeSpan.FromMinutes(1);

    private readonly SimCluster _cluster;
    private readonly JobRecorder _record;
    private readonly JobChecker _jobs;
    private Instant _troubledAt;

    public DelayChecker(SimCluster cluster, JobRecorder record, JobChecker jobs)
    {
        (_cluster, _record, _jobs, _troubledAt) = (cluster, record, jobs, cluster.World.Now);
        Clocks = new ClockRecord(cluster);
        cluster.Observers.Add(this);
        record.Accepted += OnAccepted;
        record.Refused += OnRefused;
        Watch();
    }

    /// <summary>What the long links of a world add to the start of a job.</summary>
    public TimeSpan LinkTime { get; set; }

    public ClockRecord Clocks { get; }

    private Instant Now => _cluster.World.Now;

    // Right clocks differ a little, and no node can tell which of them is exact.
    private TimeSpan ClockSpread => TimeSpan.FromMilliseconds(
        _cluster.Machines.Max(static machine => machine.Skew) - _cluster.Machines.Min(static machine => machine.Skew));

    /// <summary>A node has the event of a job. The first one shows which time its sender has given it.</summary>
    /// <returns>Null, or what is wrong.</returns>
    public string? ExamineTime(SimJob job, UserEvent userEvent, SimAgent agent)
    {
        if (job.Delay == TimeSpan.Zero || job.TimeError is not null || userEvent.Origin.SentAt == 0)
        {
            return null;
        }

        // It was sent at some time since its client's call. Wall clocks count whole milliseconds.
        Clocks.Look();
        long latest = agent.RightTime + 1;
        long earliest = latest - (long)(Now - job.SentAt).TotalMilliseconds - 2;
        long sentAt = userEvent.Origin.SentAt;
        TimeSpan error = TimeSpan.FromMilliseconds(sentAt - Math.Clamp(sentAt, earliest, latest));
        job.TimeError = error.Duration() > ClockSpread ? error : TimeSpan.Zero;
        Instant since = job.SentAt + -JobLinks.Interval;
        TimeSpan limit = ClockSpread + (Clocks.WasAnyWrongSince(since) ? _minorityErrorMax : TimeSpan.Zero);
        return error.Duration() <= limit || Clocks.WasAnyUnopposedSince(since)
            ? null
            : $"{job} has a time that is wrong by {error.TotalSeconds:F3}s";
    }

    /// <summary>A worker gets a job.</summary>
    /// <returns>Null, or what is wrong.</returns>
    public string? Give(SimJob job, SimAgent worker)
    {
        if (job.Delay == TimeSpan.Zero)
        {
            return null;
        }

        if (job.Refusal is { } refusal)
        {
            return $"it takes {job}, whose client was told: {refusal}";
        }

        TimeSpan early = job.SentAt + job.Delay - Now;
        if (early > ClockSpread && !MayBeEarly(job, worker.Machine, early - ClockSpread))
        {
            return $"it takes {job} {early.TotalSeconds:F4}s early";
        }

        See(JobCoveragePoint.DelayedJobTaken);
        See(JobCoveragePoint.DelayOutlastedItsSender, !job.Sender.IsRunning);
        See(JobCoveragePoint.DelayOutlastedAllAgents, _record.Agents.All(agent => agent.StartedAt > job.SentAt));
        See(JobCoveragePoint.DelayEndedBesideWrongClock, _cluster.Present.Any(static one => one.ClockError != 0));
        return null;
    }

    public override void OnAgentStarted(SimAgent agent) => _troubledAt = Now;

    public override void OnAgentEnding(SimAgent agent, bool isPowerLost) => _troubledAt = Now;

    private bool MayBeEarly(SimJob job, Machine worker, TimeSpan early)
    {
        Clocks.Look();

        // A run elsewhere shows a worker that the time has come, and was judged itself.
        if (job.Grants.Count > 0 || Clocks.WasUnopposedSince(worker, Now + -_decisionTime))
        {
            return true;
        }

        // ExamineTime has allowed this.
        if (job.TimeError < -_minorityErrorMax / 2)
        {
            return early + job.TimeError <= _minorityErrorMax;
        }

        bool hasWrongClock = job.TimeError < TimeSpan.Zero || Clocks.WasWrongSince(worker, Now + -_decisionTime);
        return hasWrongClock && early <= _minorityErrorMax;
    }

    private void OnAccepted(SimJob job)
    {
        if (job.Delay == TimeSpan.Zero)
        {
            return;
        }

        See(JobCoveragePoint.DelayedJobSent);
        See(JobCoveragePoint.DelayedJobSentByWrongClock, _cluster.Machines[job.Sender.Slot].ClockError != 0);
        Instant dueAt = job.AcceptedAt + job.Delay;
        TimeSpan limit = _lateMax + LinkTime + ClockSpread;
        _cluster.World.ScheduleAt(dueAt + limit, () => ExamineStart(job, dueAt, limit));
    }

    private void OnRefused(SimJob job, EventRejection rejection)
    {
        if (job.Delay == TimeSpan.Zero)
        {
            return;
        }

        See(JobCoveragePoint.DelayedJobRefused);
        bool hasWorker = _record.Agents.Any(agent => agent.WorkerSince < job.SentAt + -RecoveryTime);
        if (job.Sender.KeepsJobs && hasWorker && WasHealthySince(job.SentAt) && MustAccept(job))
        {
            job.Sender.Host.Require($"it refuses {job} in a healthy cluster: {rejection.Text}");
        }

        // A failed write may still reach the disk, and a client with a key repeats its request.
        if (job.Key is null && rejection.Text.StartsWith(JobDelay.RejectionPrefix, StringComparison.Ordinal))
        {
            job.Refusal = rejection.Text;
        }
    }

    private bool MustAccept(SimJob job)
    {
        Clocks.Look();
        bool isAlone = _cluster.Agents.Count() == 1 && job.SentAt < job.Sender.StartedAt + _workerWait;
        return Clocks.HasRightMajority && !isAlone && !Clocks.WasWrongSince(_cluster.Machines[job.Sender.Slot], job.SentAt);
    }

    // JobChecker holds that the jobs which are due in bad times run when those are over.
    private void ExamineStart(SimJob job, Instant dueAt, TimeSpan limit)
    {
        // A stored job keeps the time that a fast sender has given it.
        Instant givenAt = job.AcceptedAt + job.Delay + (job.TimeError ?? TimeSpan.Zero);
        if (dueAt < givenAt)
        {
            _cluster.World.ScheduleAt(givenAt + limit, () => ExamineStart(job, givenAt, limit));
            return;
        }

        Clocks.Look();
        if (!Clocks.HasRightMajority || !WasHealthySince(dueAt) || !_jobs.MustSurvive(job))
        {
            return;
        }

        Instant waitEnd = EndOfWaitForAbsent(job);
        if (job.Turns.Count > 0)
        {
            See(JobCoveragePoint.DelayedJobOnTime);
            See(JobCoveragePoint.DelayedJobOnTimeAfterFaults, !WasHealthySince(job.SentAt));
        }
        else if (dueAt < waitEnd)
        {
            _cluster.World.ScheduleAt(waitEnd + limit, () => ExamineStart(job, waitEnd, limit));
        }
        else if (_cluster.Agents.FirstOrDefault(agent => WasFreeSince(agent, dueAt)) is { } worker)
        {
            worker.Host.Require($"it is free, and {job} has not begun {(Now - dueAt).TotalSeconds:F3}s after its time");
        }
    }

    // See docs/protocol/queue.md#waiting-for-absent-members. The job's time is then the end of the wait.
    private Instant EndOfWaitForAbsent(SimJob job)
    {
        List<Machine> absent = _cluster.Machines.FindAll(static one => one is { LifeCount: > 0, Agent: null });
        List<JobLife> agents = [.. _record.Agents];
        Instant calmAt = _troubledAt + JobLinks.Interval;
        if (absent.Count == 0 || agents.Count == 0 || job.SentAt > calmAt)
        {
            return Instant.LongAgo;
        }

        // The survivors cannot tell the dead from the larger side of a partition.
        if (absent.Count(WasKilled) >= agents.Count)
        {
            return calmAt + _workerWait;
        }

        // A node that has been there all along tells the restarted ones that they miss nothing.
        bool hasWitness = _cluster.Agents.Any(static agent => agent.Machine is { IsFounder: true, LifeCount: 1 }
            && agent.Host.Serf.LocalMember.Release.IsKnown);
        Instant lastStart = agents.Select(static agent => agent.StartedAt).Aggregate(Instant.Max);
        return hasWitness ? Instant.LongAgo : lastStart + _workerWait;

        bool WasKilled(Machine machine) => _record.Lives.LastOrDefault(life => life.Slot == machine.Slot)
            is { IsKilled: true };
    }

    private bool WasHealthySince(Instant since) => _troubledAt + RecoveryTime <= since;

    private bool WasFreeSince(SimAgent agent, Instant since)
    {
        Instant recovering = since + -RecoveryTime;
        return _record.Of(agent.Host).WorkerSince < recovering && !agent.Handlers.IsBusy
            && !Clocks.WasWrongSince(agent.Machine, since + -_decisionTime)
            && !agent.Machine.Runs.Exists(run => run.IsAlive || (run.Agent == agent && WasInTheWay(run)));

        bool WasInTheWay(SimRun run) => run.SeenAt >= (run.Failure is null ? since : recovering);
    }

    private void Watch()
    {
        int count = _cluster.Agents.Count();
        Clocks.Look();
        bool hasFaults = _cluster.World.Chaos.IsOn || _cluster.CutUntil >= Now || _cluster.Agents.Any(IsTroubled);
        if (hasFaults || !Clocks.HasRightMajority)
        {
            _troubledAt = Now;
        }

        _cluster.World.Schedule(JobLinks.Interval, Watch);

        bool IsTroubled(SimAgent agent) =>
            !agent.IsAvailable || agent.Host.Serf.Swim.AliveCount != count || agent.Machine.DiskFullUntil >= Now;
    }

    private void See(JobCoveragePoint sight, bool isSeen = true)
    {
        if (isSeen)
        {
            _cluster.World.Report.See(sight);
        }
    }
}
