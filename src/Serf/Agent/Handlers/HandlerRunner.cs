using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Cluster.Store;
using Serf.Deploys.Agent;
using Serf.Deploys.Runs;
using Serf.Hosts;
using Serf.Jobs.Agent;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Agent.Handlers;

/// <summary>
/// Runs event handlers. One thread owns them all (<see cref="HandlerLoop"/>); this class forwards requests
/// from other threads to it. No method waits for that thread, except for <see cref="Dispose"/>.
/// </summary>
internal sealed class HandlerRunner : IAgentHandlers, IDisposable
{
    private const int StackSize = 256 * 1024;

    private readonly IHandlerObserver _observer;
    private readonly HandlerInbox _inbox = new();
    private bool _hasStore;

    // The first stored event that came while no handler was configured. Removed handlers may come back.
    private ulong? _unseen;
    private volatile Thread? _thread;
    private int _isStarted;

    /// <exception cref="SerfException">The system is out of file descriptors.</exception>
    public HandlerRunner(IJobObserver observer, int queueDepthMax = Limits.HandlerQueueDepthMax)
    {
        _observer = observer;
        Commands = new CommandProcesses(observer, _inbox);
        Loop = new HandlerLoop(observer, _inbox, Commands, queueDepthMax);
        Jobs = new JobProcesses(Loop, observer, _inbox);
    }

    /// <summary>The thread that owns the handlers, and its settings.</summary>
    internal HandlerLoop Loop { get; }

    public CommandProcesses Commands { get; }

    public JobProcesses Jobs { get; }

    /// <summary>Number of events that were dropped because too many were waiting.</summary>
    public long DroppedCount => Loop.DroppedCount;

    /// <summary>A handler runs, or a process still has a handler's output open.</summary>
    public bool IsRunning => Loop.IsRunning;

    /// <summary>The position of the first stored event that some handler still needs.</summary>
    public ulong FirstNeeded => Loop.FirstNeeded;

    /// <inheritdoc/>
    public HandlerMatcher Matcher { get; private set; } = new([], hasStore: false);

    /// <summary>
    /// Gives each handler a checkpoint in the event store. Before the first <see cref="Configure"/>.
    /// </summary>
    public void UseStore(CheckpointDirectory checkpoints)
    {
        Loop.Table.Checkpoints = checkpoints;
        Loop.Scheduler.StoredEnd = checkpoints.End;
        _inbox.End = checkpoints.End;
        _hasStore = true;
    }

    /// <summary>Replaces the handlers. On the node's thread, or before it starts.</summary>
    public void Configure(IReadOnlyList<HandlerRule> handlers)
    {
        Matcher = new HandlerMatcher(handlers, _hasStore);
        ulong end = _inbox.End;
        ulong? unseen = _unseen;
        _unseen = null;
        _inbox.Post(() =>
        {
            if (unseen is { } first)
            {
                Loop.Scheduler.FallBehind(first, end);
            }

            Loop.Scheduler.Configure(handlers, end);
            Loop.UpdateStates(Environment.TickCount64);
        });
        if (handlers.Count > 0 || _hasStore)
        {
            Start();
        }
    }

    /// <inheritdoc cref="HandlerLoop.ReplaceWorkers"/>
    /// <remarks>Any thread.</remarks>
    public void ReplaceWorkers() => _inbox.Post(Loop.ReplaceWorkers);

    /// <summary>Changes how many times future failed runs are retried. Any thread.</summary>
    public void SetRetries(HandlerRetryPolicy retries) => _inbox.Post(() => Loop.Scheduler.Retries = retries);

    /// <summary>Changes the limits of later runs. Any thread.</summary>
    /// <param name="timeout">Longest run; zero for no limit.</param>
    /// <param name="concurrency">See <see cref="HandlerScheduler.Concurrency"/>.</param>
    public void SetLimits(TimeSpan timeout, int? concurrency = null) => _inbox.Post(() =>
    {
        Loop.TimeoutMilliseconds = (long)Math.Ceiling(timeout.TotalMilliseconds);
        Loop.Scheduler.Concurrency = concurrency;
    });

    /// <summary>All configured handlers, as they were up to <see cref="HandlerLoop.ShownMilliseconds"/> ago.
    /// Any thread.</summary>
    public IReadOnlyList<HandlerState> List() => Loop.States;

    /// <summary>Makes <see cref="List"/> show the handlers of the last <see cref="Configure"/>.</summary>
    /// <param name="onUpdated">Runs on the handler thread.</param>
    /// <returns>False if there never was a handler. There is no call then.</returns>
    public bool TryUpdateList(Action onUpdated)
    {
        if (_thread is null)
        {
            return false;
        }

        _inbox.Post(() =>
        {
            Loop.UpdateStates(Environment.TickCount64);
            onUpdated();
        });
        return true;
    }

