using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Swim;
using Serf.Wire.Crypto;

namespace Serf.Native.Node;

/// <summary>
/// One node without its sockets. It passes what the core delivers to the feed. Node thread only. The platform calls
/// <see cref="Advance"/> after each batch of work, and ends the node once it <see cref="HasStopped"/>.
/// </summary>
internal sealed class NodeRunner : NodeHost, ISerfEffects
{
    // A handler is canceled when its query is certainly over, so that the cancellation is never reported as a failure.
    private static readonly TimeSpan _queryMargin = TimeSpan.FromMilliseconds(100);

    // Longer than both announcements of a leave and the handovers of events and of a voter.
    private static readonly TimeSpan _leaveTimeout = TimeSpan.FromSeconds(30);

    // Enough to tell the members that answer.
    private static readonly TimeSpan _hurriedTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _warningInterval = TimeSpan.FromMinutes(1);

    private readonly ClusterFeed _feed;
    private readonly NodeFiles? _files;
    private readonly HostedHandlers _handlers;
    private readonly List<(SerfEventKind Kind, MemberInfo Member)> _memberChanges = [];
    private Instant _stopAt = Instant.Never;
    private Instant _nextWarningAt = Instant.LongAgo;

    /// <param name="swim">With the name, the addresses and the keys.</param>
    public NodeRunner(
        NodeSettings settings, SwimOptions swim, NodeFiles? files, ClusterFeed feed, INodePlatform platform,
        ISwimEffects network)
        : base(
            platform,
            new HostSetup(
                // Gossip would drop a query that does not fit into a packet.
                settings.Cluster with { QuerySizeMax = Math.Min(settings.Cluster.QuerySizeMax, swim.BroadcastSizeMax) },
                swim,
                network)
            {
                Snapshot = files?.Snapshot,
                Votes = files?.Votes,
            })
    {
        (_feed, _files) = (feed, files);
        _handlers = new HostedHandlers(Node, feed, platform);
        Joins = new NodeJoins(Node, platform, settings, feed.Log);
        files?.KeepMembers(Node);
    }

    /// <summary>Leaves a voter time for its handover within a host's default shutdown timeout.</summary>
    public static TimeSpan EventHandoverTimeout => TimeSpan.FromSeconds(20);

    public override NodeJoins Joins { get; }

    public ClusterInterests Interests => _feed.Interests;

    public WaitingCalls Events { get; } = new();

    public WaitingCalls Queries { get; } = new();

    public WaitingCalls Claims { get; } = new();

    public bool HasStopped => Node.State == LifecycleState.Shutdown;

    /// <summary>Why the node has stopped by itself; otherwise null.</summary>
    public ClusterException? Failure { get; private set; }

    public override Instant NextDeadline => Instant.Min(
        Instant.Min(base.NextDeadline, _stopAt),
        Instant.Min(Instant.Min(Events.NextDeadline, Queries.NextDeadline), Claims.NextDeadline));

    public override IHandlerResultStore? Runs => _handlers.Results;

    public bool HasKeyringFile => _files is not null;

    public override void Start(Instant now)
    {
        _feed.Name = Node.Name.ToString();
        AnnounceHandlers(now);
        base.Start(now);
        UpdateFeed();
    }

    public override void Advance(Instant now)
    {
        Events.Advance(now);
        Queries.Advance(now);
        Claims.Advance(now);
        base.Advance(now);
        UpdateFeed();
        if (_stopAt <= now)
        {
            Node.Shutdown(now);
        }
    }

    /// <summary>Members keep an event as a future job unless they know of a handler for it.</summary>
    public void AnnounceHandlers(Instant now)
    {
        if (!HasStopped)
        {
            Node.Jobs.WorkQueue.Announce(_handlers.Filters(), processCountMax: 0, now);
        }
    }

    /// <summary>The node has sent an event. Logs if no event store can get it now, at most once a minute.</summary>
    public void WarnOfOnlyCopy(ByteString wireName, Instant now)
    {
        if (now >= _nextWarningAt && Node.OtherStores.HoldsOnlyCopy(now))
        {
            _nextWarningAt = now + _warningInterval;
            ByteString name = Signature.TakeFrom(wireName, out _);
            _feed.Log.Write(LogLevel.Warn, $"serf: {GoText.Quote(name.Span)} was sent, but {SendWarning.OnlyCopy}");
        }
    }

    /// <summary>Leaves the cluster, and then stops.</summary>
    public void Leave(Instant now)
    {
        _stopAt = Instant.Min(_stopAt, now + _leaveTimeout);
        Node.BeginLeave((_, _, end) => _stopAt = end, now);
    }

    /// <summary>Cuts a <see cref="Leave"/> short.</summary>
    public void Hurry(Instant now) => _stopAt = Instant.Min(_stopAt, now + _hurriedTimeout);

    /// <summary>
    /// Passes on gaps, then members, then the state. A reader that sees a member therefore gets no gap for its join.
    /// </summary>
    public void UpdateFeed()
    {
        Router.ReportLosses(Now);
        foreach ((SerfEventKind kind, MemberInfo member) in _memberChanges)
        {
            if (kind == SerfEventKind.MemberReap)
            {
                _feed.RemoveMember(member.Name.ToString());
            }
            else
            {
                _feed.SetMember(CallArguments.ToMember(member));
            }
        }

        _memberChanges.Clear();
        if (_feed.State == ClusterState.Joining && Joins.HasJoined)
        {
            _feed.SetState(ClusterState.Joined);
        }
    }

    public override (int RunCount, bool WasMerging) PassToHandlers(SerfEvent serfEvent)
    {
        if (serfEvent is UserEvent userEvent)
        {
            UpdateFeed();
            return _handlers.Deliver(userEvent);
        }

        return (serfEvent is QueryEvent query && TryAsk(query) ? 1 : 0, WasMerging: false);
    }

    public override void HoldForHandlers(UserEvent userEvent) => _handlers.Results.Merging(userEvent);

    public override void ReportGapToHandlers() => _feed.DeliverGap();

    public override void MemberChanged(SerfEventKind kind, MemberInfo member)
    {
        _memberChanges.Add((kind, member));
        base.MemberChanged(kind, member);
    }

    public void SaveKeyring(Keyring keyring, Action<string?, Instant> onSaved, Instant now)
    {
        if (_files is not null)
        {
            _files.SaveKeyring(keyring, onSaved, now);
            return;
        }

        _feed.Log.Write(LogLevel.Warn, "serf: The keys have changed. Put them into EncryptionKey before a restart");
        onSaved(null, now);
    }

    public override void NameLost() => Failure = new ClusterException(
        ClusterError.NameConflict, $"The node has stopped, because another member has the name '{Node.Name}'.");

    private bool TryAsk(QueryEvent query)
    {
        UpdateFeed();
        return _feed.TryAsk(
            new ClusterQuery(query.Name.ToString(), query.Payload),
            query.Deadline - Now + _queryMargin,
            answer => Platform.Post(now => Respond(query, answer, now)));
    }

    private void Respond(QueryEvent query, QueryAnswer answer, Instant now)
    {
        if (answer.Failure is null)
        {
            Router.Responder.Respond(query, answer.Payload, now);
        }

        Router.Responder.Ended(
            query,
            answer.Failure is null ? QuerySilence.TooLong : QuerySilence.Failed,
            ByteText.ToBytes(answer.Failure ?? ""),
            now);
    }
}
