using System;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>
/// Whether another node can store what this one accepts (<c>docs/protocol/absence.md#the-only-copy</c>).
/// </summary>
/// <param name="isOutOfReach">Whether a member that counts as alive has ceased to answer.</param>
internal sealed class OtherStores(
    NodeContext node, IMemberView members, AbsentMembers absent, Func<ClusterMember, Instant, bool> isOutOfReach,
    bool hasOwnStore)
{
    /// <summary>
    /// This node has had peers with an event store, and reaches none. What it accepts now is lost with its data.
    /// </summary>
    public bool HoldsOnlyCopy(Instant now)
    {
        bool missesStore = false;
        for (int index = 0; index < members.Count; index++)
        {
            ClusterMember member = members.All[index];
            if (member.Name == node.Name || !HasStore(member))
            {
                continue;
            }

            if (member.Status == MemberStatus.Alive && !isOutOfReach(member, now))
            {
                return false;
            }

            missesStore |= absent.Of(member) != Presence.Gone;
        }

        return missesStore || HasLostStore() || HasUnseenStore(now);
    }

    // Only a member's own word counts. A cluster without stores sends no hellos, and must get no warning.
    private static bool HasStore(ClusterMember member) =>
        member.AnnouncesStore || (member.KeepsEvents && !member.LacksStore);

    // Reaping a member makes no second copy.
    private bool HasLostStore()
    {
        for (int index = 0; index < absent.Lost.Count; index++)
        {
            ClusterMember peer = absent.Lost.All[index];

            // Otherwise a single server would warn for ever after a container was killed.
            if (peer.Lifetime == NodeLifetime.Ephemeral && node.Options.Lifetime == NodeLifetime.Lasting)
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
        foreach (ByteString name in absent.Unseen(now))
        {
            if (MayHaveHadStore(name, absent.InfoOf(name, now).Lifetime))
            {
                return true;
            }
        }

        return false;
    }

    // For a node that has not been a member since this one started. No file says whether it has a store.
    private bool MayHaveHadStore(ByteString name, NodeLifetime lifetime)
    {
        bool hasKnownData = node.Effects.Identity?.KnowsDataOf(name) == true;
        if (absent.LastDescriptionOf(name) is { } description)
        {
            // An agent keeps that data in its store, and a server is set up with one.
            return !EmbeddedTag.IsIn(description.Tags) && (hasKnownData || lifetime == NodeLifetime.Lasting);
        }

        // Its tags are forgotten, so it may be embedded. A cluster of embedded nodes must get no warning.
        return hasOwnStore && (hasKnownData || lifetime != NodeLifetime.Unspecified);
    }
}
