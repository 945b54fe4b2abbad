using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.FailureDetection;
using Serf.Swim.Membership;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// Sends packets of eager gossip to members, each at its own rate. Without encryption anybody can announce
/// members at the address of a victim, which gossip would flood. Members that have not yet answered a ping
/// are therefore strangers. After a burst, all of them together get only as much as the original would send.
/// A fast forger causes less traffic than it sends. A slow one, at 10,000 bytes a second, causes four to five
/// times as much, because messages are repeated.
/// </summary>
internal sealed class GossipRateLimiter(
    SwimContext node, GossipPeerSet gossipPeers, OutgoingPacket packet, PingRequests pings)
{
    /// <summary>
    /// Pings in flight above which members that have never answered are not pinged. These members may be
    /// forged, with the address of a victim.
    /// </summary>
    private const int UnverifiedPingCountMax = 32;

    /// <summary>
    /// How far packets may be sent ahead of a rate. Three times as much would fill a typical socket buffer.
    /// </summary>
    public static readonly TimeSpan BurstLength = TimeSpan.FromMilliseconds(4);

    // A missed answer to a ping halves the member's rate, at most this many times. An answer doubles it.
    private const byte HalvingsMax = 6;

    // Bytes that all strangers may be sent ahead of their rate.
    private const int UnverifiedBurstSize = 64 * 1024;

    // Strangers are pinged once they are this many bytes ahead of the rate. Until then their next probe is
    // soon enough.
    private const int UnverifiedAskSize = 16 * 1024;

    // Gossip intervals between two pings to strangers of a large cluster that are sent less than
    // UnverifiedAskSize. A small one probes all of them soon.
    private const int UnverifiedAskDelay = 2;

    // Unanswered pings in a row after which strangers are considered forged.
    private const int SilentCountMax = 16;

    // Packets for one stranger in a round, so that some are left for other strangers.
    private const int UnverifiedPacketCountMax = 8;

    // By the number of the sent bit, and one more for all strangers.
    private readonly Instant[] _busyUntil = new Instant[MemberTable.SentBitCount + 1];
    private readonly byte[] _halvings = new byte[MemberTable.SentBitCount];

    // Strangers that did not answer since the last one that did.
    private int _silentCount;
    private Instant _askAt;

    private bool AreForged => _silentCount >= SilentCountMax;

    /// <summary>The packets sent so far, to all members together, fill the node's rate until then.</summary>
    public Instant BusyUntil { get; private set; }

    /// <summary>Packets that were really sent.</summary>
    public long SentCount { get; private set; }

    /// <summary>
    /// The time of one packet at a rate in bytes a second. A small packet costs the receiver nearly as much
    /// as a full one, and is counted that way.
    /// </summary>
    public TimeSpan PacketTime(int rate) =>
        TimeSpan.FromSeconds((double)node.Options.PacketBudget / Math.Max(1, rate));

    public static ulong SentBitsOf(List<SwimMember> members)
    {
        ulong bits = 0;
        foreach (SwimMember member in members)
        {
            bits |= member.SentBit;
        }

        return bits;
    }

    /// <summary>Sends the due messages that none of the members has. All get the same packets.</summary>
    /// <param name="targets">Either all of them are strangers, or none is.</param>
    /// <param name="neighbourPlace">As for <see cref="GossipTarget"/>.</param>
    /// <returns>Packets sent, or left out, counted once for each member.</returns>
    public int Send(List<SwimMember> targets, ulong neighbourPlace, long packetCountMax, Instant now)
    {
        // Messages for forged members are treated as lost. Otherwise they would wait, and reach the victim
        // later.
        bool areUnverified = targets[0].IsUnverified;
        bool areLost = areUnverified && AreForged && FreeAt(targets[0]) >= now;
        packetCountMax = areLost ? UnverifiedPacketCountMax
            : areUnverified ? Math.Min(packetCountMax, UnverifiedPacketCountMax) : packetCountMax;
        GossipTarget receivers = new(SentBitsOf(targets), neighbourPlace);
        int count = 0;
        for (; count < packetCountMax && (areLost || AreReady(targets, now)); count++)
        {
            packet.Begin(targets);
            packet.Fill(receivers);
            if (packet.PartCount == 0)
            {
                break;
            }

            // A packet that the system refuses counts as lost. Stopping here would hold up the other members.
            // While events fill several packets a round, the processor limits the rate, and not the network.
            _ = areLost || packet.Send(compresses: count == 0 || areUnverified);
            for (int index = 0; index < targets.Count && !areLost; index++)
            {
                SentCount++;
                Count(targets[index], now);
            }
        }

        for (int index = 0; areUnverified && count > 0 && index < targets.Count; index++)
        {
            AskInTime(targets[index], now);
        }

        return count * targets.Count;
    }

    /// <summary>Sends all members the same packet, except the strangers that have used up their rate.</summary>
    /// <param name="targets">Those strangers are removed.</param>
    public void SendAll(List<SwimMember> targets, ReadOnlySpan<byte> message, bool compresses, Instant now)
    {
        for (int index = targets.Count - 1; index >= 0; index--)
        {
            if (targets[index].IsUnverified && FreeAt(targets[index]) >= now)
            {
                targets.RemoveAt(index);
            }
        }

        if (targets.Count == 0)
        {
            return;
        }

        packet.Begin(targets);
        packet.Add(message);
        packet.Send(compresses);
        Spend(targets.Count, now);
        foreach (SwimMember target in targets)
        {
            Count(target, now);
        }

        foreach (SwimMember target in targets)
        {
            if (target.IsUnverified)
            {
                AskInTime(target, now);
            }
        }
    }

    /// <summary>None of the members would hold up the others: it answers pings, or is a stranger with room.</summary>
    public bool TakeFullRate(List<SwimMember> members, Instant now)
    {
        foreach (SwimMember member in members)
        {
            if (member.IsUnverified ? FreeAt(member) >= now : _halvings[member.SentBitNumber] > 0)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>After this instant, each of the members can be sent a packet.</summary>
    public Instant LastFree(List<SwimMember> members)
    {
        Instant last = Instant.LongAgo;
        foreach (SwimMember member in members)
        {
            last = Instant.Max(last, FreeAt(member));
        }

        return last;
    }

    /// <summary>
    /// Returns how many packets each of the given number of members may be sent now, at the node's rate.
    /// </summary>
    /// <param name="freeAt">
    /// If there is no room, receives the time at which there is room for one packet.
    /// </param>
    public long RoomFor(int memberCount, Instant now, out Instant freeAt)
    {
        TimeSpan busy = Instant.Max(BusyUntil, now) - now;
        TimeSpan packetTime = PacketTime(node.Options.GossipRateMax);
        long room = (long)((BurstLength - busy) / packetTime) / memberCount;
        freeAt = Instant.Min(BusyUntil, BusyUntil + ((packetTime * memberCount) - BurstLength));
        return busy == TimeSpan.Zero ? Math.Max(1, room) : room;
    }

    /// <summary>Counts packets against the node's rate.</summary>
    public void Spend(int packetCount, Instant now) => BusyUntil =
        Instant.Max(BusyUntil, now) + (PacketTime(node.Options.GossipRateMax) * packetCount);

    /// <summary>Finds the members of the ring that can be sent something now.</summary>
    /// <param name="awaited">
    /// Receives the <see cref="SwimMember.SentBit"/>s of members that messages should wait for. They answer
    /// pings, and take the full rate.
    /// </param>
    /// <returns>Their <see cref="SwimMember.SentBit"/>s.</returns>
    public ulong FindReady(EagerRing ring, Instant now, out ulong awaited)
    {
        ulong ready = 0;
        awaited = 0;
        foreach (SwimMember member in ring.Members)
        {
            bool isOther = !ReferenceEquals(member, node.Self);
            ready |= isOther && FreeAt(member) < now ? member.SentBit : 0;
            awaited |= isOther && !member.IsUnverified && _halvings[member.SentBitNumber] == 0
                ? member.SentBit : 0;
        }

        return ready;
    }

    /// <summary>
    /// Returns whether each of the members can be sent a packet now. Several strangers need room for full
    /// packets.
    /// </summary>
    public bool AreReady(List<SwimMember> targets, Instant now)
    {
        bool areUnverified = targets.Count > 1 && targets[0].IsUnverified;
        TimeSpan needed = areUnverified
            ? UnverifiedTime(node.Options.PacketBudget) * targets.Count : TimeSpan.Zero;
        foreach (SwimMember target in targets)
        {
            if (FreeAt(target) + needed >= now)
            {
                return false;
            }
        }

        return !areUnverified || !AreForged;
    }

    /// <returns>When the first of the members can be sent a packet, if that is after <paramref name="from"/>
    /// and before <paramref name="latest"/>; else <paramref name="latest"/>.</returns>
    public Instant FirstFree(List<SwimMember> members, Instant latest, Instant from)
    {
        foreach (SwimMember member in members)
        {
            Instant free = FreeAt(member);
            latest = free > from ? Instant.Min(latest, free) : latest;
        }

        return latest;
    }

    /// <summary>A ping to the member was answered, or was not.</summary>
    /// <param name="address">The address that was pinged. The member may have another one by now.</param>
    public void RecordResponse(SwimMember target, in NodeAddress address, bool isInTime)
    {
        ref byte halvings = ref _halvings[target.SentBitNumber];
        if (!target.IsUnverified)
        {
            halvings = (byte)Math.Clamp(halvings + (isInTime ? -1 : 1), 0, HalvingsMax);
        }
        else if (target.Address == address)
        {
            _silentCount = isInTime ? 0 : _silentCount + 1;
            target.IsUnverified = !isInTime;
            if (isInTime)
            {
                // Another member may have lowered the rate before.
                halvings = 0;
                gossipPeers.ReadyVersion++;
            }
        }
    }

    /// <summary>Pings a member that has not yet answered one.</summary>
    public void Ask(SwimMember unverified, Instant now)
    {
        if (unverified.IsAsked || pings.Count >= UnverifiedPingCountMax)
        {
            return;
        }

        unverified.WasAsked = true;
        NodeAddress address = unverified.Address;
        unverified.IsAsked = 0 != pings.Begin(unverified.Name.Span, address, now, roundTrip =>
        {
            unverified.IsAsked = false;
            RecordResponse(unverified, address, roundTrip.HasValue);
        });
    }

    /// <summary>Counts the packet that was sent last against the member's rate.</summary>
    private void Count(SwimMember target, Instant now)
    {
        ref Instant busyUntil = ref BusyWith(target);
        busyUntil = Instant.Max(busyUntil, now) + (target.IsUnverified ? UnverifiedTime(packet.SentSize)
            : PacketTime(node.Options.GossipPeerRateMax >> _halvings[target.SentBitNumber]));
    }

    private void AskInTime(SwimMember unverified, Instant now)
    {
        bool isTime = now >= _askAt && !unverified.WasAsked && node.Members.Count > MemberTable.SentBitCount;
        if (isTime || BusyWith(unverified) > now + UnverifiedTime(UnverifiedAskSize))
        {
            _askAt = now + (node.Options.GossipInterval * UnverifiedAskDelay);
            Ask(unverified, now);
        }
    }

    private ref Instant BusyWith(SwimMember target) =>
        ref _busyUntil[target.IsUnverified ? MemberTable.SentBitCount : target.SentBitNumber];

    private Instant FreeAt(SwimMember target) =>
        BusyWith(target) + -(!target.IsUnverified ? BurstLength
            : AreForged ? TimeSpan.Zero : UnverifiedTime(UnverifiedBurstSize));

    private TimeSpan UnverifiedTime(int size) => node.Options.GossipInterval
        * ((double)size / (node.Options.PacketBudget * Math.Max(1, node.Options.GossipNodes)));
}
