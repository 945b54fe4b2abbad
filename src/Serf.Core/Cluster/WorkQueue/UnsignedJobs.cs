using Serf.Cluster.Members;
using Serf.Cluster.Signing;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Keeps an unsigned job from the workers that would refuse it, while another would run it. Workers differ while a
/// name is being opened, and those before release 1.23 cannot open it (<c>docs/protocol/queue.md#unsigned-jobs</c>).
/// </summary>
internal sealed class UnsignedJobs(NodeContext node, QueuePeers peers)
{
    private Signers OwnSigners => node.Effects.Gate?.Signers ?? Signers.None;

    public bool IsKeptFrom(QueuePeer worker, Job job)
    {
        if (job.Event.Signature is not null || !Refuses(worker, job))
        {
            return false;
        }

        bool hasOther = false;
        foreach (QueuePeer other in peers.Known)
        {
            if (!IsWorker(other, job) || Refuses(other, job))
            {
                continue;
            }

            // After a failure, it would leave the job to the worker that is not allowed to take it.
            if (!other.Member.Release.KnowsOpenNames)
            {
                return false;
            }

            hasOther = true;
        }

        return hasOther;
    }

    private bool Refuses(QueuePeer worker, Job job) => worker == peers.Self
        ? OwnSigners.Of(job.Event.Name) is not null
        : OwnSigners.IsProtectedOn(worker.Member.Signers, job.Event.Name);

    // A worker that restarts still counts. Otherwise the others would fail the whole queue meanwhile.
    private bool IsWorker(QueuePeer peer, Job job)
    {
        ClusterMember member = peer.Member;
        bool hasHandler = peer == peers.Self ? job.Queue.HasOwnHandler : peer.Hello?.Find(job.Queue.Name) is not null;
        return hasHandler && (peer.IsAlive || member.IsExpected)
            && job.Event.Target?.Selects(member.Name, member.Tags) != false;
    }
}
