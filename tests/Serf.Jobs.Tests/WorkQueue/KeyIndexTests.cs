using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class KeyIndexTests
{
    private readonly JobTable _table = new(StoreOptions.SizeDefault / 2);

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(true)]
    [InlineData(false)]
    public void The_last_100000_jobs_are_found_and_no_other_key_with_their_payload(bool isBuiltFirst)
    {
        const int Count = 150_000;
        if (isBuiltFirst)
        {
            Assert.Null(Find(1));
        }

        for (int number = 1; number <= Count; number++)
        {
            End(IdOf(number, (ulong)number));
        }

        Assert.DoesNotContain(
            Enumerable.Range(Count - 100_000, 100_001), number => Find(number) != IdOf(number, (ulong)number));
        Assert.DoesNotContain(Enumerable.Range(Count + 1, 100_000), number => Find(number) is not null);
        Assert.Null(Find(1));
    }

    [Fact]
    public void Of_two_equal_jobs_the_earlier_one_is_found_and_an_early_job_under_its_new_time()
    {
        Assert.Null(Find(1));

        End(IdOf(1, 2000));
        End(IdOf(1, 1500));
        End(IdOf(2, 3));
        _table.Retime(IdOf(2, 3), 3000);

        Assert.Equal((IdOf(1, 1500), IdOf(2, 3000)), (Find(1), Find(2)));
    }

    // That is all that a rewritten journal keeps.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Tombstones_alone_tell_a_freed_key_from_one_that_is_held(bool isBuiltFirst)
    {
        End(IdOf(1, 5));
        End(IdOf(2, 6), JobOutcome.Skipped);
        End(IdOf(3, 7), JobOutcome.Skipped);
        End(IdOf(3, 8));

        // The run of the first job has succeeded after its cancel.
        _table.FreeKey(IdOf(1, 5));
        _table.FreeKey(IdOf(2, 6));
        _table.FreeKey(IdOf(3, 7));
        JobTable copy = new(_table.Room);
        if (isBuiltFirst)
        {
            Assert.Null(copy.Keys.Find(NameOf(1), payload: null));
        }

        _table.Completions.TombstonesOf(0).ForEach(part => copy.End(part));

        EventId[] found = [.. Enumerable.Range(1, 3).Select(key => copy.Keys.Find(NameOf(key), payload: null)!.Value)];
        Assert.Equal([IdOf(1, 5), IdOf(2, 6), IdOf(3, 8)], found);
        Assert.Equal([false, true, false], found.Select(copy.Keys.HasFreedKey));
    }

    // Journals of all later releases have it.
    [Fact]
    public void The_mark_of_a_freed_key_stays_as_it_was_released() =>
        Assert.Equal(new EventId(7, 0x1634), CompletionIndex.FreeMarkOf(new EventId(7, 0x1234)));

    // Another digest would make each repeat through an upgraded agent a new job.
    [Fact]
    public void The_mark_stays_as_it_was_released() => Assert.Equal(
        [.. "q\0"u8, 0xC1, .. "\09\0%00-ee51e860c8cd69595d70f484087f4e8e-0000000000000000-00\0\b\0#pBmP83\0"u8],
        KeyMark.AddTo("q"u8, "key"u8, "payload"u8).Span.ToArray());

    private static ByteString NameOf(int key) => KeyMark.AddTo("q"u8, ByteString.FromText($"{key}").Span, []);

    private static EventId IdOf(int key, ulong time) => EventId.Of(time, NameOf(key).Span, []);

    private EventId? Find(int key) => _table.Keys.Find(NameOf(key), payload: null);

    private void End(EventId id, JobOutcome outcome = JobOutcome.Ok) =>
        _table.End(new JobCompletion(id, outcome, Node: 1, At: 1));
}
