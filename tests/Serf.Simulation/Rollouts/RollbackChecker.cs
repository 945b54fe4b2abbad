using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Rollouts;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// A rollback reaches every healthy server and is kept, whatever the sick ones do (<c>docs/protocol/kept.md#rollbacks</c>).
/// Only another rollout, the client's end, or a healthy server that fails in its batch may stop it. So may a server that
/// the same version has left out of service before, and then the client names <c>-expect</c>, except in an outage.
/// </summary>
internal sealed class RollbackChecker(SimCluster cluster, RolloutChecker rollouts, ServiceLog log) : AgentObserver
{
    // A result reaches the client in this time, even if a packet is lost.
    private static readonly TimeSpan _reportTime = TimeSpan.FromSeconds(2);

    // Those that have failed or refused a batch of a rollout.
    private readonly HashSet<(Machine, ulong Serial)> _unable = [];

    // When that was, for each batch.
    private readonly Dictionary<(Machine, EventId Batch), Instant> _refusedAt = [];

    // Those that have had a later rollout, or on which the process could not be started.
    private readonly HashSet<(Machine, ulong Serial)> _stopping = [];

    // When its transfer before the batches has ended.
    private readonly Dictionary<(Machine, ulong Serial), Instant> _fetched = [];

    // The batches whose command has succeeded there, or was refused. A refusal leaves no record, so a later client
    // only knows that the batch was sent (docs/protocol/rollouts.md#records).
    private readonly List<(Machine Machine, ByteString Name, ulong Content, ulong Serial)> _harmless = [];

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is UserEvent { Keep: { } keep, Files.IsFetchOnly: true })
        {
            _fetched.TryAdd((agent.Machine, keep.Serial), agent.Now);
        }
        else if (invocation.Event is UserEvent { Keep.Step: KeepStep.Batch } sent
            && (outcome.IsSuccess || outcome.Kind.IsRefusal))
        {
            _harmless.Add((agent.Machine, sent.Name, ContentHash.OfVersion(sent), sent.Keep.Serial));
        }

        if (invocation.Event is UserEvent { Keep.Step: KeepStep.Batch } batch && !outcome.IsSuccess)
        {
            if (outcome.IsReplaced || outcome.Failure == AgentProcesses.StartFailure)
            {
                _stopping.Add((agent.Machine, batch.Keep.Serial));
            }
            else
            {
                _unable.Add((agent.Machine, batch.Keep.Serial));
                _refusedAt[(agent.Machine, batch.Id)] = agent.Now;
            }
        }
    }

    /// <returns>Null, or why the rollback must not end like this.</returns>
    public string? Examine(RolloutPart part, RolloutPlanner planner)
    {
        if (planner.Stop?.Reason is StopReason.Abandoned or StopReason.AgentLost or StopReason.Conflict)
        {
            return null;
        }

        List<string> succeeded = planner.Succeeded;
        List<Machine> lacking = cluster.Machines.FindAll(machine => !succeeded.Exists(machine.HasHad));
        if (lacking.Exists(machine => MayStop(machine, part, planner.Outcome)))
        {
            return null;
        }

        if (!planner.MayKeep && (planner.Stop is { HasWayPast: true } || part.HasSaid("-expect"))
            && lacking.Exists(machine => MayBeTaken(machine, part)))
        {
            cluster.See("rollback: stopped by an earlier failure");
            return null;
        }

        cluster.See("rollback: passes a sick server", planner is { MayKeep: true, HasSucceeded: false });
        if (cluster.Machines.Find(machine => IsHealthy(machine, part) && !HasRun(machine, part)) is { } missed)
        {
            return $"{part} does not reach {missed}, and no healthy server has failed";
        }

        bool mustKeep = succeeded.Count >= part.Rollout.Options.Expectation.NeededOf(1);
        return mustKeep && !planner.MayKeep ? $"{part} is not kept, and no healthy server has failed" : null;
    }

    private static ulong SerialOf(RolloutPart part) => part.Rollout.Options.Target.Keep!.Serial;

    private static bool HasRun(Machine machine, RolloutPart part)
    {
        List<SimRun> runs = machine.Runs.FindAll(part.Rollout.Concerns);
        SimRun? before = runs.FindLast(run => run.StartedAt < part.BegunAt);
        return runs.Exists(run => (run == before || run.StartedAt >= part.BegunAt) && part.Rollout.IsVersionOf(run));
    }

    private bool MayBeTaken(Machine machine, RolloutPart part) =>
        IsStillTaken(machine, part) || HasFailedBefore(machine, part) || LooksTaken(machine, part);

    // An earlier batch of this version has taken it, and none has passed since. Other versions may have failed there too.
    private bool IsStillTaken(Machine machine, RolloutPart part) =>
        log.Outages.Exists(run => run.Machine == machine && run.StartedAt < part.BegunAt && rollouts.PartOf(run) is not null
            && part.Rollout.Concerns(run) && part.Rollout.IsVersionOf(run) && log.PassedAt(SimVersion.Of(run.Event)) <= run.StartedAt);

    private bool HasFailedBefore(Machine machine, RolloutPart part) =>
        (part.Sick.Contains(machine) || !log.Serves(machine, part.Rollout.Options.Name))
        && machine.Runs.FindLast(run => part.Rollout.Concerns(run) && rollouts.PartOf(run) != part) is { } last
        && part.Rollout.IsVersionOf(last);

    // It has had a batch of this version since that was last kept, and has no tag. The cause cannot be seen any more.
    private bool LooksTaken(Machine machine, RolloutPart part)
    {
        ByteString name = part.Rollout.Options.Name;
        ulong content = ContentHash.OfVersion(part.Rollout.Options.Version);
        ulong? kept = part.Entry.Agent?.Host.Serf.Kept.Table.Find(name)?.Find(content)?.Keep!.Serial;
        return part.Sick.Contains(machine) && _harmless.Exists(
            sent => (sent.Machine, sent.Name, sent.Content) == (machine, name, content)
                && sent.Serial > kept && sent.Serial < SerialOf(part));
    }

    private bool IsHealthy(Machine machine, RolloutPart part) =>
        RolloutChecker.Counts(machine, part) && !part.Sick.Contains(machine) && machine.DiskFullUntil < part.BegunAt
        && (part.Rollout.Options.IsCommand || part.Handlers[machine].Count > 0)
        && !_unable.Contains((machine, SerialOf(part))) && !Reach.WasBroken(part.Entry, machine, part.BegunAt)
        && !CannotFetch(machine, part);

    // A server that "cannot fetch" is untouched (docs/protocol/rollouts.md#who-goes-next).
    private bool CannotFetch(Machine machine, RolloutPart part)
    {
        if (part.Rollout.Options.Target.Files is null)
        {
            return false;
        }

        // A handler fetches only after its earlier run, whose files a slow disk may copy for longer than the timeout.
        Instant fetchedAt = _fetched.GetValueOrDefault((machine, SerialOf(part)), Instant.Never);
        if (fetchedAt > part.BegunAt + part.Rollout.Options.BatchTimeout && machine.CopiesUntil > part.BegunAt)
        {
            return true;
        }

        // The client's own node always hears it, but may be cut off from all that have the files.
        return fetchedAt == Instant.Never
            && cluster.Present.All(other => other == machine || Reach.WasBroken(machine, other, part.BegunAt));
    }

    // The version itself may be what has failed there, or hangs. Only a refusal that the client can hear rules that out.
    private bool MayStop(Machine machine, RolloutPart part, EventOutcome heard)
    {
        if (!part.HasSentTo(machine) || part.HadFailed.Contains(machine))
        {
            return false;
        }

        return machine.Runs.Exists(run => rollouts.PartOf(run) == part) || _stopping.Contains((machine, SerialOf(part)))
            || !HasRefusedInTime(machine, part, heard) || Reach.WasBroken(part.Entry, machine, part.BegunAt);
    }

    // "A node that has not finished when its batch times out keeps its place" (docs/protocol/rollouts.md#batches).
    private bool HasRefusedInTime(Machine machine, RolloutPart part, EventOutcome heard)
    {
        // After a refusal for an older command or for the premise, it gets another batch, which it may yet run.
        (EventId batch, Instant sentAt) = part.LastBatchOf(machine);
        if (!_refusedAt.TryGetValue((machine, batch), out Instant refusedAt))
        {
            return false;
        }

        // The client decides at the timeout, and may end seconds later, after its last survey.
        Instant decidedAt = Instant.Min(cluster.World.Now, sentAt + part.Rollout.Options.BatchTimeout);
        return refusedAt + _reportTime <= decidedAt
            || heard.Reports.Any(report => machine.HasHad(report.Key) && report.Value.IsFinal);
    }
}
