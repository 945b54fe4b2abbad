using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Primitives;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// Announces to all members which members are dead because their hosts refuse packets
/// (<c>docs/protocol/detection.md#announcer</c>). Gossip reaches a few members at a time, and most of those
/// may have died as well. All nodes leave the announcement to the same member, the announcer. The deaths that
/// many nodes have noticed then share packets.
/// </summary>
internal sealed class DeathAnnouncer(SwimContext node, OutgoingPacket packet, GossipQueue queue) : SwimPart(node)
{
    /// <summary>
    /// Members that the announcer notifies directly that another member is dead because its host refuses
    /// packets.
    /// </summary>
    private const int NotifiedMemberCountMax = 1000;

    // Deaths that the announcer hears of in this time share packets.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);

    // Only deaths this recent are announced, so a replayed packet has no effect.
    private static readonly TimeSpan _updatesTime = TimeSpan.FromSeconds(2);

    // In a large cluster, gossip about an announced death begins after this time. Its packets would delay
    // the announcements of further deaths.
    private static readonly TimeSpan _gossipDelay = TimeSpan.FromSeconds(3);

    // Members that have never answered may be forged, all with the address of one victim.
    private const int UnverifiedCountMax = 16;

    // The names of dead members: found by this node, announced by it, and left to the announcer.
    private readonly List<ByteString> _found = [];
    private readonly List<ByteString> _own = [];
    private readonly List<ByteString> _asked = [];
    private readonly Queue<(ByteString Name, Instant Due)> _delayed = [];
    private readonly Dictionary<NodeAddress, int> _unverifiedMembers = [];
    private NodeAddress _announcer;
    private Instant _nextAt = Instant.LongAgo;

    public override Instant Deadline => Instant.Min(
        _found.Count > 0 ? Instant.LongAgo : _own.Count > 0 ? _nextAt : Instant.Never,
        _delayed.Count > 0 ? _delayed.Peek().Due : Instant.Never);

    /// <summary>The number of deaths whose gossip is delayed: those of the last seconds.</summary>
    public int DelayedCount => _delayed.Count;

    /// <summary>Delays the gossip about a death that the announcer sends to all members, if the cluster is
    /// large.</summary>
    /// <returns>False if the caller must gossip the claim now.</returns>
    public bool TryDelay(SwimMember dead, Instant now)
    {
        bool isDelayed = Node.Members.IsLargeEagerCluster && Node.Members.AliveCount <= NotifiedMemberCountMax + 1
            && _delayed.Count < NotifiedMemberCountMax;
        if (isDelayed)
        {
            _delayed.Enqueue((dead.Name, now + _gossipDelay));
        }

        return isDelayed;
    }

    /// <summary>This node has declared the member dead.</summary>
    public void Add(ByteString dead) => _found.Add(dead);

    /// <summary>
    /// This node is the announcer, or another node believes that it is. Many nodes report the same death, but
    /// all members are notified only once: gossip delivers what they miss.
    /// </summary>
    public void Announce(ReadOnlySpan<byte> dead, Instant now)
    {
        if (FindUpdates(dead, now) is { IsAnnounced: false } member)
        {
            member.IsAnnounced = true;
            _own.Add(member.Name);
        }
    }

    /// <summary>
    /// The host at the address has refused a packet. If the announcer was there, another member takes over.
    /// </summary>
    public void HandleRefusal(in NodeAddress address)
    {
        if (address == _announcer)
        {
            _announcer = default;
            _found.AddRange(_asked);
            _asked.Clear();
        }
    }

    public override void Advance(Instant now)
    {
        if (_found.Count > 0)
        {
            LeaveToAnnouncer(now);
        }

        if (_own.Count > 0 && _nextAt <= now)
        {
            _nextAt = now + _interval;
            _unverifiedMembers.Clear();
            List<SwimMember> others = Node.Sampler.Pick([], NotifiedMemberCountMax, PickRule.Alive, now);
            others.RemoveAll(IsOneTooMany);
            Send(others, _own, isRequest: false, now);
            _own.Clear();
        }

        while (_delayed.Count > 0 && _delayed.Peek().Due <= now)
        {
            if (Node.Members.Find(_delayed.Dequeue().Name.Span) is { State: MemberState.Dead } member)
            {
                queue.Add(Node.EncodeRefusing(member), member.Name);
                Node.Members.RecordClaim(Node.Members.EnsureWritable(member), now);
            }
        }
    }

    private void LeaveToAnnouncer(Instant now)
    {
        SwimMember first = Node.Sampler.FirstOfRing(now);
        if (ReferenceEquals(first, Node.Self))
        {
            _found.ForEach(name => Announce(name.Span, now));
        }
        else
        {
            _asked.RemoveAll(name => FindUpdates(name.Span, now) is null);
            _asked.AddRange(_found);
            _announcer = first.Address;
            Send([first], _found, isRequest: true, now);
        }

        _found.Clear();
    }

    private bool IsOneTooMany(SwimMember member) => member.IsUnverified
        && ++CollectionsMarshal.GetValueRefOrAddDefault(_unverifiedMembers, member.Address.WithPort(0), out _)
            > UnverifiedCountMax;

    private SwimMember? FindUpdates(ReadOnlySpan<byte> name, Instant now) =>
        Node.Members.Find(name) is { State: MemberState.Dead } member && !member.Witness.IsEmpty
            && now - member.StateChange <= _updatesTime ? member : null;

    private void Send(List<SwimMember> targets, List<ByteString> names, bool isRequest, Instant now)
    {
        if (targets.Count == 0)
        {
            return;
        }

        packet.Begin(targets);
        foreach (ByteString name in names)
        {
            if (FindUpdates(name.Span, now) is not { } member)
            {
                continue;
            }

            ReadOnlySpan<byte> claim = Node.EncodeRefusing(member, isRequest, !isRequest);
            if (!packet.TryAdd(claim))
            {
                packet.Send();
                packet.Begin(targets);
                packet.Add(claim);
            }
        }

        packet.Send();
    }
}
