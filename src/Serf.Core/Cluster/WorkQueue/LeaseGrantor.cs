using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Gives out the items that this node has sent since its start, each to the first node that asks
/// (<c>docs/protocol/queue.md#asking-the-sender</c>). Nothing here outlives the agent: an item that its
/// sender does not give out is claimed from all members.
/// </summary>
internal sealed class LeaseGrantor(NodeContext node, QueuePeers peers) : NodePart(node)
{
    /// <summary>
    /// Items that a sender has given out and that are not done. With more, it stops giving out what it has
    /// sent so far, and nodes claim these items from all members.
    /// </summary>
    public const int JobLeaseCountMax = 16384;

    /// <summary>
    /// How long an item is considered taken after it was given out, or after its holder last confirmed that
    /// it has the item. Longer than <see cref="LeaseRound.Lifetime"/>, so that a claim in progress cannot miss
    /// both the sender's knowledge and the holder's.
    /// </summary>
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(3);

    // How long a notified node has to ask for the item. After that, twice as many other nodes are notified.
    private static readonly TimeSpan _callTimeout = TimeSpan.FromMilliseconds(10);

    // A lease that expired this long ago is dropped: the mark of its item may never reach this node.
    private static readonly TimeSpan _staleTime = TimeSpan.FromMinutes(1);

    // Items that were given out or claimed, until they are done.
    private readonly Dictionary<EventId, (QueuePeer? Holder, Instant Until)> _leases = [];

    // By the hash of an event's name.
    private readonly Dictionary<uint, Line> _lines = [];
    private readonly List<Line> _calling = [];

    // Only events from this Lamport time on are given out; null before the first one.
    private ulong? _firstTime;
    private ulong _lastTime;

    public int LeaseCount => _leases.Count;

    public override Instant Deadline => Instant.Min(DueAt, Earliest(_calling, static line => line.CallAt));

    /// <summary>This node sends an event. It may be an item.</summary>
    public void RecordSent(UserEvent sent, Instant now)
    {
        _firstTime ??= sent.LamportTime;
        _lastTime = Math.Max(_lastTime, sent.LamportTime);
        Line line = LineOf(EventOrigin.HashOf(sent.Name.Span));
        line.LastTime = sent.LamportTime;
        if (line.Waiting.Count > 0 && line.Unasked.Count < Limits.StoredQueueCountMax)
        {
            line.Unasked.Add(sent.Id);
            Notify(line, 1, now);
        }
    }

    /// <summary>Stops giving out the events sent so far.</summary>
    private void Forget()
    {
        _leases.Clear();
        _firstTime = _firstTime is null ? null : _lastTime + 1;
    }

    /// <summary>Answers a node that wants one of this node's items. The item must not be done.</summary>
    /// <param name="isWanted">False if the node already has as many items as it wants.</param>
    public LeaseStatus Grant(EventId id, QueuePeer requester, bool isWanted, Instant now)
    {
        QueuePeer? holder = HolderOf(id, now);
        if (holder != requester && (holder is not null || !IsFresh(id)))
        {
            return holder is null ? LeaseStatus.Free : LeaseStatus.Taken;
        }

        if (isWanted)
        {
            Lease(id, requester, now + LeaseTime);
        }

        return isWanted ? LeaseStatus.Granted : LeaseStatus.Open;
    }

    /// <returns>Null unless a live node has the item, as far as this node knows.</returns>
    public QueuePeer? HolderOf(EventId id, Instant now) =>
        _leases.GetValueOrDefault(id) is ({ IsAlive: true } holder, Instant until) && now < until
            ? holder
            : null;

    /// <summary>The item was given out or claimed, and is not done.</summary>
    public bool IsGiven(EventId id) => _leases.ContainsKey(id);

    /// <summary>
    /// Records that a node has an item or, if there is no holder, that the item is not to be given out.
    /// </summary>
    public void Lease(EventId id, QueuePeer? holder, Instant until)
    {
        if (_leases.Count >= JobLeaseCountMax)
        {
            Forget();
        }

        _leases[id] = (holder, until);
        DueAt = Instant.Min(DueAt, until + _staleTime);
    }

