using System;
using Serf.Cluster;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Simulation.Stores;

namespace Serf.Simulation.Nodes;

// The event store of a node.
internal sealed partial class SimHost
{
    private bool _isFirstStore;

    /// <summary>Null for a node without one.</summary>
    public SimStore? Store { get; }

    public long WallTime => _agent?.WallTime ?? Store?.WallTime ?? SimStore.TimeOf(_world.Now);

    /// <summary>Sends an event whose result comes when it is on disk.</summary>
    public void BeginUserEvent(ByteString name, byte[] payload, bool coalesce, Action<string?> ended) => Enter(() =>
    {
        CallCompleted call = Call(ended);
        Serf.SendUserEvent(
            name.Span, payload, coalesce, lifetime: 0, (_, refusal) => call(refusal?.Text, 0, _world.Now), _world.Now);
    });

    public void ObserveMerging(UserEvent userEvent)
    {
        if (userEvent.Position != EventStore.NoPosition)
        {
            _world.Events.DeliverStored(this, userEvent, isMerging: true);
            Store!.Handlers!.Merge(userEvent);
        }
    }

    private (EventStore Store, IStoreRunner Runner)? OpenStore()
    {
        if (Store is null)
        {
            return null;
        }

        EventStore events = Store.Open(this);
        _isFirstStore = !events.HasPast;
        return (events, Store);
    }

    // The node has handled these events in a life without a store, and its snapshot shows it.
    private void CheckFirstStore(UserEvent userEvent)
    {
        if (_isFirstStore && !_world.Options.IsHostile)
        {
            CheckFloor("an event", userEvent.LamportTime, _eventFloor);
            Require(_oldEvents.Observe(userEvent.LamportTime));
        }
    }
}
