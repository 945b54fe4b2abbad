using Serf.Cluster;
using Serf.Cluster.Signing;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Keeps an unsigned job from the workers that would refuse it, while a member has opened its name. A worker may
/// have missed the opening (<c>docs/protocol/queue.md#unsigned-jobs</c>).
/// </summary>
internal sealed class UnsignedJobs(NodeContext node, QueuePeers peers)
{
    private Signers OwnSigners => node.MemberSigners.Own;

    public bool IsKeptFrom(QueuePeer worker, Job job)
    {
        if (job.IsSigned || !Refuses(worker, job))
        {
            return false;
        }

        // Any member counts, because a node that has restarted does not know the workers that are down.
        bool isOpened = false;
        foreach (QueuePeer other in peers.Known)
        {
            if (!(other.IsAlive || other.Member.IsExpected) || Refuses(other, job))
            {
                continue;
            }

            Signers? signers = other == peers.Self ? OwnSigners : node.MemberSigners.Of(other.Member.Signers);
            isOpened |= signers?.EntryThatOpens(job.Queue.Name) is not null;
        }

        return isOpened;
    }

    private bool Refuses(QueuePeer worker, Job job) => worker == peers.Self
        ? OwnSigners.Of(job.Queue.Name) is not null
        : node.MemberSigners.IsProtectedOn(worker.Member.Signers, job.Queue.Name);
}
