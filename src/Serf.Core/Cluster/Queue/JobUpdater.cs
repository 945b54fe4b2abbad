using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Applies done marks and job states to the table and the history, and sends this node's own to the other
/// members.
/// </summary>
/// <param name="writer">Null without an event store.</param>
internal sealed class JobUpdater(
    NodeContext node, EventHistory history, JobTable table, ItemGiver giver, MarkSender sender,
    StoreWriter? writer)
{
    private readonly ByteBuffer _notes = new();

    // Jobs whose tombstones have come before their marks. Only a mark says whether a job has succeeded.
    private readonly Dictionary<EventId, JobQueue> _unmarked = [];

    /// <summary>Runs when a job has a new state.</summary>
    public Action<Job, Instant>? Changed { get; set; }

    /// <summary>Runs when a job has left the table.</summary>
    public Action<Job, Instant>? Ended { get; set; }

    /// <summary>Applies a mark of this node.</summary>
    public void Publish(ItemMark mark, Instant now)
    {
        if (Apply(mark, now))
        {
            Send(new JobUpdate(mark.Id, mark, null), now);
        }
    }

    /// <summary>Applies a state that this node has made.</summary>
    public void Publish(Job job, JobState state, Instant now)
    {
        if (Merge(job, state, now))
        {
            Send(new JobUpdate(job.Id, null, state), now);
        }
    }

    // Before its first contact, a node's events may still be assigned new IDs.
    public void Send(JobUpdate update, Instant now)
    {
        if (history.IsContacted)
        {
            sender.Add(update, now);
        }
    }

    public void Apply(JobUpdate update, Instant now)
    {
        if (update.Mark is { } mark)
        {
            Apply(mark, now);
        }
        else if (table.Find(update.Id) is { } job)
        {
            Merge(job, update.State!, now);
        }
        else if (update.State!.Phase == JobPhase.Failed && !table.Completions.Contains(update.Id))
        {
            Record(update.State.FailureMark(update.Id));
        }
    }

    /// <returns>Whether the mark is new.</returns>
    public bool Apply(ItemMark mark, Instant now)
    {
        // A mark without a node stands for a tombstone.
        bool isNew = mark.Node != 0 && Record(mark);
        if (!mark.IsFinal)
        {
            if (isNew && table.Find(mark.Id) is { } failed)
            {
                ApplyEarlierFailure(failed, now);
            }

            return isNew;
        }

        giver.End(mark.Id);
        Job? job = table.End(mark);
        JobQueue? queue = _unmarked.Remove(mark.Id, out JobQueue? earlier) ? earlier : job?.Queue;
        if (mark.Outcome == ItemOutcome.Ok)
        {
            queue?.Rate.Add(now);
        }

        if (job is not null)
        {
            Ended?.Invoke(job, now);
        }

        return isNew;
    }

    public void Apply(ulong block, ulong[] keys, Instant now)
    {
        foreach (Job job in table.End(block, keys))
        {
            if (_unmarked.Count >= Limits.DoneItemCountMax)
            {
                _unmarked.Clear();
            }

            _unmarked[job.Id] = job.Queue;
            giver.End(job.Id);
            Ended?.Invoke(job, now);
        }
    }

    /// <returns>False if the job has this state or a later one, or has ended.</returns>
    public bool Merge(Job job, JobState state, Instant now)
    {
        if (!state.IsAfter(job.State) || table.Find(job.Id) != job)
        {
            return false;
        }

        table.SetState(job, state);
        job.NeedsClaim = true;
        if (state.Phase != JobPhase.Running)
        {
            giver.Withdraw(job.Id, now);
        }

        if (state.Phase == JobPhase.Failed)
        {
            Record(state.FailureMark(job.Id));
        }

        Changed?.Invoke(job, now);
        return true;
    }

    /// <summary>
    /// Gives up a job that has a failed mark. Releases before 1.14 send a mark instead of a state, and do not
    /// know that a job can be retried afterwards.
    /// </summary>
    public void ApplyEarlierFailure(Job job, Instant now)
    {
        ItemMark[] marks = table.Completions.MarksOf(job.Id);
        int index = Array.FindIndex(marks, static mark => mark.Outcome == ItemOutcome.Failed);
        if (index >= 0 && job.State is { Phase: not JobPhase.Failed, Retry.Number: 0 })
        {
            Merge(
                job,
                new JobState(job.State.Turn + 1, JobPhase.Failed, marks[index].Node, marks[index].At)
                {
                    RunCount = 1,
                    FailedOn = [marks[index].Node],
                },
                now);
        }
    }

    /// <summary>Writes a mark to the event store, for the history and for earlier releases.</summary>
    public void WriteNote(ItemMark mark, bool isAgain)
    {
        if (writer is null)
        {
            return;
        }

        // New marks are gathered until the current call ends.
        if (_notes.Length == 0)
        {
            node.Later(now =>
            {
                writer.AddMarks(_notes.Written.ToArray(), now);
                _notes.Clear();
            });
        }

        StoreNotes.Write(mark, isAgain, _notes);
    }

    private bool Record(ItemMark mark)
    {
        bool isAgain = mark.IsRun && Array.Exists(
            table.Completions.MarksOf(mark.Id), static earlier => earlier.Outcome == ItemOutcome.Ok);
        if (!table.Completions.Remember(mark))
        {
            return false;
        }

        WriteNote(mark, isAgain);
        node.Effects.ItemEnded(HistoryEntry.Of(mark, isAgain));
        return true;
    }
}
