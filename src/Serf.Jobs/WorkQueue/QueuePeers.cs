using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;

namespace Serf.Jobs.WorkQueue;

/// <summary>A member that knows the messages of the work queue. It may be this node.</summary>
internal sealed class QueuePeer(NodeContext node, ClusterMember member, Instant metAt)
{
    // A live member that leaves requests unanswered for this long is waited for only briefly: a firewall may
    // drop the packets between two nodes that can reach each other through a third node.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    // After a longer pause between two requests, the silence timer restarts.
    private static readonly TimeSpan _delayMax = TimeSpan.FromSeconds(5);

    // How long a member may leave updates unconfirmed, beyond two round trips, before it counts as out of reach.
    private static readonly TimeSpan _ackTimeout = TimeSpan.FromSeconds(1.5);

    // How long messages go over TCP to a member whose packets were not answered.
    private static readonly TimeSpan _streamTime = TimeSpan.FromSeconds(10);

    private Instant _streamedAt = Instant.LongAgo;
    private Instant _silentSince = Instant.Never;
    private Instant _askedAt;
    private uint _askedIncarnation;

    // The first request without an answer, until its round is over.
    private (ulong Token, Instant Until) _awaited;

    public ClusterMember Member { get; } = member;

    /// <summary>See <see cref="EventOrigin.HashOf"/>.</summary>
    public uint Hash { get; } = EventOrigin.HashOf(member.Name.Span);

    /// <summary>A member that is leaving may still have jobs, and knows completions.</summary>
    public bool IsAlive => IsPresent && Member.SharesWork;

    /// <summary>
    /// It may ask for a lease, or grant one. That includes members before 2.0, whose workers would run a job again if
    /// nobody told them that it is taken or done.
    /// </summary>
    public bool UsesLeases => IsPresent && (Member.SharesWork || Member.WorksApart);

    /// <summary>
    /// How far the member has received the completions of this node; null before the first ones.
    /// </summary>
    public ReplicationCursor? UpdateCursor { get; set; }

    public RecentChoices Choices => field ??= new();

    /// <summary>When this node first dealt with the member.</summary>
    public Instant MetAt { get; } = metAt;

    /// <summary>The member's latest hello; null before the first, and for this node itself.</summary>
    public JobHello? Hello
    {
        get;
        set
        {
            field = value;
            Member.LacksStore = value?.Has(HelloTraits.HasStore | HelloTraits.HasOnlyVotes) == false;
            Member.AnnouncesStore = value?.Has(HelloTraits.HasStore) == true;
        }
    }

    /// <summary>
    /// When the member said that it is <see cref="HelloTraits.Stopped"/>; never if it has not, or is back.
    /// </summary>
    public Instant StoppedAt { get; set; } = Instant.Never;

    /// <summary>The session before the member's last restart. Its hellos may arrive late.</summary>
    public ulong? EndedSession { get; set; }

    /// <summary>The Lamport time from which the member has had the handlers of its <see cref="Hello"/>.</summary>
    public ulong HandledFrom { get; set; }

    /// <summary>The event clock when this node last learned of a change in the member's event handlers.</summary>
    public ulong HandlersChangedAt { get; set; }

    public HelloState Greeting { get; set; }

    /// <summary>The member is stopping, and waits for this node to fetch its table.</summary>
    public bool HandsOver { get; set; }

    /// <summary>This node has got all jobs that the member had at this time.</summary>
    public Instant ComparedAt { get; set; } = Instant.LongAgo;

    /// <summary>How often this node may still try to fetch the waiting events that its last hello tells of.</summary>
    public int CopyAttemptsLeft { get; set; }

    /// <summary>The connections to the member that are open in place of packets.</summary>
    public int StreamCount { get; set; }

    public TimeSpan RoundTrip => Member.Name == node.Name ? default : node.Requests.RoundTripTo(Member.Address);

    private bool IsPresent => Member is { Status: MemberStatus.Alive or MemberStatus.Leaving, IsErased: false };

    private uint Incarnation => node.Swim.Find(Member.Name.Span)?.Incarnation ?? 0;

