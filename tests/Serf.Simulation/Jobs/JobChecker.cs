using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The promises of the work queue. A job that begins again, or never ends, needs one of the <see cref="JobExcuses"/>,
/// and the <see cref="JobRecorder"/> must show its cause for this job and the nodes that had it. What a node says about
/// a job is never an excuse: it is checked against that record too. Methods return null, or what is wrong.
/// </summary>
/// <param name="isGentle">Nodes only join, leave and restart in order. Only a failed run excuses another.</param>
internal sealed class JobChecker(SimWorld world, JobRecorder record, bool isGentle)
{
    // A mark that comes during a claim may come after its node has answered.
    private static readonly TimeSpan _claimTime = TimeSpan.FromSeconds(1);

    /// <summary>Null if no job is large.</summary>
    public PayloadChecker? Payloads { get; init; }

    private JobLinks Links => record.Links;

    /// <summary>A handler gets a job.</summary>
    public JobTurn Give(SimJob job, SimHost host)
    {
        JobLife agent = record.Of(host);
        host.Require(job.IsWithdrawn ? $"it takes {job}, whose time is far away" : null);
        Links.Look();
        Instant? waitingSince = Links.WaitingSince(agent);
        world.Report.See(waitingSince is null ? JobCoveragePoint.JobTaken : JobCoveragePoint.JobTakenOnSmallerSide);
        if (job.Arrivals.Exists(news => news.At < waitingSince))
        {
            host.Require($"it takes {job}, which is older than the partition that has left it on the smaller side");
        }

        Excuse?[] rifts = [.. Enumerable.Range(0, world.Options.NodeCount).Select(slot => Links.RiftOf(agent.Slot, slot))];

        // A node that has only just started, or has left, is not alive in the eyes of the others.
        List<JobLife> witnesses = [.. record.Agents.Where(other => MustKnowEnd(other, job)
            && (rifts[other.Slot] is not null || !Links.AreApart(agent.Slot, other.Slot)))];
        JobTurn turn = new(job, agent, world.Now) { Rifts = rifts, Witnesses = witnesses, IsInMinority = waitingSince is not null };
        job.Grants.Add(turn);
        return turn;
    }

    /// <summary>A run begins.</summary>
    public string? Begin(JobTurn turn)
    {
        SimJob job = turn.Job;
        if (turn.IsRunning || turn.IsDone || turn.ReturnedAt != Instant.Never)
        {
            return $"{job} runs on a node that does not have it";
        }

        turn.IsRunning = true;
        world.Report.See(job.Turns.Count == 0 ? JobCoveragePoint.JobRun : JobCoveragePoint.JobRetry);
        List<Excuse?> excuses = job.Turns.ConvertAll(earlier => ExcuseFor(earlier, turn));
        if (excuses.Count(static excuse => excuse is null) >= job.CopyCount)
        {
            JobTurn earlier = job.Turns[excuses.LastIndexOf(null)];
            return $"{job} of {job.Sender} begins again, although {earlier.Agent} "
                + $"{(earlier.IsDone ? "has done" : "has")} it since {(earlier.GivenAt - SimWorld.Origin).TotalSeconds:F3}s";
        }

        if (excuses is [.., { } last])
        {
            world.Report.Excuses.Use(last);
        }

        job.Turns.Add(turn);
        return null;
    }

    /// <summary>A run has ended. Without faults, attempts are counted exactly, on whichever nodes they run.</summary>
    /// <param name="isOver">The handler will not try again.</param>
    /// <param name="retryCount">Its <c>retries</c>.</param>
    public string? EndRun(JobTurn turn, bool isSuccess, bool isOver, int retryCount)
    {
        SimJob job = turn.Job;
        (turn.IsRunning, turn.IsDone, turn.HasFailed) = (false, isOver, !isSuccess);
        if (isSuccess)
        {
            return null;
        }

        job.FailureCount++;
        world.Report.Excuses.Count(JobExcuses.FailedRuns);
        return isGentle && !job.WasRetried && isOver != (job.FailureCount > retryCount)
            ? $"{job} is {(isOver ? "given up" : "retried")} after {job.FailureCount} failures"
            : null;
    }

    /// <summary>A run has ended, and is no attempt.</summary>
    public void GiveBack(JobTurn turn)
    {
        (turn.IsRunning, turn.IsGivenBack) = (false, true);
        world.Report.See(JobCoveragePoint.JobGivenBack);
        world.Report.Excuses.Count(JobExcuses.GivenBackRuns);
    }

