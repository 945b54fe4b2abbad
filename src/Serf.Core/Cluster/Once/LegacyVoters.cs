using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Once;

/// <summary>
/// The voters of releases before 1.18, which agree on no set: all members that have an event store
/// (<c>docs/protocol/once.md#earlier-releases</c>). They vote while any has such a release. Their names
/// are stored on disk, because a node that has restarted, or has reaped the other side of a partition, must
/// not assume that the members it sees are the whole cluster.
/// </summary>
internal sealed class LegacyVoters(
    NodeContext node, VoteStore store, IMemberView members, AbsentMembers absent, MemberSender sender)
    : NodePart(node)
{
    // A node that has never met another one may be about to join a cluster.
    private const int VoterCountDefault = 2;

    private Instant _startedAt = Instant.Never;

    /// <summary>Calls go to these voters, because the calls of some members may do so.</summary>
    public bool IsInUse => store.HasEarlierVoters || !Node.Options.Release.IsAtLeast118
        || store is { Set: null, IsInherited: true };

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
            bool isEarlier = member is { SharesWork: true, AgreesOnVoters: false };
            bool hasLeft = isReaped || (member.Status == MemberStatus.Left && absent.Of(member) == Presence.Gone);
            if (isEarlier && hasLeft && store.Set is null && store.Voters.Contains(member.Name)
                && Node.Options.Release.IsAtLeast118)
            {
                Node.Log.Write(
                    LogLevel.Info,
                    $"serf: Once: {member.Name} has left with release {member.Release}, which does not hand "
                    + "over its votes. Upgrade it in place to keep them");
            }
            else if (hasLeft && store is { Set: null, HasEarlierVoters: true } && store.Voters.Contains(member.Name)
                && Node.Options.Release.IsAtLeast119)
            {
                Node.Log.Write(
                    LogLevel.Info,
                    $"serf: Once: {member.Name} has left beside a voter with release 1.12. A key that only those "
                    + "two have can run again while that voter is down. Upgrade it in place");
            }

            store.IsInherited |= store.Set is null && isEarlier;
            store.SetVoter(member.Name, member.SharesWork && !hasLeft, isEarlier);
        }
        else if (!IsInUse && member.Lifetime == NodeLifetime.Ephemeral && absent.Of(member) == Presence.Gone)
        {
            // While these names vote, both sides of a partition would become a majority by this.
            store.SetVoter(member.Name, isVoter: false);
        }
        else if (isReaped)
        {
            DueAt = now;
        }
    }

    /// <summary>The voters other than this node, in any order.</summary>
    public HashSet<ByteString> Others()
    {
        // Nodes that failed before this node joined may be voters.
        HashSet<ByteString> names = new(store.Voters, ByteString.Comparer);
        names.UnionWith(absent.Unseen(Node.Swim.Now));
        names.Remove(Node.Name);
        return names;
    }

    /// <summary>
    /// The voters that keep the members from making their first set: they are down, or too old.
    /// </summary>
    public List<ByteString> Missing() => new List<ByteString>(Others()).FindAll(
        name => !OncePeers.IsLive(members.Find(name.Span)) && members.Find(name.Span) is not { LacksStore: true });

    /// <summary>An operator has started afresh without the members that are down.</summary>
    public void ForgetAbsent() => new List<ByteString>(store.Voters)
        .FindAll(name => members.Find(name.Span)?.Status != MemberStatus.Alive)
        .ForEach(name => store.SetVoter(name, isVoter: false));

    /// <summary>A member has said whether it stores votes.</summary>
    public void RecordVoter(ClusterMember member, bool isVoter)
    {
        if (member.Name != Node.Name && member.Status == MemberStatus.Alive)
        {
            store.SetVoter(member.Name, isVoter, isEarlier: !member.AgreesOnVoters);
        }
    }

    /// <summary>A new node may have joined a node that is partitioned from the rest of the cluster.</summary>
    public int VoterCountOf(PaxosProposal call) =>
        Math.Max(KnownCountOf(call), call.RememberedCount - call.Abstainers.Count);

    /// <summary>At first a call waits for all live members, because only a few may know the winner.</summary>
    public bool HasHeardEnough(PaxosProposal call, Instant now) => now >= call.HearsAllUntil
        || members.FindOthers(member =>
            IsAsked(member) && !call.Responses.ContainsKey(member.Name)
                && !call.Abstainers.Contains(member.Name)).Count == 0;

    public void AskAll(PaxosProposal call, in Vote wanted, Instant now)
    {
        IMemberMessage request = new VoteRequest(call.Key, wanted, call.Parameters.KeepSeconds, Node.Name);
        foreach (ClusterMember member in members.FindOthers(IsAsked))
        {
            if (!call.Abstainers.Contains(member.Name)
                && sender.MaySend(member, call.AttemptAt(member.Name, wanted), now))
            {
                sender.SendPacket(member, request);
            }
        }

        sender.SendPacket(members.Find(Node.Name.Span)!, request);
    }

    /// <summary>Further reasons why a call has found no majority.</summary>
    public string Explain(PaxosProposal call) =>
        (VoterCountOf(call) > Math.Max(KnownCountOf(call), VoterCountDefault)
            ? "; other agents remember voters that this one does not know"
            : "")
        + (store.IsNew ? "; this agent is new, and votes once it has fetched the votes of the others" : "")
        + (Others().Count == 0 && call.Parameters.VoterCountMin == 0 ? "; a node alone needs -of=1" : "");

    /// <summary>
    /// Forgets voters that are long gone. While they vote, only the larger side of a partition may do that.
    /// </summary>
    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!IsInUse && store.Set is not null)
        {
            new List<ByteString>(store.Voters)
                .FindAll(name => members.Find(name.Span) is null && absent.Of(name, now) == Presence.Gone)
                .ForEach(name => store.SetVoter(name, isVoter: false));
            return;
        }

        if (now - _startedAt <= Node.Options.ReconnectTimeout)
        {
            return;
        }

        List<ByteString> names = [.. store.Voters];
        int aliveCount = names.FindAll(name => members.Find(name.Span)?.Status == MemberStatus.Alive).Count;
        if ((aliveCount + 1) * 2 > names.Count + 1)
        {
            names.FindAll(name => members.Find(name.Span) is null)
                .ForEach(name => store.SetVoter(name, isVoter: false));
        }
    }

    private static bool IsAsked(ClusterMember member) =>
        member.SharesWork && member.Status is (MemberStatus.Alive or MemberStatus.Leaving);

    private int KnownCountOf(PaxosProposal call) =>
        Math.Max(
            Others().Count + 1, call.Parameters.VoterCountMin > 0 ? call.Parameters.VoterCountMin : VoterCountDefault);
}
