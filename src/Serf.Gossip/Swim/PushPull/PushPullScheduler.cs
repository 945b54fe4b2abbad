using System;
using System.Collections.Generic;
using System.Numerics;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;

namespace Serf.Swim.PushPull;

/// <summary>Begins state exchanges with other members: regularly
/// (<c>docs/protocol/membership.md#state-exchange-schedule</c>), and whenever a part asks for one.</summary>
internal sealed class PushPullScheduler(SwimContext node, StreamTable streams) : SwimPart(node)
{
    // By then other nodes know that this one is alive after all, and send it gossip again.
    private static readonly TimeSpan _catchUpDelay = TimeSpan.FromSeconds(1);

    // The maximum number of exchanges in one interval, however often the node is suspected.
    private const int CatchUpCountMax = 8;

    // After a join, gossip needs this long to deliver the other nodes that joined at the same time.
    private static readonly TimeSpan _joinDelay = TimeSpan.FromSeconds(1);

    private readonly List<SwimMember> _drawn = [];
    private Instant _nextAt = Instant.Never;
    private Instant _regularAt = Instant.Never;
    private Instant _caughtUpAt = Instant.LongAgo;

    public override Instant Deadline => _nextAt;

    public bool CanBegin => streams.CanDial;

    private TimeSpan Interval => Node.Options.PushPullInterval * ScaleOf(Node.Members.Count);

    /// <summary>The factor for the interval between exchanges.</summary>
    public static int ScaleOf(int nodeCount) =>
        nodeCount <= 32 ? 1 : 33 - BitOperations.LeadingZeroCount((uint)nodeCount - 1) - 5;

    /// <summary>Whether the retry budget allows an exchange beside the regular ones.</summary>
    public bool MayRepair(Instant now) => CanBegin && Node.Requests.MayDial(now);

    /// <param name="isConverged">The node is at any point of its interval, because the cluster is
    /// old.</param>
    public void Start(Instant now, bool isConverged)
    {
        if (Node.Options.PushPullInterval > TimeSpan.Zero)
        {
            _nextAt = now + Node.Random.NextDelay(Node.Options.PushPullInterval) + Interval;
            _nextAt = isConverged ? now + Node.Random.NextDelay(Interval) : _nextAt;
            _regularAt = _nextAt;
        }
    }

    /// <summary>
    /// Brings the next exchange forward, because this node was unreachable and has missed gossip: it was
    /// suspected, or has suspected another member without cause. Half of a large cluster may come back at
    /// once, so its exchanges are spread.
    /// </summary>
    public void CatchUp(Instant now)
    {
        if (_nextAt != Instant.Never && now - _caughtUpAt >= Interval / CatchUpCountMax)
        {
            _caughtUpAt = now;
            TimeSpan spread = Interval - Node.Options.PushPullInterval;
            _nextAt = Instant.Min(_nextAt, now + _catchUpDelay + Node.Random.NextDelay(spread));
        }
    }

    /// <summary>
    /// Brings the next exchange forward, because this node has joined a large cluster. It has the state of
    /// one peer, which may have joined a moment before, and lack members itself.
    /// </summary>
    public void FollowJoin(Instant now)
    {
        if (_nextAt != Instant.Never && Node.Members.Count > MemberTable.SentBitCount)
        {
            TimeSpan delay = _joinDelay + Node.Lag.Pause(now);
            _nextAt = Instant.Min(_nextAt, now + delay + Node.Random.NextDelay(delay));
        }
    }

    /// <param name="name">For the log; empty if it is not known.</param>
    /// <param name="onCompleted">As for <see cref="SwimStream.OnCompleted"/>.</param>
    public StreamId Begin(
        ByteString name, in NodeAddress target, Instant now, bool isJoin = false,
        Action<PeerOutcome>? onCompleted = null, StreamKind kind = StreamKind.PushPull)
    {
        // Without a name both spaces stay, as in the original.
        Node.Log.Write(LogLevel.Debug, $"memberlist: Initiating push/pull sync with: {name} {target}");
        SwimStream stream = new(kind, target, Node.Options)
        {
            PeerName = name, IsJoin = isJoin, OnCompleted = onCompleted,
        };
        return streams.Dial(stream, now + Node.Options.TcpTimeout);
    }

    public override void Advance(Instant now)
    {
        if (now < _regularAt && !MayRepair(now))
        {
            _nextAt = Instant.Min(_regularAt, now + _catchUpDelay);
            return;
        }

        _regularAt = _nextAt = now + Interval;

        // A partitioned node suspects all other members, and has missed the most.
        List<SwimMember> drawn = Node.Sampler.Pick(_drawn, 1, PickRule.Alive, now);
        drawn = drawn.Count > 0 ? drawn : Node.Sampler.Pick(_drawn, 1, PickRule.Gossip, now);
        if (drawn is [{ IsGone: false } member] && CanBegin)
        {
            BeginRegular(member, now);
        }
    }

    /// <summary>Begins an exchange with a member that needs nothing in particular. Where both nodes can, they
    /// compare their states first.</summary>
    public void BeginRegular(
        SwimMember member, Instant now, Action<PeerOutcome>? onCompleted = null, bool isWhole = false)
    {
        bool compares = !isWhole && Node.Observer.ComparesStates(member);
        Begin(
            member.Name,
            member.Address,
            now,
            onCompleted: onCompleted,
            kind: compares ? StreamKind.Comparison : StreamKind.PushPull);
    }
}
