using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Verdicts;

/// <summary>
/// A client with <c>-wait</c> or <c>-retry</c>. The production rule turns its reports into a verdict.
/// </summary>
internal sealed class Wait(SimAgent agent, ISentEvent sent, EventId id, VerdictChecker checker) : IResultSink
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    // A restarted agent has no entry for a member that failed while it was away.
    private readonly List<Machine> _failedBefore = agent.Machine.Cluster.Machines.FindAll(machine =>
        agent.Host.StatusOf(ByteString.FromText(machine.Name)) == MemberStatus.Failed
        || (machine.Agent is null
            && agent.Host.Serf.Absent.Unseen(agent.Now).Contains(ByteString.FromText(machine.Name))));

    public SimAgent Agent => agent;

    public ISentEvent Sent => sent;

    public EventId Id => id;

    public Instant BegunAt { get; } = agent.Now;

    /// <summary>The machines without whose success there is none.</summary>
    public required List<Machine> Counted { get; init; }

    /// <summary>There is no fault from before the event's sending until the end of this wait.</summary>
    public required bool IsCalm { get; init; }

    public bool IsRetry { get; init; }

    public EventOutcome Outcome { get; } = new(Expectation.All);

    /// <summary>Runs after the checks of the verdict.</summary>
    public Action<Wait>? Then { get; init; }

    public bool IsOpen => !IsEnded && !agent.Host.IsStopped;

    public bool IsTimedOut => BegunAt + Limit <= agent.Now;

    private bool IsEnded { get; set; }

    public override string ToString() => $"the wait for {sent} ({id})";

    /// <summary>
    /// By docs/protocol/commands.md, a node that was removed with <c>force-leave</c> is not counted by a retry, or if
    /// it had failed before the event.
    /// </summary>
    public bool MayLeaveOut(Machine machine) =>
        machine is { IsDismissed: true, HasLeft: true } && (IsRetry || _failedBefore.Contains(machine));

    public void Begin(RetryRequest retry) => agent.Enter(
        node => IsEnded =
            node.BeginRunWatch(id, follows: true, retry, outputSizeMax: 0, Limit, this, agent.Now) is not null);

    void IResultSink.Reported(ByteString node, EventReport report)
    {
        string failures = string.Join(", ", report.Results.Select(static one => $"[{one.Failure}]"));
        agent.Note($"{this} has of {node}: {report.State} {failures}");
        Outcome.Add(node.ToString(), report);
        Require(checker.ExamineReport(this, node.ToString(), report));
    }

    void IResultSink.Concluded(EventFate fate) => Outcome.Add(fate);

    void IResultSink.Ended()
    {
        agent.Note($"{this} ends with {Outcome.Verdict}");
        IsEnded = true;
        Outcome.Verify();
        Require(checker.ExamineVerdict(this));
        agent.Machine.Cluster.After(0, () => Then?.Invoke(this));
    }

    private void Require(string? complaint) => agent.Host.Require(complaint is null ? null : $"{this}: {complaint}");
}
