using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// How far one member has received the done marks of this node. Marks are counted from the start.
/// </summary>
internal sealed class MarkCursor(long next)
{
    /// <summary>The member has confirmed all earlier marks.</summary>
    public long Next { get; set; } = next;

    /// <summary>The end of the marks that were sent last.</summary>
    public long SentEnd { get; set; }

    /// <summary>When marks are sent again if there is no receipt.</summary>
    public Instant RepeatAt { get; set; }

    /// <summary>How often they were sent.</summary>
    public int SendCount { get; set; }
}

/// <summary>
/// Sends the done marks of this node to all members, until each has confirmed them
/// (<c>docs/protocol/queue.md#done-marks</c>). A member that was down or partitioned receives them when it
/// returns.
/// </summary>
internal sealed class MarkSender(NodeContext node, QueuePeers peers) : NodePart(node)
{
    // How many earlier marks a new member receives.
    private const int PastCount = 1024;

    // Marks are batched for this long, plus a millisecond per member in a large cluster. The first mark after
    // a pause is sent at once.
    private static readonly TimeSpan _gatherTime = TimeSpan.FromMilliseconds(50);

    // The timeout for a receipt. It doubles up to five times.
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(100);

    private readonly List<ItemMark> _marks = [];

    // The number of the first mark in the list, and the end of those that have been sent.
    private long _first;
    private long _sentEnd;

    // Added to a number to get a token. Receipts from before this node's restart do not match.
    private ulong? _salt;
    private Instant _nextAt;

    private long End => _first + _marks.Count;

    /// <summary>Other living members, and how many of them lack marks of this node.</summary>
    public (int All, int Behind) CountPeers()
    {
        List<QueuePeer> others = Others();
        return (others.Count, others.FindAll(peer => CursorOf(peer).Next < End).Count);
    }

    public void Add(ItemMark mark, Instant now)
    {
        if (_marks.Count >= Limits.SentMarkCountMax)
        {
            _marks.RemoveRange(0, PastCount);
            _first += PastCount;
        }

        _marks.Add(mark);
        Schedule(now);
    }

    /// <summary>Schedules a check for members that lack marks.</summary>
    public void Schedule(Instant now) =>
        DueAt = _marks.Count == 0 ? DueAt : Instant.Min(DueAt, Instant.Max(now, _nextAt));

    public void Take(DoneReceipt receipt, QueuePeer peer, Instant now)
    {
        if (peer.Marks is not { SendCount: > 0 } cursor || receipt.Token != TokenOf(cursor))
        {
            return;
        }

        (cursor.Next, cursor.SendCount, cursor.RepeatAt) = (cursor.SentEnd, 0, now);
        if (End - cursor.Next >= Limits.ItemsPerMessageMax)
        {
            Send(peer, cursor, now);
        }

        if (cursor.Next < End)
        {
            Schedule(now);
        }
    }

    public override void Advance(Instant now)
    {
        List<QueuePeer> others = Others();
        _nextAt = now + TimeSpan.FromMilliseconds(Math.Max(_gatherTime.TotalMilliseconds, others.Count));
        DueAt = Instant.Never;
        foreach (QueuePeer peer in others)
        {
            MarkCursor cursor = CursorOf(peer);
            if (cursor.Next < End)
            {
                if (cursor.SendCount == 0 || cursor.RepeatAt <= now)
                {
                    Send(peer, cursor, now);
                }

                DueAt = Instant.Min(DueAt, Instant.Max(cursor.RepeatAt, _nextAt));
            }
        }

        _sentEnd = End;
    }

    private List<QueuePeer> Others() => peers.Alive.FindAll(peer => peer.Member.Name != Node.Name);

    private MarkCursor CursorOf(QueuePeer peer) =>
        peer.Marks ??= new MarkCursor(Math.Max(_sentEnd - PastCount, 0));

    private ulong TokenOf(MarkCursor cursor) =>
        (_salt ??= Node.Chance.NextUInt64() >> 32) + (ulong)cursor.SentEnd;

    private void Send(QueuePeer peer, MarkCursor cursor, Instant now)
    {
        // A retransmission has the same marks, so that a late receipt for the first message is still valid.
        long from = Math.Max(cursor.Next, _first);
        if (cursor.SendCount == 0 || cursor.SentEnd <= from)
        {
            cursor.SentEnd = Math.Min(End, from + Limits.ItemsPerMessageMax);
        }

        cursor.RepeatAt = now + (_patience * (1 << Math.Min(cursor.SendCount++, 5)));
        List<ItemMark> marks = _marks.GetRange((int)(from - _first), (int)(cursor.SentEnd - from));
        peers.Send(peer, new DoneMarks(TokenOf(cursor), marks));
    }
}
