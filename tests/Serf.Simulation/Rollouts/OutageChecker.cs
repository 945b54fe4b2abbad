using System;
using System.Collections.Generic;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// A server that is asked runs the check of the version that it has installed last, and nothing else. A rollback stops
/// for an outage only if it is automatic, and such a check has failed.
/// </summary>
internal sealed class OutageChecker(SimCluster cluster) : AgentObserver
{
    private readonly List<SimRun> _checks = [];

    /// <summary>Does the step as the command line does.</summary>
    public static void Ask(AgentConnection connection, RolloutOptions options, ServiceCheckStep step, Action done)
    {
        byte[] text = [.. CheckRequest.Text];
        SentRollout plain = new(options with { Name = RemoteCommand.EventName });
        connection.Send(step.Target, plain.WireNameOf(step.Target, text, connection.Agent.RightTime), text, (id, refusal) =>
        {
            if (refusal is null)
            {
                connection.Read(id, HealthWait.TryTimeMax, Take, _ => done());
            }
            else
            {
                done();
            }
        });

        void Take(string node, EventReport report)
        {
            if (node == step.Node)
            {
                step.Report = report;
            }
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (CheckRequest.NameIn(run.Event) is not { } name)
        {
            return;
        }

        run.Agent.Host.Require(Examine(run, name));
        cluster.See("outage: a server in service is asked");
        run.Duration = TimeSpan.FromSeconds(cluster.Random.Between(0, 1));
        run.Failure = cluster.World.Chaos.IsOn && cluster.Random.Below(3) == 0 ? SimRun.ExitFailure : null;
        _checks.Add(run);
    }

    /// <returns>Null, or why the rollback must not stop for an outage.</returns>
    public string? ExamineStop(RolloutPart part)
    {
        cluster.See("outage: stops an automatic rollback");
        RolloutOptions options = part.Rollout.Options;
        bool hasFailed = _checks.Exists(
            run => run.Version.Name == options.Name && run.StartedAt >= part.BegunAt && run.Failure is not null);
        return options.IsAutomatic && hasFailed ? null : $"{part} stops for an outage without a reason";
    }

    private static string? Examine(SimRun run, ByteString name)
    {
        if (ServiceLog.LastRunOf(run.Machine, name) is not { IsAlive: false } installed)
        {
            return $"it checks {name}, which it has not installed";
        }

        bool isOwnCheck = SimVersion.Of(run.Version) == SimVersion.Of(installed.Event) && run.Handler == run.Version.Health?.Check;
        return isOwnCheck ? null : $"it starts '{run.Handler}' in place of the check of {SimVersion.Of(installed.Event)}";
    }
}
