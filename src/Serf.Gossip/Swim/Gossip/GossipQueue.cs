using System;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;

namespace Serf.Swim.Gossip;

/// <summary>
/// Messages that wait to be gossiped: one lane is for eager members, the other for members that wait for
/// ticks. Without peers a message waits in both lanes for the first peer.
/// </summary>
internal sealed class GossipQueue : IBroadcastSink
{
    private readonly SwimContext _node;
    private readonly GossipPeerSet _gossipPeers;
    private readonly bool _isNew;
    private bool _mayHold;

    internal GossipQueue(
        SwimContext node, GossipPeerSet gossipPeers, int countMax, int sizeMax, bool isNew, int repeatCountMax)
    {
        _node = node;
        _gossipPeers = gossipPeers;
        _isNew = isNew;
        CountMax = countMax;
        Eager = new EagerQueue(countMax, sizeMax) { RepeatCountMax = repeatCountMax };
        Others = new BroadcastQueue(countMax, sizeMax);
    }

    public int CountMax { get; }

    public int Count => Math.Max(Eager.Count, Others.Count);

    /// <summary>No message waits. Cheaper than the counts, because an idle node asks often.</summary>
    public bool IsEmpty
    {
        get
        {
            _mayHold = _mayHold && Count > 0;
            return !_mayHold;
        }
    }

    public long DroppedCount => Math.Max(Eager.DroppedCount, Others.DroppedCount);

    /// <summary>The next message would push out another that no member has received yet.</summary>
    public bool IsFullOfUnsent => _gossipPeers.HasEager ? Eager.IsFullOfUnsent : Others.IsFullOfUnsent;

    internal EagerQueue Eager { get; }

    internal BroadcastQueue Others { get; }

    /// <param name="message">Copied.</param>
    /// <param name="name">A queued message of the same name is replaced; empty for none.</param>
    /// <param name="onCompleted">
    /// Called with true at the end if the message was sent often enough, and false if it was replaced or
    /// dropped. It is called in the middle of work, and must not call the node.
    /// </param>
    public void Add(ReadOnlySpan<byte> message, ByteString name = default, Action<bool>? onCompleted = null)
    {
        _mayHold = true;

        // The end of a message depends on the slower members, but not on dead ones.
        bool isAlone = !_gossipPeers.HasLiveEager && !_gossipPeers.HasLiveOthers;
        bool isEagerAwaited = _gossipPeers.HasLiveEager && !_gossipPeers.HasLiveOthers;
        if (_gossipPeers.HasEager || _gossipPeers.ExpectsEager || (isAlone && _node.Options.EagerGossip))
        {
            _gossipPeers.ReadyVersion++;
            ulong source = _node.Packet.SourceBit;
            ulong firstHop = _isNew ? EagerRing.Anyone : _gossipPeers.Ring.FirstHopAfter(source);
            Eager.Add(message, name, isEagerAwaited ? onCompleted : null, source, firstHop, _node.Now);
        }

        if (_gossipPeers.HasOthers || _gossipPeers.ExpectsOthers || isAlone)
        {
            Others.Add(message, name, isEagerAwaited ? null : onCompleted);
        }
    }

    /// <summary>
    /// A member repeats a message that this node has had before. It counts if the message waits for a
    /// repetition here. Only in a large cluster do so many members repeat it that some can skip their
    /// repetition.
    /// </summary>
    /// <param name="message">Empty if the caller knows that the waiting message of the name is the
    /// same.</param>
    /// <param name="name">The name with which the message was added.</param>
    public void RecordEcho(ReadOnlySpan<byte> message, ReadOnlySpan<byte> name = default)
    {
        if (_node.Members.IsLargeEagerCluster)
        {
            Eager.RecordEcho(message, name);
        }
    }

    /// <summary>Takes messages for a packet while (length + overhead) fits into the rest of <paramref
    /// name="limit"/>.</summary>
    /// <returns>Bytes used, overheads included.</returns>
    public int Take(GossipTarget target, int overhead, int limit, int partCountMax, IBroadcastSink sink) =>
        target.IsEager
            ? Eager.Take(target, overhead, limit, partCountMax, sink)
            : Others.Take(overhead, limit, partCountMax, _gossipPeers.TransmitLimit, sink);

    /// <summary>Drops the oldest messages until <paramref name="countMax"/> remain.</summary>
    public void Prune(int countMax)
    {
        Eager.Prune(countMax);
        Others.Prune(countMax);
    }

    void IBroadcastSink.Add(ReadOnlySpan<byte> message) => Add(message);

    /// <summary>Drops the messages for members of the other kind.</summary>
    internal void KeepLane(bool isEager)
    {
        if (isEager)
        {
            Others.Prune(0, transmitted: true);
        }
        else
        {
            Eager.Prune(0);
        }
    }
}