    /// <summary>An agent has waited for its jobs, and now leaves or stops.</summary>
    /// <param name="since">When it began to wait.</param>
    public string? End(SimHost host, Instant since)
    {
        JobLife agent = record.Of(host);
        string? complaint = UnfinishedAtEnd(agent, since);
        if (complaint is not null && since <= agent.FrozenUntil)
        {
            world.Report.Excuses.Use(JobExcuses.UnfinishedAfterFreeze);
            return null;
        }

        return complaint;
    }

    private string? UnfinishedAtEnd(JobLife agent, Instant since)
    {
        Links.Look();
        Instant calmFrom = since + -JobDisks.SyncTime;
        List<JobLife> others = [.. record.Agents.Where(other => other != agent && other.Host.Serf.LocalMember.Release.IsKnown)];
        bool hasPeer = others.Exists(other => !other.Host.IsLeaving && other.StartedAt < calmFrom
            && !Links.AreApart(agent.Slot, other.Slot) && !Links.WereTroubled(agent.Slot, other.Slot, calmFrom));
        foreach (JobTurn turn in record.Jobs.SelectMany(static job => job.Turns).Where(turn => turn.Agent == agent))
        {
            SimJob job = turn.Job;
            if (turn.IsRunning && !job.IsPoison)
            {
                return $"it ends while it runs {job}";
            }

            // A node reports no end for a job whose tombstone it has fetched, or that fails again after a retry.
            if (turn.IsDone && hasPeer && !job.Ends.Exists(end => end.News.Agent.Slot != agent.Slot)
                && !others.Exists(other => job.Ids.Any(id => other.Host.Serf.Jobs.Queues.FindEnd(id) is not null
                    || (turn.HasFailed && other.Host.Serf.Jobs.Queues.Find(id)?.State.Phase == JobPhase.Failed))))
            {
                return $"it ends, and no other node knows that {job} is done";
            }
        }

        return null;
    }

    /// <summary>The cluster is calm, and no handler has work. Each accepted job has succeeded, or is listed as failed.</summary>
    /// <param name="counts">The excuses go into the report.</param>
    public string? Unrun(bool counts)
    {
        List<HashSet<SimJob>> lists = [.. record.Agents.Select(agent =>
            agent.Host.Serf.Jobs.Queues.List(ByteString.FromText(SimJob.Name), JobPhase.Failed, int.MaxValue).Select(info => record.Find(info.Event)).ToHashSet())];
        HashSet<JobLife> excusedSenders = [];
        foreach (SimJob job in record.Jobs)
        {
            bool isFailed = lists.Exists(list => list.Contains(job));
            if (isFailed && !lists.TrueForAll(list => list.Contains(job)))
            {
                return $"the nodes disagree on whether {job} has failed";
            }

            int successCount = job.Turns.Count(static turn => turn is { IsDone: true, HasFailed: false });
            bool isGivenUp = job.Turns.Exists(static turn => turn is { IsDone: true, HasFailed: true });
            bool isEnded = isFailed ? isGivenUp || job.WasRetried : successCount >= job.CopyCount || job.AcceptedAt == Instant.Never;
            if (isEnded || job.IsWithdrawn || AwaitsLateTime(job))
            {
                continue;
            }

            if ((ExcuseForPayload(job) ?? (isFailed ? ExcuseForGivingUp(job) : ExcuseForLoss(job))) is not { } excuse)
            {
                return isFailed
                    ? $"{job} is given up after {job.Grants.Count} turns"
                    : $"{job} of {job.Sender} has succeeded {successCount} times";
            }

            if (counts && excuse == JobExcuses.UnrunWithItsPayload)
            {
                // The last holders take the payloads of many jobs with them.
                world.Report.Excuses.UseFor(excuse, this);
            }
            else if (counts && (excuse != JobExcuses.UnrunWithoutStore || excusedSenders.Add(job.Sender)))
            {
                // A sender without a store loses its whole backlog at once.
                world.Report.Excuses.Use(excuse);
            }
        }

        return null;
    }

    /// <summary>There is no excuse if the job never runs.</summary>
    public bool MustSurvive(SimJob job) => ExcuseForLoss(job) is null && ExcuseForPayload(job) is null;

    private static Excuse? RiftToSender(JobTurn turn) => turn.Rifts[turn.Job.Sender.Slot];

