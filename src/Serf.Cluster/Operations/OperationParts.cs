using System;
using System.Collections.Generic;
using Serf.Cluster.Events;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Operations;

/// <summary>The parts behind the host's calls that change the membership: join, leave, force-leave and tags.</summary>
internal sealed class OperationParts
{
    private const string ForceLeaveTimeout = "timed out broadcasting node removal";
    private const string TagsTimeout = "timeout waiting for update broadcast";

    private readonly NodeContext _node;
    private readonly IMemberView _members;
    private readonly IntentTracker _intents;
    private readonly BroadcastQueues _broadcasts;
    private readonly BroadcastWaiters _forceLeaves;
    private readonly BroadcastWaiters _tagChanges;

    // Forced leaves that no member has heard. A node that is alone may lag behind the cluster's Lamport clock.
    private readonly List<Removal> _unheard = [];

    public OperationParts(
        NodeContext node, IMemberView members, IntentTracker intents, GossipParts gossip, EventHandover handover)
    {
        (_node, _members, _intents, _broadcasts) = (node, members, intents, gossip.Broadcasts);
        _forceLeaves = new BroadcastWaiters(node, ForceLeaveTimeout);
        _tagChanges = new BroadcastWaiters(node, TagsTimeout);
        Joins = new JoinOperations(node, members, gossip.Peers, intents);
        Leave = new LeaveOperation(node, members, intents, gossip.Broadcasts, handover);
        Tags = new LocalTags(node, _tagChanges);
    }

    public JoinOperations Joins { get; }

    public LeaveOperation Leave { get; }

    public LocalTags Tags { get; }

    /// <summary>The parts with timers, except <see cref="Leave"/>.</summary>
    public NodePart[] Parts => [_forceLeaves, _tagChanges, Joins];

    /// <summary>Whether the error says that a change has taken effect, and that its gossip has not ended.</summary>
    public static bool IsLateBroadcast(string? error) => error is ForceLeaveTimeout or TagsTimeout;

    /// <inheritdoc cref="ClusterNode.BeginForceLeave"/>
    public void BeginForceLeave(ReadOnlySpan<byte> name, bool prune, CallCompleted onCompleted, Instant now)
    {
        BroadcastWaiters.Call waiting = _forceLeaves.Add(onCompleted, now);
        if (_node.State == LifecycleState.Shutdown)
        {
            _forceLeaves.End(waiting, isSent: false);
            _node.RunLaterWork(now);
            return;
        }

        ReadOnlySpan<byte> message = _intents.MakeForcedLeave(name, prune, now);
        if (_members.HasOtherAlive)
        {
            _broadcasts.AddIntent(message, (isSent, _) => _forceLeaves.End(waiting, isSent));
        }
        else
        {
            _unheard.Add(new Removal(ByteString.Copy(name), Time: 0, now, prune));
            _unheard.RemoveRange(0, Math.Max(_unheard.Count - Removals.CountMax, 0));
            _forceLeaves.End(waiting, isSent: true);
        }
    }

    /// <summary>Repeats the forced leaves of the time when this node was alone, unless the node is alive.</summary>
    public void OnStateMerged(Instant now)
    {
        if (!_members.HasOtherAlive)
        {
            return;
        }

        foreach (Removal removal in _unheard)
        {
            if (_members.Find(removal.Name.Span) is not { Status: MemberStatus.Alive })
            {
                ReadOnlySpan<byte> name = removal.Name.Span;
                _broadcasts.AddIntent(_intents.MakeForcedLeave(name, removal.IsPruned, now), name);
            }
        }

        _unheard.Clear();
    }

    /// <summary>The gossip layer has finished announcing this node's new tags, or its leave.</summary>
    public void OnAnnouncementFinished(Instant now)
    {
        _tagChanges.EndAll(isSent: true);
        Leave.AnnouncementFinished(now);
    }

    /// <summary>Ends all open calls, because the node shuts down.</summary>
    public void EndAll()
    {
        Joins.Abandon();
        _forceLeaves.EndAll(isSent: false);
        _tagChanges.EndAll(isSent: false);
        Leave.End();
    }
}
