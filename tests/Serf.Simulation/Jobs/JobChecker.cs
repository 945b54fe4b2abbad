using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The promises of the work queue. A job that begins again, or never ends, needs an excuse that concerns this job
/// and the nodes that had it. Gentle worlds have none for a second run.
/// </summary>
internal sealed class JobChecker(SimWorld world, JobWorldOptions options, JobMachine[] machines, JobLinks links)
{
    // A mark that comes during a claim may come after its node has answered.
    private static readonly TimeSpan _claimTime = TimeSpan.FromSeconds(1);

    // The store syncs each second, and the disk may be slow.
    private static readonly TimeSpan _syncTime = TimeSpan.FromSeconds(2);

    private readonly List<SimJob> _jobs = [];
    private readonly Dictionary<ulong, SimJob> _byHash = [];

    public IReadOnlyList<SimJob> Jobs => _jobs;

    public SimJob Add(params JobAgent[] senders)
    {
        SimJob job = new(_jobs.Count, senders, world.Now);
        _jobs.Add(job);
        if (senders is [{ Machine.Slot: int first }, { Machine.Slot: int second }])
        {
            bool isUnsure = links.AreApart(first, second) || world.Options.Loss > 0;
            world.Schedule(_syncTime, () => job.MayMissTwin = isUnsure || links.WereTroubled(first, second, job.SentAt));
        }

        _byHash.Add(EventId.Of(0, Encoding.ASCII.GetBytes(SimJob.Name), PayloadOf(job)).Hash, job);
        return job;
    }

    public static byte[] PayloadOf(SimJob job) => Encoding.ASCII.GetBytes(job.Number.ToString(CultureInfo.InvariantCulture));

    public SimJob Find(EventId id) => _byHash[id.Hash];

    /// <summary>A node gets a job.</summary>
    public JobTurn Give(SimJob job, JobAgent agent)
    {
        int slot = agent.Machine.Slot;
        job.TakeCount++;
        links.Look();
        JobCoveragePoint?[] rifts = [.. machines.Select(other => other.Slot == slot ? null : links.RiftOf(slot, other.Slot))];
        List<JobAgent> witnesses = [];
        foreach (JobMachine other in machines)
        {
            // A node that has only just started is not alive yet in the eyes of the others.
            if (other.Agent is { } living && other.Marks.TryGetValue(job, out Instant at) && at + _claimTime <= world.Now
                && (other.Slot == slot || rifts[other.Slot] is not null || !links.AreApart(slot, other.Slot)))
            {
                witnesses.Add(living);
            }
        }

        return new JobTurn(job, agent, world.Now) { Rifts = rifts, Witnesses = witnesses };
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
        List<JobCoveragePoint?> excuses = job.Turns.ConvertAll(earlier => Excuse(earlier, turn));
        if (job is { Senders.Length: > 1, Turns.Count: > 1 } && !options.IsGentle
            && (world.Options.Loss > JobWorldOptions.GentleLossMax || job.Senders.Any(static sender => sender.IsKilled)
                || job.Turns.Exists(static one => one.Agent.IsKilled)
                || job.Turns.Append(turn).Any(one => WereSendersTroubled(job, one.Agent))))
        {
            excuses = excuses.ConvertAll<JobCoveragePoint?>(static excuse => excuse ?? JobCoveragePoint.AgainAsTwin);
        }

        if (excuses.Count(static excuse => excuse is null) >= job.Senders.Length)
        {
            JobTurn earlier = job.Turns[excuses.LastIndexOf(null)];
            return $"{job} of {string.Join<JobAgent>(" and ", job.Senders)} begins again, although {earlier.Agent} "
                + $"{(earlier.IsDone ? "has done" : "has")} it since {(earlier.GivenAt - SimWorld.Origin).TotalSeconds:F3}s";
        }

        if (job.Turns.Count >= job.Senders.Length)
        {
            world.Report.See(excuses.FindLast(static excuse => excuse is not null)!.Value);
        }

        job.Turns.Add(turn);
        return null;
    }

