using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>What a change has removed. That decides which failed members can defeat it.</summary>
internal enum RemovalScope : byte
{
    /// <summary>Nothing that a worker could start.</summary>
    None,

    /// <summary>Jobs that a worker could start.</summary>
    Jobs,

    /// <summary>All waiting jobs of a queue. Any member may have some that this node lacks.</summary>
    Backlog,
}

/// <summary>
/// Finds the failed members that may be running behind a partition, where removed jobs would go on
/// (<c>docs/protocol/queue.md#cancelling-beside-failed-members</c>).
/// </summary>
internal sealed class CutOffMembers(NodeContext node, IMemberView members, QueuePeers peers, AbsentMembers absent)
{
    /// <returns>Null, or why the removal is not known to hold.</returns>
    public string? DoubtOf(RemovalScope scope, Instant now)
    {
        if (scope == RemovalScope.None)
        {
            return null;
        }

        List<ByteString> names =
            members.FindOthers(member => MayDefeat(member, scope)).ConvertAll(static member => member.Name);
        names.AddRange(absent.Unseen(now).FindAll(
            name => scope == RemovalScope.Backlog || absent.DescriptionOf(name) is not { HasStopped: true }));
        if (names.Count == 0)
        {
            return null;
        }

        string more = names.Count > 1 ? $" and {names.Count - 1} more" : "";
        string risk = scope == RemovalScope.Backlog
            ? "cannot be reached, and may have further jobs"
            : "may only be cut off, and jobs may still run there";
        return $"{names[0]}{more} {risk}. Repeat this when all members are back, or remove those that are gone for "
            + "good with 'serf force-leave -prune NAME'";
    }

    private bool MayDefeat(ClusterMember member, RemovalScope scope)
    {
        // A server that has stopped may have run alone since, and accepted jobs.
        bool hasStopped = member is { Status: MemberStatus.Left, HasStopped: true };
        bool isMissing = member.Status == MemberStatus.Failed || (scope == RemovalScope.Backlog && hasStopped);
        if (!isMissing || member.IsErased)
        {
            return false;
        }

        // It has failed before this node's start, so nothing is known about its work.
        if (member.Versions == default)
        {
            return member.IsExpected;
        }

        if (!member.SharesWork || member.LacksStore)
        {
            return false;
        }

        if (scope == RemovalScope.Backlog)
        {
            return true;
        }

        // A node that has announced its stop takes no job, and hands its own over.
        JobHello? hello = peers.Existing(member)?.Hello;
        if (hello?.Has(HelloTraits.Stopping) == true)
        {
            return false;
        }

        // A closed port proves that an agent is dead. After its restart, it compares its table before it takes a job.
        bool isDead = node.Swim.Find(member.Name.Span)?.Witness.IsEmpty == false;
        return !isDead && hello is not { Queues.Count: 0 };
    }
}
