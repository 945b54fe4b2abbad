using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Asks the other holders of a job's files for their copies.</summary>
/// <param name="onStored">Runs for each member that has a synced one.</param>
internal delegate void CopySurvey(EventId job, Action onStored, Instant now);

/// <summary>
/// Holds back the answer for a large job until its payload has left this node, so that senders cannot outrun the
/// holders (<c>docs/protocol/queue.md#large-jobs</c>).
/// </summary>
/// <param name="hasOtherHolder">Whether a member would fetch the payload of a job.</param>
internal sealed class FirstCopies(
    NodeContext node, JobTable table, PieceServer server, Predicate<UserEvent> hasOtherHolder, CopySurvey survey)
    : NodePart(node)
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(2);

    // Holders that fetch nothing for this long are down, or have no room. The job is on this node's disk all the same.
    private static readonly TimeSpan _stallTime = TimeSpan.FromSeconds(2);

    // Below the timeouts of clients.
    private static readonly TimeSpan _waitMax = TimeSpan.FromSeconds(8);

    private readonly List<Wait> _waits = [];
    private long _sentSize;
    private Instant _progressAt;

    // No answer waits until a member fetches something again.
    private bool _isStalled;
    private bool _isClosed;

    public void Await(UserEvent job, EventReceipt receipt, FileSet payload, Action answer, Instant now)
    {
        RecordProgress(now);
        if (_isClosed || _isStalled || !hasOtherHolder(job))
        {
            End(receipt.Id);
            answer();
            return;
        }

        if (_waits.Count == 0)
        {
            _progressAt = now;
            DueAt = now + _interval;
        }

        Wait wait = new(receipt.Id, payload, answer, now + _waitMax);
        _waits.Add(wait);

        // A member that has got the payload before this agent's start, or from another node, does not fetch it again.
        if (receipt.IsRepeat && !IsOver(wait, now))
        {
            survey(receipt.Id, () => End(receipt.Id), now);
        }
    }

    /// <summary>The agent ends, and its clients need their answers first.</summary>
    public void Close()
    {
        _isClosed = true;
        while (_waits is [{ } first, ..])
        {
            End(first.Job);
        }
    }

    public override void Advance(Instant now)
    {
        RecordProgress(now);
        _isStalled = now >= _progressAt + _stallTime;
        foreach (Wait wait in _waits.FindAll(one => IsOver(one, now)))
        {
            Node.Later(_ => End(wait.Job));
        }

        DueAt = _waits.Count == 0 ? Instant.Never : now + _interval;
    }

    // A repeat must not be answered before the first request, which needs no more than it does.
    private void End(EventId job)
    {
        while (_waits.Find(one => one.Job == job) is { } wait)
        {
            _waits.Remove(wait);
            wait.Answer();
        }
    }

    private void RecordProgress(Instant now)
    {
        if (server.SentSize != _sentSize)
        {
            (_sentSize, _progressAt, _isStalled) = (server.SentSize, now, false);
        }
    }

    private bool IsOver(Wait wait, Instant now)
    {
        if (_isStalled || now >= wait.EndsAt)
        {
            return true;
        }

        return wait.Payload.IsDelivered || table.Completions.Contains(wait.Job);
    }

    private sealed class Wait(EventId job, FileSet payload, Action answer, Instant endsAt)
    {
        public EventId Job => job;

        public FileSet Payload => payload;

        public Action Answer => answer;

        public Instant EndsAt => endsAt;
    }
}
