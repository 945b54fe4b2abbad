using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Simulation.Events;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Handlers;

/// <summary>
/// The program of a persistent handler with <c>prefetch</c>, and its pipes. It handles its events without waiting for
/// the agent to read the answers, and ends with the agent.
/// </summary>
/// <param name="post">Runs work on the handler thread.</param>
internal sealed class SimWorker(
    SimWorld world, SimHost host, SimMachine machine, HandlerScheduler scheduler, HandlerQueue queue, Action<Action> post)
{
    public const int FatalCode = 65;

    private readonly Queue<HandlerInvocation> _input = [];
    private readonly Queue<(RunOutcome Outcome, bool HasExited)> _output = [];

    public void Begin(HandlerInvocation invocation)
    {
        if (invocation.IsPrefetched)
        {
            world.Report.See(CoveragePoint.HandlerPrefetch);
            TakeAnswer();
            return;
        }

        List<HandlerInvocation> batch = [invocation, .. queue.Prefetched];
        Require(machine.PrefetchChecker.Send(batch));
        batch.ForEach(_input.Enqueue);
        PlanNext();
    }

    /// <summary>The agent ends in order.</summary>
    public void Kill()
    {
        _input.Clear();
        _output.Clear();
        if (queue.RunningInvocation is { } invocation)
        {
            scheduler.ReleasePrefetched(queue);
            scheduler.Complete(queue, invocation, new RunOutcome("signal: killed"));
        }
    }

    private void PlanNext()
    {
        bool isSlow = world.Chaos.IsOn && machine.Random.Below(30) == 0;
        world.Schedule(machine.Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(isSlow ? 2000 : 2)), HandleNext);
    }

    private void HandleNext()
    {
        if (host.IsStopped || !_input.TryDequeue(out HandlerInvocation? invocation))
        {
            return;
        }

        (RunOutcome outcome, bool hasExited) = machine.Random.Below(30) switch
        {
            0 => (new RunOutcome("exit status 1"), true),
            1 => (new RunOutcome($"exit status {FatalCode}"), true),
            2 => (new RunOutcome($"error {FatalCode}").AsFatal(), false),
            3 or 4 => (new RunOutcome("error"), false),
            _ => (RunOutcome.Success, false),
        };
        bool isFatal = outcome.IsFatal || outcome.HasExitedWith(FatalCode);
        Require(machine.PrefetchChecker.Handle(invocation, outcome.IsSuccess, isFatal));
        machine.Checker.Receive(SimMachine.NameOf(queue.Command), SimEvents.NumberOf((UserEvent)invocation.Event));
        _output.Enqueue((outcome, hasExited));
        post(Serve);
        if (_input.Count == 0)
        {
            return;
        }

        if (hasExited)
        {
            world.Report.See(CoveragePoint.HandlerExitInBatch);
            _input.Clear();
            return;
        }

        PlanNext();
        if (machine.Random.Below(200) == 0)
        {
            world.Chaos.EndAgent(host);
        }
    }

    private void Serve()
    {
        TakeAnswer();
        scheduler.BeginPrefetched(queue);
    }

    private void TakeAnswer()
    {
        if (!_output.TryDequeue(out (RunOutcome Outcome, bool HasExited) answer))
        {
            return;
        }

        if (answer.HasExited)
        {
            scheduler.ReleasePrefetched(queue);
        }

        scheduler.Complete(queue, queue.RunningInvocation!, answer.Outcome);
    }

    private void Require(string? complaint) => host.Require(world.Options.IsHostile ? null : complaint);
}
