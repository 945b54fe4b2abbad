using System;
using System.Collections.Generic;
using Serf.Cluster.Signing;
using Serf.Coordinates;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>The record of one member (<c>docs/protocol/cluster.md#members</c>).</summary>
internal sealed class ClusterMember(ByteString name)
{
    public const string StoppedReason = "stopped";

    private MemberInfo? _info;

    public ByteString Name { get; } = name;

    public NodeAddress Address { get; private set; }

    public Tags Tags { get; private set; } = Tags.Empty;

    public NodeVersions Versions { get; private set; }

    public ProgramRelease Release { get; private set; }

    /// <summary>Its metadata has the eager flag, without which release 2.0 shares no work with it.</summary>
    public bool IsReleaseSeenByAll { get; private set; }

    /// <summary>
    /// It takes part in the work queue and in the votes of <c>serf once</c>. All members must agree on that, or they
    /// would count different majorities and overlook each other's leases.
    /// </summary>
    public bool SharesWork => IsReleaseSeenByAll && Release.IsSupported;

    /// <summary>It does both by the rules of a release before 2.0, if it has an event store.</summary>
    public bool WorksApart => IsReleaseSeenByAll && Release.WorksApart;

    public MemberStatus Status { get; private set; }

    public NodeLifetime Lifetime
    {
        get;
        set
        {
            field = value;
            _info = null;
        }
    }

    public SignerSummary Signers
    {
        get;
        set
        {
            field = value;
            _info = null;
        }
    }

    /// <summary>It is leaving or has left, and is not retired although it is lasting.</summary>
    public bool HasStopped
    {
        get;
        set
        {
            field = value;
            _info = null;
        }
    }

    /// <summary>Its part in <see cref="AbsentMembers.Of(ClusterMember)"/> that depends on no other member.</summary>
    public bool IsExpected =>
        this is { HasStopped: true } or { Status: MemberStatus.Failed, Lifetime: not NodeLifetime.Ephemeral };

    /// <summary>
    /// Lamport time of the newest intent about the member; 0 before any. An older intent changes nothing.
    /// Once the member is in a table, <see cref="ClusterMemberTable.SetStatusTime"/> changes it.
    /// </summary>
    public ulong StatusTime { get; set; }

    /// <summary>
    /// When a join intent arrived for a member that this node lists as left. <see cref="Instant.Never"/> for
    /// none.
    /// </summary>
    public Instant ReturnsSince { get; set; } = Instant.Never;

    /// <summary><see cref="UserEventState.NextSentTime"/> when this node first heard of the member.</summary>
    public ulong KnownAt { get; set; }

    /// <summary>The same clock when its tags last changed.</summary>
    public ulong TaggedAt { get; set; }

    /// <summary>Its latest earlier tags, oldest first; null before any change.</summary>
    public List<FormerTags>? FormerTags { get; private set; }

    /// <summary>The same clock when it failed or began to leave; 0 if an operator has given it up.</summary>
    public ulong GoneAt { get; set; }

    /// <summary>The event clock when it failed or its leave was over. It has received no later event.</summary>
    public ulong SilentAt { get; set; }

    /// <summary>The identifier of its event store in the last state exchange; 0 if that is not known.</summary>
    public ulong StoreId { get; set; }

    /// <summary>The event clock at that exchange.</summary>
    public ulong StoreSeenAt { get; set; }

    /// <summary>The member is known to have an event store.</summary>
    public bool KeepsEvents { get; set; }

    /// <summary>
    /// The Lamport time from which its event store shares its past with this node's, as of the last state
    /// exchange; null if that is not known.
    /// </summary>
    public ulong? SharedSince { get; set; }

    /// <summary>The member has said that it stores neither events nor votes.</summary>
    public bool LacksStore { get; set; }

    /// <summary>The member has said in its latest hello that it has an event store.</summary>
    public bool AnnouncesStore { get; set; }

    /// <summary>
    /// The member has an event store, or may have one because it runs Serf.Native. A node without the eager
    /// flag does not show its release.
    /// </summary>
    public bool MayKeepEvents => KeepsEvents || Release != default;

    /// <summary>
    /// When the member failed, left, or began to leave. For a peer from a snapshot, when this node started.
    /// </summary>
    public Instant LeaveTime { get; set; }

    /// <summary>When it came back from its last failure; <see cref="Instant.Never"/> until then.</summary>
    public Instant FailedUntil { get; set; } = Instant.LongAgo;

    /// <summary>When this node heard of the join with the status time; never if that time is not of a join.</summary>
    public Instant JoinHeardAt { get; set; } = Instant.Never;

    /// <summary>When it last joined or came back.</summary>
    public Instant JoinedAt { get; set; } = Instant.LongAgo;

    /// <summary>When it last came or went. Unlike <see cref="Since"/>, it holds after the wall clock is set.</summary>
    public Instant ChangedAt => Status is MemberStatus.Alive or MemberStatus.Leaving ? JoinedAt : LeaveTime;

    /// <inheritdoc cref="MemberInfo.Since"/>
    public long Since { get; private set; }

    /// <inheritdoc cref="MemberInfo.Reason"/>
    public string Reason { get; private set; } = "";

    /// <summary>When this node last looked for the member, or since when it is gone.</summary>
    public Instant TriedAt { get; set; }

    /// <summary>A ping to the lost peer is under way.</summary>
    public bool IsPinged { get; set; }

    /// <summary>The member through which it responds about results; null if it responds directly.</summary>
    public ClusterMember? Relay { get; set; }

    /// <summary>When such a response is overdue; <see cref="Instant.Never"/> if none is expected.</summary>
    public Instant ResponseDueAt { get; set; } = Instant.Never;

    /// <summary>When a requested prune is due.</summary>
    public Instant PruneAt { get; set; } = Instant.Never;

    /// <summary>The record is no longer in the table of members.</summary>
    public bool IsErased { get; set; }

    /// <summary>Round trips of the last direct pings; null before any.</summary>
    public LatencySamples? Latencies { get; set; }

    /// <summary>The last coordinate that was accepted from the member; null before any.</summary>
    public Coordinate? Coordinate { get; set; }

    /// <summary>An immutable copy, for events and lists.</summary>
    public MemberInfo Info => _info ??= new(Name, Address, Tags, Status, Versions)
    {
        Release = Release,
        Since = Since,
        Reason = Reason,
        Lifetime = Lifetime,
        Signers = Signers,
        IsExpected = IsExpected,
    };

    /// <summary>A node from a snapshot that is not a member yet.</summary>
    public static ClusterMember Lost(in KnownPeer peer, Instant now)
    {
        ClusterMember lost = new(peer.Name) { LeaveTime = now, TriedAt = now, IsErased = true };
        lost.Describe(peer.Address, Tags.Empty, default, default);
        return lost;
    }

    /// <summary>Keeps the tags that the member has had since <see cref="TaggedAt"/>.</summary>
    public void KeepTags(Tags tags, ulong until)
    {
        FormerTags ??= [];
        if (FormerTags.Count == Limits.FormerTagsCountMax)
        {
            FormerTags.RemoveAt(0);
        }

        FormerTags.Add(new(tags, TaggedAt, until));
    }

    /// <summary>Notes when and why the status has changed.</summary>
    public void Explain(long since, string reason)
    {
        Since = since;
        Reason = reason;
        _info = null;
    }

    /// <summary>For <see cref="ClusterMemberTable"/>, which keeps its lists in sync.</summary>
    public void SetStatus(MemberStatus status)
    {
        Status = status;
        HasStopped &= status is MemberStatus.Leaving or MemberStatus.Left;
        _info = null;
    }

    public void Describe(in NodeAddress address, Tags tags, NodeVersions versions, ReadOnlySpan<byte> meta)
    {
        Address = address;
        Tags = tags;
        Versions = versions;
        Release = ProgramRelease.In(meta);
        IsReleaseSeenByAll = EagerFlag.IsIn(meta);
        _info = null;
    }

    /// <summary>Asserts that the fields agree with the status, and the cached copy with the fields.</summary>
    public void Verify()
    {
        Invariant.Holds(Status != MemberStatus.None);
        Invariant.Holds(!HasStopped || Status is MemberStatus.Leaving or MemberStatus.Left, "a stop is a leave");
        Invariant.Holds(ReturnsSince == Instant.Never || Status == MemberStatus.Left);
        if (_info is { } info)
        {
            Invariant.Holds(info.Status == Status && info.IsExpected == IsExpected && info.Lifetime == Lifetime);
            Invariant.Holds(info.Address == Address && ReferenceEquals(info.Tags, Tags) && info.Since == Since);
        }
    }
}
