using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Decides which nodes are voters. The names are stored on disk, because a node that has restarted, or has
/// reaped the other side of a partition, must not assume that the members it sees are the whole cluster.
/// </summary>
internal sealed class VoterRoll(NodeContext node, VoteBook book, IMemberView members, RecentIntents early)
    : NodePart(node)
{
    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(5);

    private Instant _startedAt = Instant.Never;
    private Instant _retryAt;

    public override Instant Deadline => book.IsUnsaved ? Instant.Min(DueAt, _retryAt) : DueAt;

    public VoteBook Book => book;

    /// <summary>A member has changed. This is first called for the node itself, at its start.</summary>
    public void Note(SerfEventKind kind, ClusterMember member, Instant now)
    {
        bool isReaped = kind == SerfEventKind.MemberReap;
        if (member.Name == Node.Name)
        {
            _startedAt = Instant.Min(_startedAt, now);
        }
        else if (member.Status != MemberStatus.Failed)
        {
            book.SetVoter(
                member.Name, member.Release.SharesWork && !isReaped && member.Status != MemberStatus.Left);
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
        HashSet<ByteString> names = new(book.Voters, ByteString.Comparer);
        names.UnionWith(early.Strangers(Instant.Never));
        names.Remove(Node.Name);
        return names;
    }

    /// <summary>
    /// Retries a failed write, and forgets voters that are long gone. Only the larger side of a partition may
    /// forget voters.
    /// </summary>
    public override void Advance(Instant now)
    {
        (DueAt, _retryAt) = (Instant.Never, now + _retryPause);
        book.Retry();
        if (now - _startedAt <= Node.Options.ReconnectTimeout)
        {
            return;
        }

        List<ByteString> names = [.. book.Voters];
        int aliveCount = names.FindAll(name => members.Find(name.Span)?.Status == MemberStatus.Alive).Count;
        if ((aliveCount + 1) * 2 > names.Count + 1)
        {
            names.FindAll(name => members.Find(name.Span) is null)
                .ForEach(name => book.SetVoter(name, isVoter: false));
        }
    }
}
