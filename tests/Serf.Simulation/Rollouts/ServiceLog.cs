using System.Collections.Generic;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// Which servers serve each kept name, as a load balancer sees it. A server stops when a process begins to install a
/// version. It serves again when that process and its check have succeeded, and it shows the tag. No client is asked.
/// </summary>
internal sealed class ServiceLog : AgentObserver
{
    private readonly HashSet<(Machine Machine, ByteString Name)> _serving = [];
    private readonly HashSet<SimRun> _takings = [];
    private readonly Dictionary<SimRun, Instant> _failedAt = [];
    private readonly Dictionary<SimVersion, Instant> _passedAt = [];

    /// <summary>The runs that have taken a serving server, which has not served that name since. Oldest first.</summary>
    public List<SimRun> Outages { get; } = [];

    public static SimRun? LastRunOf(Machine machine, ByteString name) =>
        machine.Runs.FindLast(run => run.Event.Name == name && !run.Invocation.IsCheck);

    public bool Serves(Machine machine, ByteString name) => machine.Agent is not null && _serving.Contains((machine, name));

    /// <summary>Its server was serving the name when it began.</summary>
    public bool HasTaken(SimRun run) => _takings.Contains(run);

    /// <summary>When the server first showed that the run has failed.</summary>
    public Instant FailedAt(SimRun run) => _failedAt.GetValueOrDefault(run, Instant.Never);

    /// <summary>When the version last brought a server into service.</summary>
    public Instant PassedAt(SimVersion version) => _passedAt.GetValueOrDefault(version, Instant.LongAgo);

    public override void OnKeptTags(SimAgent agent)
    {
        foreach (ByteString name in agent.Host.Serf.Deploys.Kept.Table.Entries.Select(static entry => entry.Name))
        {
            if (LastRunOf(agent.Machine, name) is not { IsAlive: false } last)
            {
                continue;
            }

            if (agent.KeptTagOf(name).Length > 0)
            {
                bool isTrue = !last.IsCommand || RolloutChecker.IsInService(last, last.Event.Health);
                if (isTrue && _serving.Add((agent.Machine, name)))
                {
                    _passedAt[SimVersion.Of(last.Event)] = agent.Now;
                    EndOutage(agent.Machine, name);
                }
            }
            else if (agent.Host.Serf.Deploys.Kept.Table.Find(name)?.Deletion?.Keep!.Serial > (last.Event.Keep?.Serial ?? 0))
            {
                _serving.Remove((agent.Machine, name));
                EndOutage(agent.Machine, name);
            }
            else if (agent.ShowsFailureOf(name))
            {
                _serving.Remove((agent.Machine, name));
                _failedAt.TryAdd(last, agent.Now);
            }
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (!run.Invocation.IsCheck && _serving.Remove((run.Machine, run.Event.Name)) && run.Event.Keep is not null
            && ReplacesVersion(run))
        {
            _takings.Add(run);
            Outages.Add(run);
        }
    }

    // A handler that was just added has nothing to replace, so the node keeps its tag.
    private static bool ReplacesVersion(SimRun run) =>
        run.IsCommand || run.Machine.Runs.Exists(one => one.Handler == run.Handler && one.HasSucceeded);

    private void EndOutage(Machine machine, ByteString name) =>
        Outages.RemoveAll(run => run.Machine == machine && run.Event.Name == name);
}
