using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Jobs;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Fixtures;

/// <summary>A sender, a worker and a third node, which tests may change before they form. Times are in seconds.</summary>
internal sealed class DelayScenario : AgentObserver
{
    public const long Hour = 3_600_000;

    private int _orderCount;

    public DelayScenario(string handler = "one:mail=work")
    {
        Cluster.Observers.Add(this);
        (Sender, Worker, Third) = (Cluster.Add(), Cluster.Add(), Cluster.Add());
        Worker.Handlers.Add(handler);
    }

    public static ByteString Queue { get; } = ByteString.FromText("mail");

    public SimCluster Cluster { get; } = new(SimCluster.NewWorld(seed: 1, machineCountMax: 9));

    public Machine Sender { get; }

    public Machine Worker { get; }

    public Machine Third { get; }

    public List<SimRun> Runs { get; } = [];

    public Action<SimRun> Program { get; set; } = static _ => { };

    public Instant Now => Cluster.World.Now;

    public static QueueSummary SummaryOn(Machine machine) =>
        machine.Agent!.Host.Serf.Jobs.Queues.Summarize(Queue, machine.Agent.Now)!;

    public static EventTarget Target(double delay, params Machine[] nodes) =>
        EventTarget.Of([.. nodes.Select(static one => ByteString.FromText(one.Name))], [])
            .WithDelay(TimeSpan.FromSeconds(delay));

    public override void OnRunStarted(SimRun run)
    {
        run.Duration = TimeSpan.FromMilliseconds(1);
        Runs.Add(run);
        Program(run);
    }

    public void Form()
    {
        Cluster.Form(Cluster.Machines.Count);
        Cluster.Run(5);
    }

    public void Run(double seconds) => Cluster.Run(seconds);

    public EventOrder Order(double delay) => Order(Target(delay));

    public EventOrder Order(EventTarget target) =>
        new(target.Bytes.IsEmpty ? Queue : target.AddTo(Queue), BitConverter.GetBytes(_orderCount++));

    public EventOrder Signed(double delay, TimeSpan limit)
    {
        EventTarget target = Target(delay);
        EventOrder order = Order(target);
        SignedContent content = new(SignedKind.Event, Queue, target.Bytes, order.Payload);
        Signature signature = SimSigner.Sign(content, Sender.Agent!.RightTime, limit, SimSigner.Key);
        return order with { WireName = target.AddTo(signature.AddTo(Queue)) };
    }

    public SentJob Send(double delay) => Send(Order(delay));

    public SentJob Send(EventOrder order, Machine? sender = null)
    {
        SentJob job = TrySend(order, sender);
        Assert.Null(job.Rejection);
        return job;
    }

    public SentJob TrySend(EventOrder order, Machine? sender = null)
    {
        Instant calledAt = Now;
        SentJob? job = null;
        (sender ?? Sender).Agent!.Enter(node => node.Send(
            order, (receipt, rejection) => job = new SentJob(order, receipt, rejection, calledAt), Now));
        Cluster.RunUntil(() => job is null ? "the sender gets no answer" : null, seconds: 10, step: 0.01);
        return job!;
    }

    /// <summary>Runs until the job has had its time, and checks that it has run once, just then.</summary>
    public void AssertPunctual(SentJob job, double slack = 1)
    {
        double delay = new UserEvent(0, job.Order.WireName, null, coalesce: false).Delay.TotalSeconds;
        Run(Math.Max(delay + slack + 2 - (Now - job.CalledAt).TotalSeconds, 0));
        Assert.InRange(Assert.Single(StartsOf(job)), delay, delay + slack);
    }

    /// <returns>The seconds from the call until each run.</returns>
    public List<double> StartsOf(SentJob job) =>
    [
        .. Runs.Where(run => run.Event.Payload.AsSpan().SequenceEqual(job.Order.Payload))
            .Select(run => (run.StartedAt - job.CalledAt).TotalSeconds),
    ];

    public void KillAll()
    {
        // Only the sender has synced a job when it confirms it.
        Run(SimAgent.SyncTime.TotalSeconds);
        Cluster.Agents.ToList().ForEach(static agent => agent.Kill(isPowerLost: true));
    }

    public void StartAll() => Cluster.Present.ToList().ForEach(Cluster.Start);
}

internal sealed record SentJob(EventOrder Order, EventReceipt Receipt, EventRejection? Rejection, Instant CalledAt);
