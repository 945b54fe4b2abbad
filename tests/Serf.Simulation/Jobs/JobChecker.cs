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
/// The promises of the work queue. An item that begins again, or never ends, needs an excuse that concerns this item
/// and the nodes that had it. Gentle worlds have none for a second run.
/// </summary>
internal sealed class JobChecker(SimWorld world, JobWorldOptions options, JobMachine[] machines, JobLinks links)
{
    // A mark that comes during a claim may come after its node has answered.
    private static readonly TimeSpan _claimTime = TimeSpan.FromSeconds(1);

    // The store syncs each second, and the disk may be slow.
    private static readonly TimeSpan _syncTime = TimeSpan.FromSeconds(2);

    private readonly List<SimJob> _items = [];
    private readonly Dictionary<ulong, SimJob> _byHash = [];

    public IReadOnlyList<SimJob> Items => _items;

    public SimJob Add(params JobAgent[] senders)
    {
        SimJob item = new(_items.Count, senders, world.Now);
        _items.Add(item);
        if (senders is [{ Machine.Slot: int first }, { Machine.Slot: int second }])
        {
            bool isUnsure = links.AreApart(first, second) || world.Options.Loss > 0;
            world.Schedule(_syncTime, () => item.MayMissTwin = isUnsure || links.WereTroubled(first, second, item.SentAt));
        }

        _byHash.Add(EventId.Of(0, Encoding.ASCII.GetBytes(SimJob.Name), PayloadOf(item)).Hash, item);
        return item;
    }

    public static byte[] PayloadOf(SimJob item) => Encoding.ASCII.GetBytes(item.Number.ToString(CultureInfo.InvariantCulture));

    public SimJob Find(EventId id) => _byHash[id.Hash];

    /// <summary>A node gets an item.</summary>
    public JobTurn Give(SimJob item, JobAgent agent)
    {
        int slot = agent.Machine.Slot;
        item.TakeCount++;
        links.Look();
        JobCoveragePoint?[] rifts = [.. machines.Select(other => other.Slot == slot ? null : links.RiftOf(slot, other.Slot))];
        List<JobAgent> witnesses = [];
        foreach (JobMachine other in machines)
        {
            // A node that has only just started is not alive yet in the eyes of the others.
            if (other.Agent is { } living && other.Marks.TryGetValue(item, out Instant at) && at + _claimTime <= world.Now
                && (other.Slot == slot || rifts[other.Slot] is not null || !links.AreApart(slot, other.Slot)))
            {
                witnesses.Add(living);
            }
        }

        return new JobTurn(item, agent, world.Now) { Rifts = rifts, Witnesses = witnesses };
    }

    /// <summary>A run begins.</summary>
    public string? Begin(JobTurn turn)
    {
        SimJob item = turn.Item;
        if (turn.IsRunning || turn.IsDone || turn.ReturnedAt != Instant.Never)
        {
            return $"{item} runs on a node that does not have it";
        }

        turn.IsRunning = true;
        world.Report.See(item.Turns.Count == 0 ? JobCoveragePoint.ItemRun : JobCoveragePoint.ItemRetry);
        List<JobCoveragePoint?> excuses = item.Turns.ConvertAll(earlier => Excuse(earlier, turn));
        if (item is { Senders.Length: > 1, Turns.Count: > 1 } && !options.IsGentle
            && (world.Options.Loss > JobWorldOptions.GentleLossMax || item.Senders.Any(static sender => sender.IsKilled)
                || item.Turns.Exists(static one => one.Agent.IsKilled)
                || item.Turns.Append(turn).Any(one => WereSendersTroubled(item, one.Agent))))
        {
            excuses = excuses.ConvertAll<JobCoveragePoint?>(static excuse => excuse ?? JobCoveragePoint.AgainAsTwin);
        }

        if (excuses.Count(static excuse => excuse is null) >= item.Senders.Length)
        {
            JobTurn earlier = item.Turns[excuses.LastIndexOf(null)];
            return $"{item} of {string.Join<JobAgent>(" and ", item.Senders)} begins again, although {earlier.Agent} "
                + $"{(earlier.IsDone ? "has done" : "has")} it since {(earlier.GivenAt - SimWorld.Origin).TotalSeconds:F3}s";
        }

        if (item.Turns.Count >= item.Senders.Length)
        {
            world.Report.See(excuses.FindLast(static excuse => excuse is not null)!.Value);
        }

        item.Turns.Add(turn);
        return null;
    }

    /// <summary>A run has ended. Without faults, attempts are counted exactly, on whichever nodes they run.</summary>
    public string? EndRun(JobTurn turn)
    {
        SimJob item = turn.Item;
        item.FailureCount += turn.HasFailed ? 1 : 0;
        return options.IsGentle && item is { Senders.Length: 1, WasRetried: false } && turn.HasFailed
            && turn.IsDone != (item.FailureCount > turn.Agent.Machine.Retries.Count)
                ? $"{item} is {(turn.IsDone ? "given up" : "retried")} after {item.FailureCount} failures"
                : null;
    }

    /// <summary>An operator has retried a failed job.</summary>
    public void NoteRetry(SimJob item)
    {
        item.WasRetried = true;
        item.Turns.FindAll(static turn => turn.HasFailed).ForEach(static turn => turn.IsDone = false);

        // A power failure may have taken all marks of an earlier success. Those of the failure do not replace them.
        bool hasSucceeded = item.Turns.Exists(static turn => turn.IsDone);
        foreach (JobMachine machine in machines.Where(
            one => !hasSucceeded || (one.Agent is { } agent && item.Ids.All(id => agent.Host.Serf.Jobs.FindEnd(id) is null))))
        {
            machine.Marks.Remove(item);
        }
    }

