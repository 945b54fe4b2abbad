using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>A member that knows the messages of the work queue. It may be this node.</summary>
internal sealed class QueuePeer(NodeContext node, ClusterMember member)
{
    // A live member that leaves questions unanswered for this long is waited for only briefly: a firewall may
    // drop the packets between two nodes that can reach each other through a third node.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    // After a longer pause between two questions, the silence timer restarts.
    private static readonly TimeSpan _pauseMax = TimeSpan.FromSeconds(5);

    private Instant _silentSince = Instant.Never;
    private Instant _askedAt;
    private uint _askedIncarnation;

    // The first question without an answer, until its round is over.
    private (ulong Token, Instant Until) _awaited;

    public ClusterMember Member { get; } = member;

    /// <summary>See <see cref="EventOrigin.HashOf"/>.</summary>
    public uint Hash { get; } = EventOrigin.HashOf(member.Name.Span);

    /// <summary>A member that is leaving may still have items, and knows marks.</summary>
    public bool IsAlive => Member is
    {
        Status: MemberStatus.Alive or MemberStatus.Leaving, IsErased: false, Release.SharesWork: true,
    };

    /// <summary>
    /// How far the member has received the done marks of this node; null before the first ones.
    /// </summary>
    public MarkCursor? Marks { get; set; }

    private uint Incarnation => node.Swim.Find(Member.Name.Span)?.Incarnation ?? 0;

    public bool IsSilent(Instant now) => _silentSince + _patience <= now && IsSameSilence(now);

    public void NoteAsked(ulong token, Instant now)
    {
        _awaited = now < _awaited.Until ? _awaited : (token, now + ItemRound.Lifetime);
        _silentSince = _silentSince != Instant.Never && IsSameSilence(now) ? _silentSince : now;
        (_askedAt, _askedIncarnation) = (now, Incarnation);
    }

    /// <summary>A member whose answers all come too late is as silent as one that sends none.</summary>
    public void NoteAnswer(ulong token, Instant now)
    {
        if (token == _awaited.Token && now < _awaited.Until)
        {
            EndSilence();
        }
    }

    public void EndSilence() => (_silentSince, _awaited) = (Instant.Never, default);

    // A member that was silent while it was down must be waited for when it is back. It returns with another
    // incarnation, even if it was only suspected.
    private bool IsSameSilence(Instant now) =>
        now <= _askedAt + _pauseMax && Incarnation == _askedIncarnation;
}

/// <summary>The members that take part in the work queue, and how to send to them.</summary>
internal sealed class QueuePeers(NodeContext node, IMemberView members)
{
    private readonly Dictionary<uint, QueuePeer> _byHash = [];
    private List<QueuePeer>? _all;
    private List<QueuePeer>? _alive;

    /// <summary>Handles the messages that this node sends to itself.</summary>
    public Action<ItemMessage, QueuePeer, Instant>? Loopback { get; set; }

    public QueuePeer Self => Of(members.Find(node.Name.Span)!);

    /// <summary>When this node first heard of another live node.</summary>
    public Instant MetAt { get; private set; } = Instant.Never;

    /// <summary>The live peers, including this node, ordered by name.</summary>
    public List<QueuePeer> Alive => _alive ??= All.FindAll(static peer => peer.IsAlive);

    private List<QueuePeer> All
    {
        get
        {
            if (_all is null)
            {
                _all = new List<ClusterMember>(members.All).ConvertAll(Of);
                _byHash.Clear();
                _all.ForEach(peer => _byHash.TryAdd(peer.Hash, peer));
            }

            return _all;
        }
    }

    public void NoteChange(ByteString name, Instant now)
    {
        (_all, _alive) = (null, null);
        MetAt = name == node.Name ? MetAt : Instant.Min(MetAt, now);
    }

    /// <returns>
    /// Null for a non-member and for a member that is gone. Neither gets an answer, because a node that is
    /// not asked in claims must not take an item.
    /// </returns>
    public QueuePeer? FindAlive(ReadOnlySpan<byte> name) =>
        members.Find(name) is { } member && Of(member) is { IsAlive: true } peer ? peer : null;

    /// <summary>Finds a member of any status and release by the hash of its name.</summary>
    public QueuePeer? Find(uint hash) => All.Count > 0 ? _byHash.GetValueOrDefault(hash) : null;

    public void Send(QueuePeer peer, ItemMessage message)
    {
        if (peer.Member.Name == node.Name)
        {
            node.Later(now => Loopback!(message, peer, now));
            return;
        }

        node.Scratch.Clear();
        message.Write(node.Name.Span, node.Scratch);

        // With a checksum, because one wrong bit could end an item that no node has run.
        node.Swim.SendUserMessage(peer.Member.Address, node.Scratch.Written, checksum: true);
    }

    private QueuePeer Of(ClusterMember member) => member.Queue ??= new QueuePeer(node, member);
}
