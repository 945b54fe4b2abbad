using System;
using System.Threading;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// Divides the time from a stop signal to SIGKILL among the steps of a shutdown, and ends the process before it is
/// over (docs/protocol/agent.md#grace-period). Until it begins, no step has a deadline. Any thread.
/// </summary>
internal sealed class GracePeriod(ILog log)
{
    private const int ExitFailure = 1;

    // A shorter period has proportionally shorter reserves.
    private static readonly TimeSpan _fullReserveLength = TimeSpan.FromSeconds(10);

    // A thread cannot sleep much longer.
    private static readonly TimeSpan _lengthMax = TimeSpan.FromDays(20);

    private readonly Lock _lock = new();
    private TimeSpan _length;
    private Instant _end = Instant.Never;

    public bool HasBegun => JobsEnd != Instant.Never;

    /// <summary>Running jobs get SIGTERM. There is time left for their SIGKILL, and for the leave.</summary>
    public Instant JobsEnd => Before(5);

    /// <summary>The agent stops waiting for jobs and for other handlers.</summary>
    public Instant HandlersEnd => Before(2.5);

    /// <summary>The agent stops waiting for the leave and for other processes, and closes its files.</summary>
    public Instant WaitsEnd => Before(1);

    /// <param name="length">Zero for none. A period that has begun does not change.</param>
    public void Configure(TimeSpan length)
    {
        lock (_lock)
        {
            _length = HasBegun ? _length : length < _lengthMax ? length : _lengthMax;
        }
    }

    /// <summary>A stop signal has arrived. Only the first one counts.</summary>
    public void Begin()
    {
        lock (_lock)
        {
            if (_length > TimeSpan.Zero && !HasBegun)
            {
                _end = MonotonicClock.Now + _length;
                new Thread(Enforce) { IsBackground = true }.Start();
            }
        }
    }

    private static void SleepUntil(Instant end) =>
        Thread.Sleep((int)Math.Max((end - MonotonicClock.Now).TotalMilliseconds, 0));

    private Instant Before(double seconds)
    {
        lock (_lock)
        {
            return _end == Instant.Never
                ? _end
                : _end + TimeSpan.FromSeconds(-seconds * Math.Min(_length / _fullReserveLength, 1));
        }
    }

    // A disk, a worker or the reader of the log can block the main thread. All files survive a sudden exit.
    private void Enforce()
    {
        SleepUntil(Before(0.6));
        log.Write(LogLevel.Warn, "agent: The shutdown did not finish within grace_period, exiting");
        SleepUntil(Before(0.5));
        Libc.EndProcess(ExitFailure);
    }
}
