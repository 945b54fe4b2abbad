using System;
using Serf.Primitives;
using Serf.Swim.FailureDetection;

namespace Serf.Swim.Membership;

/// <summary>One node as the gossip layer knows it. Only that layer changes it.</summary>
internal sealed class SwimMember(ByteString name)
{
    private static readonly TimeSpan _refusalTime = TimeSpan.FromSeconds(2);

    private static readonly SipHash _public = new(0, 0);

    public ByteString Name { get; } = name;

    public NodeAddress Address { get; internal set; }

    /// <summary>Never changed in place: a new announcement brings a new array.</summary>
    public byte[] Meta { get; internal set; } = [];

    public NodeVersions Versions { get; internal set; }

    public uint Incarnation { get; internal set; }

    public MemberState State { get; internal set; } = MemberState.Dead;

    public Instant StateChange { get; internal set; } = Instant.LongAgo;

    /// <summary>When the last claim about the member was accepted.</summary>
    internal Instant ClaimedAt { get; set; } = Instant.LongAgo;

    /// <summary><see cref="MemberTable.ClaimCount"/> at that time.</summary>
    internal long ClaimNumber { get; set; }

    public bool IsGone => State is MemberState.Dead or MemberState.Left;

    /// <summary>Why the member was gone the last time; empty if it never was.</summary>
    public string GoneReason { get; internal set; } = "";

    /// <summary>
    /// The member accepts new messages at once, as nodes of this program do, and this node may send them that
    /// way.
    /// </summary>
    public bool IsEager { get; internal set; }

    /// <summary>The metadata for a message: nil if there is none.</summary>
    internal ReadOnlySpan<byte> WireMeta => Meta.Length == 0 ? default : Meta;

    /// <summary>
    /// The bit that represents this member in the mask of members that were sent a message. In a cluster of
    /// up to 64 nodes, each member has its own bit.
    /// </summary>
    internal ulong SentBit => 1UL << SentBitNumber;

    internal byte SentBitNumber { get; set; }

    /// <summary>The member's bucket in <see cref="BucketChecksums"/>.</summary>
    internal byte Bucket { get; } = (byte)BucketChecksums.BucketOf(name.Span);

    /// <summary>The <see cref="MemberHash"/> that its table has counted.</summary>
    internal ulong CountedHash { get; set; }

    /// <summary>The position among all members in a random order that all nodes share. Never 0.</summary>
    internal ulong RingPosition { get; } = Math.Max(_public.Of(name.Span), 1);

    /// <summary>The member has not yet answered a ping to its address.</summary>
    internal bool IsUnverified { get; set; }

    /// <summary>A ping of <see cref="Gossip.Eager.GossipRateLimiter.Ask"/> to this stranger is under way.</summary>
    internal bool IsAsked { get; set; }

    /// <summary><see cref="Gossip.Eager.GossipRateLimiter.Ask"/> has pinged this member at some time.</summary>
    internal bool WasAsked { get; set; }

    /// <summary>The node that has confirmed that the dead member's host refuses packets; empty if its death
    /// was noticed in another way.</summary>
    internal ByteString Witness { get; set; }

    /// <summary>This node has notified all members of that death, or is about to.</summary>
    internal bool IsAnnounced { get; set; }

    /// <summary>When the host of the member has last refused a packet of this node.</summary>
    internal Instant RefusedAt { get; set; } = Instant.LongAgo;

    /// <summary>The incarnation of the last claim that was refused because it had another address.</summary>
    internal uint RivalIncarnation { get; set; }

    /// <summary>Null unless the member is suspect.</summary>
    internal Suspicion? Suspicion { get; set; }

    /// <summary>Several nodes of a simulation have this very object, and none may change it.</summary>
    internal bool IsShared { get; set; }

    /// <summary>The member's host has just refused a packet, so more packets would be wasted.</summary>
    internal bool IsRefusing(Instant now) => now - RefusedAt < _refusalTime;

    /// <returns>A copy that one node may change.</returns>
    internal SwimMember Clone()
    {
        SwimMember copy = (SwimMember)MemberwiseClone();
        copy.IsShared = false;
        return copy;
    }
}
