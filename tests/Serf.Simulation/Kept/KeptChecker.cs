using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Kept;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Kept;

/// <summary>The five promises of <c>docs/protocol/kept.md#promises</c>, by the simulator's own record of the runs.</summary>
internal sealed class KeptChecker(SimCluster cluster) : AgentObserver
{
    private static readonly ByteString _name = ByteString.FromText(KeptRelease.Name);

    // For each agent: the serial that all other agents have had on their disks since its start.
    private readonly Dictionary<SimAgent, ulong> _floors = [];

    // The last run of each handler. A new disk forgets them.
    private readonly Dictionary<(Machine Machine, object Disk, string Handler), SimRun> _last = [];

    public List<KeptRelease> Releases { get; } = [];

    public override void OnAgentStarted(SimAgent agent)
    {
        if (!agent.Machine.Release.IsAtLeast119)
        {
            return;
        }

        List<SimAgent> others = [.. cluster.Agents.Where(one => one != agent && one.Machine.Release.IsAtLeast119)];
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

        // A node that has reached no member for a minute goes on with what it knows.
        bool hasWaited = run.StartedAt - run.Agent.StartedAt >= TimeSpan.FromMinutes(1);
        run.Agent.Host.Require(
            isRecord && !release.HasSucceeded ? $"it runs {release}, whose rollout has not succeeded"
            : release.Serial < _floors[run.Agent] && !hasWaited ? $"it runs {release}, although all members had a later"
            : last is not null && ReleaseOf(last).Serial > release.Serial ? $"it goes back to {release}"
            : last is { HasSucceeded: true } && last.Agent == run.Agent && ReleaseOf(last).Version == release.Version
                ? $"it runs {release} again"
            : !KeptRelease.Selects(run.Machine.Tags) ? $"it runs {release}, and is not selected"
            : null);
        _last[KeyOf(run.Machine, run.Handler)] = run;
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is UserEvent { Keep: not null } userEvent && outcome.IsSuccess)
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

    /// <returns>Null if all nodes have the same record, and their handlers and tags are up to date.</returns>
    public string? Unfinished()
    {
        List<Machine> machines = [.. cluster.Present.Where(static one => one.Release.IsAtLeast119)];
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
        return kept is { HasSucceeded: false } ? $"{kept} is kept, and has not succeeded"
            : machines.Select(machine => Unfinished(machine, kept)).OfType<string>().FirstOrDefault();
    }

    private static (Machine, object, string) KeyOf(Machine machine, string handler) =>
        (machine, machine.Checkpoints, handler);

    private static ulong SerialOn(Machine machine)
    {
        KeptTable table = new();
        return table.TryLoad(machine.Kept) ? table.Find(_name)?.Serial ?? 0 : 0;
    }

    private KeptRelease ReleaseOf(SimRun run) => Releases.Single(one => one.Serial == run.Event.Keep!.Serial);

    private string? Unfinished(Machine machine, KeptRelease? kept)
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

        if (kept.Files is { } files && !cluster.Present.Any(one => one.Files.HasWhole(files)))
        {
            // Only the sender and the nodes that have run a version have its files.
            bool isLost = !cluster.Present.Any(one => one.Files.IsAlteredByHandler == false && one.Runs.Exists(
                run => run.Event.Keep?.Serial == kept.Serial && kept.Confirmed.Contains(one)));
            return isLost ? null : $"the files of {kept} are dropped";
        }

        // A node stays where a later rollout, or the failure of this one, has left it.
        bool IsCurrent(SimRun? run) => run is not null && (ReleaseOf(run).Serial >= kept.Serial
            || (run.HasSucceeded && (ReleaseOf(run).Version == kept.Version || HasLater(ReleaseOf(run).Version))));
        bool HasLater(int version) => Releases.Exists(one => one.Version == version && one.Serial > kept.Serial);
        return !runs.TrueForAll(IsCurrent) ? $"{machine} has not run {kept}"
            : runs.TrueForAll(run => run!.HasSucceeded && run.Agent == machine.Agent && ReleaseOf(run) == kept)
                && tag != kept.Label && !Releases.Exists(one => one.Serial > kept.Serial)
                ? $"{machine} has {kept}, and shows '{tag}'"
            : null;
    }
}
