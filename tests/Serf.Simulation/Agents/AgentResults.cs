using System;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;

namespace Serf.Simulation.Agents;

/// <summary>Passes requests to the production result store, and hides commands from it on an earlier release.</summary>
internal sealed class AgentResults(SimAgent agent) : IHandlerResultStore
{
    private HandlerResultStore Store => agent.Link.Results;

    public void Report(EventId id, Action<EventReport> found) => Store.Report(id, report => found(Review(report)));

    public void Retry(EventId id, RetryRequest retry, Action<EventReport> found) =>
        Store.Retry(id, retry, report => found(Review(report)));

    public void Probe(EventId probe, Action<EventReport> found) => Store.Probe(probe, found);

    public void Stop(EventId id, Signature signature)
    {
        if (!agent.Machine.IsBefore118)
        {
            Store.Stop(id, signature);
            agent.Machine.Cluster.Tell(observer => observer.OnStopRequested(agent, id, signature));
        }
    }

    private EventReport Review(EventReport report) => agent.Machine.IsBefore118 && report.Command is not null
        ? report with { State = RunState.NoHandler, Results = [] }
        : report;
}
