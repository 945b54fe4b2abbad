using System;
using Serf.Cluster.Members;
using Serf.Once;
using Serf.Primitives;

namespace Serf.Cluster;

// Whether another node can store what this one accepts (docs/protocol/absence.md#the-only-copy).
internal sealed partial class SerfNode
{
    /// <summary>
    /// This node has had peers with an event store, and reaches none. What it accepts now is lost with its data.
    /// </summary>
    public bool HoldsOnlyCopy(Instant now)
    {
        bool missesStore = false;
        for (int index = 0; index < _members.Count; index++)
        {
            ClusterMember member = _members.At(index);
            if (member.Name == Name || !HasStore(member))
            {
                continue;
            }

            if (member.Status == MemberStatus.Alive && !_dispatcher.CutOff.IsOutOfReach(member, now))
            {
                return false;
            }

            missesStore |= Absent.Of(member) != Presence.Gone;
        }

        return missesStore || HasLostStore() || HasUnseenStore(now);
    }

    /// <inheritdoc cref="Cluster.WorkQueue.JobDeposits.Concerns"/>
    public bool NeedsOtherStore(ByteString wireName) => _deposits.Concerns(wireName.Span);

    /// <summary>After <see cref="FinishJobs"/>, tells what is lost if this node's data goes.</summary>
    /// <returns>Null if members have all of it, or if the node is not expected to lose its data.</returns>
    public string? StrandedWork(Instant now)
    {
        bool isEphemeral = Options.Lifetime == NodeLifetime.Ephemeral;

        // An agent without an event store does not hand its table over at a signal.
        bool isTableAlone = _workQueue.IsTableUnconfirmed || (_events.Stored is null && HoldsOnlyCopy(now));
        if (isEphemeral && isTableAlone && _workQueue.JobCount is > 0 and int jobCount)
        {
            return $"no other member has confirmed that it stores {Jobs(jobCount)} of this ephemeral node";
        }

        // The last server of a cluster has nobody to hand its files to.
        bool needsHeir = isEphemeral || _members.HasOtherAlive || HoldsOnlyCopy(now);
        if (needsHeir && _fileHandover.UnconfirmedCount is > 0 and int count)
        {
            return $"no other member has confirmed that it stores the files of {Jobs(count)}";
        }

        return null;

        static string Jobs(int count) => count == 1 ? "1 job" : $"{count} jobs";
    }

    private bool IsJobWithFiles(in EventOrder order)
    {
        if (order.WireName.Span.IndexOf(EventFiles.TagName.Span) < 0)
        {
            return false;
        }

        // A key may create its queue.
        UserEvent unsent = new(0, order.WireName, null, coalesce: false);
        return unsent.Files is not null && (!order.Key.IsEmpty || ((IPartObserver)this).IsJob(unsent));
    }

    private bool ReachesStore(Instant now) => Health.HasOtherWorkingStore && !HoldsOnlyCopy(now);

    // A job would go with this node, whereas its sender can keep it, or take it to another agent.
    private EventRejection? RejectionOfOnlyCopy(ReadOnlySpan<byte> wireName)
    {
        if (Options.Lifetime != NodeLifetime.Ephemeral)
        {
            return null;
        }

        bool isAlone = HoldsOnlyCopy(Swim.Now);
        if (!isAlone && wireName.IndexOf(EventFiles.TagName.Span) < 0)
        {
            return null;
        }

        UserEvent unsent = new(0, ByteString.Copy(wireName), null, coalesce: false);
        if (!((IPartObserver)this).IsJob(unsent))
        {
            return null;
        }

        if (isAlone)
        {
            return new EventRejection(
                EventRejectionKind.Overload,
                "this node has not heard from its cluster yet: it is ephemeral, and takes no job while it reaches no "
                + "other node with an event store");
        }

        if (unsent.Files is not null && JobCopies.LacksHolder(unsent))
        {
            return new EventRejection(
                EventRejectionKind.Unfit,
                "the files of the job would be only on this ephemeral node, because no node that it selects is up. "
                + "Send it again later, or through a server");
        }

        return null;
    }

    // Only a member's own word counts. A cluster without stores sends no hellos, and must get no warning.
    private static bool HasStore(ClusterMember member) =>
        member.AnnouncesStore || (member.KeepsEvents && !member.LacksStore);

    // Reaping a member makes no second copy.
    private bool HasLostStore()
    {
        for (int index = 0; index < Absent.Lost.Count; index++)
        {
            ClusterMember peer = Absent.Lost.All[index];

            // Otherwise a single server would warn for ever after a container was killed.
            if (peer.Lifetime == NodeLifetime.Ephemeral && Options.Lifetime == NodeLifetime.Lasting)
            {
                continue;
            }

            bool wasMember = peer.Status != MemberStatus.None;
            if (wasMember ? HasStore(peer) : MayHaveHadStore(peer.Name, peer.Lifetime))
            {
                return true;
            }
        }

        return false;
    }

    private bool HasUnseenStore(Instant now)
    {
        foreach (ByteString name in Absent.Unseen(now))
        {
            if (MayHaveHadStore(name, Absent.InfoOf(name, now).Lifetime))
            {
                return true;
            }
        }

        return false;
    }

    // For a node that has not been a member since this one started. No file says whether it has a store.
    private bool MayHaveHadStore(ByteString name, NodeLifetime lifetime)
    {
        bool mayHaveVotes = _node.Effects.Votes?.Voters.Contains(name) == true;
        if (Absent.LastDescriptionOf(name) is { } description)
        {
            // An agent keeps its votes in its store, and a server is set up with one.
            return !EmbeddedTag.IsIn(description.Tags) && (mayHaveVotes || lifetime == NodeLifetime.Lasting);
        }

        // Its tags are forgotten, so it may be embedded. A cluster of embedded nodes must get no warning.
        return _events.Stored is not null && (mayHaveVotes || lifetime != NodeLifetime.Unspecified);
    }
}
