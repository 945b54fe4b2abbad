using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Swim;
using Serf.Wire.Crypto;

namespace Serf.Native.Node;

/// <summary>
/// One node without its sockets. It passes what the core delivers to the feed. Node thread only. The host calls
/// <see cref="Advance"/> after each batch of work, and ends the node once it <see cref="HasStopped"/>.
/// </summary>
internal sealed class NodeRunner : IOnceHost, IResultHost
{
    // A handler is canceled when its query is certainly over, so that the cancellation is never reported as a failure.
    private static readonly TimeSpan _queryMargin = TimeSpan.FromMilliseconds(100);

    // Longer than both announcements of a leave and the handovers of events and of a voter.
    private static readonly TimeSpan _leaveTimeout = TimeSpan.FromSeconds(30);

    // Enough to tell the members that answer.
    private static readonly TimeSpan _hurriedTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _warningInterval = TimeSpan.FromMinutes(1);

    private readonly ClusterFeed _feed;
    private readonly INodeHost _host;
    private readonly NodeFiles? _files;
    private readonly HostedHandlers _handlers;
    private readonly QueryHandlerResponder _responder;
    private readonly EventLossWatch _losses;
    private readonly List<(SerfEventKind Kind, MemberInfo Member)> _memberChanges = [];
    private Instant _stopAt = Instant.Never;
    private Instant _nextWarningAt = Instant.LongAgo;

    /// <param name="swim">With the name and the addresses.</param>
    /// <param name="keyring">Null for no encryption.</param>
    public NodeRunner(
        NodeSettings settings, SwimOptions swim, Keyring? keyring, NodeFiles? files, ClusterFeed feed, INodeHost host,
        ISwimEffects network)
    {
        (_feed, _host, _files) = (feed, host, files);
        Span<byte> seed = stackalloc byte[8];
        host.Entropy.Fill(seed);
        swim = swim with { Encryption = keyring is null ? null : new(keyring, host.Entropy, swim.EncryptionVersion) };

        // Gossip would drop a query that does not fit into a packet.
        Node = new SerfNode(
            settings.Cluster with { QuerySizeMax = Math.Min(settings.Cluster.QuerySizeMax, swim.BroadcastSizeMax) },
            swim,
            this,
            network,
            BinaryPrimitives.ReadUInt64LittleEndian(seed),
            files?.Snapshot);
        _handlers = new HostedHandlers(Node, feed, host);
        _responder = new QueryHandlerResponder(Node, feed.Log);
        Joins = new NodeJoins(Node, host, settings, feed.Log);
        files?.KeepMembers(Node);
        _losses = new EventLossWatch(Node, _ => feed.DeliverGap());
    }

    /// <summary>Leaves a voter time for its handover within a host's default shutdown timeout.</summary>
    public static TimeSpan EventHandoverTimeout => TimeSpan.FromSeconds(20);

    public SerfNode Node { get; }

    public NodeJoins Joins { get; }

    public ClusterInterests Interests => _feed.Interests;

    public WaitingCalls Events { get; } = new();

    public WaitingCalls Queries { get; } = new();

    public WaitingCalls Claims { get; } = new();

    public bool HasStopped => Node.State == LifecycleState.Shutdown;

    /// <summary>Why the node has stopped by itself; otherwise null.</summary>
    public ClusterException? Failure { get; private set; }

    public Instant NextDeadline => Instant.Min(
        Instant.Min(Instant.Min(Node.NextDeadline, Joins.NextDeadline), _stopAt),
        Instant.Min(Instant.Min(Events.NextDeadline, Queries.NextDeadline), Claims.NextDeadline));

    public IEntropy Entropy => _host.Entropy;

    public long WallTime => _host.WallTime;

    public IHandlerResultStore? Runs => _handlers.Results;

    public VoteStore? Votes => _files?.Votes;

    public bool HasKeyringFile => _files is not null;

    public void Start(Instant now)
    {
        _feed.Name = Node.Name.ToString();
        AnnounceHandlers(now);
        Node.Start(now);
        Joins.Start(now);
        UpdateFeed();
    }

    public void Advance(Instant now)
    {
        Joins.Advance(now);
        Events.Advance(now);
        Queries.Advance(now);
        Claims.Advance(now);
        Node.Advance(now);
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
        _losses.Advance(_host.Now);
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

    public void Deliver(SerfEvent serfEvent)
    {
        if (serfEvent is UserEvent userEvent)
        {
            UpdateFeed();
            _handlers.Deliver(userEvent);
        }
        else if (serfEvent is QueryEvent query)
        {
            UpdateFeed();
            bool isAsked = _feed.TryAsk(
                new ClusterQuery(query.Name.ToString(), query.Payload),
                query.Deadline - _host.Now + _queryMargin,
                answer => _host.Post(now => Respond(query, answer, now)));
            _responder.Begin(query, isAsked ? 1 : 0, isStreamed: false);
        }
    }

    public void Merging(UserEvent userEvent) => _handlers.Results.Merging(userEvent);

    public void MemberChanged(SerfEventKind kind, MemberInfo member)
    {
        _memberChanges.Add((kind, member));
        Joins.OnMemberChanged(kind);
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

    public void SeedsWanted() => Joins.JoinSeeds();

    public void JoinUnanswered(string error) => Joins.RecordUnanswered(error);

    public void RejoinFailed(NodeAddress peer, string error, Instant now) =>
        Joins.Keys.OnRejoinFailed(peer, error, now);

    public void NameLost() => Failure = new ClusterException(
        ClusterError.NameConflict, $"The node has stopped, because another member has the name '{Node.Name}'.");

    private void Respond(QueryEvent query, QueryAnswer answer, Instant now)
    {
        if (answer.Failure is null)
        {
            _responder.Respond(query, answer.Payload, now);
        }

        _responder.Ended(
            query,
            answer.Failure is null ? QuerySilence.TooLong : QuerySilence.Failed,
            ByteText.ToBytes(answer.Failure ?? ""),
            now);
    }
}
