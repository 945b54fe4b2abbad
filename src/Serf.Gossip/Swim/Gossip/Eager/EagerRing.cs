using System;
using System.Collections.Generic;
using System.Numerics;
using Serf.Swim.Membership;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// The members of a small cluster that get new messages first. All nodes see the eager members as the same
/// ring, ordered by name, so that no member is left out, which happens occasionally with random targets.
/// </summary>
/// <remarks>
/// News is sent to the members a half, a quarter and an eighth of the way around the ring, and so on down to
/// the next member. After that many steps, all members have it. Events and queries cost more packets under
/// load, so each member gets them only once: from the first node, or from the first member of its section of
/// the ring.
/// </remarks>
internal sealed class EagerRing
{
    /// <summary>A placeholder for members that are drawn when a message is sent.</summary>
    public const ulong Anyone = ulong.MaxValue;

    // The maximum size of a ring in which the first node sends to all other members itself. That is the
    // quickest way for a single event. In a larger ring, many events would take too much of that node's rate.
    private const int WholeStretchMax = 32;

    private static readonly Comparer<SwimMember> _byName = Comparer<SwimMember>.Create(
        static (left, right) => left.Name.Span.SequenceCompareTo(right.Name.Span));

    private readonly List<SwimMember> _ring = [];

    // By the SentBitNumber of the member that the message came from.
    private readonly ulong[] _firstHops = new ulong[MemberTable.SentBitCount];
    private ulong _ownFirstHop;
    private long _version = -1;
    private int _self;

    /// <summary>Members that this node sends to first; 0 if the cluster is too large for a ring.</summary>
    public int FingerCount =>
        _ring.Count < 2 ? 0 : 32 - BitOperations.LeadingZeroCount((uint)_ring.Count - 1);

    /// <summary>This node and all living eager members, or empty in a large cluster.</summary>
    public List<SwimMember> Members => _ring;

    /// <summary>The <see cref="SwimMember.SentBit"/>s of all members but this node.</summary>
    public ulong Others { get; private set; }

    /// <summary>Builds the ring again if members have changed.</summary>
    public void Update(MemberTable members, SwimMember self)
    {
        if (_version == members.Version)
        {
            return;
        }

        _version = members.Version;
        _ring.Clear();
        Others = 0;
        if (members.Count > MemberTable.SentBitCount)
        {
            return;
        }

        for (int index = 0; index < members.Count; index++)
        {
            SwimMember member = members[index];
            if (ReferenceEquals(member, self) || (member.IsEager && !member.IsGone))
            {
                _ring.Add(member);
            }
        }

        _ring.Sort(_byName);
        _self = _ring.IndexOf(self);
        AssignFirstHops();
    }

    /// <summary>
    /// The <see cref="SwimMember.SentBit"/>s of the members that this node sends an event or a query to first.
    /// </summary>
    /// <param name="source">The bit of the member that it came from; 0 for none.</param>
    public ulong FirstHopAfter(ulong source) =>
        _ring.Count < 2 ? Anyone : source == 0 ? _ownFirstHop : _firstHops[BitOperations.TrailingZeroCount(source)];

    /// <summary>Adds the members that are not in <paramref name="sentTo"/>, the farthest first, until there
    /// are <paramref name="count"/>.</summary>
    public void Pick(int count, ulong sentTo, List<SwimMember> picked)
    {
        // Rounded up, so that the last one is always the next member.
        int distance = _ring.Count;
        for (int finger = 0; finger < FingerCount && picked.Count < count; finger++)
        {
            distance = (distance + 1) / 2;
            SwimMember member = _ring[(_self + distance) % _ring.Count];
            if ((member.SentBit & sentTo) == 0)
            {
                picked.Add(member);
            }
        }
    }

    private void AssignFirstHops()
    {
        int count = _ring.Count;
        int stretch = count <= WholeStretchMax ? count : (int)Math.Ceiling(Math.Sqrt(count));
        ulong near = BitsAt(1, 1, Math.Min(stretch, count));
        _ownFirstHop = near | BitsAt(stretch, stretch, count);
        Others = BitsAt(1, 1, count);

        // A member outside the ring has not sent the message to any other member.
        Array.Fill(_firstHops, _ownFirstHop);
        for (int distance = 1; distance < count; distance++)
        {
            SwimMember source = _ring[(_self + count - distance) % count];
            _firstHops[source.SentBitNumber] = distance < stretch ? 0
                : distance % stretch == 0 ? BitsAt(1, 1, Math.Min(stretch, count - distance))
                : _ownFirstHop & ~source.SentBit;
        }
    }

    /// <returns>The bits of the members at these distances.</returns>
    private ulong BitsAt(int first, int step, int end)
    {
        ulong bits = 0;
        for (int distance = first; distance < end; distance += step)
        {
            bits |= _ring[(_self + distance) % _ring.Count].SentBit;
        }

        return bits;
    }
}
