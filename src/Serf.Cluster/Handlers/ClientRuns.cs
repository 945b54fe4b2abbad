using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>The handler thread around <see cref="ClientRuns"/>.</summary>
internal interface IClientRunHost : IHandlerHost
{
    HandlerScheduler Scheduler { get; }

    /// <summary>How long a client may take to answer.</summary>
    long SilentMilliseconds { get; }

    /// <summary>How long a canceled run may take to end.</summary>
    long GraceMilliseconds { get; }

    /// <summary>Passes the whole output of a run to those who follow its event.</summary>
    void ShowOutput(EventId id, object run, byte[] output);
}

/// <summary>The runs of jobs in connected clients (<c>docs/protocol/rpc.md#work</c>). On the handler thread.</summary>
internal sealed class ClientRuns(IClientRunHost loop, IHandlerObserver observer)
{
    public const long SilentMillisecondsDefault = 5000;
    public const long GraceMillisecondsDefault = 2000;

    private readonly List<ClientRun> _runs = [];
    private int _lastNumber;

    /// <summary>The runs that their clients have not finished. Only for reading.</summary>
    public List<ClientRun> Open => _runs;

    private static RunOutcome Stopped => new("the client has stopped", IsAttempt: false);

    /// <summary>A client has begun a run.</summary>
    public void Confirm(int number)
    {
        if (_runs.Find(one => one.Number == number) is { CanceledAs: null } run)
        {
            run.StartTimeout(loop.Now);
        }
    }

    /// <summary>A client has reported on a run. A canceled run may have stopped halfway.</summary>
    /// <param name="outcome">Null if the run continues.</param>
    /// <param name="passed">The durations of the events of a batch that have succeeded before the present one.</param>
    public void Finish(int number, RunOutcome? outcome, TimeSpan[] passed)
    {
        if (_runs.Find(one => one.Number == number) is not { } run)
        {
            return;
        }

        if (passed.Length > 0 && run.CanceledAs is null)
        {
            Pass(run, passed);
        }

        if (outcome is not { } last)
        {
            loop.Scheduler.Table.Save(run.Queue.Source!.Checkpoint);
            return;
        }

        run.Queue.Application?.BatchSize.Record(run.Next.Count, run.PassedCount);
        End(run, run.CanceledAs ?? last);
        EndIfIdle(run.Client);
    }

    /// <summary>A client is no longer among the handlers.</summary>
    /// <param name="isGone">It cannot finish its runs.</param>
    public void Stop(JobClient client, bool isGone)
    {
        // A client that has announced its stop was killed for being slow. That says nothing about its jobs.
        RunOutcome outcome = client.IsStopped ? Stopped : RunOutcome.Disconnected;
        client.IsStopped = true;
        foreach (ClientRun run in _runs.FindAll(one => isGone && one.Client == client))
        {
            End(run, outcome);
        }

        EndIfIdle(client);
    }

    /// <param name="timeout">In milliseconds; 0 for none.</param>
    /// <param name="next">From <see cref="HandlerScheduler.Peek"/>; null for none.</param>
    public void Begin(
        JobClient client, HandlerQueue queue, HandlerInvocation invocation, long timeout,
        IReadOnlyList<HandlerInvocation>? next = null)
    {
        // The run has waited for its files, or for the disk.
        if (client.IsStopped || client.IsSilent)
        {
            loop.Scheduler.Complete(queue, invocation, Stopped);
            return;
        }

        int number = _lastNumber = (_lastNumber % int.MaxValue) + 1;
        ClientRun run = new(client, queue, invocation, number, timeout) { BegunAt = loop.Clock, Next = next ?? [] };
        if (client.Confirms)
        {
            run.CheckAt = loop.Now + loop.SilentMilliseconds;
        }
        else
        {
            run.StartTimeout(loop.Now);
        }

        _runs.Add(run);
        observer.RunOnNode(_ => client.Begin(number, invocation, run.Next));
    }

    /// <summary>
    /// Cancels the runs that have timed out or lost their jobs, fails those that have not ended after that, and checks
    /// that their clients answer.
    /// </summary>
    /// <returns>When to call this again.</returns>
    public long Watch(long now)
    {
        long next = long.MaxValue;
        foreach (ClientRun run in _runs)
        {
            if (run.Invocation.Grant is { HasEnded: true })
            {
                Cancel(run, CancelReason.Ended, new("the job was cancelled, or has ended") { IsFinal = true });
            }

            if (run.Deadline <= now && run.CanceledAs is { } outcome)
            {
                // The client still works on it, so the slot gets no other job.
                Complete(run, outcome, loop.Clock);
                (run.IsCompleted, run.Deadline, run.Queue.IsActive, next) = (true, long.MaxValue, true, now);
            }
            else if (run.Deadline <= now)
            {
                Cancel(run, CancelReason.Timeout, run.TimedOut);
            }

            if (run.CheckAt <= now)
            {
                Check(run, now);
            }

            next = Math.Min(next, Math.Min(run.Deadline, run.CheckAt));
        }

        return next;
    }

