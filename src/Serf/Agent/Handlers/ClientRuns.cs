using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

/// <summary>The runs of jobs in connected clients (<c>docs/protocol/rpc.md#work</c>). On the handler thread.</summary>
internal sealed class ClientRuns(HandlerLoop loop, IHandlerObserver observer)
{
    private readonly List<ClientRun> _runs = [];
    private int _lastNumber;

    /// <summary>A client has reported the end of a run.</summary>
    public void Finish(int number, RunOutcome outcome)
    {
        if (_runs.Find(one => one.Number == number) is { } run)
        {
            End(run, run.IsCanceled && !outcome.IsSuccess ? run.TimedOut : outcome);
            EndIfIdle(run.Client);
        }
    }

    /// <summary>A client is no longer among the handlers.</summary>
    /// <param name="isGone">It cannot finish its runs.</param>
    public void Stop(JobClient client, bool isGone)
    {
        client.IsStopped = true;
        foreach (ClientRun run in _runs.FindAll(one => isGone && one.Client == client))
        {
            End(run, RunOutcome.Disconnected);
        }

        EndIfIdle(client);
    }

    /// <param name="timeout">In milliseconds; 0 for none.</param>
    public void Begin(JobClient client, HandlerQueue queue, HandlerInvocation invocation, long timeout)
    {
        // The run has waited for its files, or for the disk.
        if (client.IsStopped)
        {
            loop.Scheduler.Complete(queue, invocation, new RunOutcome("the client has stopped", IsAttempt: false));
            return;
        }

        int number = _lastNumber = (_lastNumber % int.MaxValue) + 1;
        _runs.Add(new ClientRun(client, queue, invocation, number, timeout));
        observer.RunOnWorkQueue((_, _) => client.Begin(number, invocation));
    }

    /// <summary>Cancels the runs that have timed out, and fails those that have not ended after that.</summary>
    /// <returns>When to call this again.</returns>
    public long Watch(long now)
    {
        long next = long.MaxValue;
        foreach (ClientRun run in _runs)
        {
            if (run.Deadline <= now && !run.IsCanceled)
            {
                Cancel(run);
            }
            else if (run.Deadline <= now)
            {
                // The client still works on it, so the slot gets no other job.
                Complete(run, run.TimedOut);
                (run.IsCompleted, run.Deadline, run.Queue.IsActive, next) = (true, long.MaxValue, true, now);
            }

            next = Math.Min(next, run.Deadline);
        }

        return next;
    }

    /// <summary>The agent stops, and has no more time for the runs.</summary>
    public void CancelAll() => _runs.ForEach(Cancel);

    private void Cancel(ClientRun run)
    {
        if (!run.IsCanceled)
        {
            (run.IsCanceled, run.Deadline) = (true, Environment.TickCount64 + loop.GraceMilliseconds);
            observer.RunOnWorkQueue((_, _) => run.Client.Cancel(run.Number));
        }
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
            Complete(run, outcome);
        }
    }

    private void Complete(ClientRun run, RunOutcome outcome)
    {
        EventId id = ((UserEvent)run.Invocation.Event).Id;
        if (outcome.Output is { Length: > 0 } output)
        {
            loop.Outputs.Append(id, run, output);
            loop.Outputs.Close(id, run);
        }

        if (outcome is { Failure: { } failure, IsAttempt: true } && !loop.Scheduler.EndsJobs)
        {
            observer.Report(
                LogLevel.Err,
                $"agent: Job {id} has failed in '{run.Queue.Command}': {GoText.Quote(failure)}");
        }

        outcome = outcome with { Duration = Stopwatch.GetElapsedTime(run.BegunAt) };
        observer.Ran(run.Queue.CommandBytes, outcome.Duration);
        loop.Scheduler.Complete(run.Queue, run.Invocation, outcome);
    }

    private void EndIfIdle(JobClient client)
    {
        if (client.IsStopped && !_runs.Exists(one => one.Client == client))
        {
            observer.RunOnWorkQueue((_, _) => client.End());
        }
    }

    /// <param name="timeout">In milliseconds; 0 for none.</param>
    private sealed class ClientRun(
        JobClient client, HandlerQueue queue, HandlerInvocation invocation, int number, long timeout)
    {
        private readonly long _timeout = timeout;

        public JobClient Client => client;

        public HandlerQueue Queue => queue;

        public HandlerInvocation Invocation => invocation;

        public int Number => number;

        public long BegunAt { get; } = Stopwatch.GetTimestamp();

        public long Deadline { get; set; } = timeout > 0 ? Environment.TickCount64 + timeout : long.MaxValue;

        public bool IsCanceled { get; set; }

        /// <summary>The scheduler has the outcome, although the client has not finished the run.</summary>
        public bool IsCompleted { get; set; }

        public RunOutcome TimedOut => new(HandlerProcess.LimitText(_timeout));
    }
}
