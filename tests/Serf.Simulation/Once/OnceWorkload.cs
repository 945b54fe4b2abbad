using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Once;

/// <summary>Clients call <c>serf once</c>, beside other workloads.</summary>
internal sealed class OnceWorkload : Workload
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(15);

    private readonly OnceChecker _checker;

    // The voters at the first start of each key. They only tell what a campaign has covered.
    private readonly Dictionary<string, VoterSet> _firstVoters = [];

    // The lasting machines that have been voters, each with the lineage in which it was.
    private readonly HashSet<(Machine Machine, ulong Lineage)> _servers = [];

    // The machines that have retired in order, and those that have known a set.
    private readonly HashSet<Machine> _retired = [];
    private readonly HashSet<Machine> _knowingSet = [];
    private int _keyCount;

    public OnceWorkload(SimCluster cluster)
        : base(cluster) => _checker = new OnceChecker(
            cluster.World, () =>
                Voters.Where(static agent => !agent.Machine.Votes.IsFull).Select(static agent => agent.Host));

    /// <summary>Machines may go faster than the voters can change.</summary>
    public bool MayNeedReset { get; init; } = true;

    private List<SimAgent> Voters => [.. Cluster.Agents.Where(CanVote)];

    private SimReport Report => Cluster.World.Report;

    // An event store is all that a voter needs.
    public override void Equip(Machine machine) => machine.Votes.WriteSecondsMax = Random.Below(2) == 0 ? 0.005 : 0.2;

    public override void Begin(double pace = 1) => Cluster.Repeat(pace, SendAny);

    /// <summary>Calls a new key, the latest one or any earlier one, at times on a second node too.</summary>
    public override void SendAny(SimAgent agent)
    {
        int way = Random.Below(3);
        _keyCount += way == 0 ? 1 : 0;
        string key = $"key{(way == 2 ? Random.Below(_keyCount + 1) : _keyCount)}";
        foreach (SimAgent? caller in (SimAgent?[])[agent, Random.Below(2) == 0 ? Cluster.AnyAgent() : null])
        {
            if (caller is not null && CanVote(caller))
            {
                Call(caller, key);
            }
        }
    }

    // Each call ends at its timeout at the latest, and leaves no work behind.
    public override string? Unfinished() => null;

    /// <summary>In a calm cluster, every call is decided, and a new key starts.</summary>
    public override string? Examine()
    {
        List<SimAgent> agents = Voters;
        if (agents.Count < 2)
        {
            return null;
        }

        RemoveWhoHoldsUpFirstSet(agents);
        if (EnsureMajority(agents) is { } error)
        {
            return error;
        }

        List<List<OnceResult>> calls = agents.ConvertAll(agent => Call(agent, "last"));
        calls.AddRange(Enumerable.Range(0, Math.Min(_keyCount, 8)).Select(number => Call(agents[^1], $"key{number}")));
        Cluster.RunUntil(
            () => calls.Exists(static call => call.Count == 0) ? "a call does not end" : null, 16, step: 0.5);
        if (calls.Find(static call => call is not [{ Outcome: OnceOutcome.Won or OnceOutcome.Taken }]) is { } failed)
        {
            return $"a call in a calm cluster has ended with [{string.Join(", ", failed)}]";
        }

        return _checker.HasStarted("last") ? null : "a new key has not started in a calm cluster";
    }

    public override void OnAgentEnding(SimAgent agent, bool isPowerLost)
    {
        if (agent.Votes?.Set is { } set)
        {
            // A renamed voter is removed first, and added again later.
            _servers.UnionWith(set.Voters.Select(MachineOf)
                .Where(static one => one is { Lifetime: NodeLifetime.Lasting, ChangesName: false })
                .Select(server => (server, set.Lineage)));
            _knowingSet.Add(agent.Machine);
        }

        if (agent is { Machine.IsRetired: true, IsEnding: true, IsKilled: false })
        {
            _retired.Add(agent.Machine);
        }
    }

    private static bool CanVote(SimAgent agent) => agent is { Votes: not null, Machine.AnnouncedRelease.IsKnown: true };

    private Machine MachineOf(Voter voter) => Cluster.Machines.First(machine => machine.HasHad(voter.Name.ToString()));

    // The first set waits for the members that might know one. Each call has told its user to remove those that are gone.
    private void RemoveWhoHoldsUpFirstSet(List<SimAgent> agents)
    {
        if (_knowingSet.Count > 0 || agents.Exists(static agent => agent.Votes!.Set is not null))
        {
            return;
        }

        // Most clusters just have not needed a set so far.
        _ = Call(agents[0], "first");
        Cluster.Run(_timeout.TotalSeconds);
        if (agents.Exists(static agent => agent.Votes!.Set is not null))
        {
            return;
        }

        foreach (Machine gone in Cluster.Machines.FindAll(static one => one is { LifeCount: > 0, Agent: null }))
        {
            Report.Excuses.UseFor(OnceChecker.OnceFirstSetHeldUp, this);
            agents[0].Host.ForceLeave(ByteString.FromText(gone.Name), prune: true);
        }

        _ = Call(agents[0], "first");
        Cluster.Run(_timeout.TotalSeconds);
    }

    private string? EnsureMajority(List<SimAgent> agents)
    {
        List<VoteStore> books = agents.ConvertAll(static agent => agent.Votes!);
        Report.Excuses.Count(OnceChecker.Examinations);
        if (VoterMajority.Exists(books))
        {
            return null;
        }

        if (!MayNeedReset)
        {
            return $"the voters {VoterMajority.LatestOf(books)} need a reset";
        }

        // The set does not shrink when lasting servers stop. Those that have voted apart from it were never its own.
        int goneCount = Cluster.Machines.Count(static machine => machine.IsRetired);
        int serverCount = VoterMajority.LatestOf(books) is { } latest
            ? _servers.Count(server => server.Lineage == latest.Lineage)
            : _servers.DistinctBy(static server => server.Machine).Count();
        if (2 * goneCount < Math.Min(serverCount, Limits.VoterCountMax))
        {
            return $"the voters {VoterMajority.LatestOf(books)} need a reset, although most servers live";
        }

        bool IsGone(Voter voter) => MachineOf(voter).IsRetired;
        bool HasVanished(Voter voter) => IsGone(voter) && !_retired.Contains(MachineOf(voter));
        bool hasHadSet = _knowingSet.Any(machine => machine.IsRetired && !_retired.Contains(machine));
        if (_checker.Reset(books, HasVanished, IsGone, hasHadSet) is { } complaint)
        {
            return complaint;
        }

        Report.See(JobCoveragePoint.OnceVotersReset);
        List<string?> errors = agents[0].Machine.ResetVoters();
        Cluster.Run(_timeout.TotalSeconds);
        return errors is [null] ? null : $"a reset of the voters has ended with [{string.Join(", ", errors)}]";
    }

    private List<OnceResult> Call(SimAgent agent, string key)
    {
        List<OnceResult> results = [];
        OnceParameters order = new(ByteString.FromText(key), 0, TimeSpan.FromDays(7), _timeout) { ReportsRun = true };
        agent.Enter(node => node.Once.Begin(order, new OnceClient(static () => true, End), agent.Now));
        return results;

        void End(OnceResult result)
        {
            agent.Note($"has called {key}: {result}");
            results.Add(result);
            Cluster.See($"once: {result.Outcome}");
            Check(agent, key, result);
        }
    }

    private void Check(SimAgent agent, string key, OnceResult result)
    {
        VoterSet? set = agent.Votes!.Set;
        if (result.Outcome == OnceOutcome.Taken)
        {
            bool isChanged =
                set is not null && _firstVoters.TryGetValue(key, out VoterSet? first) && !first.Voters.Any(set.Has);
            Report.See(isChanged ? JobCoveragePoint.OnceTakenAfterAllVotersChanged : JobCoveragePoint.OnceTaken);
        }
        else if (result.Outcome == OnceOutcome.Won)
        {
            agent.Host.Require(_checker.Begin(key, agent.Host, result.Ticket));
            Report.See(JobCoveragePoint.OnceStarted);
            if (set is not null)
            {
                _firstVoters.TryAdd(key, set);
            }
        }
    }
}
