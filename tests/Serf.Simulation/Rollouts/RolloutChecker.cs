using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;
using static Serf.Deploys.Rollouts.MemberSelection;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// The promises of rollouts, by the simulator's own record of the runs. A node is <i>in service</i> again when its run
/// has succeeded or was cut off by the expected restart, it has returned, and a check has passed after that.
/// <list type="number">
/// <item>Of the nodes that one client has begun on, at most a batch and the tolerated failures are out of service. At
/// most a batch of them are not known to the client as failed or down. Nothing can pace the return of nodes that
/// were down when they got a plain batch. A kept version costs nothing on a server that was out of service
/// when its batch was sent, or when it began. <see cref="ServiceChecker"/> counts across clients.</item>
/// <item>No handler or command begins an older rollout after a newer one. Kept events have their own order.</item>
/// <item>At exit code 0, each node that counts has been in service with this version, and had begun no other when the
/// client last asked.</item>
/// <item>The only processes of a command's rollout are the command and the check that the user has typed.</item>
/// </list>
/// </summary>
internal sealed class RolloutChecker(SimCluster cluster, ServiceLog log) : AgentObserver
{
    public List<RolloutPart> Parts { get; } = [];

    private ExcuseTally Excuses => cluster.World.Report.Excuses;

    public RolloutPart Begin(SentRollout rollout, Machine entry)
    {
        Excuses.Count(RolloutExcuses.Clients);
        Parts.Add(new RolloutPart(rollout, (ulong)Parts.Count + 1, entry, log));
        return Parts[^1];
    }

    /// <returns>Null unless the process is for a batch.</returns>
    public RolloutPart? PartOf(SimRun run) => Parts.Find(part => part.Number == run.Event.Rollout.Hash);