    public bool IsSilent(Instant now) => _silentSince + _timeout <= now && IsSameSilence(now);

    /// <summary>
    /// The member's agent has exited, although it may not have failed yet, and has no part in the job. A
    /// later job may be from its next start.
    /// </summary>
    public bool HasStoppedAfter(Job job) => job.CameAt < StoppedAt && StoppedAt != Instant.Never;

    /// <summary>The member answers no requests, or confirms no updates.</summary>
    public bool IsUnresponsive(Instant now)
    {
        if (IsSilent(now))
        {
            return true;
        }

        // A node in a minority stops asking. That must not end the silence of a member which answers no probes either.
        if (_silentSince + _timeout <= now && node.Swim.Find(Member.Name.Span) is { State: MemberState.Suspect })
        {
            return true;
        }

        return UpdateCursor is { SendCount: > 0 } cursor && cursor.SentAt + _ackTimeout + (2 * RoundTrip) <= now;
    }

    /// <summary>The member has sent a <see cref="StreamedMessage"/>.</summary>
    public void RecordStreamed(Instant now) => _streamedAt = now;

    public bool NeedsStream(Instant now) =>
        now < _streamedAt + _streamTime && node.Requests.LinkTo(Member.Address).AnsweredAt < _streamedAt;

    public void RecordAsked(LeaseRound round, Instant now)
    {
        if (now >= _awaited.Until)
        {
            _awaited = (round.Token, now + round.Lifetime);
        }

        if (_silentSince == Instant.Never || !IsSameSilence(now))
        {
            _silentSince = now;
        }

        _askedAt = now;
        _askedIncarnation = Incarnation;
    }

    /// <summary>A member whose answers all come too late is as silent as one that sends none.</summary>
    public void RecordResponse(ulong token, Instant now)
    {
        if (token == _awaited.Token && now < _awaited.Until)
        {
            EndSilence();
        }
    }

    public void EndSilence()
    {
        _silentSince = Instant.Never;
        _awaited = default;
    }

    // A member that was silent while it was down must be waited for when it is back. It returns with another
    // incarnation, even if it was only suspected.
    private bool IsSameSilence(Instant now) =>
        now <= _askedAt + _delayMax && Incarnation == _askedIncarnation;
}

/// <summary>The members that take part in the work queue, and how to send to them.</summary>
internal sealed class QueuePeers(NodeContext node, IMemberView members, MemberSender sender)
{
    /// <summary>Connections for messages of the work queue, in total and to one member.</summary>
    public const int StreamCountMax = 64;

    /// <inheritdoc cref="StreamCountMax"/>
    private const int StreamsPerMemberMax = 8;

    private readonly Dictionary<ClusterMember, QueuePeer> _byMember = [];
    private readonly Dictionary<uint, QueuePeer> _byHash = [];
    private List<QueuePeer>? _all;
    private List<QueuePeer>? _alive;
    private List<QueuePeer>? _others;
    private QueuePeer? _self;
    private Instant _changedAt;
    private int _streamCount;

    public QueuePeer Self => _self ??= Of(members.Find(node.Name.Span)!);

    /// <inheritdoc cref="OldMemberGuard.ObstacleIn" path="/returns"/>
    public string? OldMemberObstacle => OldMemberGuard.ObstacleIn(members);

    /// <summary>When this node first heard of another live node.</summary>
    public Instant MetAt { get; private set; } = Instant.Never;

    /// <summary>The live peers, including this node, ordered by name.</summary>
    public List<QueuePeer> Alive => _alive ??= All.FindAll(static peer => peer.IsAlive);

    /// <summary>The same without this node.</summary>
    public List<QueuePeer> Others => _others ??= Alive.FindAll(peer => peer.Member.Name != node.Name);

    /// <summary>The members that the work queue has dealt with, in no order.</summary>
    public IEnumerable<QueuePeer> Known => _byMember.Values;

