using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Replication;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Core.Tests.Cluster.WorkQueue;

public sealed class JobTableTests
{
    private const int Room = 64 * 1024;

    [Fact]
    public void Tables_that_learn_the_same_in_any_order_have_the_same_sum()
    {
        (JobTable one, JobTable other) = (new(Room), new(Room));
        JobState running = new(1, JobPhase.Running, 7, 1000);
        List<Job> first = [Add(one, "q", 1), Add(one, "q", 5000)];
        one.SetState(first[0], running);
        one.End(Done(first[1].Id));
        one.SetEpoch(one.Queues[0], 1);

        other.End(4, [CompletionIndex.KeyOf(first[1].Id)]);
        other.SetEpoch(other.QueueOf(ByteString.FromText("q"))!, 1);
        Job second = Add(other, "q", 1);
        Assert.NotEqual(one.Sum, other.Sum);
        other.SetState(second, running);

        Assert.Equal((one.Sum, one.JobSize, 0L, 0), (other.Sum, other.JobSize, one.UnhandledSize, one.UnhandledSums.Count));
    }

    [Fact]
    public void A_flood_of_unhandled_events_drops_only_its_own_oldest()
    {
        JobTable table = new(Room);
        table.SetEpoch(table.QueueOf(ByteString.FromText("q"))!, 1);
        (Job job, Job rare, Job oldest) = (Add(table, "q", 1), Add(table, "rare", 2), Add(table, "flood", 3));

        Job newest = Enumerable.Range(4, 1000).Select(time => Add(table, "flood", (ulong)time)).ToList()[^1];

        Assert.Equal([job, rare, null, newest], new[] { job, rare, oldest, newest }.Select(one => table.Find(one.Id)));
        Assert.Equal(1001UL, newest.Queue.DroppedCount + (ulong)newest.Queue.Open.Count);
        Assert.InRange(table.UnhandledSize, 1, Room / 2);
    }

    [Fact]
    public void Invented_names_never_displace_a_queue()
    {
        JobTable table = new(long.MaxValue / 4);
        JobQueue queue = table.QueueOf(ByteString.FromText("q"))!;
        table.SetEpoch(queue, 1);

        Assert.All(Enumerable.Range(1, 3 * JobHello.JobNameCountMax), time => Add(table, $"name{time}", (ulong)time));

        Assert.Equal((JobHello.JobNameCountMax, queue), (table.Queues.Count, table.Find(queue.Name)));
    }

    [Fact]
    public void A_job_that_has_waited_longer_than_all_completions_keeps_its_tombstone()
    {
        CompletionIndex completions = new(countMax: 2 * BlockChecksums.BlockSize);
        Assert.All(Enumerable.Range(1024, 3 * 1024), time => completions.Add(new EventId((ulong)time, 1)));

        completions.Add(new EventId(7, 1));

        Assert.True(completions.Contains(new EventId(7, 1)) && completions.Contains(new EventId(4095, 1)));
        Assert.False(completions.Contains(new EventId(1024, 1)));
        Assert.InRange(completions.Count, 1, 2 * BlockChecksums.BlockSize);
    }

    private static JobCompletion Done(EventId id) => new(id, JobOutcome.Ok, 7, 1000);

    private static Job Add(JobTable table, string name, ulong time)
    {
        UserEvent userEvent = new(time, ByteString.FromText(name), null, coalesce: false);
        Job job = new(userEvent.Id, userEvent, table.QueueOf(userEvent.Name)!);
        Assert.True(table.TryAdd(job));
        return job;
    }
}
