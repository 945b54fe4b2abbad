using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Decides who counts as a voter. The names are on disk, because a node that has restarted, or that has
/// reaped the other side of a cut, must not take the members that it sees for all.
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

    /// <summary>The voters besides this node, in any order.</summary>
    public HashSet<ByteString> Others()
    {
        // Nodes that have failed before this one came may be voters.
        HashSet<ByteString> names = new(book.Voters, ByteString.Comparer);
        names.UnionWith(early.Strangers(Instant.Never));
        names.Remove(Node.Name);
        return names;
    }

    /// <summary>
    /// Repeats a write that has failed, and forgets voters that are long gone. Only the larger side of a cut
    /// may forget.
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
