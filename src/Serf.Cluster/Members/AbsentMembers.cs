using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>Whether a node belongs to the cluster.</summary>
internal enum Presence : byte
{
    Present,

    /// <summary>It has failed, or has stopped without being retired.</summary>
    Expected,

    /// <summary>It is retired, removed or short-lived, has been absent for too long to wait, or is unknown.</summary>
    Gone,
}

/// <summary>
/// Decides which absent nodes are expected back (<c>docs/protocol/absence.md#absent-members</c>), and owns what
/// is known about nodes that the member list lacks. Results, voters, key rotation, reconnects and the files ask it.
/// </summary>
internal sealed class AbsentMembers(NodeContext node, ClusterMemberTable members)
{
    /// <summary>There are several only if the node is renamed again before it has met its cluster.</summary>
    public const int FormerNameCountMax = 16;

    /// <summary>
    /// A short-lived member is reaped after this time. Until then, a node that is alone expects a failed one back,
    /// because it may itself be cut off.
    /// </summary>
    public static readonly TimeSpan EphemeralTimeout = TimeSpan.FromMinutes(1);

    // The peers that were alive or stopped at the end of the last run. However long ago that was, they count until
    // this node has met a member, who knows better.
    private readonly SortedSet<ByteString> _lastPeers = [];

    // From the file of members, until the snapshot supplies their addresses.
    private readonly Dictionary<ByteString, ClusterMember> _formerlyLost = new(ByteString.Comparer);
    private Instant _startedAt = Instant.Never;

    /// <summary>For the parts of this directory. Others ask the methods below.</summary>
    public RecentIntents Intents { get; } = new(Limits.RecentIntentCountMax);

    /// <inheritdoc cref="Intents"/>
    public Removals Removals { get; } = new(node);

    /// <inheritdoc cref="Intents"/>
    public ClusterUptime Uptime => field ??= new(Intents, Removals);

    /// <summary>The nodes outside of the member list that this node looks for.</summary>
    public LostPeers Lost { get; } = new(members);

    /// <summary>This node had peers in its last run, and has not met any member since its start.</summary>
    public bool IsRejoining => _lastPeers.Count > 0;

    /// <summary>The peers of the last run, while <see cref="IsRejoining"/>.</summary>
    public List<ByteString> LastPeers => [.. _lastPeers];

    /// <summary>The file of members has named all last peers, so the snapshot is not asked.</summary>
    public bool AreLastPeersStored { get; set; }

    /// <summary>This node has met a member since its start, whether or not that is still there.</summary>
    public bool HasMetMember { get; private set; }

    /// <summary>This node has met a member, in this run or an earlier one.</summary>
    public bool HasBeenInCluster { get; set; }

    /// <summary>Names under which this node's data was used, until they are removed or turn out to be alive.</summary>
    public List<ByteString> FormerNames { get; } = [];

    public void Start(Instant now) => _startedAt = now;

    public Presence Of(ClusterMember member)
    {
        if (member.Status == MemberStatus.Alive)
        {
            return Presence.Present;
        }

        if (member.IsExpected)
        {
            return Presence.Expected;
        }

        // A node that is alone may itself be cut off.
        return member.Status == MemberStatus.Failed && !members.HasOtherAlive ? Presence.Expected : Presence.Gone;
    }

    public Presence Of(ByteString name, Instant now)
    {
        if (members.Find(name.Span) is { } member)
        {
            return Of(member);
        }

        return IsUnseenExpected(name, now) ? Presence.Expected : Presence.Gone;
    }

    /// <summary>
    /// This node is all that remains of its cluster. Only a lasting node concludes that: without lifetimes, members
    /// that have left may only be rebooting.
    /// </summary>
    public bool IsLastMember(Instant now)
    {
        if (!HasBeenInCluster || node.Options.Lifetime != NodeLifetime.Lasting)
        {
            return false;
        }

        foreach (ClusterMember member in members.All)
        {
            if (member.Name != node.Name && Of(member) != Presence.Gone)
            {
                return false;
            }
        }

        return Unseen(now).Count == 0;
    }

    /// <summary>All other members have left or were removed, and this node has no address to join either.</summary>
    public bool HasNobodyToMeet(Instant now) =>
        AreLastPeersStored && HasBeenInCluster && !node.Options.ExpectsPeers && !members.HasOtherAlive
        && !ExpectsAny(now);

