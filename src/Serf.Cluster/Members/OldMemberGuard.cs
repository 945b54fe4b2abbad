namespace Serf.Cluster.Members;

/// <summary>
/// A member with a release before 2.0 takes this node for a fellow worker and voter, but this node does not count it.
/// Work could then run twice, so this node starts none beside such a member
/// (<c>docs/protocol/extensions.md#mixed-releases-and-rollbacks</c>).
/// </summary>
internal static class OldMemberGuard
{
    /// <returns>What this node waits for, beginning with the word "until"; null if it waits for no member.</returns>
    public static string? ObstacleIn(IMemberView members)
    {
        for (int index = 0; index < members.All.Count; index++)
        {
            ClusterMember member = members.All[index];
            if (member.WorksApart && (member.Status != MemberStatus.Left || member.IsExpected))
            {
                return $"until {member.Name} has Serf.Native 2.0 or later, or is stopped and removed with 'serf "
                    + $"force-leave {member.Name}'. Upgrade through 2.0, or stop all nodes and upgrade them together";
            }
        }

        return null;
    }
}