    /// <inheritdoc cref="RolloutExcuses.BatchOutlivesTurn"/>
    public bool OutlivesTurn(SimRun run)
    {
        if (PartOf(run) is not { } part)
        {
            return false;
        }

        return part.EndedAt <= run.StartedAt || Parts.Exists(other => other.BegunAt <= run.StartedAt
            && other.Rollout.Options.Name == run.Event.Name && other.Rollout.Options.Target.Keep?.Serial > run.Event.Keep!.Serial);
    }

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Rollout == default)
        {
            return;
        }

        RolloutPart? part = PartOf(run);
        run.Agent.Host.Require(part is null || !IsTyped(run, part.Rollout)
            ? $"it starts '{run.Handler}' for {run.Event.Id}, which nobody has typed"
            : null);
        if (!run.Invocation.IsCheck)
        {
            run.Agent.Host.Require(ExamineOrder(run, part!) ?? ExamineBatch(run, part!));
        }
    }

    /// <returns>Null, or why the client must not exit with 0.</returns>
    public string? ExamineSuccess(RolloutPart part, EventOutcome outcome)
    {
        List<Machine> counted = cluster.Machines.FindAll(machine => Counts(machine, part));
        if (part.Rollout.Options.Expectation is { IsShare: false, Number: int needed })
        {
            List<string> succeeded = outcome.Nodes(static one => one == NodeOutcome.Succeeded);
            cluster.See("rollout: failure tolerated", counted.RemoveAll(machine => !succeeded.Exists(machine.HasHad)) > 0);
            if (succeeded.Count < needed)
            {
                return $"{part} succeeds with {succeeded.Count} of {needed} nodes";
            }
        }

        foreach (Machine machine in counted)
        {
            List<SimRun> runs = machine.Runs.FindAll(part.Rollout.Concerns);
            List<List<SimRun>> byHandler = part.Rollout.Options.IsCommand
                ? [runs]
                : part.Handlers[machine].ConvertAll(handler => runs.FindAll(run => run.Handler == handler));
            bool hasServed = byHandler.TrueForAll(ofHandler => HasServed(ofHandler, part.Rollout));
            if (hasServed && !byHandler.Exists(ofHandler => HasOtherVersion(ofHandler, part)))
            {
                continue;
            }

            bool isCounted = outcome.Nodes(static one => one != NodeOutcome.Excused).Exists(machine.HasHad);
            if (!isCounted && machine.Lifetime == NodeLifetime.Ephemeral)
            {
                Excuses.Use(RolloutExcuses.ShortLivedNodeNotCounted);
            }
            else if (!hasServed)
            {
                return $"{part} succeeds, and {machine} has not been in service with that version";
            }
            else
            {
                if (part.Surveyed.Any(machine.HasHad))
                {
                    return $"{part} succeeds, and {machine} has begun another version";
                }

                Excuses.Use(RolloutExcuses.NewerRolloutUnseen);
            }
        }

        return null;
    }

    private static bool IsTyped(SimRun run, SentRollout rollout) =>
        rollout.IsVersionOf(run) && (!run.Invocation.IsCheck || run.Handler == rollout.Options.Health?.Check);

    private static string? ExamineOrder(SimRun run, RolloutPart part)
    {
        if (run.IsCommand && run.Machine.Runs.Exists(other => other.Event.Id == run.Event.Id))
        {
            return $"it starts the batch {run.Event.Id} again";
        }

        SimRun? last = run.Machine.Runs.FindLast(
            other => part.Rollout.Concerns(other) && (run.IsCommand || other.Handler == run.Handler));
        if (last is null || part.Rollout.Options.Keeps || part.Rollout.IsVersionOf(last))
        {
            return null;
        }

        if (last.IsAlive)
        {
            return $"it starts {run.Event.Id} beside {last.Event.Id}";
        }

        return EventId.Compare(last.Event.Rollout, run.Event.Rollout) > 0
            ? $"it starts {run.Event.Id} after {last.Event.Id}, whose rollout is newer"
            : null;
    }

    private static bool HasOtherVersion(List<SimRun> runs, RolloutPart part) =>
        runs.FindLast(run => run.StartedAt < part.SurveyedAt) is { } last && !part.Rollout.IsVersionOf(last);

    public static bool Counts(Machine machine, RolloutPart part)
    {
        RolloutOptions options = part.Rollout.Options;
        if (!options.Target.IsEverybody && !options.Target.Selects(ByteString.FromText(machine.Name), machine.Tags))
        {
            return false;
        }

        if (part.Unprepared.Contains(machine) && !part.HasSentTo(machine))
        {
            return false;
        }

        if (options.Keeps && options.Target.Nodes.Count == 0 && part.HasLostBeforeBatch(machine))
        {
            return false;
        }

        List<RpcMember> listed = (part.MembersAtBatch ?? part.Members).FindAll(one => machine.HasHad(NameOf(one)));
        if (listed.Exists(static one => IsAlive(one) && !one.HasUnknownTags))
        {
            return !machine.IsRetired;
        }

        // The founders have known each other from the start, so whatever has happened, none may forget another.
        return !options.Keeps && machine is { IsFounder: true, IsDismissed: false, Lifetime: NodeLifetime.Lasting }
            && part.Entry is { IsFounder: true, IsDismissed: false };
    }

    public static bool IsCutOff(SimRun run)
    {
        if (run.HasExited)
        {
            return FailureText.KindOf(run.Failure) is FailureKind.Terminated or FailureKind.Interrupted;
        }

        return run.Agent is { Host.IsStopped: true, IsKilled: false };
    }

    private static bool HasReturned(SimAgent agent, SimRun run, NodeReturn awaited) => awaited switch
    {
        NodeReturn.Restart => agent != run.Agent,
        NodeReturn.Reboot => agent.Boot != run.Agent.Boot,
        _ => true,
    };

    // A handler that has a kept version already does not run, so nothing restarts its agent.
    private bool HasServed(List<SimRun> runs, SentRollout rollout)
    {
        List<SimRun> own = runs.FindAll(run => PartOf(run)?.Rollout == rollout);
        if (own.Count == 0 && rollout.Options.Target.Details is { IsForced: false })
        {
            // The check of a deploy runs all the same, but a rollback sends such a node no batch.
            bool isChecked = rollout.Options is not { Health.Check.Length: > 0, IsRollback: false } || (runs is [{ } any, ..]
                && any.Machine.Runs.Exists(run => run.HasSucceeded && PartOf(run)?.Rollout == rollout));
            return isChecked && runs.Exists(
                run => rollout.IsVersionOf(run) && IsInService(run, run.IsCommand ? run.Event.Health : null));
        }

        return own.Exists(run => IsInService(run, rollout.Options.Health));
    }

    public static bool IsInService(SimRun run, HealthWait? health)
    {
        if (health is null)
        {
            return run.HasSucceeded;
        }

        if (!run.HasSucceeded && !(health.AwaitsReturn && IsCutOff(run)))
        {
            return false;
        }

        if (health.Check.Length == 0)
        {
            return HasReturned(run.Machine.LastAgent!, run, health.Return);
        }

        return PassedCheckOf(run, health) is not null;
    }

    /// <returns>The first check that has passed after the run and the return; null for none.</returns>
    public static SimRun? PassedCheckOf(SimRun run, HealthWait health) => run.Machine.Runs.Find(
        check => check is { Invocation.IsCheck: true, HasSucceeded: true } && check.Event.Name == run.Event.Name
            && (check.Event.Id == run.Event.Id || IsRecheck(check, run)) && HasReturned(check.Agent, run, health.Return));

    // A node that has failed only its check tries that again under a request of its own.
    private static bool IsRecheck(SimRun check, SimRun run) => check.Event.Role.IsCatchUp
        && SimVersion.Of(check.Event) == SimVersion.Of(run.Event)
        && run == run.Machine.Runs.FindLast(
            one => one.StartedAt <= check.StartedAt && !one.Invocation.IsCheck && one.Event.Name == run.Event.Name);

    private bool IsOutOfService(Machine machine, RolloutPart part, SimRun starting)
    {
        List<SimRun> runs = machine.Runs.FindAll(run => !run.Invocation.IsCheck && PartOf(run) == part);
        if (machine == starting.Machine)
        {
            runs.Add(starting);
        }

        bool isPaced = part.Rollout.Options.Keeps || !part.SentWhileDown.Any(machine.HasHad);
        return isPaced && runs.GroupBy(static run => run.Handler)
            .Any(ofHandler => !ofHandler.Any(run => IsInService(run, part.Rollout.Options.Health)));
    }

    private string? ExamineBatch(SimRun run, RolloutPart part)
    {
        List<Machine> away = cluster.Machines.FindAll(machine => IsOutOfService(machine, part, run));
        cluster.See("rollout: goes on beside a failure", away.Count > part.Rollout.Options.BatchSize.Number);
        if (IsWithinLimits(away, part, run))
        {
            return null;
        }

        away.RemoveAll(machine => machine.Lifetime == NodeLifetime.Ephemeral && part.Uncounted.Any(machine.HasHad));
        if (!IsWithinLimits(away, part, run))
        {
            return $"{part} has too many nodes out of service: {string.Join(", ", away)}";
        }

        Excuses.Use(RolloutExcuses.ShortLivedNodeNotCounted);
        return null;
    }

    private bool IsWithinLimits(List<Machine> away, RolloutPart part, SimRun starting)
    {
        RolloutOptions options = part.Rollout.Options;
        List<Machine> counted = away.FindAll(machine => !options.Keeps || IsTaken(machine) || IsNew(machine));
        int awaitedCount = counted.Count(machine => !part.GivenUp.Any(machine.HasHad));
        return counted.Count <= part.OutageCountMax && awaitedCount <= options.BatchSize.Number;

        bool IsTaken(Machine machine) => !part.SentWhileOut.Contains(machine)
            && machine.Runs.Append(starting).Any(run => run.Machine == machine && log.HasTaken(run) && PartOf(run) == part);

        bool IsNew(Machine machine) => !machine.Runs.Exists(run => part.Rollout.Concerns(run) && PartOf(run) != part);
    }
}
