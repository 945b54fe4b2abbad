using System;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster;

// The results of events.
internal abstract partial class ClusterNode
{
    public ResultParts Results { get; }

    /// <inheritdoc cref="ResultCollector.HasRoomForReader"/>
    public bool HasRoomForRunReader => Results.Collector.HasRoomForReader;

    /// <summary>Asks all members for the results of their handlers for an event.</summary>
    /// <param name="follows">
    /// If true, asks until all handlers have ended; otherwise until every node has answered.
    /// </param>
    /// <param name="outputSizeMax">The maximum size in bytes of each output.</param>
    /// <returns>Null, or the reason why the request was refused. The sink is not called then.</returns>
    public string? BeginRunWatch(
        EventId id,
        bool follows,
        RetryRequest retry,
        int outputSizeMax,
        TimeSpan limit,
        IResultSink sink,
        Instant now,
        ByteString only = default,
        TimeSpan? unknownLimit = null) =>
        Results.Collector.Watch(id, follows, retry, outputSizeMax, limit, sink, now, only, unknownLimit);

    /// <summary>There is output for which <see cref="IOutputStore.Read"/> was asked in vain.</summary>
    public void OnOutput(EventId id, Instant now) => Results.Outputs.Responder.OnOutput(id, now);

    public void AbandonRunWatch(IResultSink sink) => Results.Collector.Abandon(sink);
}
