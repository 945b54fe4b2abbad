using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Keeps this node from jobs that workers out of its reach may run, or may have run
/// (<c>docs/protocol/queue.md#waiting-for-absent-members</c>). Each wait but that of
/// <see cref="OldMemberGuard"/> ends after a minute, because the others may be gone for good.
/// </summary>
/// <param name="unsent">Null without an event store.</param>
internal sealed class MinorityGuard(
    NodeContext node, UserEventState eventState, QueuePeers peers, JobTable table, UnsentEvents? unsent)
{
    private static readonly TimeSpan _waitTime = TimeSpan.FromMinutes(1);

    // Counting takes time in a large cluster.
    private static readonly TimeSpan _countLifetime = TimeSpan.FromMilliseconds(100);

    // The workers that were alive when this node stopped, and have not been seen since. They are read before
    // the start, because the node's own join comes first and rewrites the journal's list.
    private readonly List<uint> _absent = [.. table.Journal?.Progress.Workers ?? []];
    private Instant _absentUntil = Instant.Never;
    private Instant _startedAt;
    private Instant _aloneAt = Instant.Never;
    private Instant _minoritySince = Instant.Never;
    private Instant _countedUntil = Instant.LongAgo;
    private Instant _takesFrom;
    private string _logged = "";

    /// <summary>No worker from before this node's restart is missing.</summary>
    public bool HasAllWorkers => _absent.Count == 0;

    /// <summary>A member has said that it is <see cref="HelloTraits.Current"/>.</summary>
    public bool HasCurrentPeer { get; private set; }

    /// <summary>Why this node does not take all jobs; empty if it does.</summary>
    public string Pause { get; private set; } = "";

    /// <param name="expectsPeers">The node was in a cluster before, or is about to join one.</param>
    public void Start(bool expectsPeers, Instant now)
    {
        _startedAt = now;
        _aloneAt = expectsPeers ? now + _waitTime : now;
        _absentUntil = now + _waitTime;
    }

    /// <summary>The node still expects to meet its cluster.</summary>
    public bool AwaitsCluster(Instant now)
    {
        bool hasMetCluster = eventState.IsContacted && peers.MetAt != Instant.Never;
        return !hasMetCluster && now < _aloneAt;
    }

    /// <summary>A member has come or gone, or has sent a hello.</summary>
    public void OnChanged(JobHello? hello, Instant now)
    {
        _countedUntil = Instant.LongAgo;
        HasCurrentPeer |= hello?.Has(HelloTraits.Current) == true;
        _absent.RemoveAll(hash => HasCurrentPeer || now >= _absentUntil
            || peers.Find(hash) is { IsAlive: true });
        if (table.Journal is { } journal && table.HasQueues)
        {
            List<QueuePeer> workers = peers.Others.FindAll(MayBeWorker);
            List<uint> hashes = [.. _absent, .. workers.ConvertAll(static peer => peer.Hash)];
            if (!new HashSet<uint>(hashes).SetEquals(journal.Progress.Workers))
            {
                journal.Progress.Workers = hashes;
                journal.OnChanged();
            }
        }
    }

    /// <returns>Only jobs that were sent from this time on may be taken.</returns>
    public Instant TakesFrom(Instant now)
    {
        if (now >= _countedUntil)
        {
            if (_absent.Count > 0)
            {
                OnChanged(null, now);
            }

            (_takesFrom, Pause) = Decide(now);
            _countedUntil = Pause.Length == 0 ? now + _countLifetime : now;
        }

        return _takesFrom;
    }

    /// <summary>Logs the pause once, when it has kept a handler from a job.</summary>
    public void Report(bool delaysJobs)
    {
        if (Pause == _logged)
        {
            return;
        }

        if (Pause.Length > 0 && !delaysJobs)
        {
            return;
        }

        _logged = Pause;

        // Only an operator can end the pause for an old member.
        node.Log.Write(
            Pause == peers.OldMemberObstacle ? LogLevel.Warn : LogLevel.Info,
            Pause.Length == 0 ? "serf: Work queue resumed" : $"serf: Work queue paused {Pause}");
    }

    private (Instant, string) Decide(Instant now)
    {
        if (peers.OldMemberObstacle is { } obstacle)
        {
            return (Instant.Never, obstacle);
        }

        // A peer that is about to end may have sent a state without any living member.
        if (AwaitsCluster(now))
        {
            return (Instant.Never, "until this node joins its cluster (up to 1 minute)");
        }

        // These events may get other IDs. If the agent is killed before it has stored those, nobody can tell
        // that a completion under the first ID is for the same job.
        if (unsent is { HiddenFrom: not ulong.MaxValue } && peers.Others.Count > 0 && now < peers.MetAt + _waitTime)
        {
            return (Instant.Never, "until this node has sent its early events (up to 1 minute)");
        }

        List<QueuePeer> lost = peers.All.FindAll(peer => IsLost(peer, now));
        if (!IsMinority(lost))
        {
            _minoritySince = Instant.Never;
            return _absent.Count > 0 || DoesMemberMissWorkers(now)
                ? (_startedAt, "for earlier jobs until all workers are back (up to 1 minute)")
                : (new Instant(long.MinValue), "");
        }

        _minoritySince = Instant.Min(_minoritySince, now);
        if (lost.Exists(static peer => peer.IsAlive))
        {
            return (Instant.Never, "until most members answer");
        }

        // Until it has failed, a silent member may still get jobs, and take them to a majority.
        lost.ForEach(peer => _minoritySince = Instant.Max(_minoritySince, peer.Member.LeaveTime));
        return (_minoritySince, "for earlier jobs, because most members are gone (up to 1 minute)");
    }

    // A new node misses nobody itself. But it has its jobs from such a member, and the absent may have ended them.
    private bool DoesMemberMissWorkers(Instant now) => !HasCurrentPeer && now < _absentUntil
        && peers.Others.Exists(static peer => peer.Hello?.Has(HelloTraits.MissesWorkers) == true);

    // A member whose hello has not arrived may run jobs behind a broken link.
    private static bool MayBeWorker(QueuePeer peer) => peer.Hello is not { Queues.Count: 0 };

    private static bool IsLost(QueuePeer peer, Instant now)
    {
        if (peer.IsAlive)
        {
            return peer.IsUnresponsive(now);
        }

        // A node that has announced its end runs no jobs behind a partition.
        if (peer.Hello?.Has(HelloTraits.Stopping) == true)
        {
            return false;
        }

        return peer.Member is { Status: MemberStatus.Failed, SharesWork: true }
            && now < peer.Member.LeaveTime + _waitTime;
    }

    private bool IsMinority(List<QueuePeer> lost)
    {
        if (!lost.Exists(MayBeWorker))
        {
            return false;
        }

        List<QueuePeer> reached = peers.Alive.FindAll(peer => !lost.Contains(peer));
        if (reached.Count != lost.Count)
        {
            return reached.Count < lost.Count;
        }

        // Of two equal halves, the one with the first name goes on.
        bool othersGoOn = lost[0].Member.Name < reached[0].Member.Name;
        if (!othersGoOn)
        {
            return false;
        }

        // A closed port proves that an agent is dead.
        return lost.Exists(peer => peer.IsAlive || node.Swim.Find(peer.Member.Name.Span)?.Witness.IsEmpty != false);
    }
}
