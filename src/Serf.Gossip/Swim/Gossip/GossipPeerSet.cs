using System;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;

namespace Serf.Swim.Gossip;

/// <summary>
/// The members to gossip with, and how often each kind of them gets a message. Eager members take new
/// messages at once, and all other members wait for ticks (<c>docs/protocol/gossip.md#eager-gossip</c>).
/// </summary>
internal sealed class GossipPeerSet(SwimContext node)
{
    private readonly EagerRing _ring = new();

    /// <summary>The eager members of a small cluster, as they are now.</summary>
    public EagerRing Ring
    {
        get
        {
            _ring.Update(node.Members, node.Self);
            return _ring;
        }
    }

    /// <summary>Eager members are alive, or died so recently that they may object.</summary>
    public bool HasEager => HasLiveEager || MayObject(node.Members.EagerDeath);

    /// <summary>The same for members that are not eager.</summary>
    public bool HasOthers => HasLiveOthers || MayObject(node.Members.OtherDeath);

    public bool HasLiveEager => node.Members.EagerCount > (IsCounted && node.Self.IsEager ? 1 : 0);

    public bool HasLiveOthers => node.Members.OtherCount > (IsCounted && !node.Self.IsEager ? 1 : 0);

    /// <summary>The state that is being merged has eager members, maybe in later records.</summary>
    public bool ExpectsEager { get; set; }

    /// <summary>The same for members that are not eager.</summary>
    public bool ExpectsOthers { get; set; }

    /// <summary>
    /// Counts new messages and answers of members. After each, some eager member may be able to accept a
    /// message although no member could before.
    /// </summary>
    public long ReadyVersion { get; set; }

    /// <summary>
    /// How often a message is sent in total (<c>docs/protocol/membership.md#retransmissions</c>). Ticks also
    /// count the packets that they skip because the member is eager.
    /// </summary>
    public int TransmitLimit => Math.Max(
        1, BroadcastQueue.RetransmitLimit(node.Options.RetransmitMultiplier, node.Members.Count));

    /// <summary>
    /// Eager and other members together are sent a message as often as either kind would be alone.
    /// </summary>
    public int EagerTransmitLimit => !HasOthers ? TransmitLimit : Math.Clamp(
        TransmitLimit * node.Members.EagerCount / Math.Max(1, node.Members.AliveCount),
        1,
        Math.Max(1, TransmitLimit - 1));

    /// <summary>The first gossip tick; <see cref="Instant.Never"/> if the node sends no gossip.</summary>
    public Instant FirstTick { get; set; } = Instant.Never;

    private bool IsCounted => node.Self is { IsGone: false };

    /// <summary>
    /// Returns whether a ping or an ack may carry gossip: only to a known member at its known address, and
    /// only if that member waits for ticks. A forger could otherwise have gossip sent to any address, and use
    /// up its transmissions.
    /// </summary>
    public bool WaitsForTicks(ReadOnlySpan<byte> name, in NodeAddress address) =>
        node.Members.Find(name) is { IsEager: false } member && member.Address == address;

    /// <summary>Makes the rules for a round from the limit for all transmissions.</summary>
    /// <param name="horizon">As for <see cref="EagerRound"/>, like <paramref name="everybody"/>.</param>
    public EagerRound RoundAt(Instant now, Instant horizon, ulong everybody, int limit)
    {
        // A quarter of the transmissions is left for the ticks: a member that pauses for a moment would miss
        // all transmissions that come at once.
        int eagerLimit = Math.Min(limit, Math.Max(limit - (limit / 4), Ring.FingerCount));

        // The ticks of all messages coincide, so that packets fill.
        TimeSpan interval = node.Options.GossipInterval;
        Instant tickAt = FirstTick + (interval * (Math.Floor((now - FirstTick) / interval) + 1.5));
        return new(now, horizon, everybody, limit, eagerLimit, tickAt);
    }

    private bool MayObject(Instant death) => node.Now - death <= node.Options.GossipToTheDeadTime;
}
