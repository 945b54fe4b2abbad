using System;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Stores;

namespace Serf.Simulation.Nodes;

// The event store of a node.
internal sealed partial class SimHost
{
    private bool _isFirstStore;

    /// <summary>Null for a node without one.</summary>
    public SimStore? Store { get; }

    long ISerfEffects.WallTime => _agent?.WallTime ?? Store?.WallTime ?? SimStore.TimeOf(_world.Now);

    VoteStore? IOnceHost.Votes => _agent?.Votes;

    IFileHost? ISerfEffects.FileHost => _agent?.FileHost;

    SignatureGate? ISerfEffects.Gate => _agent?.Gate;

    IHandlerResultStore? ISerfEffects.Runs => _agent?.Results;

    IOutputStore? ISerfEffects.Outputs => _agent?.Machine.Outputs;

    /// <summary>Sends an event whose result comes when it is on disk.</summary>
    public void BeginUserEvent(ByteString name, byte[] payload, bool coalesce, Action<string?> ended) => Enter(() =>
    {
        CallCompleted call = Call(ended);
        Serf.SendUserEvent(
            name.Span, payload, coalesce, lifetime: 0, (_, refusal) => call(refusal?.Text, 0, _world.Now), _world.Now);
    });

    void ISerfEffects.Merging(UserEvent userEvent)
    {
        if (_agent is not null)
        {
            _agent.Take(userEvent, isMerging: true);
        }
        else if (userEvent.Position != EventStore.NoPosition)
        {
            _world.Events.DeliverStored(this, userEvent, isMerging: true);
            Store!.Handlers!.Merge(userEvent);
        }
    }

    void ISerfEffects.Refused(UserEvent command) => _agent?.OnRefused(command);

    void ISerfEffects.JobEnded(JobCompletion completion, bool isAgain) =>
        _agent?.OnJobEnded(HistoryEntry.Of(completion, isAgain));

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
