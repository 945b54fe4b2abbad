using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// Servers that were in service leave it in no greater numbers than the batch allows (<c>docs/protocol/turns.md</c>).
/// All deploys count together, with their catch-ups, and each kept event by itself. It reads runs and tags, not claims.
/// A server that has failed holds no turn, but is still out of service: a deploy that takes the last one beside it must
/// warn, and <see cref="ServiceChecker"/> counts it against its version.
/// </summary>
internal sealed class TurnChecker(SimCluster cluster, RolloutChecker rollouts, ServiceLog log) : AgentObserver
{
    // Under faults, the directory of a command takes this long after the turn.
    private static readonly TimeSpan _startDelayMax = TimeSpan.FromSeconds(10);

    // For each run, the installations that its deploy was allowed to go on without.
    private readonly Dictionary<SimRun, List<SimRun>> _spared = [];

    /// <summary>No excuse applies.</summary>
    public bool IsStrict { get; set; }

    public override void OnRunStarted(SimRun run)
    {
        if (!log.HasTaken(run))
        {
            return;
        }

        List<SimRun> others = log.Outages.FindAll(
            one => one != run && (run.IsCommand ? one.IsCommand : one.Event.Name == run.Event.Name));
        List<SimRun> open = others.FindAll(IsOpen);
        cluster.See("turns: server leaves a version to catch up", run.Event.Role.IsCatchUp);
        _spared[run] = SparedBy(run, open);
        if (!open.Exists(one => one.Machine == run.Machine))
        {
            List<SimRun> all = [.. open, run];
            Examine([.. all.Except(all.SelectMany(one => _spared[one]))]);
        }

        if (!others.Exists(one => one.Machine == run.Machine))
        {
            ExamineLastServer(run, others);
        }
    }

    // Whoever has got its turn last has counted all the others.
    private static bool Fit(List<SimRun> outages) => outages.Count == 0 || outages.DistinctBy(static run => run.Machine).Count()
        <= outages.Max(static run => NodeCount.Parse(run.Event.Details!.Batch)!.Value.Number);

    // The failures that the user allows may also be servers that others hold, but one of its own must go on serving.
    private List<SimRun> SparedBy(SimRun run, List<SimRun> open)
    {
        if (rollouts.PartOf(run) is not { Rollout.Options.IsRollback: false } part)
        {
            return [];
        }

        RolloutOptions options = part.Rollout.Options;
        List<SimRun> held = open.FindAll(one => rollouts.PartOf(one) != part);
        int spareCount = part.OutageCountMax - options.BatchSize.Number;
        bool canSpare = held.DistinctBy(static one => one.Machine).Count() <= spareCount;
        return canSpare && cluster.Present.Any(Serves) ? held : [];

        bool Serves(Machine machine) => log.Serves(machine, run.Event.Name)
            && !open.Exists(one => one.Machine == machine)
            && options.Target.Selects(ByteString.FromText(machine.Name), machine.Tags);
    }

    private bool IsOpen(SimRun run)
    {
        if (run.IsAlive)
        {
            return true;
        }

        if (run != ServiceLog.LastRunOf(run.Machine, run.Event.Name) || log.FailedAt(run) != Instant.Never)
        {
            return false;
        }

        if (run.Event.Health is not { } health || (!run.IsCommand && run.Event.Role.IsCatchUp))
        {
            return run is { HasSucceeded: true, IsSynced: false, Agent.Host.IsStopped: false };
        }

        bool mayPass = run.HasSucceeded || (health.AwaitsReturn && RolloutChecker.IsCutOff(run));
        return mayPass && cluster.World.Now < run.StartedAt + run.Duration + health.Timeout
            && !RolloutChecker.IsInService(run, health);
    }

    // Only without faults is the client sure to know of the failures.
    private void ExamineLastServer(SimRun run, List<SimRun> outages)
    {
        if (!IsStrict || rollouts.PartOf(run) is not { Rollout.Options: { IsCommand: true, IsRollback: false } } part)
        {
            return;
        }

        // A batch of all servers has no last one.
        List<Machine> others = [.. cluster.Present.Where(machine => machine != run.Machine)];
        if (others.Count >= part.Rollout.Options.BatchSize.Number && others.TrueForAll(HasFailed))
        {
            cluster.See("turns: deploy takes the last server");
            Scenarios.Require(part.HasSaid("Warning") ? null : $"{part} takes the last server, {run.Machine}, without a warning");
        }

        bool HasFailed(Machine machine) => outages.Exists(one => one.Machine == machine && log.FailedAt(one) < part.BegunAt);
    }

    private void Examine(List<SimRun> outages)
    {
        string text = string.Join(", ", outages.Select(static run => $"{run.Machine} for {run.Event.Name} {run.Event.Id}"));
        Pardon(RolloutExcuses.TurnNotAwaited, run => NeverWaits(run, outages));
        Pardon(RolloutExcuses.BatchOutlivesTurn, rollouts.OutlivesTurn);
        Pardon(RolloutExcuses.TurnUnreachable, run => outages.Exists(other => other != run && WereApart(run, other)));
        Scenarios.Require(Fit(outages) ? null : $"more servers are out of service than the batch allows: {text}");

        void Pardon(Excuse excuse, Predicate<SimRun> applies)
        {
            if (!IsStrict && !Fit(outages) && outages.FindAll(applies) is [_, ..] excused)
            {
                outages.RemoveAll(excused.Contains);
                cluster.World.Report.Excuses.Use(excuse);
            }
        }
    }

    private bool NeverWaits(SimRun run, List<SimRun> outages) => rollouts.PartOf(run)?.Rollout.Options switch
    {
        { IsRollback: true } => true,
        { Overlaps: true } => outages.Exists(other => other.Event.Name != run.Event.Name),
        _ => false,
    };

    // A server asks for itself, and the client's agent for a batch.
    private bool WereApart(SimRun one, SimRun other)
    {
        Instant since = Instant.Max(one.StartedAt, other.StartedAt) + -_startDelayMax;
        Machine asker = rollouts.PartOf(one)?.Entry ?? one.Machine;
        return Reach.WasBroken(asker, other.Machine, since)
            || Reach.WasBroken(asker, rollouts.PartOf(other)?.Entry ?? other.Machine, since);
    }
}
