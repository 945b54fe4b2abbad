using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Applies completions and job states to the table and the history, and sends this node's own to the other
/// members.
/// </summary>
/// <param name="writer">Null without an event store.</param>
/// <param name="onChanged">Runs when a job has a new state.</param>
/// <param name="onEnded">Runs when a job has left the table.</param>
internal sealed class JobUpdater(
    NodeContext node, UserEventState eventState, JobTable table, LeaseGrantor grantor, JobUpdateReplicator replicator,
    StoreWriter? writer, Action<Job, Instant> onChanged, Action<Job, Instant> onEnded)
{
    // Comparing tables brings the states that are forgotten.
    private const int EarlyFailureCountMax = 10_000;

    private readonly ByteBuffer _unwritten = new();

    // Jobs whose tombstones have come before their completions, which count for the rate of their queues.
    private readonly Dictionary<EventId, JobQueue> _awaitingCompletion = [];

    // Failed states that have come before their jobs. One that is forgotten comes again when tables are compared.
    private readonly Dictionary<EventId, JobState> _earlyFailures = [];

    /// <summary>Applies a completion of this node.</summary>
    public void Publish(JobCompletion completion, Instant now)
    {
        if (table.Find(completion.Id) is { } job)
        {
            replicator.RelayHash = job.Sender;
        }

        if (Apply(completion, now))
        {
            Send(new JobUpdate(completion.Id, completion, null), now);
        }
    }

    /// <summary>Applies a state that this node has made.</summary>
    public void Publish(Job job, JobState state, Instant now)
    {
        replicator.RelayHash = job.Sender;
        if (Merge(job, state, now))
        {
            Send(new JobUpdate(job.Id, null, state), now);
        }
    }

    // Before its first contact, a node's events may still be assigned new IDs.
    public void Send(JobUpdate update, Instant now)
    {
        if (eventState.IsContacted)
        {
            replicator.Add(update, now);
        }
    }

    public void Apply(JobUpdate update, Instant now)
    {
        if (update.Completion is { } completion)
        {
            Apply(completion, now);
        }
        else if (table.Find(update.Id) is { } job)
        {
            Merge(job, update.State!, now);
        }
        else if (update.State!.Phase == JobPhase.Failed && !table.Completions.Contains(update.Id))
        {
            KeepEarlyFailure(update.Id, update.State);
            Record(update.State.FailureCompletion(update.Id));
        }
        else if (update.State.Phase == JobPhase.Running)
        {
            table.Completions.MarkTakenLate(update.Id);
        }
    }

    /// <returns>Whether the completion is new.</returns>
    public bool Apply(JobCompletion completion, Instant now)
    {
        // A completion without a node stands for a tombstone.
        bool isNew = false;
        if (completion.Node != 0)
        {
            isNew = Record(completion);
        }

        if (!completion.IsFinal)
        {
            // After a power failure the event store can have the completion, while the journal lacks the state.
            if (table.Find(completion.Id) is { } failed)
            {
                ApplyEarlierFailure(failed, now);
            }

            return isNew;
        }

        grantor.End(completion.Id);
        Job? job = table.End(completion);
        _awaitingCompletion.Remove(completion.Id, out JobQueue? queue);
        queue ??= job?.Queue;
        if (completion.Outcome == JobOutcome.Ok && queue is not null)
        {
            queue.Rate.Add(now);
            queue.Streak.End();
            queue.Grace.RecordEnd(now);
        }

        if (job is not null && IsSuccessOfFirstTurn(completion, job.State))
        {
            table.Completions.MarkSucceededAtOnce(completion.Id);
        }

        // The operator has removed the jobs that were failing.
        if (completion.Outcome == JobOutcome.Skipped && job is { Queue.Open.Count: 0, State.Phase: JobPhase.Waiting })
        {
            job.Queue.Backoff.Reset();
        }

        if (job is not null)
        {
            onEnded(job, now);
        }

        return isNew;
    }

    public void Apply(Tombstones tombstones, Instant now)
    {
        foreach (Job job in table.End(tombstones))
        {
            if (_awaitingCompletion.Count >= CompletionIndex.RecentJobCountMax)
            {
                _awaitingCompletion.Clear();
            }

            _awaitingCompletion[job.Id] = job.Queue;
            grantor.End(job.Id);
            onEnded(job, now);
        }
    }

    /// <returns>False if the job has this state or a later one, or has ended.</returns>
    public bool Merge(Job job, JobState state, Instant now)
    {
        if (!state.IsAfter(job.State) || table.Find(job.Id) != job)
        {
            return false;
        }

        // The history has the failure that a placeholder was made from.
        bool isRecorded =
            job.State.IsPlaceholder && job.State.FailureCompletion(job.Id) == state.FailureCompletion(job.Id);
        JobState before = job.State;
        table.SetState(job, state);
        job.Queue.Streak.Record(job, before, now);
        job.Queue.Grace.RecordState(before, state, now);
        job.NeedsClaim = true;
        if (state.Phase != JobPhase.Running)
        {
            grantor.Withdraw(job.Id, now);
        }

        if (state.Phase == JobPhase.Failed && !isRecorded)
        {
            Record(state.FailureCompletion(job.Id));
        }

        onChanged(job, now);
        return true;
    }

    /// <summary>
    /// Gives up a job whose failure is known already. If only its completion is left, as after a restart, the job gets
    /// a placeholder until the worker's state replaces that. Releases before 1.18 send no state at all, and do not know
    /// that a job can be retried afterwards.
    /// </summary>
    public void ApplyEarlierFailure(Job job, Instant now)
    {
        if (_earlyFailures.Remove(job.Id, out JobState? early))
        {
            Merge(job, early, now);
            return;
        }

        JobCompletion[] completions = table.Completions.CompletionsOf(job.Id);
        int index = Array.FindIndex(completions, static completion => completion.Outcome == JobOutcome.Failed);
        if (index >= 0 && job.State is { Phase: not JobPhase.Failed, Retry.Number: 0 })
        {
            Merge(
                job,
                new JobState(job.State.Turn + 1, JobPhase.Failed, completions[index].Node, completions[index].At)
                {
                    RunCount = 1,
                    FailedOn = [completions[index].Node],
                },
                now);
        }
    }

    /// <summary>Writes a completion to the event store, for the history.</summary>
    public void WriteToStore(JobCompletion completion, bool isAgain)
    {
        if (writer is null)
        {
            return;
        }

        // New completions are gathered until the current call ends.
        if (_unwritten.Length == 0)
        {
            node.Later(now =>
            {
                writer.AddCompletions(_unwritten.Written.ToArray(), now);
                _unwritten.Clear();
            });
        }

        AuxiliaryRecords.Write(completion, isAgain, _unwritten);
    }

    private static bool IsSuccessOfFirstTurn(JobCompletion completion, JobState last)
    {
        if (completion.Outcome != JobOutcome.Ok)
        {
            return false;
        }

        // Most members never hear of the start of a quick job.
        return last.Turn == 0 || (last.Turn == 1 && last.Node == completion.Node);
    }

    private void KeepEarlyFailure(EventId id, JobState state)
    {
        if (_earlyFailures.Count >= EarlyFailureCountMax)
        {
            _earlyFailures.Clear();
        }

        if (state.IsAfter(_earlyFailures.GetValueOrDefault(id, JobState.New)))
        {
            _earlyFailures[id] = state;
        }
    }

    private bool Record(JobCompletion completion)
    {
        if (!table.Completions.Remember(completion, out bool hadSucceeded))
        {
            return false;
        }

        if (table.AwaitsJob(completion))
        {
            table.Journal?.Write(completion);
        }

        bool isAgain = completion.IsRun && hadSucceeded;
        WriteToStore(completion, isAgain);
        node.Effects.JobEnded(completion, isAgain);
        return true;
    }
}
