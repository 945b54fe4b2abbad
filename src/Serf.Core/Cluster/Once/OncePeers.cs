using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Once;

/// <summary>The members that take part in <c>serf once</c>, and how to send to them.</summary>
internal sealed class OncePeers(NodeContext node, IMemberView members, MemberSender sender)
{
    private readonly Dictionary<ByteString, (VoterStatus Status, Instant At)> _statuses =
        new(ByteString.Comparer);

    /// <summary>
    /// The other live members that agree on voters, except those known to have no event store.
    /// </summary>
    public List<ClusterMember> Live => members.FindOthers(member => IsLive(member) && MayVote(member));

    /// <summary>Of any status and release, this node included.</summary>
    public int MemberCount => members.Count;

    public static bool IsLive(ClusterMember? member) =>
        member is { Status: MemberStatus.Alive or MemberStatus.Leaving, AgreesOnVoters: true };

    public ClusterMember? Find(ByteString name) => members.Find(name.Span);

    public bool MayVote(ClusterMember member) => StatusOf(member.Name)?.Id != 0 && !member.LacksStore;

    /// <returns>
    /// The member's latest status; null if it has sent none since it came, or since the time.
    /// </returns>
    public VoterStatus? StatusOf(ByteString name, Instant? since = null) =>
        _statuses.TryGetValue(name, out (VoterStatus Status, Instant At) last) && !(last.At < since)
            ? last.Status
            : null;

    public void Record(ByteString name, VoterStatus status, Instant now) => _statuses[name] = (status, now);

    public void Forget(ByteString name) => _statuses.Remove(name);

    /// <summary>Up to a number of the members, chosen at random.</summary>
    public List<ClusterMember> Some(List<ClusterMember> all, int count)
    {
        ClusterMember[] shuffled = [.. all];
        node.Random.Shuffle<ClusterMember>(shuffled);
        return [.. shuffled.AsSpan(0, Math.Min(count, shuffled.Length))];
    }

    /// <summary>
    /// Sends a message that may get lost. A member that has failed or left gets it too: it may still answer.
    /// </summary>
    /// <param name="isStreamed">Uses TCP even if the message fits into a packet.</param>
    public void Send(ByteString name, OnceMessage message, Instant now, bool isStreamed = false)
    {
        if (Find(name) is { AgreesOnVoters: true } member)
        {
            sender.Send(member, message, now, isStreamed);
        }
    }
}
