using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// A thread for work that may block, such as writing to a disk or a terminal. It handles the items of a
/// <see cref="ThreadQueue{T}"/> in batches. Any thread may add items, and never waits.
/// </summary>
/// <param name="handle">
/// Receives each batch, and an empty one at the start and when it is due. Returns when it is next due without
/// items, or <see cref="Instant.Never"/>.
/// </param>
internal sealed class WorkerThread<T>(string name, Func<List<T>, Instant> handle)
{
    private readonly ThreadQueue<Entry> _entries = new();
    private readonly List<T> _batch = [];
    private readonly List<ManualResetEventSlim> _flushes = [];

    // Items that the handler has not received yet.
    private int _waitingCount;
    private long _lostCount;
    private int _isRunning;
    private int _isGathering;
    private volatile bool _isStopping;

    // The last batch had items. The thread then gathers the next one at once, so a steady flow need not wake it.
    private bool _expectsMore;

    /// <summary>Further items are dropped.</summary>
    public int CountMax { get; init; } = int.MaxValue;

    /// <summary>How long the first item of a batch waits for more.</summary>
    public TimeSpan GatherTime { get; init; }

    /// <summary>
    /// If set, there is no <see cref="Start"/>: an item starts the thread, which ends after this time without one.
    /// </summary>
    public TimeSpan? IdleTimeout { get; init; }

    /// <summary>0 for the default.</summary>
    public int StackSize { get; init; }

    /// <summary>For the handler: the thread ends after this batch.</summary>
    public bool IsLastBatch { get; private set; }

    public void Start()
    {
        _isRunning = 1;
        StartThread();
    }

    public void Add(T item) => TryAdd(item);

    /// <returns>False if the item is dropped.</returns>
    public bool TryAdd(T item)
    {
        if (_isStopping)
        {
            return false;
        }

        int count = Interlocked.Increment(ref _waitingCount);
        if (count > CountMax)
        {
            Interlocked.Decrement(ref _waitingCount);
            Interlocked.Increment(ref _lostCount);
            return false;
        }

        _entries.Add(new Entry(item, null), canWait: true);
        if (Volatile.Read(ref _isGathering) == 0 || count >= CountMax / 2)
        {
            _entries.Wake();
        }

        StartOnDemand();
        return true;
    }

    /// <summary>Returns how many items were dropped since the last call, once there is room again.</summary>
    public long TakeLostCount() =>
        Volatile.Read(ref _waitingCount) < CountMax ? Interlocked.Exchange(ref _lostCount, 0) : 0;

    /// <summary>Waits until the items so far are handled.</summary>
    /// <returns>False after the timeout.</returns>
    public bool Flush(TimeSpan timeout)
    {
        if (Volatile.Read(ref _isRunning) == 0 && Volatile.Read(ref _waitingCount) == 0)
        {
            return true;
        }

        // Not disposed, because the thread may set it after the timeout.
        ManualResetEventSlim done = new(false);
        _entries.Add(new Entry(default, done));
        StartOnDemand();
        return done.Wait(timeout);
    }

    /// <summary>Ends the thread after the items so far, and waits for that. Later items are dropped.</summary>
    /// <returns>False after the timeout.</returns>
    public bool Stop(TimeSpan timeout)
    {
        if (_isStopping || Volatile.Read(ref _isRunning) == 0)
        {
            return true;
        }

        _isStopping = true;
        ManualResetEventSlim done = new(false);
        _entries.Add(new Entry(default, done, isLast: true));
        return done.Wait(timeout);
    }

    private void StartThread() =>
        new Thread(() => Run(IdleTimeout), StackSize) { IsBackground = true, Name = name }.Start();

    private void StartOnDemand()
    {
        if (IdleTimeout is null || Interlocked.Exchange(ref _isRunning, 1) != 0)
        {
            return;
        }

        try
        {
            StartThread();
        }
        catch (OutOfMemoryException)
        {
            // The process limit is reached. Making the caller wait is better than exiting.
            Run(TimeSpan.Zero);
        }
    }

    private void Run(TimeSpan? idleTimeout)
    {
        Instant dueAt = HandleBatch();
        while (!IsLastBatch)
        {
            if (_expectsMore || AwaitEntry(idleTimeout is { } timeout ? MonotonicClock.Now + timeout : dueAt)
                || idleTimeout is null)
            {
                dueAt = HandleBatch();
            }
            else if (TryEndIdle())
            {
                return;
            }
        }

        _entries.Dispose();
    }

    private bool AwaitEntry(Instant deadline)
    {
        for (Instant now = MonotonicClock.Now; _entries.IsEmpty && now < deadline; now = MonotonicClock.Now)
        {
            _entries.Wait(deadline == Instant.Never ? TimeSpan.MaxValue : deadline - now);
        }

        return !_entries.IsEmpty;
    }

    // An item that comes at this moment is handled either by this thread, or by the one that it starts.
    private bool TryEndIdle()
    {
        Interlocked.Exchange(ref _isRunning, 0);
        return _entries.Count == 0 || Interlocked.Exchange(ref _isRunning, 1) != 0;
    }

    private Instant HandleBatch()
    {
        TakeEntries();
        bool gathers = GatherTime > TimeSpan.Zero && (_batch.Count > 0 || _expectsMore) && !IsLastBatch;
        if (gathers && _batch.Count < CountMax / 2 && _flushes.Count == 0)
        {
            Interlocked.Exchange(ref _isGathering, 1);
            TakeEntries();
            _entries.Wait(_flushes.Count == 0 ? GatherTime : TimeSpan.Zero);
            Interlocked.Exchange(ref _isGathering, 0);
            TakeEntries();
        }

        Interlocked.Add(ref _waitingCount, -_batch.Count);
        _expectsMore = GatherTime > TimeSpan.Zero && _batch.Count > 0;
        Instant dueAt = handle(_batch);
        _batch.Clear();
        if (IsLastBatch)
        {
            Volatile.Write(ref _isRunning, 0);
        }

        _flushes.ForEach(static done => done.Set());
        _flushes.Clear();
        return dueAt;
    }

    private void TakeEntries()
    {
        for (int count = _entries.Count; count > 0 && _entries.TryTake(out Entry entry); count--)
        {
            IsLastBatch |= entry.IsLast;
            if (entry.Flush is { } done)
            {
                _flushes.Add(done);
            }
            else
            {
                _batch.Add(entry.Item!);
            }
        }
    }

    /// <param name="flush">Instead of an item: is set when the earlier items are handled.</param>
    private readonly struct Entry(T? item, ManualResetEventSlim? flush, bool isLast = false)
    {
        public T? Item => item;

        public ManualResetEventSlim? Flush => flush;

        public bool IsLast => isLast;
    }
}
