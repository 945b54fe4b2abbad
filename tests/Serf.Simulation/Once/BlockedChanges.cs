using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Once;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Once;

/// <summary>
/// An operator who reads in the log that an interrupted change blocks the voters, and does what the manual says
/// (<c>docs/protocol/once.md#which-change</c>). Without that warning, the operator does nothing.
/// </summary>
internal sealed class BlockedChanges
{
    public static readonly Excuse OnceChangeBlocked = new(
        nameof(OnceChangeBlocked), "docs/protocol/once.md",
        "If those are gone for good, stop voters until no majority answers, and reset the voters.",
        OnceChecker.Examinations, 0.005);

    private readonly SimCluster _cluster;

    // For each agent, the set that its last warning was about.
    private readonly Dictionary<SimHost, VoterSet?> _warned = [];

    public BlockedChanges(SimCluster cluster)
    {
        _cluster = cluster;
        Action<SimHost, LogLevel, string>? next = cluster.World.Log;
        cluster.World.Log = (host, level, text) =>
        {
            next?.Invoke(host, level, text);
            if (text.Contains("the voters cannot change", StringComparison.Ordinal))
            {
                _warned[host] = cluster.Machines[host.Slot].Set;
            }
        };
    }

    /// <param name="servers">All machines with votes that are not gone for good. They run, and reach each other.</param>
    public void Mend(List<Machine> servers)
    {
        List<VoteStore> books = servers.ConvertAll(static server => server.Agent!.Votes!);
        if (VoterMajority.LatestOf(books) is not { } set || !IsBlocked(set, books))
        {
            return;
        }

        if (!servers.Exists(server => _warned.GetValueOrDefault(server.Agent!.Host)?.Stamp == set.Stamp))
        {
            return;
        }

        _cluster.World.Report.Excuses.Use(OnceChangeBlocked);
        List<Machine> voters = servers.FindAll(server => set.Voters.Any(voter => voter.Id == server.Agent!.Votes!.Id));
        List<Machine> stopped = voters[(VoterSet.MajorityOf(set.Voters.Length) - 1)..];
        stopped.ForEach(static voter => voter.Leave());
        _cluster.Run(20);
        List<string?> errors = voters[0].ResetVoters();
        _cluster.Run(15);
        Scenarios.Require(errors is [null] ? null : $"a reset has ended with [{string.Join(", ", errors)}]");
        stopped.ForEach(static voter => voter.Start());
        stopped.ForEach(voter => voter.Join(servers));
        _cluster.Run(20);
    }

    // A voter has accepted a change after which the living would be no majority.
    private static bool IsBlocked(VoterSet set, List<VoteStore> books)
    {
        foreach (VoteStore book in books.Where(book => book.Set?.Stamp == set.Stamp))
        {
            Vote vote = book.Find(default);
            if (vote.Accepted == default)
            {
                continue;
            }

            Voter[] next = set.Next(new Voter(vote.Winner.Node, vote.Winner.Call)).Voters;
            if (next.Count(voter => books.Exists(one => one.Id == voter.Id)) < VoterSet.MajorityOf(next.Length))
            {
                return true;
            }
        }

        return false;
    }
}
