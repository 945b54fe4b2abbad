using System;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;

namespace Serf.Fixtures;

/// <summary>A result store that answers every request with its report.</summary>
internal interface IReportingStore : IHandlerResultStore
{
    void IHandlerResultStore.Retry(EventId id, RetryRequest retry, Action<EventReport> found) => Report(id, found);

    void IHandlerResultStore.Probe(EventId probe, Action<EventReport> found) => Report(probe, found);

    void IHandlerResultStore.Stop(EventId id, Signature signature)
    {
    }
}
