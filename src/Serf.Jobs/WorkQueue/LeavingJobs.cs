using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The jobs that call <c>serf leave</c>, and so end after their node (<c>docs/protocol/queue.md#jobs-that-leave</c>).
/// One without a result is failed, and gets no retry, because it would retire one worker after another. The other jobs
/// of its batch end after the node too, but one of those without a result runs again, because it may never have begun.
/// </summary>
internal sealed class LeavingJobs(
    NodeContext node, QueuePeers peers, JobTable table, JobAttempts attempts, JobUpdater updater, MinorityGuard guard)
    : NodePart(node)
{
    // An agent that has left waits a third of this time for its handlers.
    private static readonly TimeSpan _resultTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    private readonly List<Job> _own = [];
    private readonly List<Awaited> _awaited = [];

    /// <summary>The program that has a job of this node has asked for the leave.</summary>
    /// <param name="isCaller">It has asked during the run of this job.</param>
    public void Begin(Job job, bool isCaller, Instant now)
    {
        JobState last = job.State;
        if (job.HasEnded || last.Phase != JobPhase.Running || last.Node != peers.Self.Hash)
        {
            attempts.Release(job, now);
            return;
        }

        if (!_own.Contains(job))
        {
            _own.Add(job);
        }

        ByteString reason = isCaller ? JobState.LeavingReason : JobState.BehindLeaveReason;
        updater.Publish(job, last with { At = last.At + 1, Reason = reason }, now);

        // The job may switch the machine off next. Without this state on its disk, the next agent would count a crash,
        // and the job would retire another worker.
        if (isCaller)
        {
            table.Journal?.Sync();
        }
    }

    /// <summary>The node has shut down, and its agent waits no longer for its handlers.</summary>
    /// <returns>Null if the members wait for no result.</returns>
    public LastMessage? End(Instant now)
    {
        if (_own.Count == 0)
        {
            return null;
        }

        List<JobUpdate> results = [];
        foreach (Job job in _own)
        {
            if (job is { Holder: not null, State.IsLeaving: true })
            {
                GiveUp(job, "it had not ended when its agent exited", now);
            }
            else if (job.Holder is not null)
            {
                attempts.Release(job, now);
            }

            JobCompletion? completion = table.Completions.Find(job.Id);
            results.Add(new JobUpdate(job.Id, completion, completion is null ? job.State : null));
        }

        _own.Clear();
        table.Journal?.Sync();
        List<byte[]> streams = [];
        foreach (JobUpdate[] part in results.Chunk(LeaseRequest.JobsPerMessageMax))
        {
            using ByteBuffer message = new();
            new JobUpdates(Token: 0, [.. part]).Write(Node.Name.Span, message);
            streams.Add(Node.Swim.EncodeUserStream(message.Written));
        }

        return new LastMessage(streams, peers.Others.ConvertAll(static peer => peer.Member.Address));
    }

    /// <summary>A job that this node does not hold <see cref="JobState.OutlivesNode"/>.</summary>
    public void Await(Job job, Instant now)
    {
        if (job.State.Node == peers.Self.Hash)
        {
            EndWithoutResult(job, "its agent has ended before it", now);
            return;
        }

        job.Round = null;
        _awaited.RemoveAll(one => one.Job == job);
        _awaited.Add(new Awaited(job) { Until = now + _resultTimeout });
        DueAt = Instant.Min(DueAt, now + _interval);
    }

    public bool AwaitsResult(EventId id, ByteString worker) =>
        table.Find(id)?.State is { OutlivesNode: true } state && state.Node == EventOrigin.HashOf(worker.Span);

    /// <summary>Passes awaited results on to all members. Their sender may be forgotten already.</summary>
    public void HandleResults(JobUpdates results, ReadOnlySpan<byte> from, Instant now)
    {
        if (_awaited.Count == 0)
        {
            return;
        }

        uint sender = EventOrigin.HashOf(from);
        foreach (JobUpdate update in results.Updates)
        {
            if (table.Find(update.Id)?.State is { OutlivesNode: true } state && state.Node == sender)
            {
                updater.Apply(update, now);
                updater.Send(update, now);
            }
        }
    }

    public override void Advance(Instant now)
    {
        _awaited.RemoveAll(one => !one.Job.State.OutlivesNode || table.Find(one.Job.Id) != one.Job);
        DueAt = _awaited.Count == 0 ? Instant.Never : now + _interval;
        foreach (Awaited one in _awaited)
        {
            // The result is still to come, or may have reached members from which this node is cut off.
            if (peers.Find(one.Job.State.Node) is { IsAlive: true } || one.Job.CameAt < guard.TakesFrom(now))
            {
                one.Until = now + _resultTimeout;
            }
            else if (one.Until <= now)
            {
                EndWithoutResult(one.Job, "its agent has sent no result", now);
            }
        }
    }

    public override void Verify()
    {
        foreach (Job job in table.Jobs.Where(static one => one is { State.OutlivesNode: true, Holder: null }))
        {
            Invariant.Holds(_awaited.Exists(one => one.Job == job), "a job that no worker may take will end");
        }
    }

    private void EndWithoutResult(Job job, string reason, Instant now)
    {
        if (job.State.IsLeaving)
        {
            GiveUp(job, reason, now);
            return;
        }

        attempts.RecordCrash(job, now);
    }

    private void GiveUp(Job job, string reason, Instant now)
    {
        string failure = $"it has called serf leave, and has no result: {reason}";
        if (job.Holder is not null)
        {
            attempts.Finish(job, new RunOutcome(failure), isOver: true, now);
        }
        else
        {
            attempts.GiveUp(job, failure, now);
        }
    }

    private sealed record Awaited(Job Job)
    {
        public Instant Until { get; set; }
    }
}

/// <summary>What a node has to tell after its shutdown, when it opens no connections itself.</summary>
/// <param name="Streams">Each is all that is to be sent on one connection.</param>
/// <param name="Members">Any of them passes it on to the others.</param>
internal sealed record LastMessage(List<byte[]> Streams, List<NodeAddress> Members);
