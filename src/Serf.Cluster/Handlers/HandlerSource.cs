using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Where a handler gets the events that outlive the agent: the event store, or an
/// <see cref="IHandlerSupplier"/>. It moves to the new handler when a reload edits the command.
/// </summary>
internal abstract class HandlerSource(IHandlerHost host, HandlerCheckpoint checkpoint)
{
    /// <summary>The most events that a program gets at once.</summary>
    public const int BatchCountMax = 32;

    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    public HandlerCheckpoint Checkpoint { get; } = checkpoint;

    /// <summary>The filters of the current handler; empty after its removal.</summary>
    public List<EventFilter> Filters { get; set; } = [];

    /// <summary>The names in these filters.</summary>
    public List<ByteString> Names => Filters.ConvertAll(static filter => filter.Name);

    /// <summary>The checkpoint has no file yet: <see cref="Open"/> follows.</summary>
    public bool IsOpening { get; protected set; } = true;

    /// <summary>A process from before the agent's restart. No run begins before it has ended.</summary>
    public IOrphanedHandler? Orphan { get; protected set; }

    /// <summary>The outcome of the run that was in progress when an earlier agent exited.</summary>
    public RunOutcome InterruptedOutcome { get; private set; } = RunOutcome.Interrupted;

    /// <summary>When the next run may begin, in the milliseconds of <see cref="IHandlerHost.Now"/>.</summary>
    public abstract long ReadyAt { get; }

    /// <summary>
    /// Why the next run waits: <c>until TIME</c>, or <c>for process 123 of an earlier agent</c>. Empty
    /// otherwise.
    /// </summary>
    public string Pause => Orphan is not null ? $"for process {Orphan.Process} of an earlier agent"
        : ReadyAt > Host.Now && ReadyAt != long.MaxValue ? "until " + Host.TimeText(ReadyAt)
        : "";

    protected IHandlerHost Host { get; } = host;

    protected HandlerProgress Progress => Checkpoint.Progress;

    /// <summary>The handler is no longer configured. Its last run may continue.</summary>
    protected bool IsRemoved => Filters.Count == 0;

    /// <summary>A configuration has given this source to the handler, or has left it there.</summary>
    public abstract void Attach(HandlerQueue queue, AwakeHandlers awake);

    /// <summary>A reload is about to replace the filters.</summary>
    public virtual void BeginChange()
    {
    }

    /// <summary>The handler is gone permanently.</summary>
    public virtual void Remove()
    {
    }

    /// <summary>Resumes where the handler stopped.</summary>
    /// <param name="progress">The progress stored in the file; any other value for a new handler.</param>
    /// <param name="isWorker">The process of the handler may be older than its last run.</param>
    public abstract void Open(ReadOnlySpan<byte> progress, bool isWorker);

    /// <summary>Dequeues the next event for its run.</summary>
    public abstract HandlerInvocation Begin();

    /// <summary>Takes back the event of the run that has begun, if it must wait for the clock.</summary>
    /// <param name="report">What the log says about the event, such as <c>waits with</c>; null for nothing.</param>
    public abstract bool TryHold(HandlerInvocation invocation, ClockHold hold, out string? report);

    /// <summary>Dequeues further events for a program that gets them with the running one.</summary>
    /// <param name="mayStart">Whether an event could start at once.</param>
    public abstract List<HandlerInvocation> Prefetch(int countMax, Predicate<HandlerInvocation> mayStart);

    /// <summary>It is the turn of the first event that a program has prefetched.</summary>
    public abstract void BeginPrefetched();

    /// <summary>Takes back all prefetched events, because their program has ended before their turn.</summary>
    /// <returns>False if a user has skipped them meanwhile.</returns>
    public abstract bool TryPutBack(List<HandlerInvocation> prefetched);

    /// <summary>A run has ended.</summary>
    /// <returns>False if the event is retried.</returns>
    public abstract bool End(HandlerInvocation invocation, RunOutcome outcome, HandlerRetryPolicy retries);

    /// <summary>What the retry of an interrupted run waits for, in the form of <see cref="Pause"/>.</summary>
    /// <param name="isLeaving">The agent is shutting down.</param>
    public abstract string PauseAfterInterruption(bool isLeaving);

    /// <summary>The next run may begin.</summary>
    public bool IsReady(long now) => ReadyAt <= now;

    /// <summary>The run of the event has a process.</summary>
    /// <param name="start">When it started, in the kernel's unit.</param>
    public void RecordProcess(int process, ulong start) => Progress.RecordProcess(process, start);

    /// <summary>The process from before the agent's restart has ended, or is no longer waited for.</summary>
    /// <param name="failure">Null, or the reason why the agent has ended it.</param>
    public void EndOrphan(string? failure)
    {
        Orphan = null;
        InterruptedOutcome = failure is null ? RunOutcome.Interrupted : new RunOutcome(failure);
    }

    /// <summary>Exponential backoff in milliseconds: one second, then twice as long each time.</summary>
    public static long DelayAfter(int count) => _backoff.MillisecondsAfter(count);
}
