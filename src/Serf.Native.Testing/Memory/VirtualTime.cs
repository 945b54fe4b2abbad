using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Serf.Primitives;

namespace Serf.Native.Memory;

/// <summary>The clock of a <see cref="MemoryWorld"/>, which alone moves it. Any thread.</summary>
/// <param name="changed">Called when a timer was set.</param>
internal sealed class VirtualTime(Action changed) : TimeProvider
{
    private static readonly DateTimeOffset _origin = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // The core takes the instant 0 for "at once".
    private static readonly Instant _start = default(Instant) + TimeSpan.FromHours(1);

    private readonly List<VirtualTimer> _timers = [];
    private long _now = _start.Nanoseconds;
    private int _busyCount;

    public Instant Now
    {
        get => new(Volatile.Read(ref _now));
        set => Volatile.Write(ref _now, value.Nanoseconds);
    }

    /// <summary>Callbacks that have not returned.</summary>
    public int BusyCount => Volatile.Read(ref _busyCount);

    /// <summary>The same clock for the pauses within a call. Time moves until their timers are due.</summary>
    public TimeProvider Awaited => field ??= new AwaitedTime(this);

    public bool HasAwaitedTimer
    {
        get
        {
            lock (_timers)
            {
                return _timers.Exists(static timer => timer.IsAwaited);
            }
        }
    }

    public Instant NextDeadline
    {
        get
        {
            lock (_timers)
            {
                Instant next = Instant.Never;
                _timers.ForEach(timer => next = Instant.Min(next, timer.DueAt));
                return next;
            }
        }
    }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override DateTimeOffset GetUtcNow() => _origin + (Now - _start);

    public override long GetTimestamp() => Now.Nanoseconds / TimeSpan.NanosecondsPerTick;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        NewTimer(callback, state, dueTime, period, isAwaited: false);

    /// <summary>Starts the callbacks that are due.</summary>
    public void Fire()
    {
        lock (_timers)
        {
            foreach (VirtualTimer timer in _timers.FindAll(timer => timer.DueAt <= Now))
            {
                Set(timer, timer.Period > TimeSpan.Zero ? timer.DueAt + timer.Period : Instant.Never);
                Interlocked.Increment(ref _busyCount);
                ThreadPool.UnsafeQueueUserWorkItem(Run, timer.Callback, preferLocal: false);
            }
        }
    }

    private VirtualTimer NewTimer(
        TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period, bool isAwaited)
    {
        ArgumentNullException.ThrowIfNull(callback);
        VirtualTimer timer = new(this, () => callback(state)) { IsAwaited = isAwaited };
        timer.Change(dueTime, period);
        return timer;
    }

    private void Run(Action callback)
    {
        callback();
        Interlocked.Decrement(ref _busyCount);
        changed();
    }

    private void Set(VirtualTimer timer, Instant dueAt)
    {
        lock (_timers)
        {
            _timers.Remove(timer);
            timer.DueAt = dueAt;
            if (dueAt != Instant.Never)
            {
                _timers.Add(timer);
            }
        }

        changed();
    }

    private sealed class AwaitedTime(VirtualTime time) : TimeProvider
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.NewTimer(callback, state, dueTime, period, isAwaited: true);
    }

    private sealed class VirtualTimer(VirtualTime time, Action callback) : ITimer
    {
        private bool _isDisposed;

        public Action Callback => callback;

        public bool IsAwaited { get; init; }

        public Instant DueAt { get; set; }

        public TimeSpan Period { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._timers)
            {
                Period = period;
                time.Set(this, _isDisposed || dueTime < TimeSpan.Zero ? Instant.Never : time.Now + dueTime);
                return !_isDisposed;
            }
        }

        public void Dispose()
        {
            lock (time._timers)
            {
                _isDisposed = true;
                time.Set(this, Instant.Never);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