    /// <summary>Runs an action on the handler thread. Any thread.</summary>
    public void Do(Action<HandlerScheduler> work)
    {
        _inbox.Post(() => work(Loop.Scheduler));
        Start();
    }

    /// <summary>Drops old output files. Any thread.</summary>
    /// <param name="time">Milliseconds since 1970.</param>
    public void RemoveOutputsBefore(long time)
    {
        // An agent that has never run anything needs no handler thread.
        if (Loop.Outputs.HasDirectory)
        {
            Do(_ => Loop.Outputs.RemoveBefore(time));
        }
    }

    /// <inheritdoc/>
    public void OnStoreSynced() => _inbox.Post(() => Loop.Scheduler.Checkpoints.OnStoreSynced());

    /// <summary>
    /// Calls <see cref="IHandlerObserver.Drained"/> once, when every waiting event has been passed to its
    /// handler and no timed-out run is left. Any thread.
    /// </summary>
    /// <param name="toTheEnd">Whether all runs must have ended, too.</param>
    /// <param name="runsStored">The events in the store cannot wait for the next agent.</param>
    /// <returns>False if there never was a handler. There is no call then.</returns>
    public bool BeginDrain(bool toTheEnd, bool runsStored = false)
    {
        _inbox.Post(() => Loop.BeginDrain(toTheEnd, runsStored));
        return _thread is not null;
    }

    /// <summary>
    /// The agent is about to exit. Handlers receive no more events from the store, and runs killed by the
    /// same signal are treated as stopped with the agent. Any thread.
    /// </summary>
    /// <param name="onLeft">Runs on the thread of the handlers then.</param>
    public void LeaveStored(Action? onLeft = null) => _inbox.Post(() =>
    {
        Loop.Scheduler.LeavesStored = true;
        onLeft?.Invoke();
    });

    /// <inheritdoc/>
    public void BeginLeave(Action<JobLease> onJob, Action<EventId> onCommand)
    {
        Jobs.FindLeaving(onJob);
        Commands.Close(onCommand);
    }

    /// <inheritdoc/>
    public void EndJobs() => Jobs.End();

    /// <summary>
    /// Starts no more handlers. The output of running ones is read until <see cref="Dispose"/>. Any thread.
    /// </summary>
    public void Close() => Loop.IsClosed = true;

    /// <summary>
    /// Stops the thread. Running handlers continue without the agent, as in the original. Workers end.
    /// </summary>
    public void Dispose()
    {
        if (Loop.IsStopping)
        {
            return;
        }

        // The thread may be about to fall asleep. Only a message prevents that.
        Loop.IsClosed = true;
        Loop.IsStopping = true;
        _inbox.Post(() => { });
        _thread?.Join();
        _inbox.Dispose();
    }

    DeployRules IAgentHandlers.Deploys => Loop.Handlers.Deploys;

    OutputHolder? IHandlerThread.HolderOf(EventId id) => Loop.Holders.Find(id);

    void IHandlerThread.RemoveOutput(EventId id) => Loop.Outputs.Remove(id);

    /// <inheritdoc/>
    public bool TryPass(HandlerInvocation invocation, bool isMerging)
    {
        if (Loop.IsStopping)
        {
            return false;
        }

        if (Matcher.IsEmpty)
        {
            // Nobody wakes the thread for them.
            if (invocation.Event is UserEvent { Position: not EventStore.NoPosition } stored)
            {
                _inbox.End = Math.Max(_inbox.End, stored.Position + 1);
                _unseen ??= stored.Position;
            }

            return true;
        }

        // The next sync of the store wakes the thread at the latest, to save the position.
        bool canWait = invocation.IsStored && !Matcher.StartsRun(invocation.Event);
        _inbox.Post(new HandlerMessage(invocation, isMerging), canWait);
        Start();
        return true;
    }

    // The first handler starts the thread: many nodes have none.
    private void Start()
    {
        if (_thread is not null || Interlocked.Exchange(ref _isStarted, 1) != 0)
        {
            return;
        }

        Thread thread = new(Loop.Run, StackSize) { IsBackground = true, Name = "handlers" };
        try
        {
            thread.Start();
            _thread = thread;
        }
        catch (OutOfMemoryException)
        {
            // Events stay in the inbox, and the next event tries again.
            Volatile.Write(ref _isStarted, 0);
            _observer.Report(LogLevel.Err, "agent: Failed to start the event handler thread");
        }
    }
}
