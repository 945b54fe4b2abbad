using System;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Jobs.Results;

/// <summary>
/// Finds out whether a live worker still runs a job that has left the table
/// (<c>docs/protocol/queue.md#freed-keys</c>).
/// </summary>
internal sealed class LastingRuns(NodeContext node, WorkQueueCoordinator workQueue, ResultCollector results)
{
    // A worker that is silent for so long may be cut off, and may run the job.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <inheritdoc cref="RunSurvey"/>
    public void Survey(EventId id, ByteString queue, Action<bool, Instant> onAnswered, Instant now)
    {
        Answers answers = new(node, name => workQueue.MayBeWorker(name, queue), onAnswered, until: now + _timeout);
        string? rejection = results.Watch(
            id, follows: false, retry: default, outputSizeMax: 0, _timeout, answers, now, only: default,
            unknownLimit: null);
        if (rejection is not null)
        {
            onAnswered(false, now);
        }
    }

    private sealed class Answers(
        NodeContext context, Predicate<ByteString> mayBeWorker, Action<bool, Instant> onAnswered, Instant until)
        : IResultSink
    {
        private bool _mayRun;

        public bool Wants(ByteString node) => mayBeWorker(node);

        public void Reported(ByteString node, EventReport report)
        {
            // A worker that says Queued has not heard of the end, and may take the job.
            _mayRun |= report.State is RunState.Taken or RunState.Queued;
        }

        public void Ended() => context.Later(now => onAnswered(!_mayRun && now < until, now));
    }
}
