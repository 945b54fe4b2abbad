using System;
using Serf.Cluster.Events;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Operations;

/// <summary>
/// The steps of a graceful leave (<c>docs/protocol/cluster.md#leaving-a-cluster</c>): the intent, a moment
/// for it to spread, the announcement in the gossip layer, and a moment in which late peers still get acks.
/// The last step lasts until the node's unconfirmed events are handed over.
/// </summary>
internal sealed class LeaveOperation(
    NodeContext node, IMemberView members, IntentTracker intents, BroadcastQueues broadcasts, EventHandover handover)
    : NodePart(node)
{
    // Time for the intent to reach all members, after this node has sent it for the second time: some steps
    // from node to node, and a lost packet that is sent again. A member that hears of the node's end before
    // the intent treats it as a failure.
    private static readonly TimeSpan _intentSpreadTime = TimeSpan.FromMilliseconds(30);

    private CallCompleted? _onCompleted;
    private Phase _phase;
    private Instant _handoverUntil;

    private enum Phase : byte
    {
        None,
        Intent,
        Spread,
        Announcement,
        Propagation,
    }

    /// <param name="retires">The node will not return, whatever its lifetime.</param>
    public void Begin(bool retires, CallCompleted onCompleted, Instant now)
    {
        if (!Node.IsAlive)
        {
            string? error = Node.State switch
            {
                LifecycleState.Left => null,
                LifecycleState.Leaving => "Leave already in progress",
                _ => "Leave called after Shutdown",
            };
            onCompleted(error, 0, now);
            return;
        }

        Node.State = LifecycleState.Leaving;
        Node.IsRetiring = retires;
        _onCompleted = onCompleted;
        _handoverUntil = now + (Node.Options.EventHandoverTimeout ?? (2 * Node.Options.BroadcastTimeout));
        Node.Snapshot?.Leave(now);
        ReadOnlySpan<byte> message = intents.MakeOwnLeave(now);
        if (members.HasOtherAlive)
        {
            Enter(Phase.Intent, now + Node.Options.BroadcastTimeout);
            broadcasts.AddIntent(message, (_, at) => EndIntent(at));
        }
        else
        {
            // A peer may still turn up while this node leaves: one that rejoins, for example.
            broadcasts.AddIntent(message, Node.Name.Span);
            Announce(now);
            Advance(now);
        }
    }

    /// <summary>Without a leave, a forced leave that the node owes goes out with its last packets.</summary>
    public void BeforeShutdown(Instant now)
    {
        if (Node.IsAlive && intents.OwesForcedLeave(now))
        {
            Node.State = LifecycleState.Leaving;
            broadcasts.AddIntent(intents.MakeOwnLeave(now), Node.Name.Span);
        }
    }

    /// <summary>
    /// The gossip layer has sent its announcement often enough. The leave waits for that although some members were
    /// told directly, because those packets are not acknowledged.
    /// </summary>
    public void AnnouncementFinished(Instant now)
    {
        // An announcement of new tags may end while the leave replaces it. Wait for the leave's announcement
        // only.
        if (_phase == Phase.Announcement)
        {
            DueAt = now;
        }
    }

    public override void Advance(Instant now)
    {
        while (DueAt <= now)
        {
            switch (_phase)
            {
                case Phase.Intent or Phase.Spread:
                    Announce(now);
                    break;
                case Phase.Announcement:
                    Propagate(now);
                    break;
                default:
                    Node.State = LifecycleState.Left;
                    End();
                    break;
            }
        }
    }

    /// <summary>Completes the call, if there is one.</summary>
    public void End()
    {
        if (_phase != Phase.None)
        {
            Enter(Phase.None, Instant.Never);
            handover.Stop();
            Node.Complete(_onCompleted!, null);
        }
    }

    private void Enter(Phase phase, Instant dueAt)
    {
        _phase = phase;
        DueAt = dueAt;
    }

    private void EndIntent(Instant now)
    {
        if (_phase == Phase.Intent)
        {
            Enter(Phase.Spread, now + _intentSpreadTime);
        }
    }

    private void Propagate(Instant now)
    {
        // If all members are eager, no member waits for a tick, and the leave spreads in a fraction of the time.
        Instant end = now + (Node.Options.LeavePropagateDelay / (Node.Swim.HasOnlyEagerPeers ? 2 : 1));
        bool handsOver = handover.TryBegin(at => DueAt = Instant.Max(end, at), now);
        Enter(Phase.Propagation, handsOver ? Instant.Max(end, _handoverUntil) : end);
    }

    private void Announce(Instant now)
    {
        bool hasPeers = Node.Swim.Leave(now);
        Enter(Phase.Announcement, hasPeers ? now + Node.Options.BroadcastTimeout : now);
    }
}
