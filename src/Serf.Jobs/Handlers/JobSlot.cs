using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Jobs.Handlers;

/// <summary>
/// Asks the work queue for jobs while a <c>one:</c> handler is free, and runs them one at a time. A handler
/// has as many slots as it may run jobs at once.
/// </summary>
internal sealed class JobSlot : HandlerSource, IJobHandler
{
    // A slot asks for as many jobs at once as it can finish in this time, to save round trips.
    private const int BatchMilliseconds = 20;

    // Jobs that have not begun after this time go back to the other nodes.
    private const int HoldMilliseconds = 1000;

    // So do those behind a run of this length. On a busy machine, a whole batch of short jobs can take longer.
    private const int LongRunMilliseconds = 100;

    // Between the batches of a handler that gives back every job. It would pass a backlog at full speed otherwise.
    private const int GivenBackPauseMilliseconds = 100;

    private readonly Action<Action<IWorkQueue, Instant>> _onWorkQueue;
    private readonly Queue<HandlerInvocation> _given = [];
    private readonly TroubleWatch _watch = new();

    // Wakes the handler when the slot gets jobs.
    private Action? _wake;

    // The jobs that the program has behind the running one. They come before the given ones, and cannot be released.
    private int _prefetchedCount;

    // Successes that go to the work queue together with the rest of their batch.
    private List<Success> _succeeded = [];
    private long _reportAt = long.MaxValue;

    // The filters for which jobs are wanted; null if none are.
    private List<EventFilter>? _wanted;
    private long _givenAt;
    private long _begunAt;
    private long _retryAt;
    private int _batchCount = 1;

    // The number of consecutive failures to start a program.
    private int _startErrorCount;

    // The number of consecutive jobs that the handler has given back.
    private long _givenBackCount;
    private bool _isRunning;
    private bool _isGone;

    // The completion of the last job has not left the agent yet.
    private bool _isFlushing;

    /// <param name="next">The end of the event store. After a rollback, a new handler begins there.</param>
    /// <param name="onWorkQueue">Schedules work on the work queue on the node's thread.</param>
    public JobSlot(
        IHandlerHost host, HandlerCheckpoint checkpoint, ulong next, Action<Action<IWorkQueue, Instant>> onWorkQueue)
        : base(host, checkpoint)
    {
        _onWorkQueue = onWorkQueue;
        Progress.Reset(next);
    }

    public bool StartsProcesses { get; set; }

    /// <summary>It has asked for jobs, and got none.</summary>
    public bool IsWaitingForJobs => _wanted is not null;

    public override long ReadyAt => _given.Count == 0 || IsBusy ? long.MaxValue : 0;

    private bool IsEmpty => _given.Count == 0 && _prefetchedCount == 0;

    private bool IsBusy => _isRunning || _isFlushing || _prefetchedCount > 0;

    private long ReleaseAt =>
        _given.Count == 0 ? long.MaxValue
        : Math.Min(_givenAt + HoldMilliseconds, _isRunning ? _begunAt + LongRunMilliseconds : long.MaxValue);

    public override void Attach(HandlerQueue queue, AwakeHandlers awake) =>
        (StartsProcesses, _wake) = (!queue.IsWorker, () => awake.Wake(queue));

    public override void BeginChange() => ReleaseAll();

    public override void Open(ReadOnlySpan<byte> progress, bool isWorker)
    {
        IsOpening = false;
        if (Progress.TryRead(progress))
        {
            Orphan = Host.FindOrphan(Progress.Process, Progress.ProcessStart, isWorker);
            (List<ByteString> names, ulong first, ulong next) = (Names, Progress.First, Progress.Next);
            HashSet<ulong> open = [.. Progress.Open.Keys];
            _onWorkQueue(
                (workQueue, now) => workQueue.Inherit(names, first, one => one >= next || open.Contains(one), now));
        }
    }