    /// <summary>The agent stops, and has no more time for the runs of jobs.</summary>
    public void CancelAll() => _runs.FindAll(static run => run.Queue.IsSupplied)
        .ForEach(run => Cancel(run, CancelReason.Shutdown, RunOutcome.Interrupted));

    /// <param name="outcome">Stands, whatever the client answers.</param>
    private void Cancel(ClientRun run, string reason, RunOutcome outcome)
    {
        if (run.CanceledAs is null)
        {
            run.CanceledAs = outcome;
            run.Deadline = loop.Now + loop.GraceMilliseconds;
            observer.RunOnNode(_ => run.Client.Cancel(run.Number, reason));
        }
    }

    private void Check(ClientRun run, long now)
    {
        run.CheckAt = now + loop.SilentMilliseconds;
        observer.RunOnNode(_ => run.Client.Check(run.Number));
    }

    // Moves the run on through its batch.
    private void Pass(ClientRun run, TimeSpan[] durations)
    {
        (HandlerQueue queue, Instant now) = (run.Queue, loop.Clock);
        queue.Application!.DefersSave = true;
        for (int index = 0; index < durations.Length && !run.IsCompleted; index++)
        {
            Instant end = durations[index] < now - run.BegunAt ? run.BegunAt + durations[index] : now;
            Complete(run, RunOutcome.Success, end);
            queue.IsActive = true;
            if (loop.Scheduler.BeginPeeked(queue, run.Next[run.PassedCount++], run.Invocation.Options) is { } next)
            {
                (run.Invocation, run.BegunAt) = (next, end);
                run.StartTimeout(loop.Now);
            }
            else
            {
                (run.IsCompleted, run.Deadline) = (true, long.MaxValue);
                loop.Scheduler.Table.Save(queue.Source!.Checkpoint);
            }
        }

        queue.Application.DefersSave = false;
    }

    private void End(ClientRun run, RunOutcome outcome)
    {
        _runs.Remove(run);
        if (run.IsCompleted)
        {
            run.Queue.IsActive = false;
        }
        else
        {
            Complete(run, outcome, loop.Clock);
        }
    }

    private void Complete(ClientRun run, RunOutcome outcome, Instant end)
    {
        EventId id = ((UserEvent)run.Invocation.Event).Id;
        if (outcome.Output is { Length: > 0 } output)
        {
            loop.ShowOutput(id, run, output);
        }

        bool isCanceled = outcome is { IsFinal: true, IsFatal: false };
        bool isEnding = loop.Scheduler.Table.Supplier?.IsEnding == true;
        if (outcome is { Failure: { } failure, IsAttempt: true } && !isCanceled && !isEnding)
        {
            observer.Report(
                LogLevel.Err,
                $"agent: {(run.Queue.IsSupplied ? "Job" : "Event")} {id} has failed in '{run.Queue.Command}': "
                + GoText.Quote(failure));
        }

        outcome = outcome with { Duration = end - run.BegunAt };
        observer.Ran(run.Queue.CommandBytes, outcome.Duration);
        loop.Scheduler.Complete(run.Queue, run.Invocation, outcome);
    }

    private void EndIfIdle(JobClient client)
    {
        if (client.IsStopped && !_runs.Exists(one => one.Client == client))
        {
            observer.RunOnNode(_ => client.End());
        }
    }

    /// <param name="timeout">In milliseconds; 0 for none.</param>
    internal sealed class ClientRun(
        JobClient client, HandlerQueue queue, HandlerInvocation invocation, int number, long timeout)
    {
        public JobClient Client => client;

        public HandlerQueue Queue => queue;

        public HandlerInvocation Invocation { get; set; } = invocation;

        /// <summary>The events of its batch, without the first.</summary>
        public required IReadOnlyList<HandlerInvocation> Next { get; init; }

        /// <summary>How many of them the client has begun.</summary>
        public int PassedCount { get; set; }

        public int Number => number;

        public Instant BegunAt { get; set; }

        public long Deadline { get; set; } = long.MaxValue;

        /// <summary>When the client must have answered the last record of this run.</summary>
        public long CheckAt { get; set; } = long.MaxValue;

        /// <summary>The outcome of a canceled run; null for any other.</summary>
        public RunOutcome? CanceledAs { get; set; }

        /// <summary>The scheduler has the outcome, although the client has not finished the run.</summary>
        public bool IsCompleted { get; set; }

        public RunOutcome TimedOut => new(RunOutcome.LimitText(timeout));

        public void StartTimeout(long now) => Deadline = timeout > 0 ? now + timeout : long.MaxValue;
    }
}
