using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Jobs.Alarms;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Fixtures;

/// <summary>
/// A sender with an event store, workers of the queue "mail", and a node without a store, in virtual time. It looks at
/// the alarms of all nodes four times a second. Times are in seconds.
/// </summary>
internal sealed class QueueAlarmScenario : AgentObserver
{
    public const string Crash = "exit status 1: KeyError";

    private const double Step = 0.25;

    // As the agent restarts a persistent handler that has exited.
    private static readonly Backoff _restartDelay = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(30));

    private readonly Dictionary<Script, int> _exitCounts = [];
    private int _sentCount;

    /// <param name="options">Those of the handler.</param>
    public QueueAlarmScenario(int workerCount, string options = "retries:50", bool isPersistent = false)
    {
        // One more machine can join later.
        Cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: workerCount + 3));
        Cluster.Observers.Add(this);
        Sender = Cluster.Add();
        Workers = [.. Enumerable.Range(0, workerCount).Select(_ => Cluster.Add())];
        foreach (Machine worker in Workers)
        {
            worker.Handlers.Add($"one:mail,{options}=work");
            worker.HasPersistentHandlers = isPersistent;
        }

        Cluster.Add().Store = null;
        Cluster.Form(Cluster.Machines.Count);
        Cluster.Run(65);
    }

    public static ByteString Queue { get; } = ByteString.FromText("mail");

    public SimCluster Cluster { get; }

    public Machine Sender { get; }

    public List<Machine> Workers { get; }

    public Predicate<SimRun> Fails { get; set; } = static _ => false;

    /// <summary>A run that fails does so before the handler has read its job.</summary>
    public bool CannotStart { get; set; }

    public string Failure { get; set; } = Crash;

    public double SuccessTime { get; set; } = 0.1;

    public double FailureTime { get; set; } = 0.05;

    public int FailureCount { get; private set; }

    public int OpenCount => Sender.Agent!.Host.Serf.Jobs.Queues.CountOpen(Queue);

    /// <summary>The jobs are numbered from 0.</summary>
    public static int NumberOf(SimRun run) => BitConverter.ToInt32(run.Event.Payload);

    public static List<Alarm> AlarmsOn(SimAgent agent) => QueueAlarms.Of(agent.Host.Serf.Jobs.WorkQueue.Conditions.List(agent.Now));

    public override void OnRunStarted(SimRun run)
    {
        if (!Fails(run))
        {
            run.Duration = TimeSpan.FromSeconds(SuccessTime);
            _exitCounts.Remove(run.Script);
            return;
        }

        FailureCount++;
        run.Failure = Failure;
        run.HasNotStarted = CannotStart;
        run.Duration = TimeSpan.FromSeconds(FailureTime);

        // The simulator has no programs to restart, so the delay passes within the next run.
        if (run.Machine.HasPersistentHandlers)
        {
            if (_exitCounts.TryGetValue(run.Script, out int count))
            {
                run.Duration += _restartDelay.DelayAfter(count - 1);
            }

            _exitCounts[run.Script] = count + 1;
        }
    }

    public void Send(int count)
    {
        for (int index = 0; index < count; index++)
        {
            Sender.Agent!.Send(
                Queue, BitConverter.GetBytes(_sentCount), coalesce: false, static (_, error) => Scenarios.Require(error));
            _sentCount++;
        }
    }

    /// <summary>Within this time, each node comes to have exactly the alarms of these kinds.</summary>
    public void Await(double seconds, params string[] kinds) => Cluster.RunUntil(() => Dissent(kinds), seconds, Step);

    /// <summary>For this time, each node has exactly the alarms of these kinds.</summary>
    public void Stay(double seconds, params string[] kinds)
    {
        for (double time = 0; time < seconds; time += Step)
        {
            Cluster.Run(Step);
            if (Dissent(kinds) is { } dissent)
            {
                Assert.Fail($"after {time} s, {dissent}");
            }
        }
    }

    private string? Dissent(string[] kinds)
    {
        foreach (SimAgent agent in Cluster.Agents)
        {
            List<Alarm> alarms = AlarmsOn(agent);
            if (!alarms.Select(static alarm => alarm.Kind).SequenceEqual(kinds))
            {
                return $"{agent} has the alarms [{string.Join("; ", alarms.Select(static alarm => alarm.Line))}]";
            }
        }

        return null;
    }
}
