using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Checkers;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Events;

/// <summary>
/// The promises to ordinary handlers (<c>docs/event-handlers.md#event-store</c>). A handler runs for each accepted
/// event that selects its node, if that node had joined or the sender listed it, and for no event that does not select
/// it. It runs again after a success only if the power has failed. A missing run needs one of the
/// <see cref="EventExcuses"/>.
/// </summary>
internal sealed class EventRunChecker(SimCluster cluster, ArrivalRecord arrivals) : AgentObserver
{
    // The Lamport time under which each machine has received an event.
    private readonly Dictionary<(Machine Machine, int Send), ulong> _received = [];

    // When it has received those events that no power failure can have taken since.
    private readonly Dictionary<(Machine Machine, int Send), Instant> _stored = [];

    // The events that a handler has read from the store. They count as held, but never as coalesced.
    private readonly HashSet<(Machine Machine, int Send)> _read = [];

    // The events for which a handler does not run again by itself.
    private readonly HashSet<(Machine Machine, int Send, string Handler)> _over = [];
    private readonly Dictionary<Machine, Instant> _powerLostAt = [];
    private readonly Dictionary<(Machine Machine, string Handler), Instant> _progressLostAt = [];
    private readonly HashSet<Machine> _vanished = [];
    private readonly HashSet<(Machine Machine, string Handler)> _refusedFastClock = [];
    private readonly List<Debt> _debts = [];

    public List<SentEvent> Sends { get; } = [];

    private ExcuseTally Excuses => cluster.World.Report.Excuses;

    /// <returns>Null for an event of another workload.</returns>
    public SentEvent? SendOf(UserEvent userEvent) =>
        userEvent.Name.ToString() is SentEvent.Plain or SentEvent.Coalesced or SentEvent.Signed
            ? Sends[BitConverter.ToInt32(userEvent.Payload)]
            : null;

    /// <summary>The client is told that the event is sent.</summary>
    public void Accept(SentEvent send, SimAgent agent, EventId id)
    {
        if (!send.IsForged)
        {
            List<Machine> debtors = [.. cluster.Present.Where(machine => send.IsFor(machine)
                && (arrivals.HasJoined(machine) || StatusOf(machine, agent) != MemberStatus.None))];
            cluster.See("event owed by a new machine", debtors.Exists(static machine => !machine.IsFounder));
            _debts.Add(new Debt(send, id.Time, agent.Now, agent.Machine, !arrivals.HasJoined(agent.Machine), debtors));
        }
    }

    /// <param name="counts">The excuses go into the report.</param>
    /// <returns>Null, or a run that is still owed.</returns>
    public string? Unhandled(bool counts)
    {
        HashSet<(Excuse Excuse, Machine Cause)> used = [];
        foreach (Debt debt in _debts)
        {
            foreach (Machine machine in debt.Debtors.Where(machine => !machine.IsRetired && !Holds(machine, debt.Send)))
            {
                List<string> handlers = machine.HandlersOf(debt.Send.Name);
                foreach (string handler in handlers.Where(one => !IsOver(machine, debt.Send, one)))
                {
                    if (ExcuseFor(debt, machine, handler) is not { } excuse)
                    {
                        return $"{machine} has not finished {handler} for {debt.Send} of {debt.Sender}";
                    }

                    used.Add(excuse);
                }
            }
        }

        if (counts)
        {
            used.ToList().ForEach(one => Excuses.Use(one.Excuse));
        }

        return null;
    }

