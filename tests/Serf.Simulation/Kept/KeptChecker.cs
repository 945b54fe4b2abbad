using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Kept;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Kept;

/// <summary>What all nodes have of a kept name once the cluster is calm (<c>docs/protocol/kept.md#promises</c>).</summary>
internal sealed class KeptChecker(SimCluster cluster, KeptSubject subject, KeptRunChecker runs)
{
    public const string KeptNames = "names that end with a kept version";

    /// <summary>All machines that have had its files are gone for good.</summary>
    public static readonly Excuse KeptFilesLost = new(
        nameof(KeptFilesLost), "docs/protocol/kept.md",
        "only the sender and the nodes that have run a version hold them", KeptNames, 0.03);

    /// <summary>A node's last run for the kept version has failed, and was a batch or was cut off.</summary>
    public static readonly Excuse KeptRunFailed = new(
        nameof(KeptRunFailed), "docs/protocol/kept.md",
        "It does not repeat a failed batch, nor a handler that has `no-repeat` or was cut off.", KeptNames, 0.06);

    /// <summary>A machine that confirms a record or a deletion has it, or a later one, on its disk.</summary>
    public void Confirm(Machine machine, ulong serial)
    {
        subject.Confirmations.Add((machine, serial));
        Scenarios.Require(subject.SerialOn(machine) < serial ? $"{machine} confirms {subject} {serial} too early" : null);
    }

    /// <param name="counts">The excuses go into the report.</param>
    /// <returns>Null if all nodes have the same record, and their versions, tags and files are up to date.</returns>
    public string? Unfinished(bool counts)
    {
        List<Machine> machines = [.. cluster.Present];
        ulong serial = machines.Select(subject.SerialOn).DefaultIfEmpty().Max();
        if (machines.Find(machine => subject.SerialOn(machine) != serial) is { } behind)
        {
            return $"{behind} lacks the record of {subject} with serial {serial}";
        }

        if (subject.Confirmations.Find(one => one.Serial > serial && machines.Contains(one.Machine)) is { Serial: > 0 } lost)
        {
            return $"the serial {lost.Serial} of {subject} was confirmed, and is lost";
        }

        KeptRelease? kept = subject.Find(serial);
        if (serial != 0 && !subject.Deletions.Contains(serial) && kept is not { HasSucceeded: true })
        {
            return $"the serial {serial} of {subject} is kept, and no such rollout has succeeded";
        }

        string? complaint = machines.Select(ExamineTag).OfType<string>().FirstOrDefault();
        if (complaint is not null || kept is null)
        {
            return complaint;
        }

        HashSet<Excuse> used = [];
        complaint = machines.Select(machine => Unfinished(machine, kept, used)).OfType<string>().FirstOrDefault();
        if (counts)
        {
            cluster.World.Report.Excuses.Count(KeptNames);
            used.ToList().ForEach(cluster.World.Report.Excuses.Use);
        }

        return complaint ?? ExamineFiles(kept) ?? ExamineCopies(machines);
    }

    private List<SimRun?> LastRunsOn(Machine machine) =>
        subject.InstallersOn(machine).ConvertAll(installer => subject.RunsOf(machine, installer).LastOrDefault());

    private bool HasSource(SentFiles files) => cluster.Present.Any(one => one.Files.HasWhole(files));

    private bool HasVersion(SimRun run) => subject.IsDeploy ? KeptRunChecker.HasInstalled(run) : run.IsSynced;

    private string? ExamineTag(Machine machine)
    {
        string tag = subject.TagOf(machine.Agent!);
        if (tag.Length > 0 && subject.EntryOn(machine) is { Deletion: not null, IsDeleted: true })
        {
            return $"{machine} shows {subject} {tag}, which is deleted";
        }

        bool isUntrue = tag.Length > 0
            && LastRunsOn(machine).Exists(run => run is null || !HasVersion(run) || !runs.IsLabelOf(run, tag));
        return isUntrue ? $"{machine} shows {subject} {tag}, and has another version" : null;
    }