    // By docs/jobs.md#run-a-job-later, a stored job keeps the time that a lone fast clock has given it.
    // It must still be there.
    private bool AwaitsLateTime(SimJob job) => job.IsPostponed
        && record.Agents.Any(agent => job.Ids.Any(id => agent.Host.Serf.Jobs.Queues.Find(id) is { IsDelayed: true }));

    private bool MustKnowEnd(JobLife agent, SimJob job) => job.Ends.Exists(end =>
        end.News.Agent == agent ? end.News.At + _claimTime <= world.Now : record.Disks.MustHave(agent.Slot, end.News));

    private Excuse? ExcuseForPayload(SimJob job) =>
        !isGentle && Payloads?.MayBeStranded(job) == true ? JobExcuses.UnrunWithItsPayload : null;

    // A worker can also die, or seem to, after it has won the job and before its handler has it.
    private Excuse? ExcuseForGivingUp(SimJob job)
    {
        int killCount = record.Lives.Count(agent => agent.IsKilled && job.SentAt < agent.EndedAt && agent.WorkerSince < agent.EndedAt
            && !job.Grants.Exists(turn => turn.Agent == agent));
        return !isGentle && job.Grants.Count + killCount >= JobAttempts.CrashCountMax ? JobExcuses.GivenUpAfterCrashes : null;
    }

    private Excuse? ExcuseForLoss(SimJob job)
    {
        JobLife sender = job.Sender;
        if (!sender.KeepsJobs && job.Arrivals.Count == 0)
        {
            bool wasUndisturbed = sender.Host.HasJoined && job.AcceptedAt + JobDisks.SyncTime < sender.EndedAt;
            return isGentle && wasUndisturbed ? null : JobExcuses.UnrunWithoutStore;
        }

        // A sender syncs a job before it accepts it.
        bool survives = record.Agents.Any(agent => (sender.KeepsJobs && agent.Slot == sender.Slot)
            || job.Arrivals.Exists(news => record.Disks.MustHave(agent.Slot, news)));
        return isGentle || survives ? null : JobExcuses.UnrunWithItsMachines;
    }

    private Excuse? ExcuseFor(JobTurn earlier, JobTurn later)
    {
        if (earlier.ReturnedAt <= later.GivenAt && earlier is { IsDone: false, IsRunning: false })
        {
            return earlier.ExcuseAfterReturn;
        }

        if (isGentle)
        {
            return null;
        }

        // The job has run again after its last failure, which needed an excuse. That node's retries follow from it.
        if (earlier.HasFailed && later.Job.Turns[^1] is { IsDone: false } last && last != earlier
            && (last.HasFailed || last.IsGivenBack) && last.ReturnedAt <= later.GivenAt)
        {
            return last.ExcuseAfterReturn;
        }

        bool hasEnded = earlier.Agent.EndedAt <= later.GivenAt;
        if (hasEnded && !earlier.IsDone)
        {
            if (earlier.Agent.IsKilled)
            {
                return JobExcuses.AgainAfterDeath;
            }

            return earlier.GivenAt <= earlier.Agent.FrozenUntil ? JobExcuses.AgainAfterFreeze : null;
        }

        // By docs/protocol/queue.md, a claim does not ask a node that has handed over its jobs and leaves.
        List<JobLife> witnesses = hasEnded ? [.. later.Witnesses] : [earlier.Agent, .. later.Witnesses];
        witnesses.RemoveAll(static witness => witness.Host.IsLeaving);
        if (witnesses.Count == 0)
        {
            return JobExcuses.AgainAsNobodyKnew;
        }

        // A sender gives a job out without asking anybody. It must have missed the other claim.
        Excuse? rift = witnesses.TrueForAll(witness => later.Rifts[witness.Slot] is not null)
            ? later.Rifts[witnesses[0].Slot]
            : RiftToSender(earlier);

        // Both have asked at the same time, and one of them has left out the node that knew of both.
        if (rift is null && later.GivenAt < earlier.GivenAt + _claimTime)
        {
            rift = earlier.Rifts[later.Agent.Slot] ?? RiftToSender(later);
        }

        // A smaller side can split again, and that partition has first seconds of its own.
        bool isLate = later.IsInMinority || (earlier.IsInMinority && !Links.HasLostSharer(earlier));
        return rift == JobExcuses.AgainAfterCut && isLate ? null : rift;
    }
}
