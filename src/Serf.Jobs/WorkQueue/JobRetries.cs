using System;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Opens the jobs whose pause before a retry is over (<c>docs/protocol/queue.md#long-pauses</c>).</summary>
/// <param name="onDue">Runs for each job that has become open.</param>
internal sealed class JobRetries(NodeContext node, JobTable table, Action<Job, Instant> onDue) : NodePart(node)
{
    // After an outage many jobs are due at once, and the node has other work too.
    private const int CountMax = 1024;
    private static readonly TimeSpan _stepInterval = TimeSpan.FromMilliseconds(1);

    // No pause is shorter, so a new job is scheduled in time.
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    private Instant _nextAt = Instant.LongAgo;

    public override Instant Deadline => table.BackoffCount == 0 ? Instant.Never : _nextAt;

    public override void Advance(Instant now)
    {
        _nextAt = now + _interval;
        long wallTime = Node.Observer.Clocks.AgreedTime(now);
        foreach (JobQueue queue in table.Queues)
        {
            RetrySchedule retries = queue.Delayed.Retries;
            retries.Schedule(wallTime, now);
            for (int count = 0; retries.Peek(out Instant dueAt) is { } job; count++)
            {
                if (dueAt > now || count == CountMax)
                {
                    _nextAt = Instant.Min(_nextAt, Instant.Max(dueAt, now + _stepInterval));
                    break;
                }

                table.Open(job);
                onDue(job, now);
            }
        }
    }
}
