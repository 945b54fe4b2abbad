using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Deploys.Rollouts;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>Runs the clients of all rollouts, and has their exit codes checked.</summary>
internal sealed class RolloutClients
{
    private readonly SimCluster _cluster;
    private readonly RolloutChecker _checker;
    private readonly OutageChecker _outages;
    private readonly TurnChecker _turns;
    private readonly ServiceChecker _service;
    private readonly List<RolloutPart> _open = [];

    public RolloutClients(SimCluster cluster)
    {
        (_cluster, _checker) = (cluster, new RolloutChecker(cluster, Log));
        Programs = new RolloutPrograms(cluster, _checker);
        _outages = new OutageChecker(cluster);
        _turns = new TurnChecker(cluster, _checker, Log);
        _service = new ServiceChecker(cluster, _checker, Log);
        cluster.Observers.AddRange([Log, _service, _checker, _outages, _turns, new BeforeChecker(cluster, _checker), Programs]);
    }

    /// <summary>The faults are over, and only one rollout of a name runs at a time. It must succeed.</summary>
    public bool IsCalm { get; set; }

    /// <summary>No new version restarts an agent, so all can take turns, and no excuse applies to that.</summary>
    public bool IsStrict { get => _turns.IsStrict; set => _turns.IsStrict = _service.IsStrict = value; }

    /// <summary>In calm: a scene makes commands or checks fail, so rollouts may fail too.</summary>
    public bool IsOutage { get; set; }

    public bool MustSucceed => IsCalm && !IsOutage;

    public ServiceLog Log { get; } = new();

    /// <summary>In calm: rollouts may fail on these machines.</summary>
    public HashSet<Machine> Sick { get; } = [];

    public RolloutPrograms Programs { get; }

    private SimRandom Random => _cluster.Random;

    /// <summary>Two clients compete for a name. A new node serves one only once it has joined.</summary>
    public bool MayBegin(SimAgent agent, string name) =>
        _open.FindAll(part => part.Rollout.Options.Name.ToString() == name).Count < 2
        && (agent.Host.Serf.Swim.AliveCount > 1 || agent.Machine.IsFounder);

    public RolloutOptions DrawFlags(RolloutOptions options)
    {
        bool returns = !IsStrict && Random.Below(IsCalm ? 10 : 5) == 0;
        NodeReturn awaited = returns ? (NodeReturn)(1 + Random.Below(2)) : NodeReturn.None;
        string check = options.IsCommand && Random.Below(4) > 0 ? "check" : "";
        TimeSpan timeout = TimeSpan.FromSeconds(IsCalm ? 60 : 3 + Random.Below(8));
        return options with
        {
            BatchSize = new(1 + Random.Below(IsCalm && !IsStrict ? 4 : 2)),
            FailureCountMax = Sick.Count == 0 && Random.Below(3) == 0 ? new(1 + Random.Below(2)) : null,
            Pause = TimeSpan.FromSeconds(Random.Below(5) == 0 ? 1 : 0),
            BatchTimeout = timeout,
            Health = awaited != NodeReturn.None || check.Length > 0 ? new(check, awaited, timeout) : null,
        };
    }

    /// <summary>Draws how the version of a rollout behaves.</summary>
    public SentRollout DrawPrograms(RolloutOptions options, bool isSigned) => new(options)
    {
        IsSigned = isSigned,
        FailingRuns = IsCalm ? 0 : Random.Below(2) * 0.2,
        BrokenSlots = !IsCalm && Random.Below(3) == 0 ? _cluster.AnySlots() : [],
    };

    /// <param name="options">Those of the rollout, with the place from which it resumes.</param>
    public void Begin(
        SimAgent agent, SentRollout rollout, RolloutOptions options, Action<RolloutClient> ended,
        Action<RolloutPlanner, AgentConnection, Action>? keepEarly = null)
    {
        RolloutPart part = _checker.Begin(rollout, agent.Machine);
        _open.Add(part);
        bool dies = !IsCalm && Random.Below(4) == 0;
        new RolloutClient(agent, options, part, End)
        {
            StepsLeft = dies ? Random.Below(30) : int.MaxValue,
            KeepEarly = keepEarly,
        }.Begin();

        void End(RolloutClient client)
        {
            _open.Remove(part);
            Examine(part, client);
            ended(client);
        }
    }

    /// <returns>Null, or what has not ended.</returns>
    public string? Unfinished()
    {
        if (_open.Count > 0)
        {
            return $"{_open[0]} has not ended";
        }

        return Programs.IsRestartPending ? "a restart is pending" : null;
    }

    private void Examine(RolloutPart part, RolloutClient client)
    {
        if (client.Planner is { Stop.Reason: StopReason.Outage })
        {
            Scenarios.Require(_outages.ExamineStop(part));
        }

        if (client.Failure is { } failure)
        {
            _cluster.See($"rollout failed: {part.Rollout.Kind}");
            bool passesSick = client.MayKeep && client.Planner!.Sick.TrueForAll(node => Sick.Any(one => one.HasHad(node)));
            _cluster.See("rollback: passes a sick server", passesSick && part.Rollout.Options.IsRollback);
            Scenarios.Require(MustSucceed && !passesSick ? $"{part} fails without any fault: {failure}" : null);
            return;
        }

        _cluster.See($"rollout succeeded{(IsCalm ? " in calm" : "")}: {part.Rollout.Kind}");
        Scenarios.Require(_checker.ExamineSuccess(part, client.Planner!.Outcome));
    }
}
