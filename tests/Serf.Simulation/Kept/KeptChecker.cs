using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Kept;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Kept;

/// <summary>The five promises of <c>docs/protocol/kept.md#promises</c>, by the simulator's own record of the runs.</summary>
internal sealed class KeptChecker(SimCluster cluster) : AgentObserver
{
    public const string KeptWorlds = "worlds that end with a kept version";

    /// <summary>All machines that have had its files are gone for good, or their handlers have altered them.</summary>
    public static readonly Excuse KeptFilesLost = new(
        nameof(KeptFilesLost), "docs/protocol/kept.md",
        "only the sender and the nodes that have run a version hold them", KeptWorlds, 0.03);

    /// <summary>The last run of a handler for the kept version has failed, and is not repeated.</summary>
    public static readonly Excuse KeptRunFailed = new(
        nameof(KeptRunFailed), "docs/protocol/kept.md", "skipped, so a failed handler does not loop", KeptWorlds, 0.03);

    private static readonly ByteString _name = ByteString.FromText(KeptRelease.Name);

    // For each agent: the serial that all other agents have had on their disks since its start.
    private readonly Dictionary<SimAgent, ulong> _floors = [];

    // The last run of each handler. A new disk forgets them.
    private readonly Dictionary<(Machine Machine, object Disk, string Handler), SimRun> _last = [];

    public List<KeptRelease> Releases { get; } = [];

