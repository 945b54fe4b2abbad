using System;
using System.Collections.Generic;
using System.Globalization;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Agent.Handlers;

// State that other threads read, and the end of the thread.
internal sealed partial class HandlerLoop
{
    // Shortest time between two reports of dropped events.
    private const int LossReportMilliseconds = 1000;

    // How long workers have to exit at shutdown, and how often they are checked.
    private const int WorkerEndMilliseconds = 2000;
    private const int WorkerPollMilliseconds = 10;

    private volatile IReadOnlyList<HandlerState> _states = [];
    private volatile bool _isStopping;
    private volatile bool _isClosed;
    private volatile bool _isRunning;
    private long _droppedCount;
    private ulong _firstNeeded;
    private bool _hasUpdates;
    private long _shownChangeCount;
    private long _shownAt = long.MinValue / 2;
    private long _reportedLossCount;
    private long _reportedUnseenCount;
    private long _lossReportAt;
    private bool _isDraining;
    private bool _drainsToTheEnd;

    /// <summary>The configured handlers. Any thread.</summary>
    public IReadOnlyList<HandlerState> States => _states;

    /// <inheritdoc cref="HandlerRunner.FirstNeeded"/>
    public ulong FirstNeeded => Volatile.Read(ref _firstNeeded);

    /// <inheritdoc cref="HandlerRunner.IsRunning"/>
    public bool IsRunning => _isRunning;

    /// <summary>Events that full queues have dropped. Any thread.</summary>
    public long DroppedCount => Volatile.Read(ref _droppedCount);

    /// <summary>No more runs begin. Any thread.</summary>
    public bool IsClosed
    {
        get => _isClosed;
        set => _isClosed = value;
    }

    private bool IsChanged => _hasUpdates || Scheduler.ChangeCount != _shownChangeCount;

    /// <summary>The thread ends. Any thread.</summary>
    public bool IsStopping
    {
        get => _isStopping;
        set => _isStopping = value;
    }

    /// <summary>
    /// Describes all configured handlers, in the order of the configuration. A handler has a further entry for each
    /// further job or query that it runs. A removed handler stays while it runs a job, or others wait for its run.
    /// </summary>
    /// <param name="timeoutMilliseconds">That of a handler without its own; 0 for none.</param>
    public static List<HandlerState> Describe(HandlerScheduler scheduler, long timeoutMilliseconds)
    {
        return scheduler.Table.Queues.FindAll(queue => IsShown(queue, scheduler)).ConvertAll(queue => new HandlerState(
            EventsOf(queue),
            queue.Command,
            queue.IsWorker,
            queue.Running is not null,
            queue.CountWaiting(scheduler.StoredEnd) + queue.PrefetchedEventCount,
            queue.Source is null ? -1 : (long)(queue.Stored?.Checkpoint.Progress.Next ?? scheduler.StoredEnd),
            queue.LastStatus,
            scheduler.PauseOf(queue),
            queue is { TakesJobs: true, Running: UserEvent heldJob } ? heldJob.Id.ToString() : "")
        {
            BegunAt = queue.BegunAt,
            Outage = queue.Outage,
            HasTimeout = queue.Running is { } run
                && (queue.OptionsFor(run).Timeout?.TotalMilliseconds ?? timeoutMilliseconds) > 0,
            Holder = scheduler.Order.FindHolder(queue)?.Command,
            Retried = queue.Stored?.FindRetried(queue.RunningInvocation),
            WithFiles = queue.Claim?.Event.Id,
            Queues = queue is { IsSupplied: true, SlotNumber: 0 } ? queue.Source?.Names : null,
            Needs = queue.Stored is { } stored ? ([.. queue.Filters], stored.FirstNeeded) : null,
        });
    }

    /// <summary>A run begins. Other threads see that at once.</summary>
    public void MarkRunning() => _isRunning = true;

    /// <summary>Brings <see cref="States"/> up to date.</summary>
    public void UpdateStates(long now)
    {
        _states = Describe(Scheduler, TimeoutMilliseconds);
        _hasUpdates = false;
        _shownChangeCount = Scheduler.ChangeCount;
        _shownAt = now;
    }

    /// <inheritdoc cref="HandlerRunner.BeginDrain"/>
    public void BeginDrain(bool toTheEnd, bool runsStored)
    {
        Scheduler.LeavesStored |= !runsStored;
        _extension.BeginDrain();
        _isDraining = true;
        _drainsToTheEnd = toTheEnd;
    }

    private static bool IsShown(HandlerQueue queue, HandlerScheduler scheduler)
    {
        if (queue is { Filters.Count: > 0, SlotNumber: 0 })
        {
            return true;
        }

        return queue.Running is not null && (queue.TakesJobs || queue.IsQuerySlot
            || scheduler.Table.Queues.Exists(other => scheduler.Order.FindHolder(other) == queue));
    }

