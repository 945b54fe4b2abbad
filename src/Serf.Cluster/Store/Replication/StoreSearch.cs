using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Exchanges states with members that have an event store, where chance would seldom pick one: only a store can bring
/// old events (<c>docs/protocol/event-store.md#replication</c>).
/// </summary>
internal sealed class StoreSearch(
    NodeContext node, UserEventState eventState, StoreWriter writer, CatchUp catchUp, IMemberView members)
    : NodePart(node)
{
    private const int AskedCountMax = 8;

    // Members say within a few round trips whether they have a store.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    private readonly HashSet<ByteString> _asked = new(ByteString.Comparer);

    // The first and the last Lamport time that the node has missed, while it looks for them.
    private (ulong First, ulong Last, Instant Until)? _missed;
    private Instant _quietUntil = Instant.LongAgo;
    private int _lastAsked = -1;

    /// <summary>The node is back in its cluster, and has missed the events of these times.</summary>
    public void Begin(ulong first, ulong last, Instant now)
    {
        _missed = (first, last, now + _timeout);
        DueAt = now + _interval;
    }

    /// <summary>A state exchange has ended.</summary>
    /// <param name="digest">The peer's store; null for none.</param>
    public void Record(StoreDigest? digest, Instant now)
    {
        if (digest is not null && _missed is not null)
        {
            _asked.Add(digest.Node);
        }

        if (digest?.Floor <= Math.Max(writer.OfferedFloor, eventState.TimeMin))
        {
            RecordComparison(now);
        }
        else if (now >= _quietUntil)
        {
            DueAt = Instant.Min(DueAt, now + _interval);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (_missed is not { } missed)
        {
            if (now >= _quietUntil)
            {
                AskNext(now);
            }

            return;
        }

        if ((Has(missed.First) && Has(missed.Last)) || now >= missed.Until || _asked.Count >= AskedCountMax)
        {
            _missed = null;
            _asked.Clear();
            return;
        }

        DueAt = now + _interval;
        if (!catchUp.IsFetching && AskNext(now) is { } member)
        {
            _asked.Add(member.Name);
            catchUp.CompareAll();
        }
    }

    private bool Has(ulong time) =>
        eventState.Buffer.Holds(time) || time < Math.Min(eventState.Floor, eventState.FetchedUntil);

    // The next regular exchange is due after about twice this time.
    private void RecordComparison(Instant now) => _quietUntil = now + (Node.Swim.Options.PushPullInterval / 2);

    // In turn, because only one of them may have the events.
    private ClusterMember? AskNext(Instant now)
    {
        List<ClusterMember> stores = members.FindOthers(
            member => member is { Status: MemberStatus.Alive, AnnouncesStore: true } && !_asked.Contains(member.Name));
        if (stores.Count == 0 || !Node.IsAlive)
        {
            return null;
        }

        _lastAsked = _lastAsked < 0 ? Node.Random.Next(stores.Count) : _lastAsked + 1;
        ClusterMember next = stores[_lastAsked % stores.Count];
        RecordComparison(now);
        Node.Swim.PushPull(next.Address, join: false, now);
        return next;
    }
}
