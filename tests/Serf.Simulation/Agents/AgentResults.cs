using System;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;

namespace Serf.Simulation.Agents;

/// <summary>Passes requests to the production result store, and tells the observers of stops.</summary>
internal sealed class AgentResults(SimAgent agent) : IHandlerResultStore
{
    /// <summary>How often the results of some event were looked up.</summary>
    public int ReportCount { get; private set; }

    private HandlerResultStore Store => agent.Link.Results;

    public void Report(EventId id, Action<EventReport> found)
    {
        ReportCount++;
        Store.Report(id, found);
    }

    public void Retry(EventId id, RetryRequest retry, Action<EventReport> found) => Store.Retry(id, retry, found);

    public void Probe(EventId probe, Action<EventReport> found) => Store.Probe(probe, found);

    public void Stop(EventId id, Signature signature)
    {
        Store.Stop(id, signature);
        agent.Machine.Cluster.Tell(observer => observer.OnStopRequested(agent, id, signature));
    }
}
