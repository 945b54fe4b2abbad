using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Cluster.Members;
using Serf.Deploys;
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
        "only the agent that took the upload and the nodes that have run a version hold them", KeptNames, 0.03);

    /// <summary>The handler of a kept event may itself have ended the agent. A deploy has no such excuse.</summary>
    public static readonly Excuse KeptHandlerCutOff = new(
        nameof(KeptHandlerCutOff), "docs/protocol/kept.md",
        "It does not repeat a handler that has `no-repeat` or was cut off.", KeptNames, 0.02);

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

    /// <returns>Null if the machines have what their users want; otherwise one that has not.</returns>
    public string? Difference()
    {
        ulong serial = cluster.Present.Select(subject.SerialOn).DefaultIfEmpty().Max();
        if (subject.Find(serial) is not { } kept)
        {
            // A first rollout stays unfinished when its machines retire, or refuse their batch. What the others have run
            // is then not kept either. A record that a member offers after all tables are lost is no part of a rollout.
            List<Machine> reached = cluster.Machines.FindAll(machine => runs.LastBatchOn(machine)?.Serial > serial
                && !(LastKeptRunsOn(machine) is [_, ..] last && last.TrueForAll(IsOffered)));
            bool hasBegun = reached.Count > 0 || runs.BegunSerial > serial;
            Machine? changed = cluster.Present.FirstOrDefault(
                machine => reached.Contains(machine) || (hasBegun && ShowsRun(machine.Agent!)));
            return changed is null ? null : $"{changed} has a part of {subject}, which is not kept";
        }

        Machine? other = cluster.Present.FirstOrDefault(machine => KeptRelease.Selects(machine.Tags) && !Has(machine));
        return other is null ? null : $"{other} is without {kept}";

        // A batch can fail before it has a process, and a machine without its tag is out of service.
        bool Has(Machine machine) => LastRunsOn(machine) is [_, ..] last && last.TrueForAll(run => IsOf(run, kept) && HasVersion(run!))
            && subject.TagOf(machine.Agent!).Length > 0 && !machine.Agent!.ShowsFailureOf(subject.Name)
            && !HasFailedCheck(machine) && !runs.HasMissedCheck(machine);
    }

    private static bool IsOffered(SimRun? run) => run is { Event.IsOwn: false } && KeptRunChecker.IsCatchUp(run);

    private bool ShowsRun(SimAgent agent) => subject.TagOf(agent).Length > 0 || agent.ShowsFailureOf(subject.Name);

    // A repeat of the version runs only its check. A later batch without a check replaces that verdict.
    // A check that has ended with its agent has no verdict.
    private bool HasFailedCheck(Machine machine) =>
        machine.Runs.FindLast(run => run.Event.Name == subject.Name) is { Invocation.IsCheck: true, HasSucceeded: false } check
        && (check.HasExited || !check.Agent.IsKilled)
        && check.Event.Keep!.Serial >= runs.LastBatchOn(machine)?.Serial;

    private List<SimRun?> LastRunsOn(Machine machine) =>
        subject.InstallersOn(machine).ConvertAll(installer => subject.RunsOf(machine, installer).LastOrDefault());

    private List<SimRun?> LastKeptRunsOn(Machine machine) => subject.InstallersOn(machine)
        .ConvertAll(installer => subject.RunsOf(machine, installer).FindLast(static run => !KeptRunChecker.IsPlain(run)));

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

        bool isShown = subject.TagOf(machine.Agent!) == kept.Label;
        List<SimRun?> open = last.FindAll(run => run is null || !Stands(run, kept));
        bool isInstalled = open.TrueForAll(run => IsOf(run, kept) && HasVersion(run!));
        if (isInstalled && (isShown || open.Count < last.Count))
        {
            return null;
        }

        if (kept.Files is not null && !HasSource(kept.Files))
        {
            used.Add(KeptFilesLost);
            return null;
        }

        // The end of such a run may have reached the disk after all. Its retry is then still to come.
        if (!subject.IsDeploy && open.TrueForAll(run => IsOf(run, kept) && (HasVersion(run!) || IsCutOff(run!)))
            && open.Exists(static run => IsCutOff(run!)) && !machine.Agent!.Handlers.IsBehind(subject.Name, kept.Serial))
        {
            used.Add(KeptHandlerCutOff);
            return null;
        }

        return isInstalled ? $"{machine} has {kept}, and shows '{subject.TagOf(machine.Agent!)}'" : $"{machine} lacks {kept}";
    }

    private bool IsOf(SimRun? run, KeptRelease kept) =>
        run is not null && !KeptRunChecker.IsPlain(run) && runs.ReleaseOf(run).Version == kept.Version;

    // A node stays where a later rollout that has stopped, or a later plain event, has left it.
    private bool Stands(SimRun run, KeptRelease kept)
    {
        if (KeptRunChecker.IsPlain(run) && run.Event.LamportTime >= kept.LamportTime)
        {
            return true;
        }

        // It may have skipped that rollout's batch, or failed before a process. Only a deploy knows what has failed.
        return runs.LastBatchOn(run.Machine) is { } batch && batch.Serial > kept.Serial
            && (batch.Version != kept.Version || !subject.IsDeploy);
    }

    // Its agent has ended during the run, or before the end of the run was certain to be on the disk.
    private static bool IsCutOff(SimRun run) => run.Agent != run.Machine.Agent
        && (run.IsStopped || run.SeenAt == Instant.Never || run.Agent.EndedAt <= run.SeenAt + SimAgent.SyncTime
            || run.Agent.WasFrozenSince(run.SeenAt));

    private string? ExamineFiles(KeptRelease kept)
    {
        if (kept.Files is null || HasSource(kept.Files))
        {
            return null;
        }

        // A rollback uploads nothing, and relies on the earlier rollouts of its version.
        ulong deletedAt = subject.Deletions.Where(serial => serial < kept.Serial).DefaultIfEmpty().Max();
        List<KeptRelease> same =
            subject.Releases.FindAll(one => one.Version == kept.Version && one.HasSucceeded && one.Serial > deletedAt);
        Machine? holder = cluster.Present.FirstOrDefault(machine => same.Exists(one => (machine == one.Sender && one.HasUpload)
            || machine.Runs.Exists(run => run.Event.Name == subject.Name && run.Event.Keep?.Serial == one.Serial)));
        return holder is null ? null : $"{holder} has dropped the files of {kept}";
    }

    // A lasting machine that is gone keeps its place among the holders until it is removed.
    private string? ExamineCopies(List<Machine> machines)
    {
        List<Machine> lasting = machines.FindAll(static one => one.Lifetime != NodeLifetime.Ephemeral);
        int count = Math.Min(CopyHolders.CountMax - cluster.Machines.Count(IsAwaited), lasting.Count);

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
