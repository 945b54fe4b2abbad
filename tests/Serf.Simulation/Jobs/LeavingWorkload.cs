using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>What a job does when its <c>serf leave</c> has returned.</summary>
internal enum AfterLeave
{
    Succeeds,
    Fails,

    /// <summary>Its persistent handler exits with 0, and has answered only earlier jobs.</summary>
    ExitsWithoutAnswer,
    PowersOff,

    /// <summary>It runs for longer than its agent waits.</summary>
    GoesOn,
}

/// <summary>Makes jobs of a <see cref="JobScript"/> call <c>serf leave</c>.</summary>
internal sealed class LeavingWorkload : AgentObserver
{
    private static readonly TimeSpan _endless = TimeSpan.FromHours(1);

    private readonly JobScript _script;

    public LeavingWorkload(JobScript script)
    {
        _script = script;
        script.Observers.Add(this);
    }

    /// <summary>The jobs whose runs call it.</summary>
    public Dictionary<SimJob, AfterLeave> Callers { get; } = [];

    /// <summary>Those that have called it.</summary>
    public List<SimRun> Runs { get; } = [];

    public override void OnRunStarted(SimRun run)
    {
        // Only clients give jobs back, and the agent does not see them call serf leave.
        run.GivesBack = false;
        if (Callers.TryGetValue(_script.Record.Find(run.Event), out AfterLeave next))
        {
            Runs.Add(run);
            run.Duration = _endless;
            run.Machine.Cluster.After(0.005, new JobLeave(run, () => Continue(run, next)).Begin);
        }
    }

    // An exit without an answer leaves no result, so the job workload has not seen the end of the run.
    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (!outcome.IsAttempt && Runs.Find(run => run.Invocation.Lease == invocation.Lease) is { } caller)
        {
            _script.Record.Find(caller.Event).Turns[^1].IsRunning = false;
        }
    }

    private static void Continue(SimRun run, AfterLeave next)
    {
        switch (next)
        {
            case AfterLeave.Succeeds:
                run.Agent.Handlers.Processes.Exit(run);
                break;
            case AfterLeave.Fails:
                run.Failure = SimRun.ExitFailure;
                run.Agent.Handlers.Processes.Exit(run);
                break;
            case AfterLeave.ExitsWithoutAnswer:
                run.Agent.Handlers.Processes.ExitWithoutAnswer(run);
                break;
            case AfterLeave.PowersOff:
                run.Agent.Kill(isPowerLost: true);
                break;
        }
    }
}
