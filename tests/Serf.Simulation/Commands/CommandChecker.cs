using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Deploys.Runs;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Reports;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Commands;

/// <summary>
/// The promises of <c>serf run</c>: a command starts only if it is signed, at most once, and only now.
/// </summary>
internal sealed class CommandChecker(SimCluster cluster) : AgentObserver
{
    private const string ReceivedCommands = "commands that a node has received";

    /// <summary>The power has failed while a default store was full. The command must still not start again.</summary>
    public static readonly Excuse CommandWithoutDisk = new(
        nameof(CommandWithoutDisk), "docs/protocol/event-store.md",
        "From the first write that fails, all changes of the event files stay in memory", ReceivedCommands, 0.002);

    // The commands that a machine has received while its store kept its changes in memory.
    private readonly HashSet<(Machine Machine, EventId Id)> _unsaved = [];

    // The agent's clock when it has stored a command.
    private readonly Dictionary<(SimAgent Agent, EventId Id), long> _stored = [];
    private readonly HashSet<(SimAgent Agent, EventId Id)> _refused = [];
    private readonly HashSet<(SimAgent Agent, int Send)> _stopped = [];

    public List<SentCommand> Sends { get; } = [];

    /// <returns>Null if the event differs from all that were planned.</returns>
    public SentCommand? Find(UserEvent userEvent) => Sends.Find(send =>
        send.Payload.AsSpan().SequenceEqual(userEvent.Payload) && send.Name == userEvent.Name.ToString()
        && (send.IsBuild || send.WireName.Equals(SenderMark.RemoveFrom(userEvent.WireName.Span))));

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        if (userEvent.Command is null)
        {
            return;
        }

        _stored.TryAdd((agent, userEvent.Id), agent.WallTime);
        cluster.World.Report.Excuses.Count(ReceivedCommands);
        if (agent.Machine.Runs.Exists(run => run.Event.Id == userEvent.Id))
        {
            bool wasUnsaved = _unsaved.Contains((agent.Machine, userEvent.Id));
            agent.Host.Require(wasUnsaved ? null : "it has lost the event of a command that has run");
            cluster.World.Report.Excuses.UseFor(CommandWithoutDisk, agent);
        }

        if (agent.Store?.Events.DiskError is not null)
        {
            _unsaved.Add((agent.Machine, userEvent.Id));
        }
    }

    public override void OnCommandRefused(SimAgent agent, UserEvent command)
    {
        cluster.See("event store full");
        agent.Host.Require(
            _stored.ContainsKey((agent, command.Id)) ? $"it refuses {command.Id}, which it has stored before" : null);
        _refused.Add((agent, command.Id));
    }

    // The stop has gone to the handlers' thread just before this check.
    public override void OnStopRequested(SimAgent agent, EventId id, Signature signature)
    {
        if (agent.Machine.AllowsCommands && Sends.Find(one => one.Ids.Contains(id)) is { Stop: { } signed } send
            && signed.Proof.SequenceEqual(signature.Proof))
        {
            agent.Handlers.Post(() =>
            {
                _stopped.Add((agent, send.Number));
                bool goesOn = agent.Handlers.Processes.Running.Exists(
                    run => run is { IsAlive: true, IsStopped: false } && run.IsOf(send));
                agent.Host.Require(goesOn ? $"it does not stop {send}" : null);
            });
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        bool isRequestedCheck = CheckRequest.NameIn(run.Event) is not null;
        if (run.IsCommand && (!run.Invocation.IsCheck || isRequestedCheck))
        {
            run.Agent.Host.Require(
                ComplaintAboutStart(run) is { } complaint ? $"it starts the command {run.Event.Id} {complaint}" : null);
        }

        // What a batch or a deploy runs, and where, belongs to their checkers.
        if (run.IsCommand && !run.Event.IsDeploy && run.Event.Rollout == default && !BeforeChecker.IsBefore(run) && !isRequestedCheck)
        {
            run.Agent.Host.Require(
                run.Script is not CommandRun ? $"the handler '{run.Handler}' receives a command" : null);
            SentCommand? send = Find(run.Event);
            run.Agent.Host.Require(send is null ? $"it starts {run.Event.Id}, which nobody has signed" : null);
            run.Agent.Host.Require(
                ComplaintAbout(run, send!) is { } complaint ? $"it starts {send} {complaint}" : null);
            run.Agent.Host.Require(send!.Files is null ? null : FileChecker.ComplaintAbout(run, send.Files));
        }
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is UserEvent { Command: not null, IsDeploy: false } command && command.Rollout == default)
        {
            cluster.See(command.Files is null
                ? outcome.Failure?.Split(';')[0] ?? "success"
                : $"command with files: {outcome.Kind}");
            agent.Host.Require(
                outcome.Kind.IsStop && Find(command)?.Stop is null
                    ? $"it stops {command.Id} without a signature"
                    : null);
        }
    }

    private string? ComplaintAboutStart(SimRun run)
    {
        if (run.Event.Signature is not { } signature)
        {
            return "without a signature";
        }

        SimAgent agent = run.Agent;
        long age = agent.WallTime - signature.SignedAt;
        long limit = signature.ExpiresAt - signature.SignedAt;

        // The limit holds in both directions when a command arrives (docs/protocol/run.md#start). If the clock is set
        // back before its start, "the signer's clock may be up to 10 minutes ahead" (docs/security.md).
        long firstAge = _stored.GetValueOrDefault((agent, run.Event.Id), agent.WallTime) - signature.SignedAt;
        long leadMax = firstAge < -limit ? limit : Math.Max(limit, SignatureGate.LeadMillisecondsMax);

        // The record of a deploy is valid as long as its key is listed.
        bool expires = run.Event.Keep is not { Step: KeepStep.Record };
        int runningCount = agent.Handlers.Processes.Running.Count(static one => one.IsCommand && !one.Invocation.IsCheck);
        (bool IsBroken, string Text)[] rules =
        [
            (!run.Machine.AllowsCommands, "without run_signers"),
            (!run.Machine.ListsRunSigner, "although its signer is not listed"),
            (expires && (age > limit || age < -leadMax), $"{age} ms after its signing"),
            (expires && age > (agent.Now - agent.StartedAt).TotalMilliseconds + 1, "although it is older than the agent"),
            (_refused.Contains((agent, run.Event.Id)), "after it has refused it"),
            (agent.Handlers.IsDraining, "during its shutdown"),
            (runningCount >= CommandAdmission.CountMax, $"while {runningCount} commands run"),
        ];
        return Array.Find(rules, static rule => rule.IsBroken).Text;
    }

    private string? ComplaintAbout(SimRun run, SentCommand send)
    {
        Machine machine = run.Machine;
        (bool IsBroken, string Text)[] rules =
        [
            (machine.Runs.Exists(other => other.IsOf(send)), "again"),
            (send.IsFetchOnly, "although it only fetches files"),
            (!send.IsFor(machine) || send.Excluded.Contains(machine.Slot), "although it is for other nodes"),
            (_stopped.Contains((run.Agent, send.Number)), "after its stop"),
        ];
        return Array.Find(rules, static rule => rule.IsBroken).Text;
    }
}
