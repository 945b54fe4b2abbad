using System;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Simulation;

// The event store of a node.
public sealed partial class SimHost
{
    private bool _isFirstStore;

    /// <summary>Null for a node without one.</summary>
    public SimStore? Store { get; }

    long ISerfEffects.WallTime => Store?.WallTime ?? SimStore.TimeOf(_world.Now);

    VoteBook? ISerfEffects.Votes => _agent?.Votes;

    /// <summary>Sends an event whose result comes when it is on disk.</summary>
    public void BeginUserEvent(ByteString name, byte[] payload, bool coalesce, Action<string?> ended) => Enter(() =>
    {
        CallEnded call = Call(ended);
        Serf.SendUserEvent(
            name.Span, payload, coalesce, lifetime: 0, (_, refusal) => call(refusal?.Text, 0, _world.Now), _world.Now);
    });

    void ISerfEffects.Merging(UserEvent happened)
    {
        if (_agent is not null)
        {
            _agent.Take(happened, isMerging: true);
        }
        else if (happened.Position != EventStore.NoPosition)
        {
            _world.Events.DeliverStored(this, happened, isMerging: true);
            Store!.Handlers!.Merge(happened);
        }
    }

    void ISerfEffects.ItemEnded(HistoryEntry done) => _agent?.NoteMark(done);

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
    private void CheckFirstStore(UserEvent happened)
    {
        if (_isFirstStore && !_world.Options.IsHostile)
        {
            CheckFloor("an event", happened.LamportTime, _eventFloor);
            Require(_oldEvents.Observe(happened.LamportTime));
        }
    }
}