    /// <summary>A run has ended. Without faults, attempts are counted exactly, on whichever nodes they run.</summary>
    public string? EndRun(JobTurn turn)
    {
        SimJob job = turn.Job;
        job.FailureCount += turn.HasFailed ? 1 : 0;
        return options.IsGentle && job is { Senders.Length: 1, WasRetried: false } && turn.HasFailed
            && turn.IsDone != (job.FailureCount > turn.Agent.Machine.Retries.Count)
                ? $"{job} is {(turn.IsDone ? "given up" : "retried")} after {job.FailureCount} failures"
                : null;
    }

    /// <summary>An operator has retried a failed job.</summary>
    public void NoteRetry(SimJob job)
    {
        job.WasRetried = true;
        job.Turns.FindAll(static turn => turn.HasFailed).ForEach(static turn => turn.IsDone = false);

        // A power failure may have taken all marks of an earlier success. Those of the failure do not replace them.
        bool hasSucceeded = job.Turns.Exists(static turn => turn.IsDone);
        foreach (JobMachine machine in machines.Where(
            one => !hasSucceeded || (one.Agent is { } agent && job.Ids.All(id => agent.Host.Serf.Jobs.FindEnd(id) is null))))
        {
            machine.Marks.Remove(job);
        }
    }

    /// <summary>A machine is gone for good, and could not be expected to hand over its jobs.</summary>
    public void NoteLoss() => _jobs.ForEach(
        job => job.IsOrphaned |= !machines.Any(machine => !machine.IsRetired && machine.Kept.Contains(job))
            || (job.Ids.Count > 1 && !job.Ids.All(IsKept)));

    /// <summary>An agent has waited for its jobs, and now leaves or stops.</summary>
    /// <param name="since">When it began to wait.</param>
    public string? End(JobAgent agent, IEnumerable<JobTurn> turns, Instant since)
    {
        int slot = agent.Machine.Slot;
        links.Look();
        bool hasPeer = machines.Any(other => other.Slot != slot && other is { SharesWork: true, Agent: { Host.IsLeaving: false } living }
            && living.StartedAt + _syncTime < since && !links.AreApart(slot, other.Slot)
            && !links.WereTroubled(slot, other.Slot, since + -_syncTime));
        foreach (JobTurn turn in turns)
        {
            if (turn is { IsRunning: true, Job.IsPoison: false } && !agent.WasFrozenSince(since))
            {
                return $"it ends while it runs {turn.Job}";
            }

            if (turn.IsDone && hasPeer && !agent.WasFrozenSince(since) && !agent.HasTold(turn.Job))
            {
                return $"it ends, and no other node knows that {turn.Job} is done";
            }
        }

        return null;
    }

    /// <summary>The cluster is calm, and no handler has work.</summary>
    /// <param name="counts">The excuses go into the report.</param>
    /// <returns>A job that should have run, or null.</returns>
    public string? Unrun(bool counts)
    {
        ILookup<SimJob, EventId>? stored = null;
        foreach (SimJob job in _jobs)
        {
            List<List<JobInfo>> views = [.. machines.Where(static one => one is { SharesWork: true, Agent: not null })
                .Select(one => one.Agent!.EntriesOf(job))];
            if (views.Exists(view => view.Count != views[0].Count))
            {
                return $"the nodes disagree on whether {job} has failed";
            }

            List<JobInfo> failed = views[0];
            bool hasCrashed = failed.Exists(static info => info.State.CrashCount >= 3);
            if (hasCrashed && (options.IsGentle || Math.Max(job.TakeCount, job.DeathCount) < 3))
            {
                return $"{job} is given up after {job.TakeCount} turns";
            }

            int doneCount = job.Turns.Count(static turn => turn is { IsDone: true, HasFailed: false }) + failed.Count;
            if (doneCount >= job.ConfirmedCount && !hasCrashed)
            {
                continue;
            }

            stored ??= machines.Where(static machine => machine.SharesWork)
                .SelectMany(machine => machine.Agent?.StoredEvents() ?? []).Select(one => one.Id).Distinct().ToLookup(Find);
            JobCoveragePoint? excuse = doneCount >= job.ConfirmedCount ? JobCoveragePoint.GivenUpAfterCrashes
                : job.IsOrphaned ? JobCoveragePoint.UnrunWithItsMachines
                : doneCount > 0 ? (job.Ids.Count == 1 && (job.MayMissTwin || !IsUndisturbed(job)) ? JobCoveragePoint.UnrunTwin : null)
                : stored.Contains(job) || machines.Any(machine => machine.Kept.Contains(job) && (machine.Agent is not null || machine.IsRetired)) ? null
                : job.Senders.All(static sender => sender.Machine.Disk is null) ? JobCoveragePoint.UnrunWithoutStore
                : job.Senders.Any(static sender => !sender.Machine.SharesWork) ? JobCoveragePoint.UnrunOutsideTheQueue
                : job.Senders.Any(static sender => sender.Machine is { Agent: null, IsRetired: false }) ? JobCoveragePoint.UnrunWithItsSender
                : null;
            if (excuse is null || (options.IsGentle && doneCount == 0 && IsUndisturbed(job)))
            {
                return $"{job} of {string.Join<JobAgent>(" and ", job.Senders)} has run {doneCount} times";
            }

            if (counts)
            {
                world.Report.See(excuse.Value);
            }
        }

        return null;
    }

