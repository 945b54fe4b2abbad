using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Once;

namespace Serf.Simulation.Once;

/// <summary>What the votes of the living nodes allow, if all reach each other.</summary>
internal static class VoterMajority
{
    public static VoterSet? LatestOf(List<VoteStore> books) =>
        books.Select(book => book.Set).Aggregate((one, other) => other?.Supersedes(one) == true ? other : one);

    /// <summary>Most voters of the latest set live, and have their votes or can fetch them.</summary>
    public static bool Exists(List<VoteStore> books) => LatestOf(books) is { } set && IsMajority(set.Voters, books)
        && (set.Epoch == 1 || IsMajority(set.Previous, books)
            || books.Exists(book => book.Set?.Stamp == set.Stamp && book.ReadyEpoch == set.Epoch));

    private static bool IsMajority(Voter[] voters, List<VoteStore> books) =>
        voters.Count(voter => books.Exists(book => book.Id == voter.Id)) >= VoterSet.MajorityOf(voters.Length);
}
