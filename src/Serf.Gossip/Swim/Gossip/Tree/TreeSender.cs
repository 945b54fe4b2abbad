using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Swim.Requests;
using Serf.Wire.Messages;

namespace Serf.Swim.Gossip.Tree;

/// <summary>
/// Sends this node's messages once to each member, down a tree (<c>docs/protocol/tree.md</c>). At the first doubt that
/// all have them, it hands them to gossip, whose repetitions get around lost packets, broken links and silent members.
/// </summary>
internal sealed class TreeSender(
    SwimContext node, GossipPeerSet gossipPeers, GossipRateLimiter rates, GossipQueue gossip)
    : SwimPart(node), IBroadcastSink
{
    // A message is prefixed with its length.
    private const int Overhead = 2;

    // After this many stable batches, earlier failures no longer lengthen a pause.
    private const uint ProvenCount = 16;
    private const uint BatchCountMax = int.MaxValue;

    // Messages that are queued within this time share packets.
    private static readonly TimeSpan _roundInterval = TimeSpan.FromMilliseconds(1);

    // The least time that the timeout adds to the smoothed time until a batch is stable (RFC 6298).
    private static readonly TimeSpan _margin = TimeSpan.FromMilliseconds(30);

    // After a fault the sender gossips for this time, which doubles while faults go on.
    private static readonly Backoff _pause = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    private readonly EagerQueue _queue = new(gossip.CountMax, int.MaxValue);
    private readonly UnstableBatches _unstable = new();
    private readonly ByteBuffer _batch = new();

    // One for each batch that is not stable, oldest first; null for a batch of events.
    private readonly List<Action?> _onStable = [];

    // Null unless all members that were alive at this sum take part.
    private TreeBranch? _branch;
    private uint? _memberSum;
    private uint _session;
    private uint _next;
    private uint _stable;

    // The children wait to hear that the batches before this number are stable; 0 if they have heard it.
    private uint _watchedEnd;

    // From sending a batch until it is stable.
    private RoundTripEstimator _roundTrip;
    private (uint Number, Instant SentAt)? _timed;

    private Instant _sendAt;
    private Instant _checkAt = Instant.Never;
    private Instant _pausedUntil = Instant.LongAgo;
    private int _failureCount;
    private bool _isBroken;
    private bool _hasLastMessage;

    /// <summary>Messages that no member has been sent yet.</summary>
    public int Count => _queue.Count;

    /// <summary>All members have acknowledged the last message.</summary>
    public bool IsSettled { get; private set; }

    /// <summary>When gossip last took messages that some member may lack. No ack confirms those.</summary>
    public Instant HandedOverAt { get; private set; } = Instant.LongAgo;

    public override Instant Deadline => Instant.Min(Count > 0 ? _sendAt : Instant.Never, _checkAt);

    private bool HasTimedOut => _stable < _next && _checkAt == Instant.Never;

    private int BatchSize => Node.Options.BroadcastSizeMax - TreeBatch.HeadSizeMax;

    /// <returns>False if the message must be gossiped.</returns>
    public bool TryAdd(ReadOnlySpan<byte> message, Instant now)
    {
        (IsSettled, _hasLastMessage) = (false, false);

        // A message must not overtake those that wait in the other queue.
        if (message.Length + Overhead > BatchSize || now < _pausedUntil || gossip.Eager.UnsentCount > 0
            || !TryBeginSession(now))
        {
            HandOverUnsent();
            HandedOverAt = now;
            return false;
        }

        _queue.Add(message, name: default, onCompleted: null, sentTo: 0);
        _hasLastMessage = true;
        return true;
    }

    /// <summary>Sends a message at once, or drops it if the tree is not in use. Gossip never takes it.</summary>
    /// <param name="onStable">Runs if all members acknowledge it within the session.</param>
    public void SendConfirmed(ReadOnlySpan<byte> message, Instant now, Action onStable)
    {
        if (message.Length + Overhead <= BatchSize && now >= _pausedUntil && TryBeginSession(now)
            && rates.LastFree(_branch!.Children) < now + Node.Options.GossipInterval)
        {
            _batch.Clear();
            ((IBroadcastSink)this).Add(message);
            SendBatch(Timeout(), compresses: false, onStable, now);
        }
    }

    /// <returns>False if the ack is for another session.</returns>
    public bool HandleAck(in TreeAck ack, Instant now)
    {
        if (_branch is null || ack.Session != _session || ack.Next > _next || !_branch.Record(ack))
        {
            return false;
        }

        if (ack.IsBroken && !_isBroken)
        {
            // Gossip would take the sender of this packet to have the messages.
            (_isBroken, _checkAt) = (true, now);
        }
        else if (!_isBroken && _branch.Acked > _stable)
        {
            RecordStable(_branch.Acked, now);
        }

        return true;
    }

    public override void Advance(Instant now)
    {
        if (_checkAt <= now)
        {
            Check(now);
        }

        if (Count > 0 && _sendAt <= now)
        {
            long start = Node.Metrics.Start();
            Send(now);
            Node.Metrics.Stop(Metric.GossipTime, start);
        }
    }

    /// <summary>Gossip takes all messages that some member may lack.</summary>
    public void HandOver()
    {
        HandedOverAt = _unstable.IsEmpty ? HandedOverAt : Node.Now;
        VarintReader messages = new(_unstable.Messages);
        while (!messages.Rest.IsEmpty && Count + gossip.Eager.UnsentCount < gossip.CountMax)
        {
            gossip.Add(messages.Text());
        }

        _unstable.DropBefore(uint.MaxValue);
        HandOverUnsent();
    }

    void IBroadcastSink.Add(ReadOnlySpan<byte> message)
    {
        Node.Metrics.Add(Metric.MessageSent, message.Length);
        Varint.WriteText(message, _batch);
    }

    private bool TryBeginSession(Instant now)
    {
        uint sum = TreeBranch.SumOf(Node.Members);
        if (sum != _memberSum || _isBroken || HasTimedOut || _next >= BatchCountMax)
        {
            HandOver();
            _hasLastMessage &= IsSettled;
            _onStable.Clear();
            _watchedEnd = 0;
            bool isPossible = gossipPeers is { HasLiveEager: true, HasOthers: false } && !Node.Self.IsGone
                && gossipPeers.FirstTick != Instant.Never && new List<SwimMember>(Node.Members.List)
                    .TrueForAll(member => member.IsGone || Node.Observer.ReadsTrees(member));
            _branch = isPossible ? new TreeBranch(Node, rates, Node.Members.AliveCount - 1, stable: 0) : null;
            _memberSum = gossipPeers.HasOthers ? null : sum;
            _session = isPossible ? (uint)Node.Random.NextUInt64() : 0;
            (_next, _stable, _timed, _isBroken, _checkAt) = (0, 0, null, false, Instant.Never);
        }

        return _branch is not null && gossip.Eager.UnsentCount == 0 && rates.TakeFullRate(_branch.Children, now);
    }

    private void Send(Instant now)
    {
        _sendAt = now + _roundInterval;
        List<SwimMember> children = _branch!.Children;
        if (TreeBranch.SumOf(Node.Members) != _memberSum || !rates.TakeFullRate(children, now))
        {
            HandOverUnsent();
            return;
        }

        TimeSpan timeout = Timeout();
        long room = rates.RoomFor(children.Count, now, out Instant freeAt);
        BeginRound(now);
        for (int count = 0; count < room && rates.LastFree(children) < now && TryFillBatch(); count++)
        {
            SendBatch(timeout, compresses: count == 0, onStable: null, now);
        }

        _queue.EndRound();
        _sendAt = Instant.Max(Instant.Max(_sendAt, rates.LastFree(children)), room < 1 ? freeAt : now);
    }

    private void SendBatch(TimeSpan timeout, bool compresses, Action? onStable, Instant now)
    {
        _checkAt = _stable == _next ? now + timeout : _checkAt;
        _timed ??= (_next, now);
        _unstable.Add(_next, onStable is null ? _batch.Written : []);
        _onStable.Add(onStable);
        _branch!.Send(BatchOf(_batch.Written, onStable is null ? timeout : default), compresses, now);
        _next++;
        _watchedEnd = onStable is null ? _next : _watchedEnd > _stable ? _watchedEnd : 0;
    }

    private void BeginRound(Instant now) =>
        _queue.BeginRound(new EagerRound(now, now, Everybody: ulong.MaxValue, TransmitLimit: 1, EagerLimit: 1, now));

    private bool TryFillBatch()
    {
        _batch.Clear();
        return _queue.Take(new GossipTarget(SentBits: 1), Overhead, BatchSize, int.MaxValue, this) > 0;
    }

    private TreeBatch BatchOf(ReadOnlySpan<byte> messages, TimeSpan timeout) => new()
    {
        Session = _session,
        MemberSum = _memberSum!.Value,
        Number = _next,
        Stable = _stable,
        Patience = (int)Math.Min(2 * timeout.TotalMilliseconds, TreeBatch.PatienceMax),
        Messages = messages,
    };

    // Each level of the tree takes a round trip, until the whole way has been measured.
    private TimeSpan Timeout()
    {
        TimeSpan timeout = _roundTrip.Timeout(_margin);
        if (!_roundTrip.HasSample)
        {
            int depth = (int)Math.Ceiling(Math.Log(Math.Max(Node.Members.AliveCount - 1, 2), TreeBranch.ChildCountMax));
            foreach (SwimMember child in _branch!.Children)
            {
                TimeSpan way = 2 * depth * Node.Requests.RoundTripTo(child.Address);
                TimeSpan needed = way + TreeReceiver.AckDelay + _margin;
                timeout = needed > timeout ? needed : timeout;
            }
        }

        return timeout;
    }

    private void RecordStable(uint stable, Instant now)
    {
        if (_timed is (uint number, Instant sentAt) && number < stable)
        {
            _roundTrip.Add(now - sentAt);
            _timed = null;
        }

        // Acks that were merely late are no reason for a pause.
        if (_checkAt == Instant.Never && stable == _next && now < _pausedUntil)
        {
            (_pausedUntil, _failureCount) = (now, _failureCount - 1);
        }

        for (int index = 0; index < stable - _stable; index++)
        {
            _onStable[index]?.Invoke();
        }

        _onStable.RemoveRange(0, (int)(stable - _stable));
        (_stable, _failureCount) = (stable, stable >= ProvenCount ? 0 : _failureCount);
        _unstable.DropBefore(stable);
        if (_checkAt != Instant.Never)
        {
            _checkAt = now + Timeout();
            IsSettled |= _hasLastMessage && stable == _next && Count == 0 && now >= _pausedUntil;
        }
    }

    private void Check(Instant now)
    {
        _checkAt = Instant.Never;
        if (_stable == _next && !_isBroken)
        {
            if (_watchedEnd > 0)
            {
                _branch!.Send(BatchOf([], timeout: default), compresses: false, now);
            }

            _watchedEnd = 0;
            return;
        }

        if (now >= _pausedUntil)
        {
            _pausedUntil = now + _pause.DelayAfter(_failureCount++);
            Node.Metrics.Add(Metric.TreeFallback, 1);
        }

        IsSettled = false;
        HandOver();
    }

    private void HandOverUnsent()
    {
        if (Count == 0)
        {
            return;
        }

        (_hasLastMessage, HandedOverAt) = (false, Node.Now);
        BeginRound(Node.Now);
        _ = _queue.Take(new GossipTarget(SentBits: 1), overhead: 0, int.MaxValue, int.MaxValue, gossip);
        _queue.EndRound();
    }
}