    private string? Unfinished(Machine machine, KeptRelease kept, HashSet<Excuse> used)
    {
        List<SimRun?> last = LastRunsOn(machine);
        if (!KeptRelease.Selects(machine.Tags) || last.Count == 0)
        {
            return null;
        }

        if (!last.TrueForAll(run => run is not null && IsCurrent(run, kept)))
        {
            if (kept.Files is null || HasSource(kept.Files))
            {
                return $"{machine} has not run {kept}";
            }

            used.Add(KeptFilesLost);
            return null;
        }

        if (subject.TagOf(machine.Agent!) == kept.Label
            || last.Exists(run => KeptRunChecker.IsPlain(run!) || runs.ReleaseOf(run!).Serial > kept.Serial))
        {
            return null;
        }

        if (last.TrueForAll(run => MustShow(run!, kept)))
        {
            return $"{machine} has {kept}, and shows '{subject.TagOf(machine.Agent!)}'";
        }

        used.Add(KeptRunFailed);
        return null;
    }

    // A node stays where a person's rollout has left it, if that is the kept one or later.
    private bool IsCurrent(SimRun run, KeptRelease kept)
    {
        // The record does not undo a plain event that is later.
        if (KeptRunChecker.IsPlain(run))
        {
            return run.Event.LamportTime >= kept.LamportTime;
        }

        KeptRelease last = runs.ReleaseOf(run);
        if (HasVersion(run))
        {
            return subject.Releases.Exists(one => one.Version == last.Version && one.Serial >= kept.Serial);
        }

        return last.Serial >= kept.Serial && (!KeptRunChecker.IsCatchUp(run) || (!subject.IsDeploy && IsCutOff(run)));
    }

    // Its agent has ended during the run, or before the end of the run was certain to be on the disk.
    private static bool IsCutOff(SimRun run) => run.Agent != run.Machine.Agent
        && (run.IsStopped || run.SeenAt == Instant.Never || run.Agent.EndedAt <= run.SeenAt + SimAgent.SyncTime
            || run.Agent.WasFrozenSince(run.SeenAt));

    // The agent's end may have kept a success from its disk, but then a deploy that catches up is repeated.
    private bool MustShow(SimRun run, KeptRelease kept)
    {
        if (runs.ReleaseOf(run).Version != kept.Version)
        {
            return false;
        }

        bool isRepeated = subject.IsDeploy && KeptRunChecker.IsCatchUp(run) && !runs.HasSkippedSince(run);
        return isRepeated || runs.WitnessOf(run, cluster.World.Now) == run.Machine.Agent;
    }

    private string? ExamineFiles(KeptRelease kept)
    {
        if (kept.Files is null || HasSource(kept.Files))
        {
            return null;
        }

        Machine? holder = cluster.Present.FirstOrDefault(machine => (machine == kept.Sender && kept.HasUpload)
            || machine.Runs.Exists(run => run.Event.Name == subject.Name && run.Event.Keep?.Serial == kept.Serial));
        return holder is null ? null : $"{holder} has dropped the files of {kept}";
    }

    // A lasting machine that is gone keeps its place among the holders until it is removed.
    private string? ExamineCopies(List<Machine> machines)
    {
        List<Machine> lasting = machines.FindAll(static one => one.Lifetime != NodeLifetime.Ephemeral);
        int count = Math.Min(KeptCopies.HolderCountMax - cluster.Machines.Count(IsAwaited), lasting.Count);

        // Nodes compare only their latest records, so one may lack the version before.
        IEnumerable<ulong> needed = machines
            .Select(machine => subject.EntryOn(machine)!.Needed.Select(static record => record.Keep!.Serial))
            .Aggregate(static (some, others) => some.Intersect(others));
        foreach (ulong serial in needed)
        {
            if (subject.Find(serial) is { Files: { } files } release && HasSource(files)
                && lasting.Count(one => one.Files.HasWhole(files)) < count)
            {
                return $"fewer than {count} lasting nodes hold the files of {release}";
            }
        }

        return null;
    }

    private bool IsAwaited(Machine machine) => machine is { IsRetired: true, Lifetime: not NodeLifetime.Ephemeral }
        && cluster.Agents.Any(agent => agent.Host.Serf.MembersOfCluster(agent.Now)
            .Exists(member => member.IsExpected && machine.HasHad(member.Name.ToString())));
}
