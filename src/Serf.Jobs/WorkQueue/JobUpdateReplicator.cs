using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// How far one member has received the updates of this node. Updates are counted from the start.
/// </summary>
internal sealed class ReplicationCursor(long next)
{
    /// <summary>The member has confirmed all earlier updates.</summary>
    public long Next { get; set; } = next;

    /// <summary>The end of the updates that were sent last.</summary>
    public long SentEnd { get; set; }

    /// <summary>When updates are sent again if there is no ack.</summary>
    public Instant RepeatAt { get; set; }

    /// <summary>When they were first sent.</summary>
    public Instant SentAt { get; set; }

    /// <summary>How often they were sent.</summary>
    public int SendCount { get; set; }
}

/// <summary>
/// Sends the completions and job states of this node to all members, until each has confirmed them
/// (<c>docs/protocol/queue.md#updates</c>): through a <see cref="JobUpdateRelay"/> where that saves packets, and
/// directly otherwise. A member that was down or partitioned receives them when it returns.
/// </summary>
internal sealed class JobUpdateReplicator(NodeContext node, QueuePeers peers) : NodePart(node)
{
    /// <summary>The bytes of the updates in one message.</summary>
    public const int BatchSize = 1152;

    /// <summary>
    /// Own updates that a node keeps for members that are away. A member that misses older ones gets them
    /// when it compares its table.
    /// </summary>
    private const int SentUpdateCountMax = 65536;

    // How many earlier updates a new member receives.
    private const int PastCount = 1024;

    // State exchanges at once with members that may not know this node. Each of them gossips what it learns.
    private const int IntroductionCountMax = 8;

    // Members that get a batch beside the relay, in case that one dies together with this node.
    private const int CopyCount = 2;

    // Beyond the round trips to the relay and down its tree.
    private static readonly TimeSpan _relayTimeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _relayPause = TimeSpan.FromSeconds(2);

    private readonly List<JobUpdate> _updates = [];

    // The number of the first update in the list, and the end of those that have been sent.
    private long _first;
    private long _sentEnd;

    // Added to a number to get a token. Acks from before this node's restart do not match.
    private ulong? _salt;
    private Instant _nextAt;

    // Earlier updates are sent directly to the members that lack them. Later ones are with the relay, or wait for it.
    private long _directEnd;
    private Instant _directUntil = Instant.LongAgo;
    private RelayedBatch? _relayed;
    private bool _isUrgent;

    /// <summary>The hash of the member that is asked to relay: the sender of the latest job.</summary>
    public uint RelayHash { get; set; }

    /// <summary>The number of updates so far.</summary>
    public long End => _first + _updates.Count;

    /// <summary>There are other members, live or not, and none has confirmed the last update.</summary>
    public bool IsUnconfirmed =>
        End > 0 && peers.All.Count > 1 && !peers.All.Exists(peer => peer.UpdateCursor?.Next >= End);

    /// <summary>Other live members, and how many of them lack updates of this node.</summary>
    public (int All, int Behind) CountPeers() => (peers.Others.Count, Lacking(End).Count);

    /// <summary>
    /// The live members that have not confirmed the first <paramref name="end"/> updates.
    /// </summary>
    public List<QueuePeer> Lacking(long end) => peers.Others.FindAll(peer => CursorOf(peer).Next < end);

    public void Add(JobUpdate update, Instant now)
    {
        if (_updates.Count >= SentUpdateCountMax)
        {
            _updates.RemoveRange(0, PastCount);
            _first += PastCount;
        }

        _updates.Add(update);
        Schedule(now);
    }

    /// <summary>
    /// A member has returned. What it has missed while it was down says nothing about it now.
    /// </summary>
    public static void OnPeerReturned(QueuePeer peer) => peer.UpdateCursor?.SendCount = 0;

    /// <summary>The node stops, and waits for less time than the usual pause between two retransmissions.</summary>
    public void MakeUrgent(Instant now)
    {
        _isUrgent = true;
        Lacking(End).ForEach(peer => CursorOf(peer).RepeatAt = now);
        Schedule(now);
    }