    // A removed handler has no filters.
    private static string EventsOf(HandlerQueue queue) => queue switch
    {
        { Filters.Count: 0, Running: UserEvent running } => $"{(queue.TakesJobs ? "one" : "user")}:{running.Name}",
        { Filters.Count: 0, Running: { } running } => running.Kind.Label(),
        { IsOnce: true } => $"{queue.DescribeFilters()},{HandlerRule.OnceWord}",
        _ => queue.DescribeFilters(),
    };

    private void ReportDrained()
    {
        if (_isDraining && !HasWork() && !_extension.HasProcesses && !_running.Exists(static one => one.IsPastLimit))
        {
            _isDraining = false;
            _observer.Drained();
        }
    }

    // Stored events wait on the disk for the next start. A run that timed out still cleans up: without the
    // agent it would die of SIGPIPE when it prints something, or keep running if it ignores SIGTERM.
    private bool HasWork()
    {
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue is { WaitingCount: > 0, IsAbsent: false } || (_drainsToTheEnd && queue.IsActive))
            {
                return true;
            }

            // No disk has them, so this agent is the last that can run them.
            if (!Scheduler.LeavesStored && !queue.IsAbsent && queue.Stored?.IsReady(Environment.TickCount64) == true)
            {
                return true;
            }

            // The end of the agent kills the program, which may not have read them yet.
            if (queue.PrefetchedEventCount > 0)
            {
                return true;
            }
        }

        return Handlers.IsSyncing;
    }

    private void Show(long now)
    {
        Volatile.Write(ref _firstNeeded, Table.FirstNeeded);
        Volatile.Write(ref _droppedCount, LossCount);
        _isRunning = Handlers.Count > 0;
        if (IsChanged && now >= _shownAt + ShownMilliseconds)
        {
            UpdateStates(now);
        }
    }

    private long LossCount => Scheduler.DroppedCount + _inbox.LostCount;

    private void ReportLosses(long now)
    {
        long unseen = _inbox.LostCount - _reportedUnseenCount;
        if (LossCount == _reportedLossCount || now < _lossReportAt)
        {
            return;
        }

        _reportedLossCount = LossCount;
        _reportedUnseenCount += unseen;
        _lossReportAt = now + LossReportMilliseconds;
        if (unseen > 0)
        {
            _observer.Report(
                LogLevel.Warn, $"agent: Handlers could not start in time, events dropped: {unseen}");
        }

        foreach (HandlerQueue queue in Table.Queues)
        {
            if (queue.LostCount > 0)
            {
                _observer.Report(
                    LogLevel.Warn,
                    $"agent: Script '{queue.Command}' is too far behind, events dropped: {queue.LostCount}");
                queue.LostCount = 0;
            }
        }
    }

    // When one of the methods above has something to do.
    private long NextReport() => Math.Min(
        IsChanged ? _shownAt + ShownMilliseconds : long.MaxValue,
        LossCount == _reportedLossCount ? long.MaxValue : _lossReportAt);

    private void End()
    {
        // Checkpoints are written for all events that were delivered.
        Scheduler.LeavesStored = true;
        while (TakeMessages())
        {
        }

        Handlers.End();
        _extension.KillProcesses();
        _running.ForEach(process => process.Release());
        _running.Clear();
        EndWorkers();
        _extension.Flush();
        Table.Close();
        ReportUnhandled();
        Errors.Finish();
    }

    private void EndWorkers()
    {
        List<HandlerQueue> left = [];
        foreach (HandlerQueue queue in Table.Queues)
        {
            if (WorkerOf(queue) is { } worker)
            {
                worker.Close();
                left.Add(queue);
            }
        }

        long end = Environment.TickCount64 + WorkerEndMilliseconds;
        while (left.Count > 0 && Environment.TickCount64 < end + WorkerEndMilliseconds)
        {
            bool isOver = Environment.TickCount64 >= end;
            for (int index = left.Count - 1; index >= 0; index--)
            {
                HandlerQueue queue = left[index];
                if (WorkerOf(queue)!.TryClose(isOver))
                {
                    left.RemoveAt(index);
                    if (queue.RunningInvocation is { } invocation)
                    {
                        RecordWorker(queue, invocation);
                    }
                }
            }

            if (left.Count > 0)
            {
                Thread.Sleep(WorkerPollMilliseconds);
            }
        }
    }

    private void ReportUnhandled()
    {
        int count = 0;
        foreach (HandlerQueue queue in Table.Queues)
        {
            count += queue.WaitingCount;
        }

        if (count > 0)
        {
            string shown = count.ToString(CultureInfo.InvariantCulture);
            _observer.Report(
                LogLevel.Warn, $"agent: Events still unhandled at shutdown: {shown}");
        }
    }
}
