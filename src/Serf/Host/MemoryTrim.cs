using System;
using Serf.Hosts;
using Serf.Linux.Runtime;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// Returns memory to the system after large streams, such as states of large clusters, and after bursts of
/// events. An idle agent allocates too little for the garbage collector to run, and a young collection keeps
/// its memory. The heap is checked only after a stream has ended or the collector has run, so an idle agent
/// needs no timer.
/// </summary>
internal sealed class MemoryTrim : ILoopTimer
{
    /// <summary>
    /// The heap may grow to this, or by half of its live objects if that is more, before an agent at rest
    /// collects it.
    /// </summary>
    public const long HeapSizeKept = 4 * 1024 * 1024;

    // Objects that were still in use, such as the events of a burst, may be garbage at the next collection. The
    // runtime's pool lets go of an array only after it has been unused for 30 seconds, which needs a third.
    private const int FollowUpCount = 2;

    // Streams end in bursts, and a full collection stops the node for some milliseconds.
    private static readonly TimeSpan _delay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(31);

    // Maximum further delay while the machine is overloaded.
    private static readonly TimeSpan _lagDelayMax = TimeSpan.FromMinutes(2);

    // The size after a collection may include another stream's bytes. It is trusted for this long only.
    private static readonly TimeSpan _liveSizeLifetime = TimeSpan.FromMinutes(5);

    private readonly Func<long> _heapSize;
    private readonly Func<int> _runCount;
    private readonly Action _collect;
    private int _runsSeen;
    private bool _hasRun;
    private int _dueCount;
    private Instant _earliest;
    private Instant _latest;
    private Instant _liveSizeEnd;
    private long _liveSize;

    public MemoryTrim()
        : this(
            static () => GC.GetTotalMemory(forceFullCollection: false),
            static () => GC.CollectionCount(0),
            Collect)
    {
    }

    /// <param name="heapSize">Returns the bytes on the heap, including garbage.</param>
    /// <param name="runCount">Returns how often the collector has run.</param>
    /// <param name="collect">Collects all garbage and returns the memory.</param>
    internal MemoryTrim(Func<long> heapSize, Func<int> runCount, Action collect)
    {
        _heapSize = heapSize;
        _runCount = runCount;
        _runsSeen = runCount();
        _collect = collect;
    }

    public Instant NextDeadline { get; private set; } = Instant.Never;

    public void StreamEnded(Instant now)
    {
        if (NextDeadline == Instant.Never && IsLarge(now))
        {
            _latest = now + _interval;
            NextDeadline = Instant.Max(now + _delay, _earliest);
        }
    }

    public void RecordLag(TimeSpan lateness, Instant now)
    {
        if (NextDeadline != Instant.Never)
        {
            NextDeadline = Instant.Max(NextDeadline, Instant.Min(now + _delay, _latest + _lagDelayMax));
        }
    }

    public void Advance(Instant now)
    {
        int runs = _runCount();
        if (runs != _runsSeen)
        {
            // Under load the collector runs repeatedly. This waits until it is idle, or until the deadline.
            _runsSeen = runs;
            _hasRun = true;
            _latest = NextDeadline == Instant.Never ? now + _interval : _latest;
            NextDeadline = Instant.Max(Instant.Min(now + _delay, _latest), _earliest);
        }

        if (NextDeadline > now)
        {
            return;
        }

        NextDeadline = Instant.Never;
        bool isLarge = IsLarge(now);
        if (isLarge || _dueCount > 0 || (_hasRun && _heapSize() <= HeapSizeKept))
        {
            _collect();
            _runsSeen = _runCount();
            _liveSize = _heapSize();
            _earliest = now + _interval;
            _liveSizeEnd = now + _liveSizeLifetime;

            _dueCount = isLarge || _dueCount == 0 ? FollowUpCount : _dueCount - 1;
            _hasRun = false;
            _latest = _earliest;
            NextDeadline = _dueCount > 0 ? _earliest : Instant.Never;
        }
    }

    private static void Collect()
    {
        GC.Collect(2, GCCollectionMode.Aggressive, blocking: true, compacting: true);

        // The collector has just touched pages of the program that nothing else needs.
        ProgramImage.Release();
    }

    private bool IsLarge(Instant now)
    {
        long live = now < _liveSizeEnd ? _liveSize : 0;
        return _heapSize() > Math.Max(HeapSizeKept, live + (live / 2));
    }
}
