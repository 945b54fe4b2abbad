using Serf.Cluster.Delivery;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Cluster.Events;

/// <summary>The parts that send and accept user events, with or without an event store.</summary>
internal sealed class UserEventParts
{
    /// <param name="store">Null for none.</param>
    public UserEventParts(
        NodeContext node, UserEventState eventState, IMemberView members, LostPeers lost, GossipParts gossip,
        EventDispatcher dispatcher, (EventStore Store, IStoreRunner Runner)? store)
    {
        EventBufferRetention retention = new(node, eventState, members, lost);
        EventCollisionResolver collisions = new(node, SendAgain);
        Gaps = new EventGapDetector(
            node, eventState, retention, members, now => Stored?.Fetcher.IsFlowing(now) == true,
            () => StoreLineages.MergedAt(Stored?.Writer.Lineages ?? []));
        Stored = store is null
            ? null
            : new StoredDelivery(
                node, store.Value, eventState, collisions.RecordOwn, collisions.ForgetOwn, dispatcher, members,
                gossip.Peers, gossip.Broadcasts);
        Early = new EarlyEvents(node, eventState, gossip.Broadcasts, Stored?.Unsent);
        Handover = new EventHandover(node, eventState, members, gossip);
        Processor = new UserEventProcessor(
            node, eventState, Early, Gaps, retention, members, gossip.Broadcasts, dispatcher, collisions, Handover,
            Stored);
        Parts = [retention, Gaps, collisions, Handover];
    }

    public UserEventProcessor Processor { get; }

    public EarlyEvents Early { get; }

    public EventHandover Handover { get; }

    public EventGapDetector Gaps { get; }

    /// <summary>Null without an event store.</summary>
    public StoredDelivery? Stored { get; }

    /// <summary>The parts with timers, except those of <see cref="Stored"/>.</summary>
    public NodePart[] Parts { get; }

    private void SendAgain(UserEvent collision, ulong timeMin, Instant now) =>
        Processor.SendAgain(collision, timeMin, now);
}
