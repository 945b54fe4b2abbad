using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Once;
using Serf.Primitives;
using Serf.Simulation.Once;

namespace Serf.Simulation.Jobs;

/// <summary>Calls of <c>serf once</c> in a world of the work queue, and their promises.</summary>
/// <param name="running">The agents that run.</param>
internal sealed class OnceCallChecker(SimWorld world, Func<IEnumerable<JobAgent>> running)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(15);

    private readonly OnceChecker _checker = new(world, () => running()
        .Where(static agent => agent is { Votes: not null, Machine.SharesWork: true, Machine.Disk.IsFull: false })
        .Select(static agent => agent.Host));

    // The voters at the first start of each key. They only tell what a campaign has covered.
    private readonly Dictionary<string, VoterSet?> _firstVoters = [];
    private int _keyCount;

    /// <summary>Calls a new key, the latest one or any earlier one.</summary>
    public void Call(JobAgent? agent)
    {
        int way = world.Random.Below(3);
        _keyCount += way == 0 ? 1 : 0;
        if (agent is { Votes: not null, Machine.SharesWork: true })
        {
            Call(agent, $"key{(way == 2 ? world.Random.Below(_keyCount + 1) : _keyCount)}");
        }
    }

    /// <summary>In a calm cluster, every call is decided, and a new key starts.</summary>
    /// <param name="mayReset">Machines may have gone faster than the voters could change.</param>
    /// <returns>Null, or what went wrong.</returns>
    public string? Examine(List<JobAgent> agents, bool mayReset)
    {
        agents = agents.FindAll(static agent => agent is { Votes: not null, Machine.SharesWork: true });
        if (agents.Count < 2)
        {
            return null;
        }

        List<VoteStore> books = agents.ConvertAll(static agent => agent.Votes!);
        world.Report.Excuses.Count(OnceChecker.Examinations);
        bool needsSet = agents.TrueForAll(static agent => agent.Machine.Release.IsAtLeast118);
        if (!VoterMajority.Exists(books) && (needsSet || mayReset))
        {
            string? error = mayReset ? "has not ended" : "is needed";
            world.Report.See(JobCoveragePoint.OnceVotersReset);
            _checker.Reset();
            agents[0].Host.Enter(() => agents[0].Host.Serf.BeginVoterReset((fault, _) => error = mayReset ? fault : error, world.Now));
            world.RunUntil(world.Now + _timeout);
            if (error is not null)
            {
                return $"a reset of the voters {VoterMajority.LatestOf(books)}: {error}";
            }
        }

        List<List<OnceResult>> calls = [.. agents.Select(agent => Call(agent, "last"))];
        calls.AddRange(Enumerable.Range(0, Math.Min(_keyCount, 8)).Select(number => Call(agents[^1], $"key{number}")));
        for (Instant end = world.Now + _timeout; world.Now <= end && calls.Exists(static call => call.Count == 0);)
        {
            world.RunUntil(world.Now + TimeSpan.FromMilliseconds(500));
        }

        return calls.Find(static call => call is not [{ Outcome: OnceOutcome.Won or OnceOutcome.Taken }]) is { } failed
            ? $"a call in a calm cluster has ended with [{string.Join(", ", failed)}]"
            : _checker.HasStarted("last") ? null : "a new key has not started in a calm cluster";
    }

    private List<OnceResult> Call(JobAgent agent, string key)
    {
        List<OnceResult> results = [];
        OnceParameters order = new(ByteString.FromText(key), 0, TimeSpan.FromDays(7), _timeout) { ReportsRun = true };
        agent.Host.Enter(() => agent.Host.Serf.BeginOnce(order, new OnceClient(static () => true, End), world.Now));
        return results;

        void End(OnceResult result)
        {
            agent.Note($"has called {key}: {result}");
            results.Add(result);
            Check(agent, key, result.Outcome);
        }
    }

    private void Check(JobAgent agent, string key, OnceOutcome outcome)
    {
        // While a member runs release 1.12, the cluster has no agreed set.
        VoterSet? set = agent.Votes!.Set;
        if (outcome == OnceOutcome.Taken)
        {
            bool isChanged = set is not null && _firstVoters.GetValueOrDefault(key)?.Voters.Any(set.Has) == false;
            world.Report.See(isChanged ? JobCoveragePoint.OnceTakenAfterAllVotersChanged : JobCoveragePoint.OnceTaken);
        }
        else if (outcome == OnceOutcome.Won)
        {
            agent.Host.Require(_checker.Begin(key, agent.Host));
            world.Report.See(JobCoveragePoint.OnceStarted);
            _firstVoters.TryAdd(key, set);
        }
    }
}
