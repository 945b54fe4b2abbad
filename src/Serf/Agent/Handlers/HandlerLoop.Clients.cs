using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

// The runs of jobs in connected clients: docs/protocol/rpc.md#work.
internal sealed partial class HandlerLoop
{
    private readonly List<ClientRun> _clientRuns = [];
    private int _clientRunNumber;

    /// <summary>A client has reported the end of a run.</summary>
    public void FinishClientRun(int number, RunOutcome outcome)
    {
        if (_clientRuns.Find(one => one.Number == number) is { } run)
        {
            EndClientRun(run, run.IsCanceled && !outcome.IsSuccess ? run.TimedOut : outcome);
            EndIfIdle(run.Client);
        }
    }

    /// <summary>A client is no longer among the handlers.</summary>
    /// <param name="isGone">It cannot finish its runs.</param>
    public void StopClient(JobClient client, bool isGone)
    {
        client.IsStopped = true;
        foreach (ClientRun run in _clientRuns.FindAll(one => isGone && one.Client == client))
        {
            EndClientRun(run, RunOutcome.Disconnected);
        }

        EndIfIdle(client);
    }

    private void BeginClientRun(JobClient client, HandlerQueue queue, HandlerInvocation invocation)
    {
        // The run has waited for its files, or for the disk.
        if (client.IsStopped)
        {
            Scheduler.Complete(queue, invocation, new RunOutcome("the client has stopped", IsAttempt: false));
            return;
        }

        int number = _clientRunNumber = (_clientRunNumber % int.MaxValue) + 1;
        _clientRuns.Add(new ClientRun(client, queue, invocation, number, TimeoutOf(invocation.Options)));
        _observer.RunOnWorkQueue((_, _) => client.Begin(number, invocation));
    }

    /// <summary>Cancels the runs that have timed out, and fails those that have not ended after that.</summary>
    /// <returns>When to call this again.</returns>
    private long WatchClientRuns(long now)
    {
        long next = long.MaxValue;
        foreach (ClientRun run in _clientRuns)
        {
            if (run.Deadline <= now && !run.IsCanceled)
            {
                CancelClientRun(run);
            }
            else if (run.Deadline <= now)
            {
                // The client still works on it, so the slot gets no other job.
                CompleteClientRun(run, run.TimedOut);
                (run.IsCompleted, run.Deadline, run.Queue.IsActive, next) = (true, long.MaxValue, true, now);
            }

            next = Math.Min(next, run.Deadline);
        }

        return next;
    }

    private void CancelClientRun(ClientRun run)
    {
        if (!run.IsCanceled)
        {
            (run.IsCanceled, run.Deadline) = (true, Environment.TickCount64 + GraceMilliseconds);
            _observer.RunOnWorkQueue((_, _) => run.Client.Cancel(run.Number));
        }
    }

    private void EndClientRun(ClientRun run, RunOutcome outcome)
    {
        _clientRuns.Remove(run);
        if (run.IsCompleted)
        {
            run.Queue.IsActive = false;
        }
        else
        {
            CompleteClientRun(run, outcome);
        }
    }

    private void CompleteClientRun(ClientRun run, RunOutcome outcome)
    {
        EventId id = ((UserEvent)run.Invocation.Event).Id;
        if (outcome.Output is { Length: > 0 } output)
        {
            Outputs.Append(id, run, output);
            Outputs.Close(id, run);
        }

        if (outcome is { Failure: { } failure, IsAttempt: true } && !Scheduler.EndsJobs)
        {
            _observer.Report(
                LogLevel.Err,
                $"agent: Job {id} has failed in '{run.Queue.Command}': {GoText.Quote(failure)}");
        }

        outcome = outcome with { Duration = Stopwatch.GetElapsedTime(run.BegunAt) };
        _observer.Ran(run.Queue.CommandBytes, outcome.Duration);
        Scheduler.Complete(run.Queue, run.Invocation, outcome);
    }

    private void EndIfIdle(JobClient client)
    {
        if (client.IsStopped && !_clientRuns.Exists(one => one.Client == client))
        {
            _observer.RunOnWorkQueue((_, _) => client.End());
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