    /// <summary>A node claims the item from all members, and this node has agreed.</summary>
    public void Withdraw(EventId id, Instant now)
    {
        if (IsFresh(id) || IsGiven(id))
        {
            Lease(id, null, now);
        }
    }

    /// <summary>The item is done. From now on its mark keeps it from being given out.</summary>
    public void End(EventId id)
    {
        _leases.Remove(id);
        _calling.ForEach(line => line.Unasked.Remove(id));
    }

    /// <summary>A node has asked for items. If there is nothing left for it, it waits for a call.</summary>
    /// <param name="isServed">The node has received an item, or can receive one.</param>
    /// <returns>The number of waiting nodes; 0 if the asking node is not waiting.</returns>
    public int RecordAsked(LeaseRequest request, QueuePeer requester, bool isServed)
    {
        Line line = LineOf(request.Name);
        line.Waiting.Remove(requester);

        // A node that has never met a member gives out nothing, and calls nobody.
        if (isServed || _firstTime is null || !request.Ids.Exists(id => id.Time >= line.LastTime))
        {
            return 0;
        }

        line.Waiting.Add(requester);
        return line.Waiting.Count;
    }

    public override void Advance(Instant now)
    {
        if (DueAt <= now)
        {
            DropStale(now);
        }

        foreach (Line line in _calling.FindAll(line => line.CallAt <= now))
        {
            _calling.Remove(line);
            line.Unasked.RemoveAll(id => !IsFresh(id));
            if (line.Unasked.Count > 0 && line.Waiting.Count > 0)
            {
                Notify(line, 2 * line.CallCount, now);
            }
            else
            {
                line.Unasked.Clear();
            }
        }
    }

    // Without its lease an item would look new, so stop giving out this item and all earlier ones.
    private void DropStale(Instant now)
    {
        foreach ((EventId id, (_, Instant until)) in _leases)
        {
            if (until + _staleTime <= now)
            {
                _leases.Remove(id);
                _firstTime = IsFresh(id) ? id.Time + 1 : _firstTime;
            }
        }

        DueAt = _leases.Count == 0 ? Instant.Never : now + _staleTime;
    }

    private bool IsFresh(EventId id) => id.Time >= _firstTime && id.Time <= _lastTime && !IsGiven(id);

    // If a line is forgotten, its waiting nodes ask again by themselves, as they do after this node restarts.
    private Line LineOf(uint name)
    {
        if (!_lines.TryGetValue(name, out Line? line))
        {
            if (_lines.Count >= JobHello.JobNameCountMax)
            {
                _lines.Clear();
            }

            _lines.Add(name, line = new Line(name) { LastTime = _lastTime });
        }

        return line;
    }

    // Call the nodes that have waited longest first, so that all nodes get work.
    private void Notify(Line line, int count, Instant now)
    {
        line.Waiting.RemoveAll(static peer => !peer.IsAlive);
        JobNotification call = new(line.Name, line.Unasked.Find(IsFresh).Time);
        List<QueuePeer> called = line.Waiting[..Math.Min(count, line.Waiting.Count)];
        line.Waiting.RemoveRange(0, called.Count);
        called.ForEach(peer => peers.Send(peer, call, now));
        if (!_calling.Contains(line))
        {
            (line.CallCount, line.CallAt) = (count, now + _callTimeout);
            _calling.Add(line);
        }
    }

    /// <summary>The free nodes that wait for items of one name.</summary>
    private sealed class Line(uint name)
    {
        public uint Name { get; } = name;

        /// <summary>No event of this name has a later Lamport time.</summary>
        public ulong LastTime { get; set; }

        public List<QueuePeer> Waiting { get; } = [];

        /// <summary>Items for which nodes were called.</summary>
        public List<EventId> Unasked { get; } = [];

        public int CallCount { get; set; }

        /// <summary>When more nodes are called, if no node has taken the items.</summary>
        public Instant CallAt { get; set; }
    }
}
