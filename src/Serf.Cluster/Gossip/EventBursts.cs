using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.Gossip.Tree;
using Serf.Swim.Membership;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Limits the repetitions of gossip during a burst of events (<c>docs/protocol/requests.md#bursts</c>). They would
/// multiply the load on the links that are losing packets because they are full. Event stores notice a loss from the
/// next event, so only the last one is repeated afterwards, like TCP's tail loss probe (RFC 8985).
/// </summary>
internal sealed class EventBursts(NodeContext node, IMemberView members, BroadcastTree tree) : NodePart(node)
{
    /// <summary>
    /// Sent events that wait until gossip repeats them. Above 25,000 events a second no event stays long
    /// enough to be repeated. Otherwise most packets would carry repetitions, and a member detects a missing
    /// event from the following events anyway.
    /// </summary>
    public const int RepeatCountMax = 256;

    private const int BurstRepeatCountMax = 2;

    // A leaky bucket: bytes per second, the level that may overflow the queue of a thin link, and that of a burst.
    private const double SteadyRate = 64 * 1024;
    private const double ProbedSize = 2 * 1024;
    private const double BurstSize = 32 * 1024;

    private const int ProbeCountMax = 3;

    private static readonly Backoff _probeDelay = new(TimeSpan.FromMilliseconds(400), TimeSpan.FromSeconds(2));

    private readonly ByteBuffer _last = new();
    private double _level;
    private Instant _addedAt;
    private int _probeCount;

    // Each member is sent every event once, and can fetch what it lacks.
    private bool AreAllStores => members.Count <= MemberTable.SentBitCount && Node.Swim.HasOnlyEagerPeers
        && members.FindOthers(static one => one is { Status: MemberStatus.Alive, AnnouncesStore: false }).Count == 0;

    /// <summary>An event has been queued.</summary>
    public void Record(ReadOnlySpan<byte> message, Instant now)
    {
        double before = Math.Max(_level - (Math.Max((now - _addedAt).TotalSeconds, 0) * SteadyRate), 0);
        (_level, _addedAt) = (Math.Min(before + message.Length, 2 * BurstSize), now);
        if (before < BurstSize)
        {
            tree.Gossip.Eager.RepeatCountMax =
                _level >= BurstSize && AreAllStores ? BurstRepeatCountMax : RepeatCountMax;
        }

        if (_level >= ProbedSize)
        {
            _last.Clear();
            _last.Write(message);
            (_probeCount, DueAt) = (0, now + _probeDelay.First);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!tree.IsSettled && AreAllStores)
        {
            tree.Gossip.Add(_last.Written);
            DueAt = ++_probeCount < ProbeCountMax ? now + _probeDelay.DelayAfter(_probeCount) : DueAt;
        }
    }
}
