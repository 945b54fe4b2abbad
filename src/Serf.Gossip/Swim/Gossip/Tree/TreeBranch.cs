using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Swim.Gossip.Tree;

/// <summary>The children of this node in one session, and how far each has acknowledged.</summary>
internal sealed class TreeBranch
{
    /// <summary>More children would take too much of one node's rate.</summary>
    public const int ChildCountMax = 32;

    private readonly SwimContext _node;
    private readonly GossipRateLimiter _rates;
    private readonly List<SwimMember> _group = [];
    private readonly int[] _ranges;
    private readonly uint[] _acked;

    /// <param name="range">This many live members after this node in the ring get their batches through it.</param>
    /// <param name="stable">The number of the first batch.</param>
    public TreeBranch(SwimContext node, GossipRateLimiter rates, int range, uint stable)
    {
        (_node, _rates) = (node, rates);
        List<SwimMember> ring = new List<SwimMember>(node.Members.List).FindAll(static member => !member.IsGone);
        ring.Sort(static (left, right) => left.RingPosition.CompareTo(right.RingPosition));
        int count = range <= ChildCountMax ? range : Math.Min((int)Math.Ceiling(Math.Sqrt(range)), ChildCountMax);
        (_ranges, _acked) = (new int[count], new uint[count]);
        for (int index = 0, place = ring.IndexOf(node.Self) + 1; index < count; index++)
        {
            Children.Add(ring[place % ring.Count]);
            (_ranges[index], _acked[index]) = ((range / count) - (index < range % count ? 0 : 1), stable);
            place += _ranges[index] + 1;
        }
    }

    public List<SwimMember> Children { get; } = [];

    /// <summary>All children and their ranges have the batches before this number.</summary>
    public uint Acked
    {
        get
        {
            uint least = uint.MaxValue;
            foreach (uint next in _acked)
            {
                least = Math.Min(least, next);
            }

            return least;
        }
    }

    /// <summary>Equal on two nodes that compute the same trees.</summary>
    public static uint SumOf(MemberTable members)
    {
        ulong sum = 0;
        foreach (ulong bucket in members.Sums.All)
        {
            sum += bucket;
        }

        return (uint)sum;
    }

    /// <returns>False if the ack is not from a child.</returns>
    public bool Record(in TreeAck ack)
    {
        for (int index = 0; index < _acked.Length; index++)
        {
            if ((uint)Children[index].RingPosition == ack.Member)
            {
                _acked[index] = Math.Max(_acked[index], ack.Next);
                return true;
            }
        }

        return false;
    }

    /// <summary>Children with ranges of one size get the same packet, which is encrypted once.</summary>
    public void Send(TreeBatch batch, bool compresses, Instant now)
    {
        for (int index = 0; index < _ranges.Length; index++)
        {
            _group.Add(Children[index]);
            if (index + 1 == _ranges.Length || _ranges[index + 1] != _ranges[index])
            {
                batch.Range = _ranges[index];
                _node.Scratch.Clear();
                batch.Write(_node.Scratch);
                _rates.SendAll(_group, _node.Scratch.Written, compresses, now);
                _group.Clear();
            }
        }
    }
}