    // Equal jobs with several IDs are separate, and each may be lost on its own.
    private bool IsKept(EventId id) => machines.Any(machine => machine is { IsRetired: false, Agent.Host.Serf.Jobs: { } jobs }
        && (jobs.Find(id) is not null || jobs.FindEnd(id) is not null));

    private static bool IsUndisturbed(SimJob job) =>
        job.Senders.All(sender => sender.Host.HasJoined && sender.EndedAt > job.ConfirmedAt + _syncTime);

    private bool WereSendersTroubled(SimJob job, JobAgent other) =>
        job.Senders.Any(sender => links.WereTroubled(sender.Machine.Slot, other.Machine.Slot, job.SentAt));

    private JobCoveragePoint? Excuse(JobTurn earlier, JobTurn later)
    {
        // If both senders of equal jobs run the first ID, a failure there does not count for the second ID.
        if ((earlier.ReturnedAt <= later.GivenAt && !earlier.IsDone && !earlier.IsRunning)
            || earlier is { HasFailed: true, Job.Senders.Length: > 1 })
        {
            return JobCoveragePoint.AgainAfterFailedRun;
        }

        bool hasEnded = earlier.Agent.EndedAt <= later.GivenAt;
        if (options.IsGentle)
        {
            return null;
        }

        if (hasEnded && !earlier.IsDone)
        {
            return earlier.Agent.IsKilled || earlier.Agent.WasFrozenSince(earlier.GivenAt) ? JobCoveragePoint.AgainAfterDeath : null;
        }

        // The witnesses of equal jobs may know only the other ID.
        if (earlier.Job.Senders.Length > 1 && later.Rifts[earlier.Agent.Machine.Slot] is { } apart)
        {
            return apart;
        }

        List<JobAgent> witnesses = hasEnded ? [.. later.Witnesses] : [earlier.Agent, .. later.Witnesses];

        // A node that left before the other one started has never been its member.
        witnesses.RemoveAll(witness => witness.Host.Serf.LocalMember is { Status: MemberStatus.Left } left
            && !later.Agent.Host.Serf.Members().Any(member => member.Name == left.Name));
        if (witnesses.Count == 0)
        {
            return JobCoveragePoint.AgainAsNobodyKnew;
        }

        // A sender gives a job out without asking anybody. It must have missed the other claim.
        JobCoveragePoint? rift = witnesses.TrueForAll(witness => later.Rifts[witness.Machine.Slot] is not null)
            ? later.Rifts[witnesses[0].Machine.Slot]
            : RiftToSender(earlier);

        // Both have asked at the same time, and one of them has left out the node that knew of both.
        return rift ?? (later.GivenAt < earlier.GivenAt + _claimTime
            ? earlier.Rifts[later.Agent.Machine.Slot] ?? RiftToSender(later)
            : null);
    }

    private static JobCoveragePoint? RiftToSender(JobTurn turn) =>
        turn.Job.Senders.Select(sender => turn.Rifts[sender.Machine.Slot]).FirstOrDefault(static rift => rift is not null);
}
