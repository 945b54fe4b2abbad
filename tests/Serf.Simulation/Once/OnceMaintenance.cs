using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Once;

/// <summary>
/// Lasting servers stop, start and retire in any order and at any pace, and ephemeral nodes vanish, without other
/// faults. Whenever a majority of the servers is up, each call must be decided, without a reset.
/// </summary>
/// <param name="members">The machines of a calm cluster. Those that go for good are taken out.</param>
/// <param name="call">Calls a key, and checks that it does not start twice.</param>
internal sealed class OnceMaintenance(
    SimCluster cluster, List<Machine> members, Func<Machine, string, List<OnceResult>> call)
{
    public const string LargeExaminations = "examinations of more than six servers";

    /// <summary>Most servers were shut down, and most voters have not returned. Nobody can replace them then.</summary>
    public static readonly Excuse OnceWaitsForVoters = new(
        nameof(OnceWaitsForVoters), "docs/protocol/once.md", "A majority of the servers need not include them.",
        LargeExaminations, 0.3);

    private const int StepCount = 12;

    private readonly SimRandom _random = cluster.Random;
    private readonly List<Machine> _stopped = [];
    private readonly bool _defaultStoresVote = members.TrueForAll(static one => one.Store is null || one.HasDefaultStore);

    // The votes of the processes that have ended. They may know a later set than any running one.
    private readonly List<VoteStore> _lastBooks = [];

    // No majority of the servers was up at some time since the last decided call.
    private bool _hasPaused;

    private List<Machine> Servers => members.FindAll(machine =>
        machine is { Store: not null, Lifetime: NodeLifetime.Lasting } && (_defaultStoresVote || !machine.HasDefaultStore));

    private List<Machine> Up => [.. Servers.Except(_stopped)];

    private bool IsMajorityUp => Up.Count >= VoterSet.MajorityOf(Servers.Count);

    public void Run(string name)
    {
        for (int step = 0; step < StepCount; step++)
        {
            if (_random.Happens(0.7))
            {
                Stop(_random.Happens(0.4) ? Up.Count : _random.Below(Up.Count + 1));
            }

            int missingCount = Math.Max(VoterSet.MajorityOf(Servers.Count) - Up.Count, 0);
            Start(_random.Happens(0.7) ? missingCount : _random.Below(_stopped.Count + 1));
            if (IsMajorityUp && Examine($"{name}.{_random.Below(step + 1)}") && _random.Happens(0.2))
            {
                Retire();
            }
        }
    }

    private void Stop(int count)
    {
        double pauseMax = _random.Happens(0.3) ? 0 : _random.Happens(0.5) ? 0.3 : 3;
        foreach (Machine server in _random.Shuffled([.. Up])[..count])
        {
            _stopped.Add(server);
            _lastBooks.Add(server.Agent!.Votes!);
            server.Leave();
            cluster.Run(_random.Between(0, pauseMax));
        }

        _hasPaused |= !IsMajorityUp;
        if (members.Find(static one => one.Lifetime == NodeLifetime.Ephemeral) is { } runner && _random.Happens(0.2))
        {
            members.Remove(runner);
            runner.Kill();
        }

        cluster.RunUntil(() => _stopped.Exists(static one => one.Agent is not null) ? "a server does not stop" : null);
    }

    private void Start(int count)
    {
        foreach (Machine server in _random.Shuffled([.. _stopped])[..count])
        {
            _stopped.Remove(server);
            server.Start();
            server.Join(members);
            cluster.Run(_random.Between(0, _random.Happens(0.5) ? 0.05 : 3));
        }
    }

    // The voters decide a retirement, so a majority of the other servers is up.
    private void Retire()
    {
        Machine server = Servers[_random.Below(Servers.Count)];
        List<Machine> others = Up.FindAll(one => one != server);
        if (others.Count < VoterSet.MajorityOf(Servers.Count - 1))
        {
            return;
        }

        members.Remove(server);
        if (_stopped.Remove(server))
        {
            others[0].Remove(server, prune: _random.Happens(0.5));
            cluster.Run(1);
        }

        server.Retire();
        cluster.RunUntil(() => server.Agent is not null ? "a server does not retire" : null);
    }

    /// <returns>Whether the manual promises a decision.</returns>
    private bool Examine(string key)
    {
        bool isLarge = Servers.Count > Limits.VoterCountMax + 1;
        cluster.World.Report.Excuses.Count(LargeExaminations, isLarge ? 1 : 0);
        if (isLarge && _hasPaused && !AreMostVotersUp())
        {
            cluster.World.Report.Excuses.Use(OnceWaitsForVoters);
            return false;
        }

        Machine caller = Up[_random.Below(Up.Count)];
        List<OnceResult> results = call(caller, key);
        cluster.RunUntil(() => results.Count == 0 ? "a call does not end" : null, 16);
        if (results is not [{ Outcome: OnceOutcome.Won or OnceOutcome.Taken }])
        {
            throw new SimFailureException(
                $"{string.Join(", ", Up)} of the servers {string.Join(", ", Servers)} are up, the voters are "
                + $"{caller.Set}, and {key} has ended on {caller} with {results[0]}");
        }

        _hasPaused = false;
        cluster.Run(isLarge ? 3 : 0);
        return true;
    }

    private bool AreMostVotersUp()
    {
        List<VoteStore> books = Up.ConvertAll(static server => server.Agent!.Votes!);
        return VoterMajority.Exists(books)
            && VoterMajority.LatestOf([.. books, .. _lastBooks])!.Stamp == VoterMajority.LatestOf(books)!.Stamp;
    }
}