    public override void OnAgentStarted(SimAgent agent)
    {
        List<SimAgent> others = [.. cluster.Agents.Where(one => one != agent)];
        others.ForEach(other => _floors[other] = Math.Min(_floors[other], SerialOn(agent.Machine)));
        _floors[agent] = others.Count == 0 ? 0 : others.Min(static other => SerialOn(other.Machine));
    }

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Name != _name)
        {
            return;
        }

        KeptRelease release = ReleaseOf(run);
        bool isRecord = run.Event.Keep!.Step == KeepStep.Record;
        SimRun? last = _last.GetValueOrDefault(KeyOf(run.Machine, run.Handler));
        cluster.See("kept: node caught up", isRecord);

        // A node goes on with what it knows if it reaches no member for a minute, but no fault here lasts that long.
        run.Agent.Host.Require(
            isRecord && !release.HasSucceeded ? $"it runs {release}, whose rollout has not succeeded"
            : release.Serial < _floors[run.Agent] ? $"it runs {release}, although all members had a later"
            : last is not null && ReleaseOf(last).Serial > release.Serial ? $"it goes back to {release}"
            : last is { HasSucceeded: true } && last.Agent == run.Agent && ReleaseOf(last).Version == release.Version
                && !(AwaitsReturn(last) && AwaitsReturn(run))
                ? $"it runs {release} again"
            : !KeptRelease.Selects(run.Machine.Tags) ? $"it runs {release}, and is not selected"
            : null);
        _last[KeyOf(run.Machine, run.Handler)] = run;
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is UserEvent { Keep: not null, Files: not { IsFetchOnly: true } } userEvent
            && outcome.IsSuccess)
        {
            SimRun? last = _last.GetValueOrDefault(KeyOf(agent.Machine, handler));
            bool hasIt = last is { HasSucceeded: true } && last.Event.Payload.AsSpan().SequenceEqual(userEvent.Payload);
            agent.Host.Require(hasIt ? null : $"it reports a success for {userEvent.Id}, and has another version");
            cluster.See("kept: handler skipped", last?.Invocation.Event != userEvent);
        }
    }

    /// <summary>A machine that has confirmed a record has it, or a later one, on its disk.</summary>
    public static void CheckConfirmed(KeptRelease release) => release.Confirmed.ForEach(machine => Scenarios.Require(
        SerialOn(machine) < release.Serial && machine.WipeCount == 0 ? $"{machine} confirms {release} too early" : null));

    /// <param name="counts">The excuses go into the report.</param>
    /// <returns>Null if all nodes have the same record, and their handlers and tags are up to date.</returns>
    public string? Unfinished(bool counts)
    {
        List<Machine> machines = [.. cluster.Present];
        ulong serial = machines.Select(SerialOn).DefaultIfEmpty().Max();
        if (machines.Find(machine => SerialOn(machine) != serial) is { } behind)
        {
            return $"{behind} lacks the record with serial {serial}";
        }

        if (Releases.Find(one => one.Serial > serial
            && one.Confirmed.Exists(machine => machines.Contains(machine) && machine.WipeCount == 0)) is { } lost)
        {
            return $"{lost} was confirmed, and is lost";
        }

        KeptRelease? kept = Releases.Find(one => one.Serial == serial);
        if (kept is { HasSucceeded: false })
        {
            return $"{kept} is kept, and has not succeeded";
        }

        HashSet<Excuse> used = [];
        string? complaint =
            machines.Select(machine => Unfinished(machine, kept, used)).OfType<string>().FirstOrDefault();
        if (counts && kept is not null)
        {
            cluster.World.Report.Excuses.Count(KeptWorlds);
            used.ToList().ForEach(cluster.World.Report.Excuses.Use);
        }

        return complaint;
    }

    // Such a run has not succeeded while its agent goes on, so a batch that expects the return too must repeat it.
    private static bool AwaitsReturn(SimRun run) => run.Event.Plan?.Health is { AwaitsReturn: true };

    private static (Machine, object, string) KeyOf(Machine machine, string handler) =>
        (machine, machine.Checkpoints, handler);

    private static ulong SerialOn(Machine machine)
    {
        KeptTable table = new();
        table.Load(new StateFile(machine.StateFiles, KeptTable.FileName, KeptTable.Format).Read().Body);
        return table.Find(_name)?.Serial ?? 0;
    }

    private KeptRelease ReleaseOf(SimRun run) => Releases.Single(one => one.Serial == run.Event.Keep!.Serial);

    private string? Unfinished(Machine machine, KeptRelease? kept, HashSet<Excuse> used)
    {
        List<SimRun?> runs =
            machine.HandlersOf(KeptRelease.Name).ConvertAll(handler => _last.GetValueOrDefault(KeyOf(machine, handler)));
        string tag = machine.Agent!.KeptTags[ByteString.FromText(KeptEntry.TagPrefix + _name).Span].ToString();
        if (tag is ['v', ..] && runs.Exists(run => run is not { HasSucceeded: true } || ReleaseOf(run).Label != tag))
        {
            return $"{machine} shows {tag}, and has another version";
        }

        if (kept is null || !KeptRelease.Selects(machine.Tags) || runs.Count == 0)
        {
            return null;
        }

        if (kept.Files is { } files && !cluster.Present.Any(one => one.Files.HasWhole(files))
            && cluster.Present.FirstOrDefault(one => MustHaveFiles(one, kept)) is { } holder)
        {
            return $"{holder} has dropped the files of {kept}";
        }

        if (!runs.TrueForAll(run => IsCurrent(run, kept)))
        {
            if (kept.Files is null || cluster.Present.Any(one => one.Files.HasWhole(kept.Files)))
            {
                return $"{machine} has not run {kept}";
            }

            used.Add(KeptFilesLost);
            return null;
        }

        if (runs.Exists(run => !run!.HasSucceeded && ReleaseOf(run) == kept))
        {
            used.Add(KeptRunFailed);
        }

        bool hasKept =
            runs.TrueForAll(run => run!.HasSucceeded && run.Agent == machine.Agent && ReleaseOf(run) == kept);
        return hasKept && tag != kept.Label && !Releases.Exists(one => one.Serial > kept.Serial)
            ? $"{machine} has {kept}, and shows '{tag}'"
            : null;
    }

    private static bool MustHaveFiles(Machine machine, KeptRelease kept) => !machine.Files.IsAlteredByHandler
        && (machine == kept.Sender || machine.Runs.Exists(run => run.Event.Keep?.Serial == kept.Serial));

    // A node stays where a later rollout, or the failure of this one, has left it.
    private bool IsCurrent(SimRun? run, KeptRelease kept)
    {
        if (run is null)
        {
            return false;
        }

        KeptRelease last = ReleaseOf(run);
        return last.Serial >= kept.Serial
            || (run.HasSucceeded && Releases.Exists(one => one.Version == last.Version && one.Serial >= kept.Serial));
    }
}
