using System;
using Serf.Host;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Host;

public sealed class MemoryTrimTests
{
    private const long Small = 1024 * 1024;
    private const long Large = 4 * MemoryTrim.HeapSizeKept;

    private static readonly Instant _start = new(1_000_000_000);

    private long _heapSize = Small;
    private long _liveSize = Small;
    private int _collectCount;
    private int _runCount;

    [Fact]
    public void A_small_heap_is_left_alone()
    {
        MemoryTrim trim = Trim();

        trim.StreamEnded(_start);

        Assert.Equal(Instant.Never, trim.NextDeadline);
    }

    [Fact]
    public void A_heap_that_a_stream_made_large_is_collected_once_and_a_while_later()
    {
        MemoryTrim trim = Trim();
        _heapSize = Large;

        trim.StreamEnded(_start);
        trim.Advance(_start);
        Assert.Equal(0, _collectCount);

        trim.Advance(trim.NextDeadline);
        Assert.Equal(1, _collectCount);
        Assert.InRange(_heapSize, 0, Small);
    }

    // Objects that were in use at the first collection may be garbage later, and no event reports that.
    [Fact]
    public void After_a_collection_there_are_two_more_and_then_rest()
    {
        MemoryTrim trim = TrimThatLeftALargeHeap();
        Assert.NotEqual(Instant.Never, trim.NextDeadline);
        _liveSize = Small;

        trim.Advance(trim.NextDeadline);
        trim.Advance(trim.NextDeadline);

        Assert.Equal(3, _collectCount);
        Assert.Equal(Instant.Never, trim.NextDeadline);
        Assert.Equal(Small, _heapSize);
    }

    [Fact]
    public void A_small_heap_is_collected_when_the_collector_has_run_and_is_quiet_again()
    {
        MemoryTrim trim = Trim();
        trim.Advance(_start);
        Assert.Equal(Instant.Never, trim.NextDeadline);
        Instant now = _start;
        for (int burst = 0; burst < 10; burst++)
        {
            _runCount++;
            trim.Advance(now);
            Assert.Equal(0, _collectCount);
            now += TimeSpan.FromSeconds(1);
        }

        trim.Advance(trim.NextDeadline);
        Assert.Equal(1, _collectCount);
    }

    [Fact]
    public void Under_load_that_does_not_end_a_heap_is_collected_now_and_then()
    {
        MemoryTrim trim = Trim();
        Instant now = _start;
        for (int second = 0; second < 98; second++)
        {
            _runCount++;
            trim.Advance(now);
            now += TimeSpan.FromSeconds(1);
        }

        Assert.Equal(3, _collectCount);
    }

    [Fact]
    public void Garbage_that_the_runtime_collected_needs_no_further_collection()
    {
        MemoryTrim trim = Trim();
        _heapSize = Large;
        trim.StreamEnded(_start);
        _heapSize = Small;

        trim.Advance(trim.NextDeadline);

        Assert.Equal(0, _collectCount);
    }

    [Fact]
    public void Collections_keep_a_distance_however_many_streams_end()
    {
        MemoryTrim trim = Trim();
        Instant now = _start;
        for (int stream = 0; stream < 600; stream++)
        {
            _heapSize = Large;
            trim.StreamEnded(now);
            trim.Advance(now);
            now += TimeSpan.FromMilliseconds(100);
        }

        Assert.Equal(2, _collectCount);
    }

    [Fact]
    public void Live_objects_are_not_taken_for_garbage()
    {
        MemoryTrim trim = TrimThatLeftALargeHeap();
        Assert.Equal(1, _collectCount);

        trim.Advance(trim.NextDeadline);
        trim.Advance(trim.NextDeadline);
        _heapSize = Large + (Large / 2);
        trim.StreamEnded(_start + TimeSpan.FromMinutes(2));

        Assert.Equal(Instant.Never, trim.NextDeadline);
    }

    // The size after a collection may include the bytes of another stream.
    [Fact]
    public void The_estimate_of_live_objects_expires()
    {
        MemoryTrim trim = TrimThatLeftALargeHeap();

        Instant later = _start + TimeSpan.FromMinutes(6);
        trim.StreamEnded(later);

        Assert.NotEqual(Instant.Never, trim.NextDeadline);
    }

    private MemoryTrim TrimThatLeftALargeHeap()
    {
        MemoryTrim trim = Trim();
        _liveSize = Large;
        _heapSize = 2 * Large;
        trim.StreamEnded(_start);
        trim.Advance(trim.NextDeadline);
        return trim;
    }

    private MemoryTrim Trim() => new(() => _heapSize, () => _runCount, () =>
    {
        _collectCount++;
        _heapSize = _liveSize;
    });
}