    /// <summary>The <see cref="LastPeers"/> that a lasting node expects back. Other nodes miss none.</summary>
    public List<ByteString> MissedLastPeers(Instant now) => IsRejoining && node.Options.Lifetime == NodeLifetime.Lasting
        ? LastPeers.FindAll(name => Of(name, now) == Presence.Expected)
        : [];

    /// <summary>Some node has failed or stopped, and may return.</summary>
    public bool ExpectsAny(Instant now) =>
        members.FindOthers(member => Of(member) == Presence.Expected).Count > 0 || Unseen(now).Count > 0;

    /// <summary>The node has retired, or an operator has removed it. Its absence has not merely lasted long.</summary>
    public bool IsRetired(ByteString name) => Removals.TimeOf(name.Span) is not null;

    /// <summary>The nodes that are expected back, and that this node has not seen alive since its start.</summary>
    public List<ByteString> Unseen(Instant now)
    {
        List<ByteString> names = Intents.UnverifiedMembers(Instant.Never).FindAll(name => !_lastPeers.Contains(name));
        names.AddRange(_lastPeers);
        return names.FindAll(name => members.Find(name.Span) is null && IsUnseenExpected(name, now));
    }

    /// <summary>
    /// The servers that have been absent for so long that no job, vote or deploy waits for them, and that nobody has
    /// removed. For all of those they are <see cref="Presence.Gone"/>. But people must still hear of them.
    /// </summary>
    public List<ByteString> Overdue(Instant now) =>
        Intents.UnverifiedMembers(Instant.Never).FindAll(name => IsOverdue(name, now));

    /// <inheritdoc cref="Overdue"/>
    public bool IsOverdue(ByteString name, Instant now) => StaysUntilRemoved(Intents.LifetimeOf(name))
        && Intents.TryGet(name, IntentKind.Join, out _) && !IsRetired(name) && !IsUnseenExpected(name, now);

    public bool StaysUntilRemoved(NodeLifetime lifetime) =>
        node.Options.MissesServers && lifetime == NodeLifetime.Lasting;

    /// <summary>The member has just left the table, and is <see cref="Overdue"/> from now on.</summary>
    public void KeepMissing(ClusterMember member, Instant now)
    {
        _ = Intents.Offer(member.Name.Span, IntentKind.Join, member.StatusTime, now);
        Intents.Describe(member.Name.Span, GoneMember.Of(member), member.LeaveTime);
    }

    /// <returns>Null unless the node is a server whose <c>member-reap</c> event is due at its removal.</returns>
    public MemberInfo? Unreaped(ByteString name, Instant now)
    {
        // A peer may have seen it later than this node has, so that it is not overdue at present.
        if (Lost.Find(name.Span) is { Status: not MemberStatus.None } former && StaysUntilRemoved(former.Lifetime))
        {
            return former.Info;
        }

        return IsOverdue(name, now) ? InfoOf(name, now) : null;
    }

    /// <summary>Nodes that peers list as left, and that this node has not seen alive.</summary>
    public List<ByteString> UnseenLeft() => Intents.Left().FindAll(name => members.Find(name.Span) is null);

    /// <returns>What is known about a node that the member list lacks; null if only its name is.</returns>
    public GoneMember? DescriptionOf(ByteString name) => Intents.Gone(name);

    /// <summary>The same, or what was known before a join intent that may never be followed by the node.</summary>
    public GoneMember? LastDescriptionOf(ByteString name) => Intents.Gone(name)
        ?? (Intents.FailedWith(name) is { } tags ? new(tags, 0) { Lifetime = Intents.LifetimeOf(name) } : null);

    /// <summary>A node that the member list lacks is not known to be absent.</summary>
    public bool MayBeJoining(ByteString name) => Intents.Gone(name) is null || _lastPeers.Contains(name);

    /// <summary>The node is short-lived, and nobody waits for it any more.</summary>
    public bool HasVanished(ByteString name, Instant now) =>
        (members.Find(name.Span)?.Lifetime ?? Intents.LifetimeOf(name)) == NodeLifetime.Ephemeral
        && Of(name, now) == Presence.Gone;

