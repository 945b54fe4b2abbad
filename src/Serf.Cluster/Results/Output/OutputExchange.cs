using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Results.Output;

/// <summary>Serves the output of this node, and follows that of others for its clients.</summary>
internal sealed class OutputExchange : NodePart
{
    // Each has a few megabytes in transit.
    private const int FollowerCountMax = 32;

    private readonly IMemberView _members;
    private readonly PeerClient _peers;
    private readonly ResultRouter _router;
    private readonly List<OutputFollower> _followers = [];

    // Followers that are over, while their clients have not read the end.
    private readonly List<OutputFollower> _unread = [];

    public OutputExchange(NodeContext node, IMemberView members, PeerClient peers, ResultRouter router)
        : base(node)
    {
        _members = members;
        _peers = peers;
        _router = router;
        Responder = new OutputResponder(node, members, router, HandleResponse);
    }

    public OutputResponder Responder { get; }

    public override Instant Deadline =>
        Instant.Min(Responder.Deadline, Earliest(_followers, static follower => follower.Deadline));

    /// <returns>The sink for the event's results; null if too many outputs are followed.</returns>
    public OutputFollower? Follow(IOutputSink sink)
    {
        // Read-only clients get only half, so that they cannot keep anybody from seeing a command.
        if (_followers.Count >= (sink.IsReadOnly ? FollowerCountMax / 2 : FollowerCountMax))
        {
            return null;
        }

        _followers.Add(new OutputFollower(Node, _members, _peers, _router, Responder, sink));
        return _followers[^1];
    }

    /// <returns>The follower of the sink; null if it has none.</returns>
    public OutputFollower? Abandon(IResultSink sink)
    {
        OutputFollower? follower = _followers.Find(one => one.Sink == sink);
        follower?.IsOver = true;
        _followers.Remove(follower!);
        return follower;
    }

    /// <inheritdoc cref="ResultCollector.IsWatching"/>
    public bool IsFollowing(Predicate<PendingResults> isMeant)
    {
        bool IsWaiting(OutputFollower one)
        {
            bool hasMore = !one.IsOver || one.Sink.HasUnsent;
            return hasMore && !one.Sink.IsReadOnly && isMeant(one.Watch);
        }

        // Once a client has read everything, the replies to its later calls must not count as output.
        _unread.RemoveAll(static follower => !follower.Sink.HasUnsent);
        return _followers.Exists(IsWaiting) || _unread.Exists(IsWaiting);
    }

    public void HandleResponse(OutputResponse response, Instant now)
    {
        foreach (OutputFollower follower in _followers)
        {
            if (follower.TryHandle(response, now))
            {
                return;
            }
        }
    }

    public override void Advance(Instant now)
    {
        if (Responder.Deadline <= now)
        {
            Responder.Advance(now);
        }

        _followers.FindAll(follower => follower.Deadline <= now).ForEach(follower => follower.Advance(now));
        _unread.AddRange(_followers.FindAll(static follower => follower.IsOver));
        _unread.RemoveAll(static follower => !follower.Sink.HasUnsent);
        _unread.RemoveRange(0, Math.Max(_unread.Count - FollowerCountMax, 0));
        _followers.RemoveAll(static follower => follower.IsOver);
    }

    public override void Verify()
    {
        Responder.Verify();
        Invariant.Holds(_followers.Count <= FollowerCountMax && _unread.Count <= FollowerCountMax);
        Invariant.Holds(_unread.TrueForAll(static follower => follower.IsOver));
        _followers.ForEach(static follower => follower.Verify());
    }
}
