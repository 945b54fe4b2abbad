using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>What the commands, handlers and checks of rollouts do. Times are in seconds.</summary>
internal sealed class RolloutPrograms(SimCluster cluster, RolloutChecker checker) : AgentObserver
{
    private readonly List<SimRun> _restartingHandlers = [];
    private int _pendingCount;

    /// <summary>A run is about to restart its agent. A handler may be retried, and do so after its client has ended.</summary>
    public bool IsRestartPending => _pendingCount > 0
        || _restartingHandlers.Exists(static run => run.Machine.Agent?.Handlers.IsPending(run.Event) == true)
        || cluster.Agents.Any(HasRestartingBatch);

    /// <summary>The restart that a command causes may come before the command's end.</summary>
    public bool RestartsEarly { get; set; } = true;

    private SimRandom Random => cluster.Random;

    public override void OnRunStarted(SimRun run)
    {
        if (checker.PartOf(run)?.Rollout is not { } rollout)
        {
            return;
        }

        bool isChaotic = cluster.World.Chaos.IsOn;
        run.Duration = TimeSpan.FromSeconds(Random.Between(0, isChaotic && Random.Below(10) == 0 ? 12 : 0.3));
        if (run.Invocation.IsCheck)
        {
            bool isBroken = rollout.BrokenSlots.Contains(run.Machine.Slot);
            cluster.See("rollout: check of a broken version", isBroken);

            // An application takes its time to start. Once it is up, only a fault brings it down.
            bool isUp = run.Machine.Runs.Exists(
                one => one is { Invocation.IsCheck: true, HasSucceeded: true } && one.Event.Rollout == run.Event.Rollout);
            cluster.See("deploy: checked after the pause", isUp);
            run.Failure = isBroken || ((isChaotic || !isUp) && Random.Below(3) == 0) ? SimRun.ExitFailure : null;
            return;
        }

        run.Failure = Random.Happens(rollout.FailingRuns) ? SimRun.ExitFailure : null;

        // Some programs forget the restart.
        if (rollout.Options.Health is { AwaitsReturn: true } health && !(isChaotic && Random.Below(10) == 0))
        {
            PlanRestart(run, reboots: health.Return == NodeReturn.Reboot && !(isChaotic && Random.Below(10) == 0));
        }
    }

    // A stopping agent waits for a command, unless the service manager ends that too.
    public void PlanRestart(SimRun run, bool reboots)
    {
        if (!run.IsCommand)
        {
            _restartingHandlers.Add(run);
        }

        if (RestartsEarly && run.IsCommand && Random.Below(3) == 0)
        {
            run.Failure ??= Random.Below(2) == 0 ? "signal: terminated" : null;
            RestartSoon(run, reboots);
        }
        else
        {
            run.OnExit = () => RestartSoon(run, reboots);
        }
    }

    private void RestartSoon(SimRun run, bool reboots)
    {
        _pendingCount++;
        cluster.After(Random.Between(0, 0.5), () =>
        {
            _pendingCount--;

            // Of two handlers, the one that ends last restarts the agent. A single one does not wait for the sync.
            bool isSyncing = run is { IsCommand: false, HasSucceeded: true, Agent.Handlers.IsSyncingDisks: true };
            if (isSyncing && run.Agent.IsAvailable && run.Machine.HandlersOf(run.Event.Name.ToString()).Count > 1)
            {
                RestartSoon(run, reboots);
                return;
            }

            // The run itself is pending until the agent has seen its end.
            if (run is { IsCommand: false, Agent.IsAvailable: true } && run.SeenAt == Instant.Never && !isSyncing)
            {
                RestartSoon(run, reboots);
                return;
            }

            bool isLast = run.IsCommand || isSyncing || !run.Agent.Handlers.IsPending(run.Event);
            if (run.Agent.IsAvailable && isLast)
            {
                run.Agent.Terminate(leaves: true, () => Start(run.Machine, reboots));
            }
        });
    }

    private void Start(Machine machine, bool reboots)
    {
        if (reboots)
        {
            machine.Reboot();
        }

        cluster.After(Random.Between(0, 2), () => cluster.Start(machine));
    }

    // Its client has given up, while it waits behind an event from a fast clock. One from such a clock never runs.
    private static bool HasRestartingBatch(SimAgent agent) => agent.Handlers.Waiting().Any(
        batch => batch.Health is { AwaitsReturn: true }
            && !(batch.Signature?.SignedAt > agent.WallTime + SignatureGate.LeadMillisecondsMax));
}
