using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>Settings of the Serf layer, with the agent's defaults.</summary>
internal sealed record SerfOptions
{
    public const int ProtocolVersionMin = 2;
    public const int ProtocolVersionMax = 5;

    public Tags Tags { get; init; } = Tags.Empty;

    public int ProtocolVersion { get; init; } = ProtocolVersionMax;

    /// <summary>
    /// The release in the node's metadata. Tests of the gates about a peer change it. It has no other effect.
    /// </summary>
    public ProgramRelease AnnouncedRelease { get; init; } = ProgramRelease.Current;

    /// <summary>Longest wait for leave, force-leave and tag announcements.</summary>
    public TimeSpan BroadcastTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Time for which a node answers pings after it has announced its leave, for members that have not heard
    /// of it. Half as long if all members take eager gossip.
    /// </summary>
    public TimeSpan LeavePropagateDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Time from the start of a leave for which the node may hand over its unconfirmed events. Null for as long as
    /// both announcements may take.
    /// </summary>
    public TimeSpan? EventHandoverTimeout { get; init; }

    public TimeSpan CoalescePeriod { get; init; } = TimeSpan.FromSeconds(3);

    public TimeSpan QuiescentPeriod { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan UserCoalescePeriod { get; init; } = TimeSpan.FromSeconds(3);

    public TimeSpan UserQuiescentPeriod { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan ReapInterval { get; init; } = TimeSpan.FromSeconds(15);

    public TimeSpan ReconnectInterval { get; init; } = TimeSpan.FromSeconds(30);

    public TimeSpan ReconnectTimeout { get; init; } = TimeSpan.FromHours(24);

    /// <summary>
    /// A lasting member is missed until somebody removes it. <see cref="ReconnectTimeout"/> only ends the waits for it.
    /// </summary>
    public bool MissesServers { get; init; }

    public TimeSpan TombstoneTimeout { get; init; } = TimeSpan.FromHours(24);

    /// <summary>A member that fails and is back within this time is counted as flapping.</summary>
    public TimeSpan FlapTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>How long a reaped member is still looked for.</summary>
    public TimeSpan LostPeerTimeout { get; init; } = TimeSpan.FromDays(30);

    /// <summary>What this node's absence means to the others.</summary>
    public NodeLifetime Lifetime { get; init; }

    /// <summary>After a leave that is no retirement, the next run joins the same peers.</summary>
    public bool RejoinsAfterLeave { get; init; }

    /// <summary>How long an intent for an unknown node is kept, in case that node joins.</summary>
    public TimeSpan RecentIntentTimeout { get; init; } = TimeSpan.FromMinutes(5);

    public TimeSpan QueueCheckInterval { get; init; } = TimeSpan.FromSeconds(30);

    public int QueueDepthWarning { get; init; } = 128;

    public int QueueDepthMax { get; init; } = Limits.BroadcastCountMax;

    /// <summary>
    /// Lamport times whose user events the node remembers (<c>docs/protocol/events.md#event-history</c>).
    /// The original's 512 are too few in a burst, or after a partition.
    /// </summary>
    public int EventBufferCount { get; init; } = Limits.EventTimeCount;

    /// <summary>Lamport times whose queries the node remembers.</summary>
    public int QueryBufferCount { get; init; } = 512;

    public int QueryResponseSizeMax { get; init; } = 1024;

    public int QuerySizeMax { get; init; } = 1024;

    /// <summary>
    /// Gossip intervals that a query lasts for each decimal digit of the number of nodes.
    /// </summary>
    public int QueryTimeoutMultiplier { get; init; } = 16;

    /// <summary>Time after which an answer is sent once more, in case it was lost. Zero for never.</summary>
    public TimeSpan ResponseRepeatDelay { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Null for the limit of the protocol, or for the original's while that is a member.</summary>
    public int? UserEventSizeMax { get; init; }

    public bool NameConflictResolution { get; init; } = true;

    /// <summary>
    /// The host joins other nodes at its start. With an event store, events of this node wait for the first
    /// contact, so that they get a time that the cluster accepts.
    /// </summary>
    public bool ExpectsPeers { get; init; }

    /// <summary>A hash of the addresses that the node is configured to join.</summary>
    public ulong JoinHash { get; init; }

    /// <summary>The work in the event store goes with the node, also into another cluster.</summary>
    public bool TakesWorkAlong { get; init; }

    /// <summary>How many addresses the node is configured to join.</summary>
    public int JoinAddressCount { get; init; }

    /// <summary>
    /// A node without a past gets the recent user events of the cluster that it meets. Otherwise it begins
    /// with the next event. A join that the host asks for has its own option.
    /// </summary>
    public bool ReplaysOnJoin { get; init; }

    /// <summary>
    /// The host has configured join addresses, for which <see cref="ISerfEffects.SeedsWanted"/> asks.
    /// </summary>
    public bool HasSeeds { get; init; }

    /// <summary>
    /// Pause between two votes on the node's own name, so that repeated claims do not make the cluster vote
    /// all the time.
    /// </summary>
    public TimeSpan NameConflictDelay { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Refuses node names of more than 128 characters, or with characters other than ASCII letters, digits,
    /// dashes and dots.
    /// </summary>
    public bool ValidateNodeNames { get; init; }

    /// <summary>Does not send a network coordinate, and ignores the coordinates of peers.</summary>
    public bool DisableCoordinates { get; init; }
}
