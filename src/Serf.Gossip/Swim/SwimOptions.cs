using System;
using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Wire.Crypto;

namespace Serf.Swim;

/// <summary>Settings of the gossip layer (<c>docs/protocol/membership.md#defaults</c>).</summary>
internal sealed record SwimOptions
{
    private const int LanSuspicionMultiplier = 4;

    public static SwimOptions Lan => new();

    /// <summary>The profile <c>wan</c>.</summary>
    public static SwimOptions Wan => new()
    {
        TcpTimeout = TimeSpan.FromSeconds(30),
        SuspicionMultiplier = 6,
        PushPullInterval = TimeSpan.FromSeconds(60),
        ProbeInterval = TimeSpan.FromSeconds(5),
        ProbeTimeout = TimeSpan.FromSeconds(3),
        FastDetection = false,
        GossipInterval = TimeSpan.FromMilliseconds(500),
        GossipNodes = 4,
        GossipToTheDeadTime = TimeSpan.FromSeconds(60),
    };

    /// <summary>The profile <c>local</c>.</summary>
    public static SwimOptions Local => new()
    {
        TcpTimeout = TimeSpan.FromSeconds(1),
        IndirectChecks = 1,
        RetransmitMultiplier = 2,
        SuspicionMultiplier = 3,
        PushPullInterval = TimeSpan.FromSeconds(15),
        ProbeTimeout = TimeSpan.FromMilliseconds(200),
        GossipInterval = TimeSpan.FromMilliseconds(100),
        GossipToTheDeadTime = TimeSpan.FromSeconds(15),
    };

    public ByteString Name { get; init; }

    /// <summary>The address for peers, in the form that they get: 4 or 16 bytes.</summary>
    public NodeAddress AdvertiseAddress { get; init; }

    /// <summary>Replaces port 0 in received messages.</summary>
    public ushort BindPort { get; init; } = 7946;

    public NodeVersions Versions { get; init; } = new(1, 5, 2, 2, 5, 5);

    /// <summary>The cluster label; empty for none.</summary>
    public ByteString Label { get; init; }

    /// <summary>Peers with and without the label are accepted, while a cluster changes from one to the other
    /// (<c>docs/protocol/wire.md#labels</c>).</summary>
    public bool LabelTransition { get; init; }

    /// <summary>The keys; null if there never are any.</summary>
    public Encryption? Encryption { get; init; }

    /// <summary>The version of the encryption that goes with <see cref="Versions"/>.</summary>
    public byte EncryptionVersion => (byte)(Versions.ProtocolCur == 1 ? 0 : 1);

    /// <summary>
    /// As in the original, a stream is compressed even if that makes it longer, which costs only about twenty bytes.
    /// </summary>
    public bool Compression { get; init; } = true;

    public TimeSpan TcpTimeout { get; init; } = TimeSpan.FromSeconds(10);

    public int IndirectChecks { get; init; } = 3;

    public int RetransmitMultiplier { get; init; } = 4;

    public int SuspicionMultiplier { get; init; } = LanSuspicionMultiplier;

    public int SuspicionMaxTimeoutMultiplier { get; init; } = 6;

    public TimeSpan PushPullInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// As in the original, a failed probe delays the next one, so a slow node accuses fewer members.
    /// </summary>
    public TimeSpan ProbeInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Fixed, as in the original. A shorter timeout that follows the measured round trips causes false positives when
    /// the load changes.
    /// </summary>
    public TimeSpan ProbeTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Probes the next member of a ring in addition to random members, pings silent members, and gives
    /// suspects a last chance. Without it, failure detection has the timing of the original.
    /// </summary>
    public bool WatchesNeighbour { get; init; } = true;

    /// <summary>
    /// Allows a member to fail without a suspicion timer if its host refuses UDP and TCP
    /// (<c>docs/protocol/detection.md#refused-packets</c>).
    /// </summary>
    public bool FastDetection { get; init; } = true;

    /// <summary>A longer suspicion timer asks for slow detection, whatever the sign of failure is.</summary>
    public bool ActsOnRefusals => FastDetection && SuspicionMultiplier <= LanSuspicionMultiplier;

    public bool DisableTcpPings { get; init; }

    /// <summary>The health score stays below this.</summary>
    public int AwarenessMaxMultiplier { get; init; } = 8;

    public TimeSpan GossipInterval { get; init; } = TimeSpan.FromMilliseconds(200);

    public int GossipNodes { get; init; } = 3;

    public TimeSpan GossipToTheDeadTime { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>A dead node's name is free for another address after this time; zero for never, as in the
    /// original. Containers often have another address when they start again.</summary>
    public TimeSpan DeadNodeReclaimTime { get; init; } = TimeSpan.FromTicks(1);

    /// <summary>
    /// Exchanges new messages at once with members that support it
    /// (<c>docs/protocol/gossip.md#eager-gossip</c>).
    /// </summary>
    public bool EagerGossip { get; init; } = true;

    /// <summary>Eager gossip: bytes that this node sends in one second.</summary>
    public int GossipRateMax { get; init; } = 48 * 1024 * 1024;

    /// <summary>Eager gossip: bytes that it sends to one member in one second.</summary>
    public int GossipPeerRateMax { get; init; } = 12 * 1024 * 1024;

    /// <summary>Bytes of one packet, all layers counted.</summary>
    public int PacketBudget { get; init; } = Limits.PacketBudget;

    /// <summary>
    /// Bytes of the longest message that gossip can carry. It is alone in its packet, plus 9 bytes for the
    /// checksum, the head of a compound and the length of a part.
    /// </summary>
    public int BroadcastSizeMax => PacketBudget - Wire.Framing.Label.HeaderSize(Label.Span) - 9
        - (Encryption is null ? 0 : Encryption.OverheadOf(Encryption.Version));
}
