using System;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Network;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The promises of a delay, by the simulator's own time. Whatever the faults, no worker gets a job before the delay has
/// passed since its client's call. In a healthy cluster the job is accepted, and a free worker starts it within a
/// second. Neither side has an excuse, so a world that draws delays must keep most clocks right.
/// </summary>
internal sealed class DelayChecker : AgentObserver
{
    /// <summary>
    /// A cluster is healthy this long after its last fault. A worker that backs off pauses for up to 30 seconds.
    /// </summary>
    public static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(35);

    private static readonly TimeSpan _lateMax = TimeSpan.FromSeconds(1);

    // A sender knows the members' clocks only to within a round trip, and faults hold up packets in both directions.
    private static readonly TimeSpan _faultyRoundTrip = SimNetwork.DelayMax * 2;

    private readonly SimCluster _cluster;
    private readonly JobRecorder _record;
    private readonly JobChecker _jobs;
    private Instant _troubledAt;

    public DelayChecker(SimCluster cluster, JobRecorder record, JobChecker jobs)
    {
        (_cluster, _record, _jobs, _troubledAt) = (cluster, record, jobs, cluster.World.Now);
        cluster.Observers.Add(this);
        record.Accepted += OnAccepted;
        record.Refused += OnRefused;
        Watch();
    }

    /// <summary>What the long links of a world add to the start of a job.</summary>
    public TimeSpan LinkTime { get; set; }

    private Instant Now => _cluster.World.Now;

    // Right clocks differ a little, and no node can tell which of them is exact.
    private TimeSpan ClockSpread => TimeSpan.FromMilliseconds(
        _cluster.Machines.Max(static machine => machine.Skew) - _cluster.Machines.Min(static machine => machine.Skew));

    /// <summary>A worker gets a job.</summary>
    /// <returns>Null, or what is wrong.</returns>
    public string? Give(SimJob job)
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
        if (early > ClockSpread)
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

    private void OnAccepted(SimJob job)
    {
        if (job.Delay == TimeSpan.Zero)
        {
            return;
        }

        See(JobCoveragePoint.DelayedJobSent);
        See(JobCoveragePoint.DelayedJobSentByWrongClock, _cluster.Machines[job.Sender.Slot].ClockError != 0);
        Instant dueAt = job.AcceptedAt + job.Delay;
        TimeSpan limit = _lateMax + LinkTime + ClockSpread + (WasHealthySince(job.SentAt) ? default : _faultyRoundTrip);
        _cluster.World.ScheduleAt(dueAt + limit, () => ExamineStart(job, dueAt));
    }

    private void OnRefused(SimJob job, EventRejection rejection)
    {
        if (job.Delay == TimeSpan.Zero)
        {
            return;
        }

        See(JobCoveragePoint.DelayedJobRefused);
        bool hasWorker = _record.Agents.Any(agent => agent.WorkerSince < job.SentAt + -RecoveryTime);
        if (job.Sender.KeepsJobs && hasWorker && WasHealthySince(job.SentAt))
        {
            job.Sender.Host.Require($"it refuses {job} in a healthy cluster: {rejection.Text}");
        }

        // A failed write may still reach the disk, and a client with a key repeats its request.
        if (job.Key is null && rejection.Text.StartsWith(EventRejection.UndelayablePrefix, StringComparison.Ordinal))
        {
            job.Refusal = rejection.Text;
        }
    }

    // JobChecker holds that the jobs which are due in bad times run when those are over.
    private void ExamineStart(SimJob job, Instant dueAt)
    {
        if (!WasHealthySince(dueAt) || !_jobs.MustSurvive(job))
        {
            return;
        }

        if (job.Turns.Count > 0)
        {
            See(JobCoveragePoint.DelayedJobOnTime);
            See(JobCoveragePoint.DelayedJobOnTimeAfterFaults, !WasHealthySince(job.SentAt));
        }
        else if (_cluster.Agents.FirstOrDefault(agent => WasFreeSince(agent, dueAt)) is { } worker)
        {
            worker.Host.Require($"it is free, and {job} has not begun {(Now - dueAt).TotalSeconds:F3}s after its time");
        }
    }

    private bool WasHealthySince(Instant since) => _troubledAt + RecoveryTime <= since;

    private bool WasFreeSince(SimAgent agent, Instant since)
    {
        Instant recovering = since + -RecoveryTime;
        return _record.Of(agent.Host).WorkerSince < recovering && !agent.Handlers.IsBusy
            && !agent.Machine.Runs.Exists(run => run.IsAlive || (run.Agent == agent && WasInTheWay(run)));

        bool WasInTheWay(SimRun run) => run.SeenAt >= (run.Failure is null ? since : recovering);
    }

    private void Watch()
    {
        int count = _cluster.Agents.Count();
        if (_cluster.World.Chaos.IsOn || _cluster.CutUntil >= Now || _cluster.Agents.Any(IsTroubled) || LacksClocks())
        {
            _troubledAt = Now;
        }

        _cluster.World.Schedule(JobLinks.Interval, Watch);

        bool IsTroubled(SimAgent agent) =>
            !agent.IsAvailable || agent.Host.Serf.Swim.AliveCount != count || agent.Machine.DiskFullUntil >= Now;
    }

    // A node cannot tell dead members from a cut. Until they are removed, it needs three right clocks, or half of all.
    private bool LacksClocks()
    {
        int rightCount = _cluster.Agents.Count(static agent => agent.Machine.ClockError == 0);
        int memberCount = _cluster.Machines.Count(static one => one is { LifeCount: > 0, IsDismissed: false });
        return rightCount < 3 && rightCount * 2 < memberCount;
    }

    private void See(JobCoveragePoint sight, bool isSeen = true)
    {
        if (isSeen)
        {
            _cluster.World.Report.See(sight);
        }
    }
}
