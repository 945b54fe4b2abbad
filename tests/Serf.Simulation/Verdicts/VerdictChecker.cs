using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Commands;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Verdicts;

/// <summary>
/// Compares what clients are told with the processes that have run
/// (<c>docs/event-handlers.md#wait-for-the-results</c>).
/// Whatever the faults, no report and no success may be untrue. Without faults, each node that fails needs a run that
/// has failed, a reason that its client has given it, or one of the <see cref="VerdictExcuses"/>.
/// </summary>
internal sealed class VerdictChecker(SimCluster cluster) : AgentObserver
{
    private const string CommandName = "run";

    // A result crosses the slowest links in this time.
    private static readonly TimeSpan _reportTime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<EventId, UserEvent> _events = [];

    // The commands that a client was told a machine has not started.
    private readonly HashSet<(Machine Machine, EventId Id)> _refusals = [];

    // The commands that a machine has refused after their signatures had expired.
    private readonly HashSet<(Machine Machine, EventId Id)> _expired = [];

    private ExcuseTally Excuses => cluster.World.Report.Excuses;

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging) =>
        _events[userEvent.Id] = userEvent;

    public override void OnRunStarted(SimRun run) => run.Agent.Host.Require(
        _refusals.Contains((run.Machine, run.Event.Id))
            ? $"it starts {run.Event.Id}, which it has reported as refused"
            : null);

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is UserEvent { Command: not null, Signature: { } signature } command
            && outcome.Kind.IsRefusal && signature.ExpiresAt <= agent.WallTime)
        {
            _expired.Add((agent.Machine, command.Id));
        }
    }

    /// <summary>
    /// The machines that are selected, have work to do, and are members for all that a client can know.
    /// </summary>
    /// <param name="isCalm">No short-lived machine goes during the wait.</param>
    public List<Machine> CountedFor(SimAgent agent, ISentEvent sent, bool isCalm) => cluster.Machines.FindAll(machine =>
        sent.IsFor(machine) && (sent.Name == CommandName || machine.HandlersOf(sent.Name).Count > 0)
        && (isCalm || machine.Lifetime != NodeLifetime.Ephemeral) && IsExpected(machine, agent));

    /// <returns>Null, or what is untrue in the report of a node.</returns>
    public string? ExamineReport(Wait wait, string node, EventReport report)
    {
        Machine machine = cluster.Machines.First(one => one.HasHad(node));
        if (report.ReplacedBy is { } newer
            && (newer.Time < wait.Id.Time || _events[newer].Name.ToString() != wait.Sent.Name))
        {
            return $"{node} reports that {newer} has replaced it";
        }

        List<SimRun> runs = RunsOf(wait, machine, report);
        cluster.See("report of a replaced event", report.ReplacedBy is not null);
        if (report.Results.FirstOrDefault(result => !IsTrue(result, runs)) is { } untrue)
        {
            return $"{node} reports '{untrue.Failure}' for attempt {untrue.Attempt} of {untrue.Command}, "
                + "and no run has ended so";
        }

        if (report.IsSuccess && !HasSucceeded(wait, machine, report))
        {
            return $"{node} reports a success, and has not had one of each handler";
        }

        cluster.See("report of a disk error", report.HasDiskError);
        if (report.HasDiskError && machine.DiskFullUntil < wait.BegunAt)
        {
            return $"{node} reports '{report.Results[0].Failure}', and has had room since before the wait";
        }

        if (report.State == RunState.NoHandler && wait.Counted.Contains(machine))
        {
            return $"{node} reports that it has no handler";
        }

        if (wait.Sent.Name == CommandName && report.Results is [{ Kind.IsRefusal: true }])
        {
            _refusals.Add((machine, wait.Id));
            return runs.Count > 0 ? $"{node} reports '{report.Results[0].Failure}', and has started it" : null;
        }

        return null;
    }

    /// <returns>Null, or why the verdict of a wait that has ended is untrue.</returns>
    public string? ExamineVerdict(Wait wait)
    {
        Machine? failed = wait.Counted.Find(machine => !HasSucceeded(wait, machine) && !wait.MayLeaveOut(machine));
        bool hasSuccess = cluster.Machines.Exists(machine => HasSucceeded(wait, machine));
        bool isSuccess = wait.Outcome.Verdict == OutcomeVerdict.Success;
        cluster.See(
            $"verdict {(isSuccess ? "success" : "failure")}{(wait.IsCalm ? " in calm" : "")}: {wait.Sent.Name}");
        Excuses.Count(VerdictExcuses.CalmWaits, wait.IsCalm ? 1 : 0);
        if (isSuccess)
        {
            string? complaint = failed is null ? null : $"it succeeds, and {failed} has not";
            return hasSuccess ? complaint : "it succeeds, and no node has";
        }

        return wait.IsCalm ? ExamineCalmFailure(wait, hasSuccess) : null;
    }

    /// <summary>
    /// Results outlive their agent, so a later client must learn of each success that had time to be stored.
    /// </summary>
    /// <returns>Null, or a success that a wait in a calm cluster has not been told.</returns>
    public string? ExamineHistory(Wait wait)
    {
        foreach (Machine machine in cluster.Present.Where(machine => machine.HandlersOf(wait.Sent.Name).Count > 0))
        {
            List<SimRun> runs = RunsOf(wait, machine, report: null);
            bool isStored = machine.HandlersOf(wait.Sent.Name).TrueForAll(handler =>
                runs.FindLast(run => run.Handler == handler) is { HasSucceeded: true } last && IsStored(last, wait));
            EventReport? report = ReportOf(wait, machine);
            cluster.See("success of an earlier agent reported", isStored && runs[^1].Agent != machine.Agent);
            if (isStored && report is not ({ IsSuccess: true } or { IsOutOfOrder: true }))
            {
                return $"{wait} on {wait.Agent}: {machine} has succeeded long ago, and reports {report?.State}";
            }
        }

        return null;
    }

    // A machine may have been renamed since it has answered.
    private static EventReport? ReportOf(Wait wait, Machine machine) =>
        wait.Outcome.Reports.Where(pair => machine.HasHad(pair.Key))
            .OrderBy(static pair => pair.Value.State == RunState.Down).FirstOrDefault().Value;

    // The founders have known each other from the start, so whatever has happened, none may forget another.
    private static bool IsExpected(Machine machine, SimAgent agent)
    {
        MemberStatus status = agent.Host.StatusOf(ByteString.FromText(machine.Name));
        return status switch
        {
            MemberStatus.Alive => true,
            _ when machine.Lifetime == NodeLifetime.Ephemeral => false,
            MemberStatus.None => machine.IsFounder && agent.Machine is { IsFounder: true, IsDismissed: false }
                && !machine.IsDismissed,
            _ => !machine.IsDismissed && (status == MemberStatus.Failed || machine.Lifetime == NodeLifetime.Lasting),
        };
    }

    private static bool IsStored(SimRun run, Wait wait) =>
        run.SeenAt != Instant.Never && run.Event.Id == wait.Id && run.Machine.DiskFullUntil < run.StartedAt
        && run.SeenAt + SimAgent.SyncTime < Instant.Min(run.Agent.EndedAt, wait.BegunAt)
            && !run.Agent.WasFrozenSince(run.SeenAt);

    private bool Names(Wait wait, Machine machine) =>
        _events.GetValueOrDefault(wait.Id)?.Target?.Names(ByteString.FromText(machine.Name)) == true;

    // The other kinds of failure say nothing about a process.
    private static bool IsTrue(HandlerResult result, List<SimRun> runs) =>
        result.Kind is not (FailureKind.None or FailureKind.Exited or FailureKind.Stopped)
        || (result.Kind == FailureKind.Stopped && runs.Count == 0)
        || runs.Exists(run => run.HasExited && run.Handler == result.Command && (run.Failure ?? "") == result.Failure);

    private string? ExamineCalmFailure(Wait wait, bool hasSuccess)
    {
        if (wait.Counted.Find(machine => IsOpen(wait, machine)) is { } open)
        {
            return $"it ends without any fault, and without a result of {open}";
        }

        List<Machine> failed = wait.Counted.FindAll(machine => !HasSucceeded(wait, machine));
        foreach (Machine machine in failed.Where(machine => !HasCauseToFail(wait, machine)))
        {
            if (ExcuseForNode(wait, machine) is not { } excuse)
            {
                return $"{machine} is healthy, and has not run it";
            }

            Use(excuse, wait);
        }

        if (failed.Count == 0 && !HasCauseToFail(wait, hasSuccess))
        {
            if (ExcuseForVerdict(wait, hasSuccess) is not { } excuse)
            {
                return $"it ends with {wait.Outcome.Verdict} without any fault, and no run has failed";
            }

            Use(excuse, wait);
        }

        return null;
    }

    // A name that is behind, as on a thin link or with a worker that backs off, keeps all its clients waiting.
    private void Use(Excuse excuse, Wait wait) =>
        Excuses.UseFor(excuse, cause: excuse == VerdictExcuses.WaitReachedItsLimit ? wait.Sent.Name : wait.Id);

    private static bool IsOpen(Wait wait, Machine machine) => ReportOf(wait, machine)?.State switch
    {
        RunState.Ended => false,
        RunState.Waiting => !wait.IsTimedOut,
        _ => true,
    };

    // The machine has not succeeded.
    private bool HasCauseToFail(Wait wait, Machine machine)
    {
        EventReport? report = ReportOf(wait, machine);
        if (wait.Sent.IsRefusedBy(machine))
        {
            return true;
        }

        return HasForEachHandler(wait, machine, RunsOf(wait, machine, report).FindAll(static run => run.HasExited));
    }

    // No counted machine lacks a success.
    private bool HasCauseToFail(Wait wait, bool hasSuccess)
    {
        // By docs/event-handlers.md, a node without a handler is "not counted, unless `-node` names it". Neither
        // does a handler run on a named node that a tag filter leaves out.
        if (cluster.Present.Any(machine => Names(wait, machine)
            && (machine.HandlersOf(wait.Sent.Name).Count == 0 || !wait.Sent.IsFor(machine))))
        {
            return true;
        }

        if (hasSuccess)
        {
            // Another client's retry may have succeeded after a node had reported its failure.
            return wait.Counted.Exists(machine =>
                ReportOf(wait, machine) is { State: RunState.Ended, IsSuccess: false } report
                && RunsOf(wait, machine, report).Exists(static run => run.Invocation.IsRepeat));
        }

        // Either nobody has a handler for it, or it is a job, which no particular machine owes.
        bool isJob = cluster.Present.Any(machine => machine.Handlers.Exists(
            handler => handler.StartsWith($"one:{wait.Sent.Name}", StringComparison.Ordinal)));
        return !isJob || cluster.Machines.Exists(
            machine => RunsOf(wait, machine, report: null).Exists(static run => run.HasExited));
    }

    private Excuse? ExcuseForNode(Wait wait, Machine machine)
    {
        if (_expired.Contains((machine, wait.Id)))
        {
            return VerdictExcuses.CommandExpiredOnItsWay;
        }

        if (IsOutOfOrder(wait, ReportOf(wait, machine)))
        {
            return VerdictExcuses.EventsOutOfOrder;
        }

        // A command waits for nothing but its files.
        bool mayWait = wait.Sent is not SentCommand { IsBuild: false, Files: null };
        bool isWaiting = ReportOf(wait, machine)?.State == RunState.Waiting;
        return mayWait && isWaiting ? VerdictExcuses.WaitReachedItsLimit : null;
    }

    private Excuse? ExcuseForVerdict(Wait wait, bool hasSuccess)
    {
        if (wait.Outcome.Reports.Values.Any(report => IsOutOfOrder(wait, report)))
        {
            return VerdictExcuses.EventsOutOfOrder;
        }

        bool IsOnItsWay(SimRun run) => run.SeenAt == Instant.Never || run.SeenAt + _reportTime > cluster.World.Now;
        bool isUnfinished = !hasSuccess
            || cluster.Present.Any(machine => RunsOf(wait, machine, ReportOf(wait, machine)).Exists(IsOnItsWay));
        return wait.IsTimedOut && isUnfinished ? VerdictExcuses.WaitReachedItsLimit : null;
    }

    private bool IsOutOfOrder(Wait wait, EventReport? report) =>
        report is { IsOutOfOrder: true, OutOfOrderWith: { } other } && _events[other].Name.ToString() == wait.Sent.Name;

    // A copy of a command has its own result. Any other event is the same under each ID that it gets.
    private List<SimRun> RunsOf(Wait wait, Machine machine, EventReport? report)
    {
        if (report?.ReplacedBy is { } id)
        {
            UserEvent newer = _events[id];
            return machine.Runs.FindAll(
                run => run.Event.Name == newer.Name && run.Event.Payload.SequenceEqual(newer.Payload));
        }

        return machine.Runs.FindAll(run => run.IsCommand ? run.Event.Id == wait.Id : run.IsOf(wait.Sent));
    }

    private bool HasSucceeded(Wait wait, Machine machine) => HasSucceeded(wait, machine, ReportOf(wait, machine));

    private bool HasSucceeded(Wait wait, Machine machine, EventReport? report) =>
        HasForEachHandler(wait, machine, RunsOf(wait, machine, report).FindAll(static run => run.HasSucceeded));

    private static bool HasForEachHandler(Wait wait, Machine machine, List<SimRun> runs) =>
        runs.Count > 0 && (wait.Sent.Name == CommandName
            || machine.HandlersOf(wait.Sent.Name).TrueForAll(handler => runs.Exists(run => run.Handler == handler)));
}