    /// <summary>How long the member list keeps an absent member.</summary>
    public TimeSpan ReapTimeoutOf(ClusterMember member)
    {
        TimeSpan timeout = member.Status == MemberStatus.Failed || member.HasStopped
            ? node.Options.ReconnectTimeout
            : node.Options.TombstoneTimeout;
        return member.Lifetime == NodeLifetime.Ephemeral && timeout > EphemeralTimeout ? EphemeralTimeout : timeout;
    }

    /// <summary>A node that the member list lacks, as an entry of that list.</summary>
    public MemberInfo InfoOf(ByteString name, Instant now)
    {
        GoneMember? gone = Intents.Gone(name);
        bool hasStopped = gone is { HasStopped: true };
        ClusterMember? lost = Lost.Find(name.Span);
        NodeAddress address = lost?.Address ?? default;
        string failure = lost is { Reason.Length: > 0 } ? lost.Reason : "failed before the start of this agent";
        MemberStatus status = hasStopped ? MemberStatus.Left : MemberStatus.Failed;
        return new MemberInfo(name, address, gone?.Tags ?? Tags.Empty, status, default)
        {
            Since = Intents.GoneSince(name) is { } since ? WallTimeOf(since, now) : 0,
            Reason = hasStopped ? ClusterMember.StoppedReason : failure,
            HasUnknownTags = gone is null,
            Lifetime = Intents.LifetimeOf(name),
            Signers = gone?.Signers ?? default,
            IsExpected = IsMissed(name, now),
            IsOverdue = IsOverdue(name, now),
        };
    }

    /// <summary>The unseen and overdue nodes that <c>serf members</c> shows beside the member list.</summary>
    public List<ByteString> Listed(Instant now) =>
    [
        .. Intents.UnverifiedMembers(now + -RecentIntents.JoinTime).FindAll(name => IsListed(name, now)),
        .. Overdue(now),
    ];

    /// <summary>The unseen and overdue nodes that this node tells its peers of, who may not know them.</summary>
    public List<ByteString> Described(Instant now) =>
    [
        .. Unseen(now).FindAll(name => Intents.Gone(name) is { Lifetime: not NodeLifetime.Ephemeral }
            && !Intents.IsGoneLongerThan(name, node.Options.ReconnectTimeout, now)),
        .. Overdue(now).FindAll(name => Intents.Gone(name) is not null),
    ];

    /// <summary>Before the start: the peer was alive or stopped at the end of the last run.</summary>
    public void ExpectLastPeer(ByteString name)
    {
        if (name != node.Name && !name.IsEmpty)
        {
            _lastPeers.Add(name);
        }
    }

    /// <summary>Before the start: this node's data was used under the name.</summary>
    public void RecallOwnName(ByteString name)
    {
        if (name != node.Name && name.Length is > 0 and <= Limits.NameSizeMax && !FormerNames.Contains(name)
            && FormerNames.Count < FormerNameCountMax)
        {
            FormerNames.Add(name);
        }
    }

    public bool IsLastPeer(ByteString name) => _lastPeers.Contains(name);

    /// <summary>Before the start: a restart must not make an absence seem shorter.</summary>
    public void RecallAbsence(ByteString name, NodeLifetime lifetime, Instant since) =>
        _formerlyLost[name] = new ClusterMember(name) { LeaveTime = since, Lifetime = lifetime };

    /// <summary>Looks for a peer from the snapshot until it is a member again.</summary>
    public void LookFor(in KnownPeer peer, Instant now)
    {
        if (Lost.IsFull || IsRetired(peer.Name))
        {
            return;
        }

        ClusterMember lost = ClusterMember.Lost(peer, now);
        if (_formerlyLost.TryGetValue(peer.Name, out ClusterMember? former))
        {
            lost.LeaveTime = former.LeaveTime;
            lost.Lifetime = former.Lifetime;
        }

        Lost.Add(lost, node.Swim.Address);
    }

    /// <summary>
    /// Looks for a server that a peer has described. When it returns, all the members that it knew may be gone.
    /// </summary>
    public void LookFor(GoneMember.Report report, Instant now)
    {
        ByteString name = report.Name;
        if (report.Address.IsNone || report.Gone.Lifetime != NodeLifetime.Lasting || !IsMissed(name, now))
        {
            return;
        }

        // Only the latest report replaces an address, because the server may have moved.
        ClusterMember? known = Lost.Find(name.Span);
        if (known is not null && (known.Address == report.Address || report.Since != Intents.GoneSince(name)))
        {
            return;
        }

        if ((known is null && Lost.IsFull) || members.HasAliveAt(report.Address))
        {
            return;
        }

        ClusterMember lost = ClusterMember.Lost(new KnownPeer(name, report.Address), now);
        lost.LeaveTime = report.Since ?? now;
        lost.Lifetime = NodeLifetime.Lasting;
        Lost.Add(lost, node.Swim.Address);
        if (Lost.Find(name.Span) == lost)
        {
            node.Snapshot?.RecordAbsent(lost.Info, now);
        }
    }

