using System;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;

namespace Serf.Cluster.Results;

/// <summary>
/// What members can ask of this node's handlers. Calls come on the node's thread. Reports are passed on there, at
/// once or later.
/// </summary>
internal interface IHandlerResultStore
{
    /// <summary>Describes how the handlers have run for an event. It changes nothing.</summary>
    void Report(EventId id, Action<EventReport> found);

    /// <summary>Runs the handlers again whose last run has failed, and reports.</summary>
    void Retry(EventId id, RetryRequest retry, Action<EventReport> found);

    /// <summary>Ends a run, or keeps it from starting, if the signature allows that.</summary>
    void Stop(EventId id, Signature signature);

    /// <summary>Reports whether a handler exists for a name, and the failure of its last event.</summary>
    /// <param name="probe">See <see cref="HandlerProbe"/>.</param>
    void Probe(EventId probe, Action<EventReport> found);
}
