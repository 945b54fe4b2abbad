using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>When the wait for a job ends, whom it asks, and its verdict. The machine in slot 0 sends the jobs.</summary>
public sealed class AwaitedJobTests
{
    private const string Worker = "one:queue,retries:0=work";
    private const string Listener = "user:queue=listen";
    private const string Idle = "user:other=idle";

    // A few of the simulator's packets and threads. Updates for all members are gathered for 50 ms.
    private static readonly TimeSpan _prompt = TimeSpan.FromMilliseconds(25);
    private static readonly ByteString _queue = ByteString.FromText("queue");

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 10));
    private readonly List<SimRun> _runs = [];
    private Action<SimRun> _program = static _ => { };
    private int _sentCount;

    private SimAgent Sender => _cluster.Machines[0].Agent!;

    [Theory]
    [InlineData(null)]
    [InlineData(SimRun.ExitFailure)]
    public void A_wait_ends_with_the_job_and_asks_only_its_worker(string? failure)
    {
        Form([Worker, Worker, Worker, Worker, Idle, Idle]);
        _program = run => run.Failure = failure;

        // Further failures in a row would make a worker back off.
        for (int count = 0; count < (failure is null ? 10 : 2); count++)
        {
            List<int> before = ReportCounts();

            Client client = Finish(Send());

            SimRun run = _runs[^1];
            Assert.InRange(client.EndedAt - run.SeenAt, TimeSpan.Zero, _prompt);

            // If two workers claim the job at once, the sender may have asked the one that then loses.
            List<int> asked = AskedSince(before);
            int rival = asked.Find(slot => slot is >= 1 and <= 4 && slot != run.Machine.Slot);
            Assert.Equal([0, run.Machine.Slot], asked.Where(slot => slot == 0 || slot != rival));
            Assert.Equal(failure is null ? OutcomeVerdict.Success : OutcomeVerdict.TooFew, client.Outcome.Verdict);
            Assert.Equal(failure ?? "", Assert.Single(client.Of(run.Machine).Results).Failure);
            Assert.Equal(
                "Elsewhere Elsewhere Elsewhere Ended NoHandler NoHandler NoHandler",
                string.Join(' ', client.Outcome.Reports.Values.Select(static one => $"{one.State}").Order()));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void A_later_wait_on_any_node_asks_only_the_worker(int slot)
    {
        Form([Worker, Worker, Idle, Idle]);
        EventId id = Finish(Send()).Id;
        _cluster.Run(1);
        List<int> before = ReportCounts();

        Client client = Finish(Watch(_cluster.Machines[slot].Agent!, id));

        Assert.Equal(new[] { slot, _runs[0].Machine.Slot }.Order(), AskedSince(before));
        Assert.Single(client.Of(_runs[0].Machine).Results);
    }

    [Fact]
    public void A_request_for_the_workers_result_asks_nobody_else()
    {
        Form([Worker, Worker]);
        EventId id = Finish(Send()).Id;
        Machine worker = _runs[0].Machine;
        List<int> before = ReportCounts();

        Client client = Finish(Watch(Sender, id, only: worker.Name));

        Assert.Equal([worker.Slot], AskedSince(before));
        Assert.True(client.Of(worker).IsSuccess);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public void The_waits_for_a_burst_of_jobs_hardly_search_a_store(int runMilliseconds)
    {
        Form([Worker, Worker]);
        _program = run => run.Duration = TimeSpan.FromMilliseconds(runMilliseconds);

        List<Client> clients = [.. Enumerable.Range(0, 64).Select(_ => Send())];

        Assert.All(clients, client => Assert.Equal(OutcomeVerdict.Success, Finish(client).Outcome.Verdict));

        // A request can come between the end of a job and the record of its run.
        Assert.InRange(_cluster.Machines.Sum(static one => one.Agent!.Store!.SearchCount), 0, 2);
    }

    [Fact]
    public void The_senders_report_on_a_waiting_job_looks_at_no_other_job()
    {
        Form([Worker]);
        _program = static run => run.Duration = TimeSpan.FromMinutes(1);
        Finish(Send(limitSeconds: 1));
        EventId id = Finish(Send(limitSeconds: 1)).Id;
        QueueAdministration jobs = (QueueAdministration)Sender.Host.Serf.Jobs.Queues;
        _cluster.World.Verifies = false;
        long before = jobs.VisitCount;
        List<EventReport> reports = [];

        Sender.Enter(_ => Sender.Results.Report(id, reports.Add));
        _cluster.RunUntil(() => reports.Count == 0 ? "there is no report" : null, seconds: 1, step: 0.001);

        Assert.Equal(RunState.NoHandler, Assert.Single(reports).State);
        Assert.Equal(before, jobs.VisitCount);
    }

    [Fact]
    public void A_worker_that_has_just_died_does_not_delay_the_wait()
    {
        Form([Worker, Worker, Worker]);
        _cluster.Machines[2].Agent!.Kill(isPowerLost: true);

        Client client = Finish(Send());

        Assert.Equal(OutcomeVerdict.Success, client.Outcome.Verdict);
        Assert.InRange(client.EndedAt - _runs[0].SeenAt, TimeSpan.Zero, _prompt);
    }

    [Theory]
    [InlineData(true, 20, OutcomeVerdict.Success)]
    [InlineData(false, 20, OutcomeVerdict.Success)]
    [InlineData(true, 300, OutcomeVerdict.JobQueued)]
    [InlineData(false, 300, OutcomeVerdict.JobQueued)]
    internal void The_wait_outlasts_the_only_worker(bool isOrderly, int downSeconds, OutcomeVerdict verdict)
    {
        Form([Worker, Idle]);
        _program = run => run.Duration = TimeSpan.FromSeconds(_runs.Count == 1 ? 5 : 0.01);
        Finish(Send(limitSeconds: 0.1));
        Client client = Send();
        _cluster.Run(1);

        _cluster.Restart(_cluster.Machines[1].Agent!, isOrderly, downSeconds);

        Assert.Equal(verdict, Finish(client).Outcome.Verdict);
    }

    [Theory]
    [InlineData(null, SimRun.ExitFailure, 0.2, OutcomeVerdict.Success)]
    [InlineData(null, null, 600, OutcomeVerdict.Success)]
    [InlineData(SimRun.ExitFailure, null, 0.2, OutcomeVerdict.TooFew)]
    internal void Other_handlers_neither_decide_nor_hold_up_the_wait(
        string? ofJob, string? ofOthers, double seconds, OutcomeVerdict verdict)
    {
        _program = run => (run.Duration, run.Failure) =
            run.Handler == "listen" ? (TimeSpan.FromSeconds(seconds), ofOthers) : (run.Duration, ofJob);
        Form([Worker, "user:queue,retries:0=listen"]);
        AddHandler(_cluster.Machines[1], "user=listen");
        Instant start = Sender.Now;

        Client client = Finish(Send());

        Assert.Equal((verdict, 1), (client.Outcome.Verdict, client.Outcome.CountedCount));
        Assert.Equal(seconds < 1 ? RunState.Ended : RunState.Waiting, client.Of(_cluster.Machines[2]).State);
        Assert.InRange((client.EndedAt - start).TotalSeconds, 0, 3);
    }

    [Theory]
    [InlineData("nothing", OutcomeVerdict.JobQueued)]
    [InlineData("cancel", OutcomeVerdict.JobWithoutResult)]
    [InlineData("worker", OutcomeVerdict.Success)]
    internal void The_wait_goes_on_when_all_nodes_have_run_their_handlers_for_all_events(
        string then, OutcomeVerdict verdict)
    {
        Form(["user=listen"]);
        AddHandler(_cluster.Machines[0], "user=listen");
        Sender.Enter(node => Assert.Null(node.Jobs.Queues.Create(_queue, Sender.Now)));
        _cluster.Run(2);
        Client client = Send(limitSeconds: 20);
        _cluster.Run(5);
        Assert.Equal(Instant.Never, client.EndedAt);

        if (then == "cancel")
        {
            Sender.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(client.Id, Sender.Now)));
        }
        else if (then == "worker")
        {
            AddHandler(_cluster.Machines[1], Worker);
        }

        Assert.Equal(verdict, Finish(client).Outcome.Verdict);
    }

    [Theory]
    [InlineData(null, OutcomeVerdict.Success)]
    [InlineData(SimRun.ExitFailure, OutcomeVerdict.JobWithoutResult)]
    internal void A_run_that_outlasts_its_cancel_decides(string? failure, OutcomeVerdict verdict)
    {
        _program = run => (run.Duration, run.Failure) = (TimeSpan.FromSeconds(10), failure);
        Form([Worker]);
        Client client = Send();
        _cluster.Run(2);

        Sender.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(client.Id, Sender.Now)));

        Assert.Equal(verdict, Finish(client).Outcome.Verdict);
    }

    [Fact]
    public void The_failed_runs_of_other_workers_are_reported()
    {
        Form(["one:queue,retries:1=work", "one:queue,retries:1=work"]);
        _program = run => run.Failure = _runs.Count == 1 ? SimRun.ExitFailure : null;

        Client first = Finish(Send());
        Client later = Finish(Watch(Sender, first.Id));

        Assert.All([first, later], client =>
        {
            Assert.Equal((OutcomeVerdict.Success, 1), (client.Outcome.Verdict, client.Outcome.CountedCount));
            Assert.Equal(SimRun.ExitFailure, Assert.Single(client.Of(_runs[0].Machine).Results).Failure);
            Assert.True(client.Of(_runs[1].Machine).IsSuccess);
        });
    }

    [Theory]
    [InlineData(0.1)]
    [InlineData(5)]
    public void A_job_that_waits_for_a_free_worker_costs_no_requests(double limitSeconds)
    {
        Form([Worker, Worker, Idle]);
        _program = static run => run.Duration = TimeSpan.FromMinutes(1);
        Finish(Send(limitSeconds: 1));
        Finish(Send(limitSeconds: 1));
        List<int> before = ReportCounts();

        Client client = Finish(Send(limitSeconds));

        Assert.Equal(OutcomeVerdict.JobQueued, client.Outcome.Verdict);
        Assert.Equal(RunState.NoHandler, client.Of(_cluster.Machines[3]).State);
        Assert.Equal([0], AskedSince(before));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_becomes_a_worker_during_the_wait_reports_its_run(bool hasBusyWorker)
    {
        Form([Worker, Idle]);
        if (hasBusyWorker)
        {
            _program = static run => run.Duration = TimeSpan.FromSeconds(run.Machine.Slot == 1 ? 60 : 0.01);
            Finish(Send(limitSeconds: 1));
        }
        else
        {
            _cluster.Machines[1].Handlers.Clear();
            _cluster.Machines[1].Agent!.Reload();
            _cluster.Run(1);
        }

        Client client = Send();
        _cluster.Run(hasBusyWorker ? 0.1 : 3);
        _cluster.Machines[2].Handlers.Add(Worker);
        _cluster.Machines[2].Agent!.Reload();

        Assert.Equal("work", Assert.Single(Finish(client).Of(_cluster.Machines[2]).Results).Command);
    }

    [Fact]
    public void The_result_passes_a_broken_link_to_the_worker()
    {
        Form([Worker, Idle, Idle]);
        _cluster.Cut(0, 1, double.PositiveInfinity);
        _cluster.Cut(1, 0, double.PositiveInfinity);

        Client client = Finish(Send());

        Assert.True(client.Of(_cluster.Machines[1]).IsSuccess);
        Assert.InRange(client.EndedAt - _runs[0].SeenAt, TimeSpan.Zero, TimeSpan.FromSeconds(1.5));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(SimRun.ExitFailure)]
    public void The_table_tells_its_clients_of_the_end(string? failure)
    {
        Form([Worker, Worker]);
        _program = run => (run.Duration, run.Failure) = (TimeSpan.FromSeconds(3), failure);
        EventId id = Finish(Send(limitSeconds: 0.1)).Id;
        Instant start = Sender.Now;
        List<Instant> ends = [];

        Assert.True(AwaitEnd(id, seconds: 10, ends.Add));
        Assert.True(AwaitEnd(id, seconds: 1, ends.Add));
        _cluster.Run(20);

        Assert.Equal(2, ends.Count);
        Assert.InRange(ends[0] - start, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1) + _prompt);
        Assert.InRange(ends[1] - _runs[0].SeenAt, TimeSpan.Zero, _prompt);
        Assert.False(AwaitEnd(id, seconds: 10, ends.Add));
    }

    [Fact]
    public void The_table_holds_a_limited_number_of_waits_for_a_limited_time()
    {
        Form([Worker]);
        _program = static run => run.Duration = TimeSpan.FromHours(1);
        EventId id = Finish(Send(limitSeconds: 0.1)).Id;
        int heldCount = 0;

        Sender.Enter(node =>
        {
            while (node.Jobs.Ends.TryBegin(id, TimeSpan.MaxValue, _ => heldCount--, Sender.Now))
            {
                heldCount++;
            }
        });

        Assert.Equal(JobEndWaits.CountMax, heldCount);
        _cluster.Run(61);
        Assert.Equal(0, heldCount);
    }

    private void Form(List<string> handlers)
    {
        // The tests measure how long the protocol takes.
        (_cluster.World.DisksStall, _cluster.World.ThreadsStall) = (false, false);
        _cluster.Observers.Add(new Runs(this));
        _cluster.Add();
        foreach (string handler in handlers)
        {
            _cluster.Add().Handlers.Add(handler);
        }

        _cluster.Form(_cluster.Machines.Count);
        _cluster.Run(90);
    }

    private void AddHandler(Machine machine, string handler)
    {
        machine.Handlers.Add(handler);
        machine.Agent!.Reload();
        _cluster.Run(5);
    }

    private Client Send(double limitSeconds = 60)
    {
        Client client = new(Sender, TimeSpan.FromSeconds(limitSeconds));
        _sentCount++;
        Sender.Send(_queue, BitConverter.GetBytes(_sentCount), coalesce: false, Begin, isAwaited: true);
        return client;

        void Begin(EventId id, string? error)
        {
            Assert.Null(error);
            client.Begin(id, only: "");
        }
    }

    private static Client Watch(SimAgent agent, EventId id, string only = "")
    {
        Client client = new(agent, TimeSpan.FromMinutes(1));
        client.Begin(id, only);
        return client;
    }

    private Client Finish(Client client)
    {
        _cluster.RunUntil(() => client.EndedAt == Instant.Never ? "the wait goes on" : null, seconds: 70, step: 0.001);
        client.Outcome.Verify();
        return client;
    }

    private bool AwaitEnd(EventId id, int seconds, Action<Instant> onEnded)
    {
        bool isHeld = false;
        Sender.Enter(node => isHeld = node.Jobs.Ends.TryBegin(id, TimeSpan.FromSeconds(seconds), onEnded, Sender.Now));
        return isHeld;
    }

    private List<int> ReportCounts() => _cluster.Machines.ConvertAll(static one => one.Agent!.Results.ReportCount);

    private List<int> AskedSince(List<int> before) =>
        [.. Enumerable.Range(0, before.Count).Where(slot => ReportCounts()[slot] > before[slot])];

    private sealed class Client(SimAgent agent, TimeSpan limit) : IResultSink
    {
        public EventId Id { get; private set; }

        public EventOutcome Outcome { get; } = new(Expectation.All);

        public Instant EndedAt { get; private set; } = Instant.Never;

        public EventReport Of(Machine machine) => Outcome.Reports[machine.Name];

        public void Begin(EventId id, string only)
        {
            Id = id;
            agent.Enter(node => Assert.Null(node.BeginRunWatch(
                id, follows: true, retry: default, outputSizeMax: 0, limit, this, agent.Now, ByteString.FromText(only))));
        }

        public void Reported(ByteString node, EventReport report) => Outcome.Add(node.ToString(), report);

        public void Concluded(EventFate fate) => Outcome.Add(fate);

        public void Ended() => EndedAt = agent.Now;
    }

    private sealed class Runs(AwaitedJobTests test) : AgentObserver
    {
        public override void OnRunStarted(SimRun run)
        {
            run.Duration = TimeSpan.FromMilliseconds(1);
            test._runs.Add(run);
            test._program(run);
        }
    }
}
