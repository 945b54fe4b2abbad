using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Core.Tests.Cluster.WorkQueue;

public sealed class JobTableTests
{
    private const int Count = 4000;

    private readonly JobTable _table = new(Limits.JobRoomMax);
    private readonly JobQueue _queue;

    public JobTableTests() => _queue = _table.QueueOf(ByteString.FromText("mail"))!;

    [Fact]
    public void Events_without_a_handler_do_not_get_the_room_of_a_large_store()
    {
        Fill();

        Assert.InRange(_table.UnhandledSize, 15 << 20, 16 << 20);
        Assert.Equal((ulong)(Count - _queue.OpenCount), _queue.DroppedCount);
        Assert.Equal((ulong)Count, _queue.Newest!.Id.Time);
    }

    [Fact]
    public void Only_an_event_that_would_be_dropped_is_skipped_and_it_is_counted()
    {
        Assert.False(_table.TrySkip(_queue, Count + 1, laterCount: 1_000_000));
        Fill();
        ulong dropped = _queue.DroppedCount;

        Assert.False(_table.TrySkip(_queue, Count + 1, laterCount: 100_000));
        Assert.True(_table.TrySkip(_queue, Count + 1, laterCount: 1_000_000));
        _table.SetEpoch(_queue, 1);
        Assert.False(_table.TrySkip(_queue, Count + 1, laterCount: 1_000_000));
        Assert.Equal(dropped + 1, _queue.DroppedCount);
    }

    [Fact]
    public void Dropped_events_are_forgotten_once_they_count_as_handled_even_if_the_table_is_empty()
    {
        Fill();
        ulong dropped = _queue.DroppedCount;
        _table.Unpack(_queue);
        new List<Job>(_queue.Open).ForEach(_table.Unlink);

        _table.RecordHandled(_queue, dropped - 1);
        Assert.Equal(dropped, _queue.DroppedCount);
        _table.RecordHandled(_queue, dropped);
        Assert.Equal(0UL, _queue.DroppedCount);
    }

    [Fact]
    public void An_overflow_is_reported_once_for_the_name_that_loses_events()
    {
        List<JobQueue> overflowed = [];
        _table.OnOverflow = overflowed.Add;
        JobQueue other = _table.QueueOf(ByteString.FromText("other"))!;
        byte[] payload = new byte[8000];

        for (ulong time = 1; time <= 2500; time++)
        {
            JobQueue queue = time <= 1900 ? _queue : other;
            UserEvent userEvent = new(time, queue.Name, payload, coalesce: false);
            Assert.True(_table.TryAdd(new Job(userEvent.Id, userEvent, queue)));
            Assert.True(time > 1900 || overflowed.Count == 0);
        }

        Assert.Equal([_queue], overflowed);
    }

    private void Fill()
    {
        byte[] payload = new byte[8000];
        for (ulong time = 1; time <= Count; time++)
        {
            UserEvent userEvent = new(time, _queue.Name, payload, coalesce: false);
            Assert.True(_table.TryAdd(new Job(userEvent.Id, userEvent, _queue)));
        }
    }
}