    /// <summary>Asks for jobs if the slot is free, and releases the jobs that it cannot start.</summary>
    /// <param name="canStart">A run could begin now.</param>
    /// <param name="isLeaving">No more runs begin, because the agent is shutting down.</param>
    /// <param name="restartAt">See <see cref="HandlerQueue.RestartAt"/>.</param>
    /// <param name="isUnanswered">See <see cref="HandlerQueue.IsUnanswered"/>.</param>
    /// <returns>When to call this again at the latest.</returns>
    public long Share(bool canStart, bool isLeaving, long restartAt, bool isUnanswered)
    {
        long now = Host.Now;

        // A job that the slot took earlier would count as running, and would be kept from the other workers.
        long startAt = Math.Max(_retryAt, restartAt);
        if (_watch.Update(startAt, isUnanswered, now))
        {
            ReportTrouble(_watch.Trouble, _watch.Failure);
        }

        if (isLeaving || now >= ReleaseAt)
        {
            ReleaseAll();
        }

        if (now >= _reportAt)
        {
            ReportSuccesses();
        }

        bool isWanting = canStart && !isLeaving && !IsRemoved && !IsOpening && IsEmpty
            && !_isRunning && Orphan is null && now >= startAt;
        if ((isWanting ? Filters : null) != _wanted)
        {
            (List<ByteString> names, int count) = (Names, isWanting ? _batchCount : 0);
            _wanted = isWanting ? Filters : null;
            _onWorkQueue((workQueue, at) => workQueue.Want(this, names, count, at));
        }

        long next = Math.Min(Math.Min(ReleaseAt, _reportAt), _watch.Deadline);
        return startAt > now ? Math.Min(next, startAt) : next;
    }

    public override HandlerInvocation Begin()
    {
        (_isRunning, _begunAt) = (true, Host.Now);
        return _given.Dequeue() with { Source = this };
    }

    public override bool TryHold(HandlerInvocation invocation, ClockHold hold, out string? report)
    {
        report = "gives back the job";
        if (!hold.HoldsShared((UserEvent)invocation.Event, invocation.Lease!.Age))
        {
            return false;
        }

        End(invocation, new RunOutcome("", IsAttempt: false), retries: default);
        return true;
    }

    public override List<HandlerInvocation> Prefetch(int countMax, Predicate<HandlerInvocation> mayStart)
    {
        List<HandlerInvocation> taken = new(Math.Min(countMax, _given.Count));
        while (taken.Count < countMax && _given.TryPeek(out HandlerInvocation? next) && mayStart(next))
        {
            taken.Add(_given.Dequeue());
        }

        _prefetchedCount = taken.Count;
        return taken;
    }

    public override void BeginPrefetched()
    {
        (_isRunning, _begunAt) = (true, Host.Now);
        _prefetchedCount--;
    }

    public override bool TryPutBack(List<HandlerInvocation> prefetched)
    {
        _prefetchedCount = 0;
        prefetched.ForEach(run => Release(run));
        return true;
    }

    public override bool End(HandlerInvocation invocation, RunOutcome outcome, HandlerRetryPolicy retries)
    {
        JobLease lease = invocation.Lease!;
        _isRunning = false;
        _watch.RecordEnd(outcome);
        if (!outcome.IsSuccess)
        {
            ReportSuccesses();
        }

        // Otherwise a job that shuts its machine down would retire one worker after another.
        if (lease.IsLeaving && outcome.IsCutOff)
        {
            Report(lease, outcome, isOver: true);
            return true;
        }

        // The program has exited in good order without an answer, so it may not have begun the job. But if it has, a
        // job that is merely released would retire one worker after another.
        if (lease.IsLeaving && !outcome.IsAttempt)
        {
            Report(lease, outcome, lease.IsLastAttempt);
            return lease.IsLastAttempt;
        }

        // A client that stops gives back jobs that others can run at once.
        if (outcome.IsGivenBack && !IsRemoved)
        {
            Postpone(lease, outcome);
            return false;
        }

        // After the leave, the machine's shutdown may end the program in any other job of its batch.
        bool isCutOffByLeave = lease.OutlivesNode && outcome.IsCutOff;
        if (outcome.IsInterrupted || !outcome.IsAttempt || isCutOffByLeave)
        {
            // The failure is local to this node, so the job goes back to all nodes.
            _retryAt = Host.Now + DelayAfter(_startErrorCount++);
            Release(invocation, outcome.Reason);
            ReleaseAll();
            return false;
        }

        bool hasRetry = lease.FailureCount < retries.Count && !lease.IsLastAttempt;
        bool isOver = outcome.IsSuccess || outcome.IsFinal || (!hasRetry && !outcome.IsDisconnected);
        lease.Retries = retries.Count;
        lease.Backoff = invocation.Options.Backoff;
        Report(lease, outcome, isOver);
        _batchCount = invocation.Options.Prefetch ?? BatchCountAfter(outcome.Duration);
        _givenBackCount = 0;
        _startErrorCount = 0;

        // The work queue decides whether this node backs off. After a freeze, other nodes may have the jobs.
        if ((!outcome.IsSuccess && !outcome.IsFinal) || (_given.Count > 0 && Host.Now >= _givenAt + HoldMilliseconds))
        {
            _batchCount = 1;
            ReleaseAll();
        }

        // If the next job kills the agent, this one must not run again. An event worker does not wait, because
        // that would take longer than its jobs.
        if (_given.Count > 0 && StartsProcesses)
        {
            _isFlushing = true;
            _onWorkQueue((workQueue, _) => workQueue.Flush(() => Host.Post(() => _isFlushing = false)));
        }

        return isOver;
    }