    /// <summary>Schedules a check for members that lack updates.</summary>
    public void Schedule(Instant now)
    {
        if (_updates.Count > 0)
        {
            DueAt = Instant.Min(DueAt, Instant.Max(now, _nextAt));
        }
    }

    public void HandleAck(UpdateAck ack, QueuePeer peer, Instant now)
    {
        if (_relayed is { } batch && ack.Token == batch.Token)
        {
            Confirm(batch, now);
        }

        if (peer.UpdateCursor is not { SendCount: > 0 } cursor || ack.Token != TokenOf(cursor))
        {
            return;
        }

        if (cursor.SendCount == 1)
        {
            Node.Requests.RecordResponse(peer.Member.Address, cursor.SentAt, now);
        }

        cursor.Next = cursor.SentEnd;
        cursor.SendCount = 0;
        cursor.RepeatAt = now;
        if (EndOfBatch(Math.Max(cursor.Next, _first)) < End)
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
        List<QueuePeer> others = peers.Others;
        bool isRelayed = TryRelay(others, now);
        _nextAt = now + (isRelayed ? JobUpdateRelay.GatherTime : GatherTime(others.Count));
        DueAt = _relayed?.Until ?? Instant.Never;
        int introductionCount = 0;
        foreach (QueuePeer peer in others)
        {
            ReplicationCursor cursor = CursorOf(peer);
            // The member lacks nothing, or only what the relay will bring.
            bool isUnacknowledged = cursor.SendCount > 0 && cursor.Next < End;
            if (cursor.Next >= _directEnd && !isUnacknowledged)
            {
                continue;
            }

            if (cursor.SendCount == 0 || cursor.RepeatAt <= now)
            {
                // A member that has missed this node's join drops its updates, and would repeat its jobs.
                if (cursor.SendCount == 2 && peer.Hello is null && introductionCount < IntroductionCountMax)
                {
                    introductionCount++;
                    if (Node.Requests.MayDial(now))
                    {
                        Node.Swim.PushPull(peer.Member.Address, join: false, now);
                    }
                }

                Send(peer, cursor, now);
            }

            DueAt = Instant.Min(DueAt, Instant.Max(cursor.RepeatAt, _nextAt));
        }

        _sentEnd = End;
        DropConfirmed();
    }

    public override void Verify()
    {
        Invariant.Holds(_updates.Count <= SentUpdateCountMax);
        Invariant.Holds(_sentEnd <= End && _directEnd <= End);
        if (_relayed is { } batch)
        {
            Invariant.Holds(_directEnd < batch.End && batch.End <= End);
            Invariant.Holds(DueAt <= batch.Until, "a silent relay is noticed");
        }

        foreach (QueuePeer peer in peers.Known)
        {
            if (peer.UpdateCursor is { } cursor)
            {
                Invariant.Holds(cursor.Next <= End && cursor.SentEnd <= End, "a member confirms only what exists");
                Invariant.Holds(cursor.SendCount == 0 || cursor.Next <= cursor.SentEnd, "an ack takes nothing back");
            }
        }
    }

    private void DropConfirmed()
    {
        if (_updates.Count < 2 * PastCount)
        {
            return;
        }

        long needed = Math.Min(_directEnd, End - PastCount);
        foreach (QueuePeer peer in peers.Known)
        {
            needed = Math.Min(needed, peer.UpdateCursor?.Next ?? needed);
        }

        if (needed - _first >= PastCount)
        {
            _updates.RemoveRange(0, (int)(needed - _first));
            _first = needed;
        }
    }