    public override void OnAgentEnding(SimAgent agent, bool isPowerLost)
    {
        if (isPowerLost)
        {
            NotePowerFailure(agent);
        }

        if (agent.Machine.IsRetired && agent.IsKilled)
        {
            Excuses.Count(EventExcuses.VanishedMachines);
            _vanished.Add(agent.Machine);
        }
        else if (agent.Machine.IsRetired)
        {
            Excuses.Count(EventExcuses.RetiredMachines);
            foreach (Debt debt in _debts.Where(debt => debt.Sender == agent.Machine))
            {
                debt.Heirs.AddRange(cluster.Agents.Where(other => WasUndisturbed(agent, other, debt.AcceptedAt)));
            }
        }
    }

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        if (SendOf(userEvent) is { } send)
        {
            _received[(agent.Machine, send.Number)] = userEvent.LamportTime;
            _stored.TryAdd((agent.Machine, send.Number), agent.Now);
        }
    }

    // An agent that was killed just after it had stored an event has never delivered it.
    public override void OnEventsRead(SimAgent agent, IReadOnlyList<UserEvent> events)
    {
        foreach (UserEvent userEvent in events)
        {
            if (SendOf(userEvent) is { } send)
            {
                _read.Add((agent.Machine, send.Number));
            }
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (SendOf(run.Event) is not { } send)
        {
            return;
        }

        Instant lostAt = _powerLostAt.GetValueOrDefault(run.Machine, Instant.LongAgo);
        List<SimRun> earlier = run.Machine.Runs.FindAll(other => other.Handler == run.Handler);
        List<SimRun> successes =
            earlier.FindAll(other => other.HasSucceeded && other.SeenAt != Instant.Never && other.IsOf(send));
        if (run.Invocation.IsRepeat
            && successes.RemoveAll(other => other.Agent != run.Agent && run.Machine.DiskFullUntil >= other.SeenAt) > 0)
        {
            Excuses.Use(EventExcuses.RetryWithoutResult);
        }

        SimHost host = run.Agent.Host;
        host.Require(send.IsForged || !send.IsFor(run.Machine) ? $"{run.Handler} runs for {send}, and must not" : null);
        host.Require(earlier.Exists(static other => other.IsAlive) ? $"two runs of {run.Handler} overlap" : null);
        host.Require(successes.Exists(other => other.SeenAt > lostAt || IsSynced(other))
            ? $"{run.Handler} runs for {send} again, although it has succeeded"
            : null);
        host.Require(run.Event.Signature?.SignedAt > run.Agent.WallTime + SignatureGate.LeadMillisecondsMax
            ? $"{run.Handler} runs for {send}, which is not valid yet"
            : null);
        cluster.See("held event ran", run.Event.Admission is { Rejection: not null });
        Excuses.Count(NodeExcuses.Runs);
        if (successes.Count > 0)
        {
            Excuses.Use(NodeExcuses.AgainAfterPowerFailure);
        }
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;
        if (SendOf(userEvent) is { } send && isOver)
        {
            // A handler that is behind may read an event from the store before the node delivers it.
            _received.TryAdd((agent.Machine, send.Number), userEvent.LamportTime);
            _over.Add((agent.Machine, send.Number, handler));
            if (outcome.Kind.IsRefusal)
            {
                agent.Host.Require(
                    MayRefuse(agent, send, invocation, handler) ? null : $"{send} ends with '{outcome.Failure}'");
            }
        }
    }

    // The machine has the event, and must not run it: a signature from a clock that is hours ahead is not valid before
    // the world ends.
    private bool Holds(Machine machine, SentEvent send) =>
        send.SignerError > 0
        && (_received.ContainsKey((machine, send.Number)) || _read.Contains((machine, send.Number)));

    private bool MayRefuse(SimAgent agent, SentEvent send, HandlerInvocation invocation, string handler)
    {
        if (send.IsForged)
        {
            cluster.See("forged event refused");
            return true;
        }

        if (ExcuseForRefusal(agent, send, invocation, handler) is not { } excuse)
        {
            return false;
        }

        // One fast clock affects a series of events.
        if (excuse != EventExcuses.EventFromFastClock || _refusedFastClock.Add((agent.Machine, handler)))
        {
            Excuses.Use(excuse);
        }

        return true;
    }

    private Excuse? ExcuseForRefusal(SimAgent agent, SentEvent send, HandlerInvocation invocation, string handler)
    {
        Machine machine = agent.Machine;
        if (invocation is { IsRepeat: true, Retry: { } retry }
            && (machine.ClockError != 0 || send.SignerError > 0 || retry.Validity.IsInDoubtAt(agent.WallTime)))
        {
            return EventExcuses.RetryUnderWrongClock;
        }

        List<SentEvent> waiting = Sends.FindAll(other => other.Name == send.Name && !other.IsForged
            && other.IsFor(machine) && !_over.Contains((machine, other.Number, handler)));
        if (send.SignerError > 0 && waiting.Exists(other => other.SignerError < send.SignerError))
        {
            cluster.See("event from a fast clock refused");
            return EventExcuses.EventFromFastClock;
        }

        // The node's clock is wrong, and it has got an event whose signer's clock was wrong in the same direction.
        int direction = Math.Sign(machine.ClockError);
        bool isMisled = direction != 0 && Sends.Exists(other => other != send
            && Math.Sign(other.SignerError) == direction && _received.ContainsKey((machine, other.Number)));
        return isMisled ? EventExcuses.EventBetweenWrongClocks : null;
    }

    private static MemberStatus StatusOf(Machine machine, SimAgent agent) =>
        agent.Host.StatusOf(ByteString.FromText(machine.Name));

    // Its agent has had time to sync the handler's progress.
    private static bool IsSynced(SimRun run) =>
        run.SeenAt + SimAgent.SyncTime < run.Agent.EndedAt && !run.Agent.WasFrozenSince(run.SeenAt)
        && run.Machine.DiskFullUntil < run.SeenAt;

    private void NotePowerFailure(SimAgent agent)
    {
        Machine machine = agent.Machine;
        _powerLostAt[machine] = agent.Now;
        foreach (SentEvent send in Sends)
        {
            if (_stored.TryGetValue((machine, send.Number), out Instant at) && agent.MayNotHaveSynced(at))
            {
                _stored.Remove((machine, send.Number));
            }

            foreach (string handler in machine.HandlersOf(send.Name))
            {
                if (!machine.IsFounder && !machine.Checkpoints.HasSynced(handler))
                {
                    _progressLostAt[(machine, handler)] = agent.Now;
                }
            }
        }
    }

    // Nothing but lost packets has kept the sender from passing an event of that time on to this founder.
    private bool WasUndisturbed(SimAgent sender, SimAgent receiver, Instant since) =>
        receiver is { IsAvailable: true, Machine.IsFounder: true } && receiver.StartedAt < since
        && receiver.Machine.DiskFullUntil < since && cluster.CutUntil < since
        && StatusOf(receiver.Machine, sender) == MemberStatus.Alive;

    /// <returns>Null, or the excuse and the machine that has caused it.</returns>
    private (Excuse, Machine)? ExcuseFor(Debt debt, Machine machine, string handler)
    {
        int number = debt.Send.Number;
        if (debt.AcceptedAt <= _progressLostAt.GetValueOrDefault((machine, handler), Instant.LongAgo))
        {
            return (EventExcuses.EventBeforeFirstProgress, machine);
        }

        if (machine == debt.Sender || _stored.ContainsKey((machine, number)))
        {
            return null;
        }

        if (debt.Sender.IsRetired && !cluster.Present.Any(one => _stored.ContainsKey((one, number)))
            && !debt.Heirs.Exists(static heir => heir.IsAvailable))
        {
            return _vanished.Contains(debt.Sender)
                ? (EventExcuses.EventLostWithSender, debt.Sender)
                : (EventExcuses.EventLostInRetirement, debt.Sender);
        }

        if (debt.IsEarly && !cluster.Machines.Exists(one => one.IsFounder && _received.ContainsKey((one, number))))
        {
            return (EventExcuses.EarlyEventNotSent, debt.Sender);
        }

        return debt.Time < arrivals.CutoffMaxOf(machine) ? (EventExcuses.EventBelowCutoff, machine) : null;
    }

    private bool IsOver(Machine machine, SentEvent send, string handler)
    {
        if (_over.Contains((machine, send.Number, handler)))
        {
            return true;
        }

        // Of events that are coalesced, a node skips all but the newest.
        return send.Name == SentEvent.Coalesced && _received.TryGetValue((machine, send.Number), out ulong time)
            && Sends.Exists(other => other.Role == send.Role && other.Nodes.SequenceEqual(send.Nodes)
                && _over.Contains((machine, other.Number, handler)) && _received[(machine, other.Number)] >= time);
    }

    /// <param name="Time">Its Lamport time.</param>
    /// <param name="IsEarly">The sender had not joined.</param>
    /// <param name="Debtors">The machines that must run it.</param>
    private sealed record Debt(
        SentEvent Send, ulong Time, Instant AcceptedAt, Machine Sender, bool IsEarly, List<Machine> Debtors)
    {
        /// <summary>The agents to which the sender could pass it on before it retired.</summary>
        public List<SimAgent> Heirs { get; } = [];
    }
}
