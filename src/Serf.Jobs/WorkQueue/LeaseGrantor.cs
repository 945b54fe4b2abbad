using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Gives out the jobs that this node has sent since its start, each to the first node that asks
/// (<c>docs/protocol/queue.md#asking-the-sender</c>). Nothing here outlives the agent: a job that its
/// sender does not give out is claimed from all members.
/// </summary>
/// <remarks>
/// A new job is not granted against the unused credit of a waiting node. That would save two packets, but a lost
/// confirmation looks like a frozen node, so the job would wait for the lease to expire and the failure to be detected.
/// </remarks>
internal sealed class LeaseGrantor(NodeContext node, QueuePeers peers) : NodePart(node)
{
    /// <summary>
    /// Jobs that a sender has given out and that are not done. With more, it stops giving out what it has
    /// sent so far, and nodes claim these jobs from all members.
    /// </summary>
    public const int LeaseCountMax = 16384;

    /// <summary>
    /// How long a job is considered taken after it was given out, or after its holder last confirmed that
    /// it has the job. Longer than <see cref="LeaseRound.Lifetime"/>, so that a claim in progress cannot miss
    /// both the sender's knowledge and the holder's.
    /// </summary>
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(3);

    // How long a notified node has to ask for the job, beyond its round trip. Then twice as many are notified.
    private static readonly TimeSpan _notifyTimeout = TimeSpan.FromMilliseconds(10);

    // A lease that expired this long ago is dropped: the completion of its job may never reach this node.
    private static readonly TimeSpan _staleTime = TimeSpan.FromMinutes(1);

    // Jobs that were given out or claimed, until they are done.
    private readonly Dictionary<EventId, (QueuePeer? Holder, Instant Until)> _leases = [];

    // By the hash of an event's name.
    private readonly Dictionary<uint, WaitList> _waitLists = [];
    private readonly List<WaitList> _notifying = [];

    // Only events from this Lamport time on are given out; null before the first one.
    private ulong? _firstTime;
    private ulong _lastTime;

    public int LeaseCount => _leases.Count;

    public override Instant Deadline => Instant.Min(DueAt, Earliest(_notifying, static list => list.NotifyAt));

    /// <summary>This node sends an event. It may be a job.</summary>
    public void RecordSent(UserEvent sent, Instant now)
    {
        _firstTime ??= sent.LamportTime;
        _lastTime = Math.Max(_lastTime, sent.LamportTime);

        // Each worker asks for such a job by itself, when it is due.
        if (sent.IsDelayed)
        {
            return;
        }

        WaitList list = WaitListOf(EventOrigin.HashOf(sent.Name.Span));
        list.LastTime = sent.LamportTime;
        if (list.Waiting.Count > 0 && list.Unasked.Count < Limits.StoredQueueCountMax)
        {
            list.Unasked.Add(sent.Id);
            Notify(list, 1, now);
        }
    }

    /// <summary>Stops giving out the events sent so far.</summary>
    private void Forget()
    {
        _leases.Clear();
        if (_firstTime is not null)
        {
            _firstTime = _lastTime + 1;
        }
    }

    /// <summary>Answers a node that wants one of this node's jobs. The job must not be done.</summary>
    /// <param name="isWanted">False if the node already has as many jobs as it wants.</param>
    public LeaseStatus Grant(EventId id, QueuePeer requester, bool isWanted, Instant now)
    {
        QueuePeer? holder = HolderOf(id, now);
        if (holder is not null && holder != requester)
        {
            return LeaseStatus.Taken;
        }

        // A job is given out only once, and only by the process that has sent it.
        if (holder is null && !IsFresh(id))
        {
            return LeaseStatus.Free;
        }

        if (!isWanted)
        {
            return LeaseStatus.Open;
        }

        Lease(id, requester, now + LeaseTime);
        return LeaseStatus.Granted;
    }

    /// <returns>Null unless a live node has the job, as far as this node knows.</returns>
    public QueuePeer? HolderOf(EventId id, Instant now) =>
        _leases.GetValueOrDefault(id) is ({ UsesLeases: true } holder, Instant until) && now < until
            ? holder
            : null;

    /// <summary>The job was given out or claimed, and is not done.</summary>
    public bool IsGiven(EventId id) => _leases.ContainsKey(id);

    /// <summary>
    /// Records that a node has a job or, if there is no holder, that the job is not to be given out.
    /// </summary>
    public void Lease(EventId id, QueuePeer? holder, Instant until)
    {
        if (_leases.Count >= LeaseCountMax)
        {
            Forget();
        }

        _leases[id] = (holder, until);
        DueAt = Instant.Min(DueAt, until + _staleTime);
    }