    /// <summary>A machine is gone for good, and could not be expected to hand over its jobs.</summary>
    public void NoteLoss() => _items.ForEach(
        item => item.IsOrphaned |= !machines.Any(machine => !machine.IsRetired && machine.Kept.Contains(item))
            || (item.Ids.Count > 1 && !item.Ids.All(IsKept)));

    /// <summary>An agent has waited for its items, and now leaves or stops.</summary>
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
            if (turn is { IsRunning: true, Item.IsPoison: false } && !agent.WasFrozenSince(since))
            {
                return $"it ends while it runs {turn.Item}";
            }

            if (turn.IsDone && hasPeer && !agent.WasFrozenSince(since) && !agent.HasTold(turn.Item))
            {
                return $"it ends, and no other node knows that {turn.Item} is done";
            }
        }

        return null;
    }

    /// <summary>The cluster is calm, and no handler has work.</summary>
    /// <param name="counts">The excuses go into the report.</param>
    /// <returns>An item that should have run, or null.</returns>
    public string? Unrun(bool counts)
    {
        ILookup<SimJob, EventId>? stored = null;
        foreach (SimJob item in _items)
        {
            List<List<JobInfo>> views = [.. machines.Where(static one => one is { SharesWork: true, Agent: not null })
                .Select(one => one.Agent!.JobsOf(item))];
            if (views.Exists(view => view.Count != views[0].Count))
            {
                return $"the nodes disagree on whether {item} has failed";
            }

            List<JobInfo> failed = views[0];
            bool hasCrashed = failed.Exists(static job => job.State.CrashCount >= 3);
            if (hasCrashed && (options.IsGentle || Math.Max(item.TakeCount, item.DeathCount) < 3))
            {
                return $"{item} is given up after {item.TakeCount} turns";
            }

            int doneCount = item.Turns.Count(static turn => turn is { IsDone: true, HasFailed: false }) + failed.Count;
            if (doneCount >= item.ConfirmedCount && !hasCrashed)
            {
                continue;
            }

            stored ??= machines.Where(static machine => machine.SharesWork)
                .SelectMany(machine => machine.Agent?.StoredEvents() ?? []).Select(one => one.Id).Distinct().ToLookup(Find);
            JobCoveragePoint? excuse = doneCount >= item.ConfirmedCount ? JobCoveragePoint.GivenUpAfterCrashes
                : item.IsOrphaned ? JobCoveragePoint.UnrunWithItsMachines
                : doneCount > 0 ? (item.Ids.Count == 1 && (item.MayMissTwin || !IsUndisturbed(item)) ? JobCoveragePoint.UnrunTwin : null)
                : stored.Contains(item) || machines.Any(machine => machine.Kept.Contains(item) && (machine.Agent is not null || machine.IsRetired)) ? null
                : item.Senders.All(static sender => sender.Machine.Disk is null) ? JobCoveragePoint.UnrunWithoutStore
                : item.Senders.Any(static sender => !sender.Machine.SharesWork) ? JobCoveragePoint.UnrunOutsideTheQueue
                : item.Senders.Any(static sender => sender.Machine is { Agent: null, IsRetired: false }) ? JobCoveragePoint.UnrunWithItsSender
                : null;
            if (excuse is null || (options.IsGentle && doneCount == 0 && IsUndisturbed(item)))
            {
                return $"{item} of {string.Join<JobAgent>(" and ", item.Senders)} has run {doneCount} times";
            }

            if (counts)
            {
                world.Report.See(excuse.Value);
            }
        }

        return null;
    }

    // Equal items with several IDs are several jobs, and each may be lost on its own.
    private bool IsKept(EventId id) => machines.Any(machine => machine is { IsRetired: false, Agent.Host.Serf.Jobs: { } jobs }
        && (jobs.Find(id) is not null || jobs.FindEnd(id) is not null));

    private static bool IsUndisturbed(SimJob item) =>
        item.Senders.All(sender => sender.Host.HasJoined && sender.EndedAt > item.ConfirmedAt + _syncTime);

    private bool WereSendersTroubled(SimJob item, JobAgent other) =>
        item.Senders.Any(sender => links.WereTroubled(sender.Machine.Slot, other.Machine.Slot, item.SentAt));

    private JobCoveragePoint? Excuse(JobTurn earlier, JobTurn later)
    {
        // If both senders of equal items run the first ID, a failure there does not count for the second ID.
        if ((earlier.ReturnedAt <= later.GivenAt && !earlier.IsDone && !earlier.IsRunning)
            || earlier is { HasFailed: true, Item.Senders.Length: > 1 })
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

        // The witnesses of equal items may know only the other ID.
        if (earlier.Item.Senders.Length > 1 && later.Rifts[earlier.Agent.Machine.Slot] is { } apart)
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

        // A sender gives an item out without asking anybody. It must have missed the other claim.
        JobCoveragePoint? rift = witnesses.TrueForAll(witness => later.Rifts[witness.Machine.Slot] is not null)
            ? later.Rifts[witnesses[0].Machine.Slot]
            : RiftToSender(earlier);

        // Both have asked at the same time, and one of them has left out the node that knew of both.
        return rift ?? (later.GivenAt < earlier.GivenAt + _claimTime
            ? earlier.Rifts[later.Agent.Machine.Slot] ?? RiftToSender(later)
            : null);
    }

    private static JobCoveragePoint? RiftToSender(JobTurn turn) =>
        turn.Item.Senders.Select(sender => turn.Rifts[sender.Machine.Slot]).FirstOrDefault(static rift => rift is not null);
}
