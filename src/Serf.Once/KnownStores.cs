using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>
/// The nodes that may have votes. The first set of voters waits for all of them
/// (<c>docs/protocol/once.md#the-first-set</c>). Their names are stored on disk, because a node that has restarted, or
/// has reaped the other side of a partition, must not assume that the members it sees are the whole cluster.
/// </summary>
internal sealed class KnownStores(NodeContext node, VoteStore store, IMemberView members, AbsentMembers absent)
    : NodePart(node)
{
    private Instant _startedAt = Instant.Never;

    /// <summary>Keys may be taken that no live member knows of, so only a reset may make a first set.</summary>
    public bool MayMissVotes => store.HasLostSet || Missing().Count > 0;

    /// <summary>A member has changed. This is first called for the node itself, at its start.</summary>
    public void Record(SerfEventKind kind, ClusterMember member, Instant now)
    {
        bool isReaped = kind == SerfEventKind.MemberReap;
        if (member.Name == Node.Name)
        {
            _startedAt = Instant.Min(_startedAt, now);
        }
        else if (member.Status != MemberStatus.Failed)
        {
            bool isGone = member.Status == MemberStatus.Left && absent.Of(member) == Presence.Gone;
            store.SetVoter(member.Name, (member.SharesWork || member.WorksApart) && !isReaped && !isGone);
        }
        else if (member.Lifetime == NodeLifetime.Ephemeral && absent.Of(member) == Presence.Gone)
        {
            Forget(member.Name);
        }
        else if (isReaped)
        {
            DueAt = now;
        }
    }

    /// <summary>A member has said whether it stores votes.</summary>
    public void RecordVoter(ClusterMember member, bool isVoter)
    {
        if (member.Name != Node.Name && member.Status == MemberStatus.Alive)
        {
            store.SetVoter(member.Name, isVoter);
        }
    }

    public void Forget(ByteString name) => store.SetVoter(name, isVoter: false);

    /// <summary>An operator has started afresh without the members that are down.</summary>
    public void ForgetAbsent() => ForgetAll(name => members.Find(name.Span)?.Status != MemberStatus.Alive);

    /// <summary>All but this node, in any order.</summary>
    public HashSet<ByteString> Others()
    {
        // Nodes that failed before this node joined may have votes.
        HashSet<ByteString> names = new(store.Voters, ByteString.Comparer);
        names.UnionWith(absent.Unseen(Node.Swim.Now));
        names.Remove(Node.Name);
        return names;
    }

    /// <summary>Those that keep the members from making their first set: they are down, or too old.</summary>
    public List<ByteString> Missing() => [.. Others().Where(IsMissing)];

    /// <summary>
    /// Forgets nodes that are long gone. While there is no set, only the larger side of a partition may do that.
    /// </summary>
    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (store.Set is not null)
        {
            ForgetAll(name => members.Find(name.Span) is null && absent.Of(name, now) == Presence.Gone);
            return;
        }

        if (now - _startedAt <= Node.Options.ReconnectTimeout)
        {
            return;
        }

        int aliveCount = store.Voters.Count(name => members.Find(name.Span)?.Status == MemberStatus.Alive);
        if ((aliveCount + 1) * 2 > store.Voters.Count + 1)
        {
            ForgetAll(name => members.Find(name.Span) is null);
        }
    }

    private bool IsMissing(ByteString name)
    {
        // A power failure may have undone the call of Forget at its removal.
        if (members.Find(name.Span) is not { } member)
        {
            return !absent.IsRetired(name);
        }

        return !OncePeers.IsLive(member) && !member.LacksStore;
    }

    private void ForgetAll(Func<ByteString, bool> isGone) => store.Voters.Where(isGone).ToList().ForEach(Forget);
}
