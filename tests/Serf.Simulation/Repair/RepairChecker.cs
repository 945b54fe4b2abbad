using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Repair;

/// <summary>
/// Judges retries by the runs that it has seen. A command is a role and a version, and an edit changes only the version.
/// </summary>
internal sealed class RepairChecker(SimCluster cluster) : AgentObserver
{
    private readonly HashSet<(Machine, string Role, EventId)> _succeeded = [];
    private readonly HashSet<(Machine Machine, string Role, EventId Id)> _failed = [];
    private readonly Dictionary<(Machine, string Name), UserEvent> _newest = [];

    /// <summary>The operator has asked to run events again that have succeeded.</summary>
    public bool RunsAll { get; set; }

    public static string RoleOf(string command) => command.Split('-')[0];

    public bool HasSucceeded(Machine machine, string role, EventId id) => _succeeded.Contains((machine, role, id));

    /// <summary>The events without coalescing that a handler has given up, and has not finished since.</summary>
    public List<EventId> FailedOn(Machine machine) =>
        [.. _failed.Where(one => one.Machine == machine).Select(static one => one.Id).Distinct().OrderBy(static id => id.Time)];

    public override void OnRunStarted(SimRun run)
    {
        (Machine, string) key = (run.Machine, $"{run.Event.Name}");
        UserEvent? newest = _newest.GetValueOrDefault(key);
        if (run.Invocation.IsRepeat)
        {
            bool hasSucceeded = HasSucceeded(run.Machine, RoleOf(run.Handler), run.Event.Id);
            run.Agent.Host.Require(hasSucceeded && !RunsAll ? $"a retry runs {run.Event.Id}, which has succeeded" : null);
            bool isOld = run.Event.Coalesce && newest is not null && run.Event.IsBefore(newest);
            run.Agent.Host.Require(isOld ? $"a retry runs {run.Event.Id} after the newer {newest!.Id}" : null);
            cluster.See("retried run");
            cluster.See("retry of a changed command", run.Machine.Runs.Exists(old =>
                old.Event.Id == run.Event.Id && RoleOf(old.Handler) == RoleOf(run.Handler) && old.Handler != run.Handler));
        }

        _newest[key] = newest is null || newest.IsBefore(run.Event) ? run.Event : newest;
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;
        (Machine, string, EventId) key = (agent.Machine, RoleOf(handler), userEvent.Id);
        if (outcome.IsSuccess)
        {
            _succeeded.Add(key);
            _failed.Remove(key);
        }
        else if (isOver && !userEvent.Coalesce)
        {
            _failed.Add(key);
        }
    }
}