    /// <returns>False if all updates are sent directly.</returns>
    private bool TryRelay(List<QueuePeer> others, Instant now)
    {
        // Full batches cost no more packets on the direct way.
        if (_relayed?.Until <= now || EndOfBatch(Math.Max(_relayed?.End ?? _directEnd, _first)) < End)
        {
            _directUntil = now + _relayPause;
        }

        if (now < _directUntil || others.Count <= CopyCount + 1
            || peers.Find(RelayHash) is not { IsAlive: true } relay)
        {
            _relayed = null;
            _directEnd = End;
            return false;
        }

        if (_relayed is null && _directEnd < End)
        {
            JobUpdates copy = new(Token: 0, _updates.GetRange((int)(_directEnd - _first), (int)(End - _directEnd)));
            List<QueuePeer> rest = others.FindAll(peer => peer != relay);
            TimeSpan roundTrip = relay.RoundTrip;
            for (int index = 0; index < CopyCount; index++)
            {
                QueuePeer keeper = rest[(int)((peers.Self.Hash + (long)index) % rest.Count)];
                if (keeper.RoundTrip > roundTrip)
                {
                    roundTrip = keeper.RoundTrip;
                }

                peers.Send(keeper, copy, now);
            }

            // The tokens of cursors are far lower.
            ulong token = (Node.Random.NextUInt64() >> 24) | (1UL << 40);
            _relayed = new RelayedBatch(token, End, others, now + _relayTimeout + (4 * roundTrip));
            peers.Send(relay, new RelayRequest(Node.Swim.Tree!.MemberSum, copy with { Token = token }), now);
        }

        return true;
    }

    // After a change of members, one that has returned may not have been in the tree.
    private void Confirm(RelayedBatch batch, Instant now)
    {
        foreach (QueuePeer peer in batch.Members == peers.Others ? batch.Members : [])
        {
            if (CursorOf(peer) is { SendCount: 0 } cursor && cursor.Next >= _directEnd)
            {
                cursor.Next = Math.Max(cursor.Next, batch.End);
            }
        }

        _relayed = null;
        _directEnd = batch.End;
        Schedule(now);
    }

    // Every worker sends to every member, so the packets of a busy cluster grow with the square of its size, and
    // the pause does too. The first update after a pause is sent at once.
    private static TimeSpan GatherTime(int memberCount) =>
        TimeSpan.FromMilliseconds(Math.Max(Math.Clamp((long)memberCount * memberCount / 4, 50, 1000), memberCount));

    private ReplicationCursor CursorOf(QueuePeer peer) =>
        peer.UpdateCursor ??= new ReplicationCursor(Math.Max(_sentEnd - PastCount, 0));

    private ulong TokenOf(ReplicationCursor cursor) =>
        (_salt ??= (Node.Random.NextUInt64() >> 32) + 1) + (ulong)cursor.SentEnd;

    private void Send(QueuePeer peer, ReplicationCursor cursor, Instant now)
    {
        // A retransmission has the same updates, so that a late ack for the first message is still valid.
        long from = Math.Max(cursor.Next, _first);
        if (cursor.SendCount == 0 || cursor.SentEnd <= from)
        {
            cursor.SentEnd = EndOfBatch(from);
        }

        if (cursor.SendCount == 0)
        {
            cursor.SentAt = now;
        }

        int attempt = cursor.SendCount++;
        cursor.RepeatAt = now + Node.Requests.RetryDelay(peer.Member.Address, attempt, _isUrgent);
        List<JobUpdate> updates = _updates.GetRange((int)(from - _first), (int)(cursor.SentEnd - from));
        peers.Send(peer, new JobUpdates(TokenOf(cursor), updates), now, attempt);
    }

    private long EndOfBatch(long from)
    {
        long end = from;
        int size = 0;
        while (end < End)
        {
            size += _updates[(int)(end - _first)].Size;
            if (size > BatchSize)
            {
                break;
            }

            end++;
        }

        return end;
    }

    /// <param name="members">The other live members when it was sent.</param>
    private sealed class RelayedBatch(ulong token, long end, List<QueuePeer> members, Instant until)
    {
        public ulong Token => token;

        public long End => end;

        public List<QueuePeer> Members => members;

        public Instant Until => until;
    }
}
