using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// A version that passes nowhere takes at most one batch of serving servers, unless <c>-expect</c> or <c>-failures</c>
/// allows more. All clients of the version count together, whether they deploy it or roll back to it. A server that has
/// crashed in its batch counts until it is removed, and a success from before the first failure proves nothing.
/// While it stays down, a repeat may go on as in every release, but only after a warning that names it.
/// </summary>
internal sealed class ServiceChecker(SimCluster cluster, RolloutChecker rollouts, ServiceLog log) : AgentObserver
{
    /// <summary>No excuse applies.</summary>
    public bool IsStrict { get; set; }

    public override void OnRunStarted(SimRun run)
    {
        if (!run.IsCommand || !log.HasTaken(run) || rollouts.PartOf(run) is not { } part)
        {
            return;
        }

        SimVersion version = part.Rollout.Version;
        List<SimRun> taken = log.Outages.FindAll(one => rollouts.PartOf(one)?.Rollout.Version == version
            && one.StartedAt >= log.PassedAt(version) && (one == run || IsFor(part, one.Machine)));
        taken.RemoveAll(one => rollouts.PartOf(one) != part && one.Agent.Host.IsStopped && HasWarned(part, one.Machine));
        string text = string.Join(", ", taken.Select(one => $"{one.Machine} by client {rollouts.PartOf(one)!.Number}"));
        int limit = taken.Max(one => rollouts.PartOf(one)!.TotalOutageCountMax);
        Pardon(RolloutExcuses.BatchOutlivesTurn, rollouts.OutlivesTurn);
        Pardon(RolloutExcuses.ShortLivedNodeNotCounted, static one => one.Machine.Lifetime == NodeLifetime.Ephemeral
            && one.Agent.Host.IsStopped);
        Pardon(RolloutExcuses.TurnUnreachable, one => rollouts.PartOf(one) is { } other && other != part
            && Reach.WasBroken(part.Entry, one.Machine, part.BegunAt) && Reach.WasBroken(part.Entry, other.Entry, other.BegunAt));
        Scenarios.Require(taken.Count > limit ? $"{version} passes nowhere, and takes more than a batch: {text}" : null);

        void Pardon(Excuse excuse, Predicate<SimRun> applies)
        {
            if (!IsStrict && taken.Count > limit && taken.RemoveAll(applies) > 0)
            {
                cluster.World.Report.Excuses.Use(excuse);
            }
        }
    }

    private static bool HasWarned(RolloutPart part, Machine machine) => part.Messages.Exists(
        text => text.Contains("may have taken down", StringComparison.Ordinal)
            && Array.Exists(text.Split(' ', ','), machine.HasHad));

    // A command for other nodes is no repeat, and a server that was removed costs nothing.
    private static bool IsFor(RolloutPart part, Machine machine) =>
        !machine.IsDismissed && part.Rollout.Options.Target.Selects(ByteString.FromText(machine.Name), machine.Tags);
}
