using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// Servers that were in service leave it in no greater numbers than the batch allows (<c>docs/protocol/turns.md</c>).
/// All deploys count together, with their catch-ups, and each kept event by itself. It reads runs and tags, not claims.
/// </summary>
internal sealed class TurnChecker(SimCluster cluster, RolloutChecker rollouts) : AgentObserver
{
    // Under faults, the directory of a command takes this long after the turn.
    private static readonly TimeSpan _startDelayMax = TimeSpan.FromSeconds(10);

    // The names that each machine has shown since its last run of them.
    private readonly HashSet<(Machine Machine, ByteString Name)> _serving = [];

    // The runs that have taken a server out of service, and have no verdict yet.
    private readonly List<SimRun> _outages = [];

    /// <summary>No excuse applies.</summary>
    public bool IsStrict { get; set; }

    public override void OnKeptTags(SimAgent agent)
    {
        foreach (ByteString name in agent.Host.Serf.Kept.Table.Entries.Select(static entry => entry.Name))
        {
            SimRun? last = agent.Machine.Runs.FindLast(run => run.Event.Name == name && !run.Invocation.IsCheck);
            if (last is null || last.IsAlive)
            {
                continue;
            }

            if (agent.KeptTagOf(name).Length > 0)
            {
                _serving.Add((agent.Machine, name));
            }
            else if (agent.ShowsFailureOf(name) || IsDeleted(last))
            {
                _serving.Remove((agent.Machine, name));
                _outages.Remove(last);
            }
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (run.Invocation.IsCheck)
        {
            return;
        }

        bool hasServed = _serving.Remove((run.Machine, run.Event.Name));
        if (!hasServed || run.Event.Keep is null || IsOfNewHandler(run))
        {
            return;
        }

        _outages.RemoveAll(one => !IsOpen(one));
        List<SimRun> others = _outages.FindAll(one => run.IsCommand ? one.IsCommand : one.Event.Name == run.Event.Name);
        _outages.Add(run);
        cluster.See("turns: server leaves a version to catch up", run.Event.Role.IsCatchUp);
        if (!others.Exists(one => one.Machine == run.Machine))
        {
            Examine([.. others, run]);
        }
    }

    // The node keeps its tag meanwhile.
    private static bool IsOfNewHandler(SimRun run) =>
        !run.IsCommand && !run.Machine.Runs.Exists(one => one.Handler == run.Handler && one.HasSucceeded);

    private static bool IsDeleted(SimRun run) =>
        run.Machine.LastAgent!.Host.Serf.Kept.Table.Find(run.Event.Name)?.Deletion?.Keep!.Serial > (run.Event.Keep?.Serial ?? 0);

    // Whoever has got its turn last has counted all the others.
    private static bool Fit(List<SimRun> outages) => outages.Count == 0 || outages.DistinctBy(static run => run.Machine).Count()
        <= outages.Max(static run => NodeCount.Parse(run.Event.Details!.Batch)!.Value.Number);

    private bool IsOpen(SimRun run)
    {
        if (run.IsAlive)
        {
            return true;
        }

        if (run != run.Machine.Runs.FindLast(one => one.Event.Name == run.Event.Name && !one.Invocation.IsCheck))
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

    private void Examine(List<SimRun> outages)
    {
        string text = string.Join(", ", outages.Select(static run => $"{run.Machine} for {run.Event.Name} {run.Event.Id}"));
        Pardon(RolloutExcuses.TurnNotAwaited, run => NeverWaits(run, outages));
        Pardon(RolloutExcuses.BatchOutlivesTurn, OutlivesTurn);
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

    private bool OutlivesTurn(SimRun run)
    {
        if (rollouts.PartOf(run) is not { } part)
        {
            return false;
        }

        return part.EndedAt <= run.StartedAt || rollouts.Parts.Exists(other => other.BegunAt <= run.StartedAt
            && other.Rollout.Options.Name == run.Event.Name && other.Rollout.Options.Target.Keep?.Serial > run.Event.Keep!.Serial);
    }

    // A server asks for itself, and the client's agent for a batch.
    private bool WereApart(SimRun one, SimRun other)
    {
        Instant since = Instant.Max(one.StartedAt, other.StartedAt) + -_startDelayMax;
        Machine asker = rollouts.PartOf(one)?.Entry ?? one.Machine;
        return Reach.WasBroken(asker, other.Machine, since)
            || Reach.WasBroken(asker, rollouts.PartOf(other)?.Entry ?? other.Machine, since);
    }
}
