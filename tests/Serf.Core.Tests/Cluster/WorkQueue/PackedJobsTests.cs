using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Replication;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Core.Tests.Cluster.WorkQueue;

/// <summary>The job table packs events without a handler, and nothing but its memory shows that.</summary>
public sealed class PackedJobsTests
{
    private const int Count = 6000;

    private readonly Dictionary<EventId, Job> _expected = [];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_table_keeps_the_same_events_as_a_plain_dictionary(int seed)
    {
        Random random = new(seed);
        JobTable table = new(Limits.JobRoomMax);
        JobQueue[] queues = [QueueOf(table, "mail"), QueueOf(table, "scan")];
        for (ulong time = 1; time <= Count; time++)
        {
            // A few events arrive late.
            JobQueue queue = queues[random.Next(queues.Length)];
            ulong first = queue.HandledUntil + 1;
            Add(table, queue, random.Next(50) == 0 ? (ulong)random.NextInt64((long)first, (long)time + 1) : time, time);
            if (random.Next(100) == 0)
            {
                Change(table, queue, random, time);
            }
        }

        Assert.All(queues, static queue => Assert.NotEmpty(queue.Packed));
        AssertExpected(table);
        Array.ForEach(queues, queue => table.SetEpoch(queue, 1));
        Assert.Equal(0, table.UnhandledSize);
        Assert.Equal(
            _expected.Keys.ToHashSet(),
            queues.SelectMany(static queue => queue.Open).Select(static job => job.Id).ToHashSet());
    }

    [Fact]
    public void A_full_table_drops_and_counts_the_oldest_and_keeps_few_objects()
    {
        JobTable table = new(room: 1024 * 1024);
        JobQueue queue = QueueOf(table, "mail");
        for (ulong number = 0; number < Count; number++)
        {
            // Two senders' events arrive in turns, so the packed ranges overlap.
            Add(table, queue, (number / 2000 * 2000) + (number % 1000 * 2) + (number / 1000 % 2) + 1, number);
        }

        Assert.InRange(table.UnhandledSize, (table.Room / 2) - queue.Newest!.Size, table.Room / 2);
        Assert.InRange(queue.Open.Count, 1, PackedJobs.CountMax);
        Forget(job => job.Id.Time <= queue.DroppedCount);
        AssertExpected(table);
    }

    [Fact]
    public void Events_with_a_time_limit_stay_where_their_timer_finds_them()
    {
        JobTable table = new(Limits.JobRoomMax);
        JobQueue queue = QueueOf(table, "mail");
        for (ulong time = 1; time <= Count; time++)
        {
            Add(table, queue, time, time, lifetime: time == 1000 ? 60U : 0);
        }

        Job expiring = Assert.Single(table.Expiring);
        Assert.Same(expiring, table.Find(expiring.Id));
        AssertExpected(table);
    }

    private static JobQueue QueueOf(JobTable table, string name) => table.QueueOf(ByteString.FromText(name))!;

    private static string Describe(Job job) =>
        $"{job.Id} {job.Event.Id} {job.Queue.Name} {job.Event.Sender} {job.Event.Origin} {job.Event.Position} "
        + $"{job.AcceptedAt} {job.CameAt.Nanoseconds}";

    private void Add(JobTable table, JobQueue queue, ulong time, ulong number, uint lifetime = 0)
    {
        UserEvent userEvent = new(time, queue.Name, BitConverter.GetBytes(number), coalesce: false)
        {
            Sender = ByteString.FromText("ci"),
            Origin = new EventOrigin(7, 1000 + (long)number, time - 1, lifetime),
            Position = number,
        };
        Job job = new(userEvent.Id, userEvent, queue) { AcceptedAt = 2000 + (long)number, CameAt = new((long)number) };
        Assert.Null(table.Find(job.Id));
        Assert.True(table.TryAdd(job));
        _expected.Add(job.Id, job);
    }

    private void Change(JobTable table, JobQueue queue, Random random, ulong now)
    {
        EventId id = _expected.Keys.ElementAt(random.Next(_expected.Count));
        switch (random.Next(3))
        {
            case 0:
                Assert.Equal(Describe(_expected[id]), Describe(table.End(new JobCompletion(id, JobOutcome.Ok, 1, 1))!));
                _expected.Remove(id);
                break;
            case 1:
                JobTable other = new(Limits.JobRoomMax);
                ulong block = BlockChecksums.BlockOf(id.Time);
                other.Completions.Add(id);
                Assert.Equal(id, Assert.Single(table.End(block, other.Completions.KeysOf(block))).Id);
                _expected.Remove(id);
                break;
            default:
                table.RecordHandled(queue, (ulong)random.NextInt64((long)now / 2));
                Forget(job => job.Queue == queue && job.Id.Time <= queue.HandledUntil);
                break;
        }
    }

    private void Forget(Func<Job, bool> isGone) =>
        _expected.Values.Where(isGone).ToList().ForEach(job => _expected.Remove(job.Id));

    private void AssertExpected(JobTable table)
    {
        IEnumerable<Job> listed = Enumerable.Range(0, (Count / BlockChecksums.BlockSize) + 1)
            .SelectMany(block => table.JobsOf((ulong)block, static _ => true));
        Assert.Equal(_expected.Values.Order(Job.ById).Select(Describe), listed.Select(Describe));

        BlockChecksums sums = new();
        foreach (Job job in _expected.Values)
        {
            sums.Add(BlockChecksums.BlockOf(job.Id.Time), job.Id.Mixed ^ job.State.Mixed);
        }

        table.Verify();
        Assert.Equal(sums.Total, table.UnhandledSums.Total);
        Assert.Equal(_expected.Values.Sum(static job => job.Size), table.UnhandledSize);
        Assert.Equal(_expected.Count, table.Queues.Sum(static queue => queue.OpenCount));
    }
}
