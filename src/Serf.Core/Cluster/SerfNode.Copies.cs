using Serf.Cluster.Members;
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
