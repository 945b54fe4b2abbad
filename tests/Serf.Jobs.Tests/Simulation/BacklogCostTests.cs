using System;
using System.Linq;
using Serf.Cluster;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>No step costs more for a backlog that it does not concern. The cost is the number of jobs looked at.</summary>
[Trait("Category", "Long")]
public sealed class BacklogCostTests(ITestOutputHelper output)
{
    private const int SmallBacklog = 300;
    private const int FurtherBacklog = 30 * PassedJobs.RangeSize;
    private const int QuickCount = 300;
    private const double Interval = 0.01;

    private static readonly ByteString _quick = ByteString.FromText("quick");

    [Theory]
    [InlineData("slow", false)]
    [InlineData("failing", false)]
    [InlineData("slow", true)]
    [InlineData("quick", true)]
    public void A_quick_job_costs_the_same_beside_a_backlog(string queue, bool isForOtherNode)
    {
        Fleet fleet = new();
        ByteString name = ByteString.FromText(queue);
        if (isForOtherNode)
        {
            name = EventTarget.Of([fleet.Sender.Host.Name], []).AddTo(name);
        }

        fleet.AddBacklog(name, SmallBacklog);
        long small = fleet.VisitsOfQuickJob();
        fleet.AddBacklog(name, FurtherBacklog);
        long large = fleet.VisitsOfQuickJob();

        output.WriteLine($"cost: {small} and {large} visits");
        Assert.InRange(large - small, -FurtherBacklog / 20, FurtherBacklog / 20);
    }

    [Fact]
    public void Asking_for_a_job_that_has_ended_costs_the_same_beside_events_without_a_handler()
    {
        Fleet fleet = new();
        fleet.AddBacklog(ByteString.FromText("unhandled"), 1);
        long small = BytesOfQuestion();
        fleet.AddBacklog(ByteString.FromText("unhandled"), SmallBacklog);

        Assert.InRange(BytesOfQuestion(), 1, small + 1000);

        long BytesOfQuestion()
        {
            IJobQueues jobs = fleet.Sender.Host.Serf.Jobs.Queues;
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Null(jobs.Find(new EventId(1, 1)));
            Assert.Equal(0, jobs.Summarize(_quick, fleet.Sender.Now)!.WaitingCount);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact]
    public void Hundreds_of_retries_in_a_row_all_run_although_a_worker_dies()
    {
        QueueAlarmScenario queue = new(workerCount: 3, "retries:50,concurrency:4")
        {
            Fails = static run => run.Invocation.Attempt == 1 && QueueAlarmScenario.NumberOf(run) % 2 == 0,
            SuccessTime = 0.001,
            FailureTime = 0.001,
        };
        queue.Send(600);
        queue.Cluster.RunUntil(() => RetryingCount() > PassedJobs.RangeSize ? null : "few jobs await a retry");

        queue.Workers[0].Agent!.Kill(isPowerLost: true);

        queue.Cluster.RunUntil(() => queue.OpenCount == 0 ? null : $"{queue.OpenCount} jobs are open", seconds: 60);

        int RetryingCount() =>
            queue.Sender.Agent!.Host.Serf.Jobs.Queues.Summarize(QueueAlarmScenario.Queue, queue.Cluster.World.Now)!.RetryingCount;
    }

    /// <summary>A sender, and two workers of three queues.</summary>
    private sealed class Fleet : AgentObserver
    {
        private int _sentCount;
        private int _quickCount;

        public Fleet()
        {
            Cluster.World.Verifies = false;
            Cluster.Observers.Add(this);
            Cluster.Add();
            string[] handlers = ["one:quick=quick", "one:slow=slow", "one:failing,retries:50=failing"];
            Cluster.Add().Handlers.AddRange(handlers);
            Cluster.Add().Handlers.AddRange(handlers);
            Cluster.Form(3);
            Cluster.Run(10);
        }

        public SimCluster Cluster { get; } = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));

        public SimAgent Sender => Cluster.Machines[0].Agent!;

        private long VisitCount => Cluster.Agents.Sum(static one => ((QueueAdministration)one.Host.Serf.Jobs.Queues).VisitCount);

        public override void OnRunStarted(SimRun run)
        {
            string queue = run.Event.Name.ToString();
            run.Duration = queue == "slow" ? TimeSpan.FromHours(1) : TimeSpan.FromMilliseconds(0.1);
            run.Failure = queue == "failing" ? "exit status 1" : null;
            _quickCount += queue == "quick" ? 1 : 0;
        }

        public void AddBacklog(ByteString wireName, int count)
        {
            for (int index = 0; index < count; index++)
            {
                Send(wireName);
                Cluster.Run(0.0005);
            }

            Cluster.Run(5);
        }

        public long VisitsOfQuickJob()
        {
            // A free worker looks at a backlog on a timer, also while no job comes.
            long countAtStart = VisitCount;
            Cluster.Run(QuickCount * Interval);
            long countBefore = VisitCount;
            long idleCount = countBefore - countAtStart;
            _quickCount = 0;
            for (int index = 0; index < QuickCount; index++)
            {
                Send(_quick);
                Cluster.Run(Interval);
            }

            Cluster.RunUntil(() => _quickCount == QuickCount ? null : "quick jobs wait", seconds: 3);
            return (VisitCount - countBefore - idleCount) / QuickCount;
        }

        private void Send(ByteString wireName) => Sender.Send(
            wireName, BitConverter.GetBytes(_sentCount++), coalesce: false, static (_, error) => Scenarios.Require(error));
    }
}
