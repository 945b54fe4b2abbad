using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Decides which way a long event takes (<c>docs/protocol/events.md#the-tree-of-a-long-event</c>). Down a tree, it
/// reaches each member once. The tree repairs nothing: a node holds the event until it is told that all members have
/// it, and otherwise spreads it to random members.
/// </summary>
internal sealed class LongEventTree : NodePart
{
    // Half of what members remember of recent events. A copy that comes later would be refused as too old.
    private const int HeldSizeMax = 4 << 20;

    // The most that a fault in the tree delays an event. A shorter time would take distant members for faults.
    private static readonly TimeSpan _holdTime = TimeSpan.FromMilliseconds(500);

    // One receipt covers the events of this time.
    private static readonly TimeSpan _gatherTime = TimeSpan.FromMilliseconds(20);

    private readonly IMemberView _members;
    private readonly uint _ownHash;

    // Oldest first.
    private readonly List<HeldEvent> _held = [];
    private readonly List<(ClusterMember To, LongEventReceipt Receipt)> _receipts = [];
    private int _heldSize;
    private Instant _receiptsDueAt = Instant.Never;

    public LongEventTree(NodeContext node, PeerClient peers, IMemberView members)
        : base(node)
    {
        _members = members;
        _ownHash = EventOrigin.HashOf(node.Name.Span);
        Sender = new LongEventSender(node, peers, members, OnChildReceived);
    }

    public LongEventSender Sender { get; }

    public override Instant Deadline => Instant.Min(Sender.Deadline, Instant.Min(_receiptsDueAt, SpreadAt));

    private Instant SpreadAt
    {
        get
        {
            if (_held.Count == 0)
            {
                return Instant.Never;
            }

            // A node that leaves may be gone before the time is over.
            return Node.IsAlive ? _held[0].Until : default;
        }
    }

    /// <summary>Sends an event of this node.</summary>
    public void Add(ReadOnlySpan<byte> message)
    {
        LongEvent added = Sender.NewEvent(message, isOwn: true);
        if (FindRing(out int self) is { Count: > 1 } ring)
        {
            LongEventPlace place = new(Node.Random.NextUInt64(), SumOf(ring), Position: 0);
            Hold(added, new LongEventBranch(place, ring, self), isNew: true);
        }
        else
        {
            Sender.Spread(added);
        }
    }

    /// <summary>Forwards an event of another node, or holds it.</summary>
    /// <param name="isNew">This node has not had it before.</param>
    public void PassOn(ReadOnlySpan<byte> message, bool isNew, in LongEventPlace place)
    {
        // With other members than the sender's, the tree would leave out some that this node knows.
        if (place.IsKnown && FindRing(out int self) is { } ring
            && SumOf(ring) == place.MemberSum && place.Position < ring.Count)
        {
            // The children rely on this node, also if it has got the event in another way before.
            LongEventBranch branch = new(place, ring, self);
            if (isNew || (branch.Children.Count > 0 && IndexOf(place.Token) < 0))
            {
                Hold(Sender.NewEvent(message, isOwn: false), branch, isNew);
            }
        }
        else if (isNew)
        {
            Sender.Spread(Sender.NewEvent(message, isOwn: false));
        }
    }

    public void Handle(LongEventReceipt receipt)
    {
        foreach (ulong token in receipt.Tokens)
        {
            int index = IndexOf(token);
            if (index < 0)
            {
                continue;
            }

            LongEventBranch branch = _held[index].Branch;
            if (branch.Parent is { } parent && IsSender(parent))
            {
                Release(branch);
            }
            else if (branch.Children.Find(IsSender) is { } child)
            {
                Confirm(branch, child);
            }
        }

        bool IsSender(ClusterMember member) => EventOrigin.HashOf(member.Name.Span) == receipt.From;
    }

    public override void Advance(Instant now)
    {
        while (SpreadAt <= now)
        {
            SpreadOldest();
        }

        if (_receiptsDueAt <= now)
        {
            SendReceipts();
        }

        if (Sender.Deadline <= now)
        {
            Sender.Advance(now);
        }
    }

    /// <param name="self">The index of this node.</param>
    /// <returns>The alive members by name; null unless all of them take part, this node included.</returns>
    private List<ClusterMember>? FindRing(out int self)
    {
        List<ClusterMember> ring = [];
        self = -1;
        IReadOnlyList<ClusterMember> all = _members.All;
        for (int index = 0; index < all.Count; index++)
        {
            ClusterMember member = all[index];
            if (Node.Swim.Find(member.Name.Span) is not { State: MemberState.Alive })
            {
                continue;
            }

            if (member.Name == Node.Name)
            {
                self = ring.Count;
            }

            if (!member.Release.IsSupported)
            {
                return null;
            }

            ring.Add(member);
        }

        return self < 0 ? null : ring;
    }

    // A pruned member leaves the ring before the gossip layer's sum changes.
    private uint SumOf(List<ClusterMember> ring) => unchecked(Node.Swim.Tree!.MemberSum + (uint)ring.Count);

    private int IndexOf(ulong token) => _held.FindIndex(held => held.Branch.Token == token);

    private void Hold(LongEvent held, LongEventBranch branch, bool isNew)
    {
        while (_held.Count == LongEventSender.WaitingCountMax || _heldSize + held.Message.Length > HeldSizeMax)
        {
            SpreadOldest();
        }

        // When a client sends an event, the gossip layer's time is that of its last work, which may be long ago.
        HeldEvent added = new(held, branch, isNew);
        Node.Later(now => added.Until = now + _holdTime);
        _held.Add(added);
        _heldSize += held.Message.Length;
        Sender.SendDown(held, branch);
    }

    private HeldEvent Take(int index)
    {
        HeldEvent taken = _held[index];
        _held.RemoveAt(index);
        _heldSize -= taken.Event.Message.Length;
        return taken;
    }

    private void SpreadOldest()
    {
        HeldEvent oldest = Take(0);
        oldest.Event.Branch = null;
        if (oldest.IsNew)
        {
            Sender.Spread(oldest.Event);
        }
    }

    // Any other child sends a receipt when the members below it have the event too.
    private void OnChildReceived(LongEventBranch branch, ClusterMember child)
    {
        if (branch.IsLeaf(child))
        {
            Confirm(branch, child);
        }
    }

    private void Confirm(LongEventBranch branch, ClusterMember child)
    {
        if (!branch.Confirm(child))
        {
            return;
        }

        if (branch.Parent is { } parent)
        {
            AddReceipt(parent, branch.Token);
        }
        else
        {
            Release(branch);
        }
    }

    // All members have the event.
    private void Release(LongEventBranch branch)
    {
        Take(_held.FindIndex(held => held.Branch == branch));
        foreach (ClusterMember child in branch.Children)
        {
            AddReceipt(child, branch.Token);
        }
    }

    private void AddReceipt(ClusterMember to, ulong token)
    {
        _receiptsDueAt = Instant.Min(_receiptsDueAt, Node.Swim.Now + _gatherTime);
        int index = _receipts.FindLastIndex(one => one.To == to);
        if (index < 0 || _receipts[index].Receipt.Tokens.Count == LongEventReceipt.TokenCountMax)
        {
            _receipts.Add((to, new LongEventReceipt(_ownHash, [token])));
        }
        else
        {
            _receipts[index].Receipt.Tokens.Add(token);
        }
    }

    // A lost receipt costs only further copies of its events, so it is not repeated.
    private void SendReceipts()
    {
        foreach ((ClusterMember to, LongEventReceipt receipt) in _receipts)
        {
            Node.Scratch.Clear();
            receipt.Write(Node.Scratch);
            Node.Swim.SendUserMessage(to.Address, Node.Scratch.Written, checksum: true, compresses: false);
        }

        _receipts.Clear();
        _receiptsDueAt = Instant.Never;
    }

    /// <param name="IsNew">This node has first got it from the tree, and so has not spread it.</param>
    private sealed record HeldEvent(LongEvent Event, LongEventBranch Branch, bool IsNew)
    {
        public Instant Until { get; set; } = Instant.Never;
    }
}