    /// <summary>A node claims the job from all members, and this node has agreed.</summary>
    public void Withdraw(EventId id, Instant now)
    {
        if (IsFresh(id) || IsGiven(id))
        {
            Lease(id, null, now);
        }
    }

    /// <summary>The job is done. From now on its completion keeps it from being given out.</summary>
    public void End(EventId id)
    {
        _leases.Remove(id);
        foreach (WaitList list in _notifying)
        {
            list.Unasked.Remove(id);
        }
    }

    /// <summary>A node has asked for jobs. If there is nothing left for it, it waits for a notification.</summary>
    /// <param name="isServed">The node has received a job, or can receive one.</param>
    /// <returns>The number of waiting nodes; 0 if the asking node is not waiting.</returns>
    public int RecordAsked(LeaseRequest request, QueuePeer requester, bool isServed)
    {
        WaitList list = WaitListOf(request.Name);
        list.Waiting.Remove(requester);

        if (isServed)
        {
            return 0;
        }

        // A node that has never met a member gives out nothing, and notifies nobody.
        if (_firstTime is null)
        {
            return 0;
        }

        // The requester has not asked for the newest job yet.
        if (request.Until < list.LastTime && !request.Ids.Exists(id => id.Time >= list.LastTime))
        {
            return 0;
        }

        list.Waiting.Add(requester);
        return list.Waiting.Count;
    }

    public override void Advance(Instant now)
    {
        if (DueAt <= now)
        {
            DropStale(now);
        }

        foreach (WaitList list in _notifying.FindAll(list => list.NotifyAt <= now))
        {
            _notifying.Remove(list);
            list.Unasked.RemoveAll(id => !IsFresh(id));
            if (list.Unasked.Count > 0 && list.Waiting.Count > 0)
            {
                Notify(list, 2 * list.NotifiedCount, now);
            }
            else
            {
                list.Unasked.Clear();
            }
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_leases.Count <= LeaseCountMax && _waitLists.Count <= JobHello.JobNameCountMax);
        foreach (WaitList list in _waitLists.Values)
        {
            Invariant.Holds(list.LastTime <= _lastTime);
            Invariant.Holds(list.Waiting.Distinct().Count() == list.Waiting.Count, "a node waits once for a name");
            Invariant.Holds(list.Unasked.Count == 0 || _notifying.Contains(list), "a new job is offered until taken");
        }
    }

    // Without its lease a job would look new, so stop giving out this job and all earlier ones.
    private void DropStale(Instant now)
    {
        foreach ((EventId id, (_, Instant until)) in _leases)
        {
            if (until + _staleTime > now)
            {
                continue;
            }

            _leases.Remove(id);
            if (IsFresh(id))
            {
                _firstTime = id.Time + 1;
            }
        }

        DueAt = _leases.Count == 0 ? Instant.Never : now + _staleTime;
    }

    private bool IsFresh(EventId id) => id.Time >= _firstTime && id.Time <= _lastTime && !IsGiven(id);

    // If a list is forgotten, its nodes ask again by themselves, as they do after this node restarts.
    private WaitList WaitListOf(uint name)
    {
        if (!_waitLists.TryGetValue(name, out WaitList? list))
        {
            if (_waitLists.Count >= JobHello.JobNameCountMax)
            {
                _waitLists.Clear();
            }

            list = new WaitList(name) { LastTime = _lastTime };
            _waitLists.Add(name, list);
        }

        return list;
    }

    // Notify the nodes that have waited longest first, so that all nodes get work.
    private void Notify(WaitList list, int count, Instant now)
    {
        list.Waiting.RemoveAll(static peer => !peer.UsesLeases);
        JobNotification notification = new(list.Name, list.Unasked.Find(IsFresh).Time);
        List<QueuePeer> notified = list.Waiting[..Math.Min(count, list.Waiting.Count)];
        list.Waiting.RemoveRange(0, notified.Count);
        notified.ForEach(peer => peers.Send(peer, notification, now));
        if (!_notifying.Contains(list))
        {
            TimeSpan roundTrip = notified is [{ } first, ..] ? first.RoundTrip : default;
            list.NotifiedCount = count;
            list.NotifyAt = now + _notifyTimeout + roundTrip;
            _notifying.Add(list);
        }
    }

    /// <summary>The free nodes that wait for jobs of one name.</summary>
    private sealed class WaitList(uint name)
    {
        public uint Name { get; } = name;

        /// <summary>No event of this name has a later Lamport time.</summary>
        public ulong LastTime { get; set; }

        public List<QueuePeer> Waiting { get; } = [];

        /// <summary>Jobs for which nodes were notified.</summary>
        public List<EventId> Unasked { get; } = [];

        public int NotifiedCount { get; set; }

        /// <summary>When more nodes are notified, if no node has taken the jobs.</summary>
        public Instant NotifyAt { get; set; }
    }
}