    /// <summary>The members of any status and release, ordered by name.</summary>
    public List<QueuePeer> All
    {
        get
        {
            if (_all is null)
            {
                _all = [.. members.All.Select(Of)];
                _byHash.Clear();
                _all.ForEach(peer => _byHash.TryAdd(peer.Hash, peer));
            }

            return _all;
        }
    }

    public void OnChanged(ByteString name, Instant now)
    {
        _all = null;
        _alive = null;
        _others = null;
        _self = null;
        _changedAt = now;
        if (name != node.Name)
        {
            MetAt = Instant.Min(MetAt, now);
        }
    }

    /// <returns>Null for a non-member and a failed member. One that has left may still run.</returns>
    public QueuePeer? FindUnfailed(ReadOnlySpan<byte> name)
    {
        if (members.Find(name) is not { IsErased: false, Status: not MemberStatus.Failed } member)
        {
            return null;
        }

        return member.SharesWork || member.WorksApart ? Of(member) : null;
    }

    /// <summary>Finds a member of any status and release by the hash of its name.</summary>
    public QueuePeer? Find(uint hash) => All.Count > 0 ? _byHash.GetValueOrDefault(hash) : null;

    /// <summary>The phase of a job, which waits again if the node that held it is gone.</summary>
    public JobPhase PhaseOf(Job job)
    {
        if (job.Holder is not null || job.State.OutlivesNode)
        {
            return JobPhase.Running;
        }

        if (job.State.Phase == JobPhase.Running && Find(job.State.Node) is not { IsAlive: true })
        {
            return JobPhase.Waiting;
        }

        return job.State.Phase;
    }

    /// <summary>
    /// Sends a message that may get lost: in a packet, and over TCP if it is too long or no packet comes back.
    /// </summary>
    /// <param name="attempt">How often the message was sent before.</param>
    public void Send(QueuePeer peer, JobMessage message, Instant now, int attempt = 0)
    {
        RequestRoute route = sender.RouteTo(peer.Member, attempt, now);
        if (route == RequestRoute.None)
        {
            return;
        }

        if (!sender.TrySendPacket(peer.Member, message))
        {
            Stream(peer, message, now);
            return;
        }

        if (peer.Member.Name == node.Name)
        {
            return;
        }

        if (route == RequestRoute.PacketAndStream)
        {
            Stream(peer, peer.Member.SharesWork ? new StreamedMessage(message) : message, now);
        }
        else if (peer.NeedsStream(now))
        {
            Stream(peer, message, now);
        }
    }

    /// <summary>Sends a message over TCP.</summary>
    /// <param name="failed">Runs if the message has not left this node.</param>
    public void Stream(QueuePeer peer, JobMessage message, Instant now, Action<Instant>? failed = null)
    {
        bool hasRoom = peer.StreamCount < StreamsPerMemberMax && _streamCount < StreamCountMax;
        if (hasRoom)
        {
            if (sender.TryStream(peer.Member, message, now, Ended))
            {
                peer.StreamCount++;
                _streamCount++;
                return;
            }
        }

        if (failed is not null)
        {
            node.Later(failed);
        }

        void Ended(PeerOutcome outcome, Instant at)
        {
            peer.StreamCount--;
            _streamCount--;
            if (outcome.Error is not null)
            {
                failed?.Invoke(at);
            }
        }
    }

    public QueuePeer Of(ClusterMember member) =>
        Existing(member) ?? (_byMember[member] = new QueuePeer(node, member, _changedAt));

    /// <returns>Null until the work queue has dealt with the member.</returns>
    public QueuePeer? Existing(ClusterMember member) => _byMember.GetValueOrDefault(member);

    public void Forget(ClusterMember member) => _byMember.Remove(member);

    /// <summary>Asserts the counts of the connections, and their limits.</summary>
    public void Verify()
    {
        int count = 0;
        foreach (QueuePeer peer in _byMember.Values)
        {
            Invariant.Holds(peer.StreamCount is >= 0 and <= StreamsPerMemberMax);
            count += peer.StreamCount;
        }

        // A connection may outlast its member.
        Invariant.Holds(count <= _streamCount && _streamCount <= StreamCountMax);
    }
}
