using System;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;

namespace Serf.Cluster;

// The results of events.
internal sealed partial class SerfNode
{
    private readonly ResultParts _results;

    /// <inheritdoc cref="ResultCollector.HasRoomForReader"/>
    public bool HasRoomForRunReader => _results.Collector.HasRoomForReader;

    /// <summary>The commands that a stopping agent waits for.</summary>
    public CommandShutdown Commands => _results.Commands;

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
        _results.Collector.Watch(id, follows, retry, outputSizeMax, limit, sink, now, only, unknownLimit);

    /// <summary>A member waits for the results of some event, and wants <see cref="OnResultsChanged"/>.</summary>
    public bool AreRunsAwaited => _results.Collector.Responder.IsAwaited;

    /// <summary>The handlers have received an event, or one of them has ended.</summary>
    public void OnResultsChanged(EventId id, Instant now) => _results.Collector.Responder.OnResultsChanged(id, now);

    /// <summary>There is output for which <see cref="IOutputStore.Read"/> was asked in vain.</summary>
    public void OnOutput(EventId id, Instant now) => _results.Outputs.Responder.OnOutput(id, now);

    public void AbandonRunWatch(IResultSink sink) => _results.Collector.Abandon(sink);

    /// <inheritdoc cref="Serf.Deploys.Kept.CatchUpTurn.Asker"/>
    public string? AskTurns(TurnSurvey survey, Action<Instant> onEnded, Instant now) => BeginRunWatch(
        RecordProbe.Turns, follows: false, retry: default, Limits.RunOutputSizeMax, TurnRound.Timeout,
        new TurnRound(Parts.Context, survey, onEnded), now);

    private bool HasReportedUnwritable(EventId id) => _results.Collector.Responder.HasReportedUnwritable(id);
}
