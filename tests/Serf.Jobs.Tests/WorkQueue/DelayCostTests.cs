using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>Many jobs with different delays cost no work until they are due, and little memory.</summary>
[Trait("Category", "Long")]
public sealed class DelayCostTests(ITestOutputHelper output)
{
    private const int Count = 100_000;

    private readonly DelayScenario _mail = new();

    private long VisitCount => _mail.Cluster.Agents.Sum(static one => ((QueueAdministration)one.Host.Serf.Jobs.Queues).VisitCount);

    [Fact]
    public void They_share_their_pages_and_their_memory_returns()
    {
        JobTable table = new(room: 32 << 20);
        JobQueue queue = table.QueueOf(Queue)!;
        table.SetEpoch(queue, 1);
        Random random = new(1);
        for (ulong time = 1; time <= Count; time++)
        {
            ByteString name = new SenderMark(1).AddTo(Target(random.Next(1, 8_000_000)).AddTo(Queue).Span);
            table.Link(new Job(JobMix.EventOf(time, name, size: 60), queue, JobMix.ArrivalAt(time)));
        }

        output.WriteLine($"{HeapSize.Of(table) / Count} bytes for each job");
        Assert.Single(queue.All.Select(static job => job.Packed.Page.Template).Distinct());
        Assert.InRange(HeapSize.Of(table) / Count, 60, 260);

        foreach (Job job in queue.Delayed.ByTime.Take(Count - 1000).ToList())
        {
            table.Open(job);
            table.Unlink(job);
        }

        table.Verify();
        Assert.InRange(HeapSize.Of(table), 1, (1000 * 590) + (64 * 1024));
    }

    [Fact]
    public void Idle_nodes_and_other_jobs_cost_no_more()
    {
        _mail.Cluster.World.Verifies = false;
        _mail.Cluster.Form(2);
        _mail.Run(30);
        Cost before = Measure();

        SendMany(Count, index => 86_400 + index);
        _mail.Run(120);
        Cost after = Measure();

        output.WriteLine($"{before} and {after}");
        Assert.Equal(Count, SummaryOn(_mail.Worker).DelayedCount);
        Assert.Equal(0, after.IdleVisits);
        Assert.InRange(after.IdlePackets, 0, before.IdlePackets * 5 / 4);

        // A comparison of tables that meets a job in flight walks its block, which the last delayed jobs share.
        Assert.InRange(after.JobVisits, 0, (before.JobVisits * 5 / 4) + (2 * BlockChecksums.BlockSize));
        Assert.InRange(after.JobSeconds, 0, before.JobSeconds * 5 / 4);
    }

    [Fact]
    public void Thousands_with_the_same_time_all_run_once()
    {
        _mail.Cluster.World.Verifies = false;
        _mail.Third.Handlers.Add("one:mail=work");
        _mail.Form();

        SendMany(3000, static _ => 30);
        _mail.Run(25);
        Assert.Empty(_mail.Runs);
        _mail.Run(20);

        Assert.Equal((3000, 3000), (_mail.Runs.Count, _mail.Runs.Select(static run => run.Event.Id).Distinct().Count()));
    }

    [Fact]
    public void A_node_that_has_missed_the_end_of_a_job_below_the_floor_drops_it()
    {
        // Such a table keeps 16,384 tombstones.
        _mail.Cluster.Machines.ForEach(static machine => machine.StoreSize = 1 << 20);
        _mail.Cluster.World.Verifies = false;
        _mail.Worker.HasPersistentHandlers = true;
        _mail.Form();
        SentJob job = _mail.Send(400);
        for (int round = 0; round < 10; round++)
        {
            SendMany(2000, static _ => 0);
            _mail.Run(15);
        }

        _mail.Third.Agent!.Stop();
        _mail.AssertPunctual(job);

        // Nobody remembers the update that the node has missed.
        _mail.KillAll();
        _mail.StartAll();
        _mail.Run(60);

        Assert.Equal(JobOutcome.Ok, _mail.Worker.Agent!.Host.Serf.Jobs.Queues.FindEnd(job.Receipt.Id)?.Outcome);
        Assert.Null(_mail.Third.Agent!.Host.Serf.Jobs.Queues.Find(job.Receipt.Id));
    }

    private void SendMany(int count, Func<int, double> delayOf)
    {
        SimAgent sender = _mail.Sender.Agent!;
        for (int index = 0; index < count; index++)
        {
            EventOrder order = _mail.Order(delayOf(index));
            sender.Enter(node => node.Send(order, static (_, rejection) => Assert.Null(rejection), _mail.Now));
            if (index % 100 == 99)
            {
                _mail.Run(0.1);
            }
        }
    }

    private Cost Measure()
    {
        (long visits, long packets) = (VisitCount, _mail.Cluster.PacketCount);
        _mail.Run(120);
        (long idleVisits, long idlePackets) = (VisitCount - visits, _mail.Cluster.PacketCount - packets);

        visits = VisitCount;
        double seconds = 0;
        for (int index = 0; index < 200; index++)
        {
            SentJob job = _mail.Send(0);
            _mail.Cluster.RunUntil(() => _mail.StartsOf(job).Count > 0 ? null : "the job waits");
            seconds += _mail.StartsOf(job).Single();
        }

        return new Cost(idleVisits, idlePackets, VisitCount - visits, seconds);
    }

    private sealed record Cost(long IdleVisits, long IdlePackets, long JobVisits, double JobSeconds);
}
