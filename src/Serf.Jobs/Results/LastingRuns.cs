using System;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Jobs.Results;

/// <summary>
/// Finds out whether a live worker still runs a job that has left the table, or has succeeded with it
/// (<c>docs/protocol/queue.md#freed-keys</c>).
/// </summary>
internal sealed class LastingRuns(NodeContext node, WorkQueueCoordinator workQueue, ResultCollector results)
{
    // A worker that is silent for so long may be cut off, and may run the job.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <inheritdoc cref="RunSurvey"/>
    public void Survey(EventId id, ByteString queue, Action<SurveyResult, Instant> onAnswered, Instant now)
    {
        Answers answers = new(node, name => workQueue.MayBeWorker(name, queue), onAnswered, until: now + _timeout);
        string? rejection = results.Watch(
            id, follows: false, retry: default, outputSizeMax: 0, _timeout, answers, now, only: default,
            unknownLimit: null);
        if (rejection is not null)
        {
            onAnswered(SurveyResult.MayRun, now);
        }
    }

    private sealed class Answers(
        NodeContext context, Predicate<ByteString> mayBeWorker, Action<SurveyResult, Instant> onAnswered,
        Instant until)
        : IResultSink
    {
        private bool _mayRun;
        private bool _hasSucceeded;

        public bool Wants(ByteString node) => mayBeWorker(node);

        public void Reported(ByteString node, EventReport report)
        {
            // A worker that says Queued has not heard of the end, and may take the job.
            _mayRun |= report.State is RunState.Taken or RunState.Queued;

            // The runs of a job follow those of other handlers.
            _hasSucceeded |= (report.IsJob || report.HasRunJob) && report.Results is [.., { IsSuccess: true }];
        }

        public void Ended() => context.Later(now => onAnswered(ResultAt(now), now));

        private SurveyResult ResultAt(Instant now)
        {
            if (_hasSucceeded)
            {
                return SurveyResult.Succeeded;
            }

            return _mayRun || now >= until ? SurveyResult.MayRun : SurveyResult.Over;
        }
    }
}
