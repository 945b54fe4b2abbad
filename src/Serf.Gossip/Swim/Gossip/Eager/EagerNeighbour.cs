using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.FailureDetection;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// The one member of a large cluster to which this node sends every message. All nodes see the eager members
/// as one ring, ordered by a hash of their names, and each node sends everything to the next member. Random
/// targets would occasionally leave a member out. Changes of members go in packets that the neighbour has to
/// acknowledge. A new neighbour also gets the latest changes, because it may have joined while they spread.
/// </summary>
internal sealed class EagerNeighbour(
    SwimContext node,
    GossipQueue claims,
    OutgoingPacket packet,
    PingSender sender,
    PingRequests pings,
    GossipRateLimiter rates,
    GossipBatchDelay pace)
    : SwimPart(node)
{
    // In gossip intervals: the time in which all members hear of a change, even under load.
    private const int SpreadTime = 20;

    // In gossip intervals: the time for which news is gathered, so that it shares packets. Gossip has brought
    // most of it to the neighbour by then.
    private const int GatherTime = 5;

    // Packets in a gossip interval, if there is enough news to fill them.
    private const int PacketRate = 4;

    // Packets in a row without an answer. By then other members suspect the neighbour.
    private const int SilenceMax = 10;

    private static readonly Comparer<SwimMember> _byTime =
        Comparer<SwimMember>.Create(static (left, right) => left.ClaimedAt.CompareTo(right.ClaimedAt));

    // The newest are stored last and sent first.
    private readonly List<SwimMember> _changed = [];
    private readonly List<SwimMember> _underway = [];
    private long _claimCount = -1;
    private Instant _nextAt;
    private uint _ping;
    private int _silence;

    /// <summary>Null in a small cluster, where <see cref="EagerRing"/> already covers every member.</summary>
    public SwimMember? Member { get; private set; }

    public override Instant Deadline
    {
        get
        {
            bool isNew = _claimCount != Node.Members.ClaimCount && (IsLarge || Member is not null);
            return isNew || (_changed.Count > 0 && _ping == 0) ? _nextAt : Instant.Never;
        }
    }

    private bool IsLarge => Node.Members.Count > MemberTable.SentBitCount
        && Node.Options.GossipNodes > 0 && Node.Options.GossipInterval > TimeSpan.Zero;

    public override void Advance(Instant now)
    {
        // Each scan of all members takes time, so later news waits until the neighbour has the earlier news.
        if (_claimCount != Node.Members.ClaimCount)
        {
            Update(now);
        }

        if (Member is not null && _changed.Count > 0 && _ping == 0)
        {
            SendTo(Member, now);
        }

        _nextAt = now + Node.Lag.Pause(now) + (_changed.Count > 0
            ? Node.Options.GossipInterval / PacketRate
            : Node.Options.GossipInterval * GatherTime);
    }

    private void Update(Instant now)
    {
        long seenCount = _claimCount;
        _claimCount = Node.Members.ClaimCount;
        if (Member is null && HasJustJoined())
        {
            // The cluster has converged, and only the neighbour may have missed something.
            foreach (SwimMember member in Node.Members.List)
            {
                if (!ReferenceEquals(member, Node.Self))
                {
                    claims.Eager.Remove(member.Name);
                }
            }
        }

        SwimMember? found = !IsLarge ? null : Node.Sampler.NextOfRing(
            Node.Self.RingPosition,
            member => member.IsEager && !member.IsGone && !ReferenceEquals(member, Node.Self));
        Instant since = Instant.Never;
        if (!ReferenceEquals(found, Member))
        {
            Member = found;
            _changed.Clear();
            _underway.Clear();
            _ping = 0;
            _silence = 0;
            seenCount = long.MaxValue;
            since = now + (Node.Options.GossipInterval * -SpreadTime);
        }

        Collect(seenCount, since);
    }

    /// <returns>True if all other members became known at one instant, from the state of one peer.</returns>
    private bool HasJustJoined()
    {
        Instant? joined = null;
        foreach (SwimMember member in Node.Members.List)
        {
            if (!ReferenceEquals(member, Node.Self) && member.ClaimedAt != (joined ??= member.ClaimedAt))
            {
                return false;
            }
        }

        return true;
    }

    /// <param name="seenCount">Selects the members whose claim was accepted after this many claims.</param>
    /// <param name="since">Also selects the members whose claim arrived at this time or later.</param>
    private void Collect(long seenCount, Instant since)
    {
        int known = _changed.Count;
        foreach (SwimMember member in Node.Members.List)
        {
            bool isNew = member.ClaimNumber > seenCount || member.ClaimedAt >= since;
            if (Member is not null && isNew && !ReferenceEquals(member, Member))
            {
                _changed.Add(member);
            }
        }

        _changed.Sort(known, _changed.Count - known, _byTime);
    }

    private void SendTo(SwimMember neighbour, Instant now)
    {
        uint ping = sender.NextNumber();
        _ping = ping;
        packet.Begin(neighbour);
        packet.Add(sender.Encode(neighbour.Name.Span, ping));
        NodeAddress address = neighbour.Address;
        pings.Await(ping, now, Node.Options.GossipInterval, roundTrip =>
        {
            bool isAnswered = roundTrip.HasValue;
            if (isAnswered || neighbour.IsUnverified)
            {
                // A silent neighbour is left to the probes: these pings are too many to lower its rate.
                rates.RecordResponse(neighbour, address, isAnswered);
            }

            End(ping, isAnswered);
        });

        // Otherwise a forger could make this node send more than the ping to any address.
        while (!neighbour.IsUnverified && _changed.Count > 0 && packet.TryAdd(Encode(_changed[^1])))
        {
            _underway.Add(_changed[^1]);
            _changed.RemoveAt(_changed.Count - 1);
        }

        packet.Send();
        pace.Count(1, now);
    }

    private void End(uint ping, bool isAnswered)
    {
        if (ping != _ping)
        {
            return;
        }

        _ping = 0;
        _silence = isAnswered ? 0 : _silence + 1;
        if (_silence == SilenceMax)
        {
            _changed.Clear();
        }
        else if (!isAnswered)
        {
            _underway.Reverse();
            _changed.AddRange(_underway);
        }

        _underway.Clear();
    }

    private ReadOnlySpan<byte> Encode(SwimMember member)
    {
        ReadOnlySpan<byte> name = member.Name.Span;
        return member.State switch
        {
            MemberState.Left => Node.Encode(
                new Dead { Incarnation = member.Incarnation, Node = name, From = name }),
            MemberState.Dead when !member.Witness.IsEmpty => Node.EncodeRefusing(member),
            MemberState.Dead => Node.Encode(Node.Accuse(name, member.Incarnation)),
            _ => Node.EncodeAlive(member),
        };
    }
}
