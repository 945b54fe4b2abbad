using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Once;

namespace Serf.Simulation.Once;

/// <summary>What the votes of the living nodes allow, if all reach each other.</summary>
internal static class VoterMajority
{
    public static VoterSet? LatestOf(List<VoteStore> books) =>
        books.Select(book => book.Set).Aggregate((one, other) => other?.Supersedes(one) == true ? other : one);

    /// <summary>Most voters of the latest set live, and have their votes or can fetch them.</summary>
    public static bool Exists(List<VoteStore> books) => WouldExist(books, static _ => false);

    /// <param name="isAdded">The voters to count as living too.</param>
    public static bool WouldExist(List<VoteStore> books, Predicate<Voter> isAdded)
    {
        return LatestOf(books) is { } set && IsMajority(set.Voters)
            && (set.Epoch == 1 || IsMajority(set.Previous)
                || books.Exists(book => book.Set?.Stamp == set.Stamp && book.ReadyEpoch == set.Epoch));

        bool IsMajority(Voter[] voters) => VoterSet.MajorityOf(voters.Length)
            <= voters.Count(voter => isAdded(voter) || books.Exists(book => book.Id == voter.Id));
    }
}