    /// <summary>The gossip layer reports a node as alive.</summary>
    /// <returns>Whether it was a lost peer.</returns>
    public bool OnJoined(ByteString name)
    {
        if (name != node.Name)
        {
            _lastPeers.Clear();
            HasMetMember = true;
            HasBeenInCluster = true;
        }

        return Lost.Forget(name.Span);
    }

    /// <summary>A node has left for good, or was removed.</summary>
    public void Dismiss(ByteString name)
    {
        _lastPeers.Remove(name);
        _ = Lost.Forget(name.Span);
        node.Snapshot?.Forget(name);
    }

    public void Expire(Instant now)
    {
        // Other nodes remember a failed member for this long.
        SerfOptions options = node.Options;
        Intents.Expire(now, options.RecentIntentTimeout, options.ReconnectTimeout, keepsLasting: options.MissesServers);
        Removals.Expire(now);
        _formerlyLost.Clear();
        if (now - _startedAt > node.Options.ReconnectTimeout)
        {
            _lastPeers.Clear();
        }

        // A node that is alone has nobody else to look for.
        if (!members.HasOtherAlive)
        {
            return;
        }

        for (int index = Lost.Count - 1; index >= 0; index--)
        {
            ClusterMember peer = Lost.All[index];
            TimeSpan timeout = node.Options.ReconnectTimeout
                + (peer.Lifetime == NodeLifetime.Ephemeral ? EphemeralTimeout : node.Options.LostPeerTimeout);
            bool isOver = now - Instant.Min(peer.LeaveTime, now) > timeout && now - _startedAt > EphemeralTimeout;
            if (isOver && !IsOverdue(peer.Name, now))
            {
                Dismiss(peer.Name);
            }
        }
    }

    /// <returns>Milliseconds since 1970.</returns>
    public long WallTimeOf(Instant instant, Instant now) =>
        Math.Max(node.Effects.WallTime - (long)(now - instant).TotalMilliseconds, 0);

    /// <summary>Asserts the invariants of what is known about nodes outside of the member list.</summary>
    public void Verify()
    {
        Intents.Verify(members);
        Removals.Verify();
        Lost.Verify();
        Invariant.Holds(FormerNames.Count <= FormerNameCountMax && !FormerNames.Contains(node.Name));
        Invariant.Holds(!_lastPeers.Contains(node.Name), "a node does not wait for itself");
    }

    private bool IsMissed(ByteString name, Instant now) => IsUnseenExpected(name, now) || IsOverdue(name, now);

    private bool IsListed(ByteString name, Instant now)
    {
        if (members.Find(name.Span) is not null || !IsUnseenExpected(name, now))
        {
            return false;
        }

        if (Intents.LifetimeOf(name) == NodeLifetime.Lasting)
        {
            return true;
        }

        // A live member at its address has taken its place.
        return Lost.Find(name.Span) is { } peer && !members.HasAliveAt(peer.Address);
    }

    private bool IsUnseenExpected(ByteString name, Instant now)
    {
        if (IsRetired(name))
        {
            return false;
        }

        bool isEphemeral = Intents.LifetimeOf(name) == NodeLifetime.Ephemeral;
        if (_lastPeers.Contains(name))
        {
            return !isEphemeral || now - Instant.Min(_startedAt, now) < EphemeralTimeout;
        }

        TimeSpan timeout = node.Options.ReconnectTimeout;
        if (isEphemeral || !Intents.TryGet(name, IntentKind.Join, out _))
        {
            return false;
        }

        if (Intents.IsGoneLongerThan(name, timeout, now))
        {
            return false;
        }

        // Some peers still name a member, without saying since when it is absent, after this node has reaped it.
        bool wasReaped = now - Lost.Find(name.Span)?.LeaveTime > timeout;
        return !wasReaped || Intents.GoneSince(name) is not null;
    }
}
