using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Prepares the end of the agent (<c>docs/protocol/queue.md#stopping</c>): it waits for the running jobs, for
/// the members to confirm this node's updates, and for one member to store this node's table.
/// </summary>
/// <param name="unhandled">Null without an event store.</param>
internal sealed class QueueShutdown(
    NodeContext node, QueuePeers peers, JobTable table, JobAttempts attempts, JobUpdateReplicator replicator,
    JobCollisionResolver collisions, WorkerRegistry registry, UnhandledEvents? unhandled)
    : NodePart(node)
{
    private const int HandoverCountMax = 3;

    // How long to wait for all members to confirm this node's updates, and how long for any one member.
    private static readonly TimeSpan _allTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _anyTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(10);

    // How long a member may pause while it fetches the table, beyond the round trips of two connections.
    private static readonly TimeSpan _handoverTimeout = TimeSpan.FromSeconds(2);

    private readonly List<QueuePeer> _asked = [];
    private Func<Instant, bool>? _staysUp;
    private Func<bool> _awaitsFiles = static () => false;
    private Action<Instant>? _onCompleted;
    private Instant _endAt = Instant.Never;
    private Instant _idleSince = Instant.Never;
    private Instant _handoverUntil = Instant.LongAgo;
    private IncomingCall? _lastCall;
    private bool _isHandedOver;

    // No member that was asked has stored the table, so claims must go on asking this node.
    private bool _hasHandoverFailed;

    // The member that was asked last has also asked for the waiting events.
    private bool _takesWaiting;

    /// <summary>The node had a table when it began to stop, and no member has said that it stores it.</summary>
    public bool IsUnconfirmed { get; private set; }

    private bool HasTable => table.Journal is null ? table.JobSize > 0 : table.HasQueues;

    private bool IsIdle => attempts.AwaitedCount == 0 && collisions.IsIdle;

    /// <inheritdoc cref="ClusterNode.FinishWork"/>
    /// <param name="staysUp">Whether the agent goes on waiting for something else, and then calls this again.</param>
    /// <param name="awaitsFiles">Whether members still fetch the files of jobs that this node hands over.</param>
    public void Begin(
        TimeSpan limit, Func<Instant, bool> staysUp, Func<bool> awaitsFiles, Action<Instant> onCompleted, Instant now)
    {
        _staysUp = staysUp;
        _awaitsFiles = awaitsFiles;
        unhandled?.Refresh(now);
        bool hasWaiting = peers.Others.Count > 0 && unhandled?.Names.Any() == true;
        _isHandedOver |= !registry.IsActive || !(HasTable || hasWaiting);
        IsUnconfirmed |= !_isHandedOver;
        bool owesStopped = (registry.Traits & (HelloTraits.Stopping | HelloTraits.Stopped)) == HelloTraits.Stopping;
        if (IsIdle && _isHandedOver && !awaitsFiles() && !owesStopped && replicator.CountPeers().Behind == 0)
        {
            onCompleted(now);
            return;
        }

        registry.Traits |= HelloTraits.Stopping;
        registry.OnChanged(now);
        replicator.MakeUrgent(now);
        _onCompleted += onCompleted;
        _endAt = Instant.Min(_endAt, now + limit);
        DueAt = now;
    }

    /// <summary>
    /// Before the agent has ended, a member has joined or restarted, or one that stops has sent
    /// updates. Some member may then lack what only this node knows, so claims must ask this node.
    /// </summary>
    public void WithdrawStopped(Instant now)
    {
        if ((registry.Traits & HelloTraits.Stopped) != 0)
        {
            registry.Traits &= ~HelloTraits.Stopped;
            registry.OnChanged(now);
        }
    }

    public void RecordAsked(QueuePeer peer, TableSection section, IncomingCall? call, Instant now)
    {
        if (_asked.Contains(peer))
        {
            _handoverUntil = now + TimeoutOf(peer);
            _lastCall = call;
            _takesWaiting |= section == TableSection.Waiting;
            IsUnconfirmed &= section != TableSection.Stored;
            if (section == TableSection.Stored && !_isHandedOver)
            {
                _isHandedOver = true;
                if (!_takesWaiting)
                {
                    WarnOfWaitingEvents();
                }
            }
        }
    }

    public override void Advance(Instant now)
    {
        _idleSince = IsIdle ? Instant.Min(_idleSince, now) : Instant.Never;
        if (_lastCall is { Stream.IsClosed: false })
        {
            // The member is still receiving a piece.
            _handoverUntil = now + TimeoutOf(_asked[^1]);
        }

        if (IsIdle && !_isHandedOver && _handoverUntil <= now)
        {
            HandOver(now);
        }

        (int all, int behind) = replicator.CountPeers();
        Instant dueAt = _idleSince + (behind < all ? _allTimeout : _anyTimeout);
        bool isTold = IsIdle && replicator.Lacking(replicator.End).TrueForAll(peer => dueAt + peer.RoundTrip <= now);
        DueAt = now + _interval;

        if (MayEnd(isTold, now))
        {
            // A node that stays up may be the only link between two workers, so their claims must go on asking it.
            if (IsIdle && attempts.Held.Count == 0 && behind == 0 && !_hasHandoverFailed && !_staysUp!(now))
            {
                registry.Traits |= HelloTraits.Stopped;
                registry.OnChanged(now);
            }

            Node.Later(_onCompleted!);
            _onCompleted = null;
            _endAt = Instant.Never;
            DueAt = Instant.Never;
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_asked.Count <= HandoverCountMax);
        Invariant.Holds((_onCompleted is null) == (DueAt == Instant.Never), "the timer runs while a stop waits");
        if ((registry.Traits & HelloTraits.Stopped) != 0)
        {
            Invariant.Holds(attempts.Held.Count == 0, "a node that says it has stopped holds no job");
        }
    }

    private static TimeSpan TimeoutOf(QueuePeer peer) => _handoverTimeout + (4 * peer.RoundTrip);

    /// <param name="isTold">All members have the updates, or have had their time to confirm them.</param>
    private bool MayEnd(bool isTold, Instant now)
    {
        if (_isHandedOver && !_awaitsFiles())
        {
            return isTold || _endAt <= now;
        }

        // A table or files that are being fetched are worth more than the limit, which is meant for the runs.
        return !IsIdle && _endAt <= now;
    }

    private void HandOver(Instant now)
    {
        QueuePeer? next = peers.Others.Where(MayTakeOver)
            .OrderBy(static peer => peer.Hello?.Has(HelloTraits.Stopping) != false)
            .FirstOrDefault();
        if (next is null || _asked.Count >= HandoverCountMax)
        {
            _isHandedOver = true;
            _hasHandoverFailed = _asked.Count > 0;
            WarnOfJobs();
            WarnOfWaitingEvents();
            return;
        }

        _asked.Add(next);
        _takesWaiting = false;
        _handoverUntil = now + TimeoutOf(next);
        peers.Stream(
            next,
            registry.HelloFor(next, HelloTraits.HandsOver | HelloTraits.Reply, now),
            now,
            failed: at =>
            {
                if (_asked[^1] == next)
                {
                    _handoverUntil = at;
                }
            });
    }

    private bool MayTakeOver(QueuePeer peer)
    {
        if (_asked.Contains(peer) || peer.Hello?.Has(HelloTraits.HasStore) == false)
        {
            return false;
        }

        // Most names without a handler never become queues, so a whole cluster that stops does not wait for them.
        return HasTable || peer.Hello?.Has(HelloTraits.Stopping) != true;
    }

    private void WarnOfWaitingEvents()
    {
        if (peers.Others.Count > 0 && unhandled?.Names.FirstOrDefault() is { } queue)
        {
            Node.Log.Write(LogLevel.Warn, $"serf: Work queue: {UnhandledEvents.LossOf(queue.Name)}");
        }
    }

    private void WarnOfJobs()
    {
        if (replicator.IsUnconfirmed)
        {
            Node.Log.Write(
                LogLevel.Warn,
                "serf: Work queue: no other member has confirmed the last results of this node's jobs. They "
                + "can run again if the others go on without this node");
        }

        foreach (JobQueue queue in table.Queues.FindAll(static one => one.IsDeclared && one.Size > 0))
        {
            int openCount = queue.Open.Count + queue.Delayed.Count;
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: no other member has confirmed that it stores the {openCount} "
                + $"open and {queue.Failed.Count} failed jobs of '{queue.Name}'. "
                + (table.Journal is null ? "They may be lost" : "Keep this event store"));
        }
    }
}
