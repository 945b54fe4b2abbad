using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Simulation.Agents;

/// <summary>The children of a <see cref="SimAgent"/>. Each does what its workload has set in its run.</summary>
internal sealed class AgentProcesses(SimAgent agent, HandlerScheduler scheduler)
{
    public const string StartFailure = "fork/exec: no memory";

    private const int PrintCountMax = 12;

    /// <summary>Those whose exit the agent has not seen yet.</summary>
    public List<SimRun> Running { get; } = [];

    private Machine Machine => agent.Machine;

    private SimCluster Cluster => Machine.Cluster;

    public void Start(Script script, HandlerInvocation invocation)
    {
        if (Cluster.World.Chaos.IsOn && Cluster.Random.Happens(Cluster.FailingStarts))
        {
            script.Complete(invocation, new RunOutcome(StartFailure, IsAttempt: false));
            return;
        }

        SimRun run = new(agent, script, invocation, agent.Now);
        agent.Note($"starts a process for {run.Event.Name} {run.Event.Id}, attempt {invocation.Attempt}");
        Cluster.Tell(observer => observer.OnRunStarted(run));
        Running.Add(run);
        Machine.Runs.Add(run);
        int processCount = Running.Count(static one => one.Script is HandlerQueue { IsWorker: false });
        agent.Host.Require(processCount > Machine.ProcessCountMax ? "too many processes run" : null);
        run.Process = Machine.Processes.Start(agent.Now + run.Duration);
        if (script is HandlerQueue queue && queue.RecorderOf(invocation) is { } source)
        {
            scheduler.RecordProcess(source, run.Process.Process, run.Process.StartedAt);
        }
        else if (run.IsCommand)
        {
            Machine.RecordedCommands.Add(run);
        }

        PlanOutput(run);
        Cluster.World.Schedule(run.Duration, () => Exit(run));
    }

    /// <summary>The process exits now, unless it has ended already.</summary>
    public void Exit(SimRun run)
    {
        if (run.IsAlive)
        {
            Machine.Processes.End(run.Process!);
            run.HasExited = true;
            run.OnExit?.Invoke();
            agent.Handlers.Post(() => Complete(run, OutcomeOf(run)));
        }
    }

    /// <summary>A persistent handler exits with 0 on a node that leaves, and has answered only earlier jobs.</summary>
    public void ExitWithoutAnswer(SimRun run)
    {
        Machine.Processes.End(run.Process!);
        agent.Handlers.Post(() =>
        {
            scheduler.ReleasePrefetched((HandlerQueue)run.Script);
            Complete(run, new RunOutcome("exit status 0", IsAttempt: false));
        });
    }

    /// <summary>Sends SIGTERM to a command, and SIGKILL two seconds later.</summary>
    public void Stop(Script script, string failure)
    {
        if (Running.Find(one => one.Script == script) is { IsStopped: false, IsAlive: true } run)
        {
            (run.IsStopped, run.Failure) = (true, failure);
            Cluster.After(Cluster.Random.Between(0, 2), () => Exit(run));
        }
    }

    /// <summary>The agent ends, and no longer waits for them.</summary>
    public void KillCommands()
    {
        foreach (SimRun run in Running.FindAll(static run => run.IsCommand))
        {
            agent.Host.Require(run.IsStopped ? null : "a command has not been told of the agent's end");
            Machine.Processes.End(run.Process!);
            Complete(run, RunOutcome.Interrupted);
        }
    }

    private static RunOutcome OutcomeOf(SimRun run)
    {
        if (run.HasNotStarted)
        {
            return RunOutcome.NotStarted(run.Failure!, $"cannot start: {run.Failure}");
        }

        return run.GivesBack ? RunOutcome.GivenBack : new RunOutcome(run.Failure);
    }

    private void PlanOutput(SimRun run)
    {
        int count = run.OutputSize == 0 ? 0 : 1 + Cluster.Random.Below(PrintCountMax);
        for (int step = 0; step < count; step++)
        {
            int size = (int)(((long)run.OutputSize * (step + 1) / count) - ((long)run.OutputSize * step / count));
            Cluster.World.Schedule(run.Duration * step / Math.Max(count - 1, 1), () => Print(run, size));
        }
    }

    private void Print(SimRun run, int size)
    {
        if (!run.IsAlive || size == 0)
        {
            return;
        }

        byte[] bytes = new byte[size];
        new Random((int)Cluster.Random.Seed()).NextBytes(bytes);
        bytes[^1] = (byte)'\n';
        agent.Handlers.Post(() =>
        {
            byte[] all = [.. run.Tail, .. bytes];
            run.Tail = all[Math.Max(all.Length - Limits.RunOutputSizeMax, 0)..];
            Machine.Outputs.Append(run.Event, bytes);
        });
    }

    private void Complete(SimRun run, RunOutcome outcome)
    {
        Running.Remove(run);
        Machine.RecordedCommands.Remove(run);
        run.SeenAt = agent.Now;
        run.Script.Complete(run.Invocation, outcome with { Duration = agent.Now - run.StartedAt, Output = run.Tail });

        // A persistent handler goes on with its batch.
        if (run.Script is HandlerQueue queue)
        {
            scheduler.BeginPrefetched(queue);
        }
    }
}
