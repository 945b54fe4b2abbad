using System;
using System.Collections.Generic;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// The command of <c>-before</c> starts at most once for each deploy that has typed it, on a selected machine. No batch
/// of that deploy starts unless it has succeeded.
/// </summary>
internal sealed class BeforeChecker(SimCluster cluster, RolloutChecker rollouts) : AgentObserver
{
    private readonly Dictionary<RolloutPart, SimRun> _runs = [];

    public static byte[] CommandOf(RolloutPart part) => ByteString.FromText($"migrate {part.Number}").Span.ToArray();

    public static bool IsBefore(SimRun run) => BeforeMark.ClaimOf(run.Event) is not null;

    public override void OnRunStarted(SimRun run)
    {
        if (IsBefore(run))
        {
            run.Agent.Host.Require(Examine(run));
            run.Duration = TimeSpan.FromSeconds(cluster.Random.Between(0, 1));
            run.Failure = cluster.World.Chaos.IsOn && cluster.Random.Below(4) == 0 ? SimRun.ExitFailure : null;
        }
        else if (rollouts.PartOf(run) is { Rollout.Options.HasBefore: true } part)
        {
            cluster.See("deploy: batch after -before");
            bool isMigrated = _runs.GetValueOrDefault(part) is { HasSucceeded: true };
            run.Agent.Host.Require(isMigrated ? null : $"it starts a batch of {part}, whose -before has not succeeded");
        }
    }

    private string? Examine(SimRun run)
    {
        RolloutPart? part = rollouts.Parts.Find(one => CommandOf(one).AsSpan().SequenceEqual(run.Event.Payload));
        if (part is not { Rollout.Options: { HasBefore: true, IsRollback: false } options })
        {
            return $"it starts the -before {run.Event.Id}, which nobody has typed";
        }

        if (!options.Target.Selects(run.Agent.Host.Name, run.Machine.Tags))
        {
            return $"it starts the -before of {part}, and is not selected";
        }

        return _runs.TryAdd(part, run) ? null : $"it starts the -before of {part} again";
    }
}
