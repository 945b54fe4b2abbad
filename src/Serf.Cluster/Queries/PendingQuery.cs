using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Queries;

/// <summary>
/// A query of this node that still accepts responses (<c>docs/protocol/cluster.md#collecting-responses</c>),
/// with the nodes that have responded, and those that it waits for.
/// </summary>
internal sealed class PendingQuery : DeadlineEntry
{
    /// <summary>Nodes outside the list of members from which one query accepts answers.</summary>
    public const int UnverifiedCountMax = 1024;

    private readonly Dictionary<ByteString, Node> _nodes;
    private readonly Dictionary<ByteString, Node>.AlternateLookup<ReadOnlySpan<byte>> _lookup;
    private readonly Marks _needed;
    private int _unverifiedCount;
    private int _awaitedCount;
    private long _unknownCount;
    private int _unknownHeardCount;

    /// <param name="time">Lamport time. Together with <paramref name="id"/> it identifies the query.</param>
    /// <param name="id">A number that no other node can guess.</param>
    /// <param name="wantsAcks">The sink gets acks.</param>
    /// <param name="wantsResponses">False if only acks can come.</param>
    /// <param name="nodeCount">The maximum number of nodes that the query waits for.</param>
    public PendingQuery(
        ulong time, uint id, IQuerySink sink, bool wantsAcks, bool wantsResponses, int nodeCount)
    {
        _nodes = new(nodeCount, ByteString.Comparer);
        Time = time;
        Id = id;
        Sink = sink;
        WantsAcks = wantsAcks;
        _needed = (wantsAcks ? Marks.Acked : Marks.None) | (wantsResponses ? Marks.Answered : Marks.None);
        _lookup = _nodes.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    [Flags]
    private enum Marks : byte
    {
        None = 0,
        Acked = 1,
        Answered = 2,
        Awaited = 4,
        Gone = 8,

        /// <summary>The node has reported that it has no answer.</summary>
        Settled = 16,

        /// <summary>The node was asked, and counts.</summary>
        Asked = 32,
    }

    public ulong Time { get; }

    public uint Id { get; }

    public IQuerySink Sink { get; }

    public bool WantsAcks { get; }

    /// <summary>The pause between the last answer and the end.</summary>
    public TimeSpan EndDelay { get; init; }

    /// <summary>When the query ends if some nodes do not answer.</summary>
    public Instant End { get; set; }

    public bool IsEnded { get; set; }

    /// <summary>The query is no longer waiting for any node.</summary>
    public bool IsComplete => _awaitedCount == 0 && _unknownHeardCount >= _unknownCount;

    /// <summary>The live members at the start; null if only nodes that the query names can answer.</summary>
    public int? AliveCount { get; init; }

    /// <summary>Waits for the acks of as many more nodes as another member knows.</summary>
    /// <returns>False if the query waits for that many already.</returns>
    public bool TryAwaitUnknown(uint aliveCount)
    {
        long count = aliveCount - (long)(AliveCount ?? int.MaxValue);
        bool isMore = count > Math.Max(_unknownCount, _unknownHeardCount);
        _unknownCount = Math.Max(_unknownCount, count);
        return isMore;
    }

    /// <summary>Waits for a node that is alive and that the filters select.</summary>
    public void Await(ByteString name)
    {
        if (_needed != Marks.None)
        {
            _nodes.Add(name, new Node { Marks = Marks.Awaited | Marks.Asked });
            _awaitedCount++;
        }
    }

    /// <summary>Stops waiting for a node that is gone.</summary>
    public void StopWaiting(ByteString name)
    {
        if (_nodes.TryGetValue(name, out Node? node) && (node.Marks & Marks.Awaited) != 0)
        {
            Release(node);
            node.Marks |= Marks.Gone;
        }
    }

    /// <summary>Waits again for a node that is back, perhaps at another address.</summary>
    /// <returns>False if the node has answered, or was not asked.</returns>
    public bool WaitAgain(ByteString name)
    {
        if (!_nodes.TryGetValue(name, out Node? node) || (node.Marks & Marks.Gone) == 0
            || (node.Marks & Marks.Settled) != 0 || (node.Marks & _needed) == _needed)
        {
            return false;
        }

        node.Marks ^= Marks.Gone | Marks.Awaited;
        _awaitedCount++;
        return true;
    }

    /// <summary>
    /// Waits for the answer of a node whose ack shows that it has the query, although the query did not wait
    /// for it.
    /// </summary>
    /// <returns>False if the query waits for the node already, or if the node has answered or is
    /// gone.</returns>
    public bool AwaitResponse(ReadOnlySpan<byte> name)
    {
        if ((_needed & Marks.Answered) == 0 || !_lookup.TryGetValue(name, out Node? node)
            || (node.Marks & (Marks.Answered | Marks.Awaited | Marks.Gone | Marks.Settled)) != 0)
        {
            return false;
        }

        node.Marks |= Marks.Awaited;
        _awaitedCount++;
        return true;
    }

    /// <summary>Notes an ack or an answer.</summary>
    /// <returns>False if it is a duplicate, or comes from a non-member above the limit.</returns>
    public bool TryTake(ReadOnlySpan<byte> name, bool isAck, bool isMember)
    {
        Marks mark = isAck ? Marks.Acked : Marks.Answered;
        if (!_lookup.TryGetValue(name, out Node? node))
        {
            if (!isMember && ++_unverifiedCount > UnverifiedCountMax)
            {
                return false;
            }

            node = new Node();
            _lookup[name] = node;
            _unknownHeardCount++;
        }

        if ((node.Marks & mark) != 0)
        {
            return false;
        }

        node.Marks |= mark;
        if ((node.Marks & _needed) == _needed)
        {
            Release(node);
        }

        return true;
    }

    /// <summary>Notes that a node has no answer.</summary>
    /// <param name="isFinal">False if an answer may still follow.</param>
    /// <returns>False if the node has already answered or already reported that it has no answer.</returns>
    public bool TrySettle(ReadOnlySpan<byte> name, bool isFinal)
    {
        if (!_lookup.TryGetValue(name, out Node? node)
            || (node.Marks & (Marks.Answered | Marks.Settled)) != 0)
        {
            return false;
        }

        node.Marks |= Marks.Settled;
        if (isFinal)
        {
            Release(node);
        }

        return true;
    }

    /// <returns>
    /// The number of nodes that were asked, and the nodes that sent neither an answer nor a reason for not
    /// answering.
    /// </returns>
    public (int Asked, List<ByteString> Missing) Count()
    {
        int asked = 0;
        List<ByteString> missing = [];
        foreach ((ByteString name, Node node) in _nodes)
        {
            asked += (node.Marks & Marks.Asked) != 0 ? 1 : 0;
            if ((node.Marks & Marks.Asked) != 0 && (node.Marks & (Marks.Answered | Marks.Settled)) == 0)
            {
                missing.Add(name);
            }
        }

        missing.Sort();
        return (asked, missing);
    }

    private void Release(Node node)
    {
        _awaitedCount -= (node.Marks & Marks.Awaited) != 0 ? 1 : 0;
        node.Marks &= ~Marks.Awaited;
    }

    // A class, because the tables that map names to classes share their code.
    private sealed class Node
    {
        public Marks Marks { get; set; }
    }
}
