using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Swim.Membership;

/// <summary>
/// Changes this node's address while it runs (<c>docs/protocol/absence.md#moved-members</c>). Members
/// accept a new address only after a leave. The node therefore announces itself at the old address, leaves
/// there, and returns at the new address. Each step goes to every member directly, because in the queues the
/// last claim would replace the earlier claims.
/// </summary>
internal sealed class LocalAddressChange(SwimContext node, LocalClaims own, OutgoingPacket packet) : SwimPart(node)
{
    // Members that one call of Advance sends to.
    private const int SendCountMax = 256;

    private const int FormerAddressCountMax = 16;

    // Time between two steps, because the original handles alive claims before all other waiting messages.
    private static readonly TimeSpan _stepDelay = TimeSpan.FromMilliseconds(250);

    // Time until the last two steps are repeated, in case packets were lost.
    private static readonly TimeSpan _repeatDelay = TimeSpan.FromSeconds(1);

    private readonly List<NodeAddress> _formerAddresses = [];
    private readonly OncePerWindow _reminded = new(RejoinSync.ReturnedCountMax);
    private Step _step;
    private Instant _nextAt = Instant.Never;
    private int _nextIndex;
    private bool _isRepeated;

    // The address at which the receivers know this node, and its next one.
    private NodeAddress _from;
    private NodeAddress _to;

    // The only receiver, or none for all members.
    private NodeAddress _peer;

    // The incarnation with which the node leaves its old address.
    private uint _lastIncarnation;

    private enum Step : byte
    {
        None,
        Announce,
        Leave,
        Return,
    }

    public override Instant Deadline => _nextAt;

    /// <returns>False if the node cannot have the address, or is leaving.</returns>
    public bool Begin(in NodeAddress address, Instant now)
    {
        if (own.IsLeaving || address.IsNone || !own.CanRefute(own.Incarnation, now))
        {
            return false;
        }

        if (address != Node.Self.Address || own.IsMoving)
        {
            _to = address;
            _from = Node.Self.Address;
            _peer = default;
            _isRepeated = false;
            own.IsMoving = true;
            Node.Self.Incarnation = ++own.Incarnation;
            Node.Members.CountChange(Node.Self);
            Enter(Step.Announce, now);
        }

        return true;
    }

    /// <summary>
    /// This node was at the address before. A claim with that address does not come from a rival, but from a
    /// peer that has not heard of the move.
    /// </summary>
    public bool IsFormer(in NodeAddress address) => _formerAddresses.Contains(address);

    /// <summary>Repeats the steps for a single peer that still has an old address of this node.</summary>
    public void RecordOldRecord(in NodeRecord record, in NodeAddress peer, Instant now)
    {
        if (_step == Step.None && _formerAddresses.Count > 0 && Node.IsSelf(record.Name)
            && NodeAddress.TryFromBytes(record.Address, Node.PortOrOwn(record.Port), out NodeAddress known)
            && IsFormer(known) && record.Incarnation <= _lastIncarnation
            && _reminded.Allows(ByteString.FromText(peer.IpText()), now))
        {
            _from = known;
            _peer = peer;
            Enter(Step.Announce, now);
        }
    }

    public override void Advance(Instant now)
    {
        if (own.IsLeaving)
        {
            // A return would undo the leave.
            own.IsMoving = false;
            Enter(Step.None, Instant.Never);
            return;
        }

        if (own.IsMoving && _step == Step.Return)
        {
            Arrive(now);
        }
        else if (own.IsMoving)
        {
            _lastIncarnation = own.Incarnation;
        }

        int end = Math.Min(Node.Members.Count, _nextIndex + SendCountMax);
        for (; _nextIndex < end; _nextIndex++)
        {
            SwimMember member = Node.Members[_nextIndex];
            if (!ReferenceEquals(member, Node.Self) && member.State != MemberState.Left
                && (_peer.IsNone || member.Address.HasSameIp(_peer)))
            {
                packet.Send(member, EncodeStep());
            }
        }

        if (_nextIndex < Node.Members.Count)
        {
            _nextAt = now + TimeSpan.FromMilliseconds(1);
        }
        else if (_step != Step.Return)
        {
            Enter(_step + 1, now + _stepDelay);
        }
        else if (_peer.IsNone && !_isRepeated)
        {
            _isRepeated = true;
            Enter(Step.Leave, now + _repeatDelay);
        }
        else
        {
            Enter(Step.None, Instant.Never);
        }
    }

    private void Enter(Step step, Instant at)
    {
        _step = step;
        _nextAt = at;
        _nextIndex = 0;
    }

    private void Arrive(Instant now)
    {
        SwimMember self = Node.Self;
        _formerAddresses.Remove(_to);
        _formerAddresses.Remove(self.Address);
        _formerAddresses.Add(self.Address);
        if (_formerAddresses.Count > FormerAddressCountMax)
        {
            _formerAddresses.RemoveAt(0);
        }

        own.IsMoving = false;
        self.Address = _to;
        bool isReported = !Node.Observer.LocalMeta.SequenceEqual(self.Meta);
        own.Announce(now);
        if (!isReported)
        {
            Node.Observer.MemberUpdated(self, now);
        }
    }

    private ReadOnlySpan<byte> EncodeStep()
    {
        SwimMember self = Node.Self;
        ReadOnlySpan<byte> name = self.Name.Span;
        return _step switch
        {
            Step.Leave => Node.Encode(new Dead { Incarnation = _lastIncarnation, Node = name, From = name }),
            Step.Return => Node.EncodeAlive(self),
            _ => Node.EncodeAlive(self, _from, _lastIncarnation, self.WireMeta, self.Versions),
        };
    }
}
