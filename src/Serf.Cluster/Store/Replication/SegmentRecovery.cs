using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Looks for the events that damaged files of the store lack. Each state exchange shows the difference, and
/// <see cref="CatchUp"/> fetches them. If the other members do not have them, they are lost, and the handlers
/// that wait for them continue.
/// </summary>
internal sealed class SegmentRecovery(
    NodeContext node, StoreWriter writer, CatchUp catchUp, IMemberView members, PeerClient peers)
    : NodePart(node)
{
    // How long an exchange and its answers may take before the next member is asked.
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long the search waits for members that cannot be reached. Handlers wait, too.
    /// </summary>
    internal static readonly TimeSpan ContactTimeout = TimeSpan.FromMinutes(5);

    // Successful exchanges that are required before the search gives up early. A member may hide its newest
    // events for a moment.
    private const int ExchangeCountMin = 6;

    // In a large cluster this many members are enough.
    private const int MemberCountMax = 30;

    private readonly HashSet<ByteString> _asked = [];
    private Instant _nextAt = Instant.LongAgo;
    private Instant _giveUpAt;
    private int _missingBefore;
    private int _exchangeCount;

    public override Instant Deadline => writer.HasDamage ? _nextAt : Instant.Never;

    public override void Advance(Instant now)
    {
        if (!writer.HasDamage)
        {
            return;
        }

        // Nothing was missing for a while.
        bool isNew = now - _nextAt > _interval;
        bool isProgress = catchUp.IsBehind || writer.MissingCount != _missingBefore;
        _nextAt = now + _interval;
        if (isNew || isProgress)
        {
            Restart(now);
        }

        if (isProgress)
        {
            return;
        }

        if (catchUp.IsFetching && now < _giveUpAt)
        {
            return;
        }

        // Other members may have the events, including failed members. Members that have not been asked yet
        // come first.
        List<ClusterMember> others = members.FindOthers(static member =>
            member.Status is MemberStatus.Alive or MemberStatus.Failed && member.MayKeepEvents);
        List<ClusterMember> unasked = others.FindAll(member => !_asked.Contains(member.Name));
        bool hasAskedEnough = unasked.Count == 0 || _asked.Count >= MemberCountMax;
        bool isEnough = _exchangeCount >= ExchangeCountMin && hasAskedEnough;
        others.RemoveAll(static member => member.Status != MemberStatus.Alive);
        unasked.RemoveAll(static member => member.Status != MemberStatus.Alive);
        if (unasked.Count > 0)
        {
            others = unasked;
        }

        // A node without a lineage has never met a member with a store.
        bool isAlone = others.Count == 0 && writer.Lineages.Count == 0 && !Node.Options.ExpectsPeers;
        if (isEnough || isAlone || now >= _giveUpAt)
        {
            Restart(now);
            writer.Run(static store => store.GiveUpMissing());
        }
        else if (others.Count > 0)
        {
            ClusterMember next = others[Node.Random.Next(others.Count)];
            peers.Exchange(next.Address, now, (outcome, _) =>
            {
                if (outcome.Error is null)
                {
                    _asked.Add(next.Name);
                    _exchangeCount++;
                }
            });
        }
    }

    private void Restart(Instant now)
    {
        _asked.Clear();
        _exchangeCount = 0;
        _missingBefore = writer.MissingCount;
        _giveUpAt = now + ContactTimeout;
    }
}