    public override string PauseAfterInterruption(bool isLeaving) => "for a free node";

    /// <summary>Ends the batch: reports the jobs that are done, and gives back those that have not begun.</summary>
    private void ReleaseAll()
    {
        ReportSuccesses();
        _batchCount = _given.Count > 0 ? 1 : _batchCount;
        while (_given.TryDequeue(out HandlerInvocation? run))
        {
            Release(run);
        }
    }

    public override void Remove()
    {
        _isGone = true;
        ReleaseAll();
        _onWorkQueue((workQueue, at) => workQueue.Remove(this, at));
    }

    void IJobHandler.Give(List<HandlerInvocation> runs) => Host.Post(() =>
    {
        _wake?.Invoke();
        _wanted = null;
        _givenAt = _given.Count == 0 ? Host.Now : _givenAt;
        runs.ForEach(_given.Enqueue);

        // A reload may have come in between.
        if (_isGone || !Filters.Exists(filter => filter.Names(runs[0].Event)))
        {
            ReleaseAll();
        }
    });

    void IJobHandler.Recall() => Host.Post(ReleaseAll);

    private void Release(HandlerInvocation run, string? reason = null) =>
        _onWorkQueue((workQueue, at) => workQueue.Release(run.Lease!, at, reason));

    private int BatchCountAfter(TimeSpan duration)
    {
        double fitting = BatchMilliseconds / Math.Max(duration.TotalMilliseconds, 0.001);
        return (int)Math.Clamp(fitting, 1, Math.Min(2 * _batchCount, BatchCountMax));
    }

    private void Postpone(JobLease lease, RunOutcome outcome)
    {
        Report(lease, outcome, isOver: false);
        _batchCount = BatchCountAfter(outcome.Duration);
        _givenBackCount++;
        if (_givenBackCount >= BatchCountMax)
        {
            _retryAt = Host.Now + GivenBackPauseMilliseconds;
        }

        // After a freeze, other nodes may have the jobs.
        if (Host.Now >= ReleaseAt)
        {
            ReleaseAll();
        }
    }

    private void Report(JobLease lease, RunOutcome outcome, bool isOver)
    {
        // A report costs little beside the start of a process, but more than a short job of a persistent handler.
        if (!outcome.IsSuccess || StartsProcesses || lease.OutlivesNode)
        {
            ReportAtOnce(lease, outcome, isOver);
            return;
        }

        _succeeded.Add(new Success(lease, outcome));
        _reportAt = Math.Min(_reportAt, Host.Now + BatchMilliseconds);
        if (IsEmpty || _succeeded.Count == BatchCountMax)
        {
            ReportSuccesses();
        }
    }

    // A method of its own, so that other reports allocate no closure.
    private void ReportAtOnce(JobLease lease, RunOutcome outcome, bool isOver) =>
        _onWorkQueue((workQueue, at) => workQueue.Finish(lease, outcome, isOver, at));

    private void ReportTrouble(HandlerTrouble trouble, string failure) =>
        _onWorkQueue((workQueue, at) => workQueue.SetTrouble(this, trouble, failure, at));

    private void ReportSuccesses()
    {
        _reportAt = long.MaxValue;
        if (_succeeded is [_, ..] all)
        {
            _succeeded = [];
            _onWorkQueue((workQueue, at) => all.ForEach(
                one => workQueue.Finish(one.Lease, one.Outcome, isOver: true, at)));
        }
    }

    private sealed record Success(JobLease Lease, RunOutcome Outcome);
}
