using System;

namespace Serf.Cluster.Handlers;

/// <summary>Limits on retrying a handler for one event of the event store.</summary>
/// <param name="Count">The maximum number of retries after the first run has failed.</param>
/// <param name="KeepsOrder">Later events wait until the failed event needs no more retries.</param>
/// <param name="AgeMax">No handler runs for older events; zero for no limit.</param>
internal readonly record struct HandlerRetryPolicy(int Count, bool KeepsOrder, TimeSpan AgeMax);
