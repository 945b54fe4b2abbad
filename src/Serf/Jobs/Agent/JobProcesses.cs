using System;
using Serf.Agent.Handlers;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Linux.Processes;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.Agent;

/// <summary>What becomes of the programs that run jobs when the agent leaves or stops.</summary>
internal sealed class JobProcesses(HandlerLoop loop, IHandlerObserver observer, HandlerInbox inbox)
{
    /// <summary>A client has asked for a leave. Looks for the jobs that are such clients. Any thread.</summary>
    /// <param name="onFound">Runs for each of them, on the handler thread.</param>
    public void FindLeaving(Action<JobLease> onFound) => inbox.Post(() =>
    {
        foreach (HandlerQueue queue in loop.Table.Queues)
        {
            if (queue.RunningInvocation?.Lease is { IsLeaving: false } && RunsLeave(queue))
            {
                observer.Report(LogLevel.Info, $"agent: The job of '{queue.Command}' asks for the leave");
                queue.MarkLeaving(hasRead: HandlerLoop.WorkerOf(queue)?.HasNotRead != true).ForEach(onFound);
            }
        }
    });

    /// <summary>
    /// Ends the runs of jobs as their timeout would, so that no run overlaps with its retry on another node.
    /// A job that has asked for the leave goes on. Any thread.
    /// </summary>
    public void End() => inbox.Post(() =>
    {
        loop.Handlers.Jobs.IsEnding = true;
        loop.Clients.CancelAll();
        loop.Processes
            .FindAll(process => process.Script is HandlerQueue { TakesJobs: true } queue && !IsLeaving(queue))
            .ForEach(static process => process.Expire(Environment.TickCount64));
        foreach (HandlerQueue queue in loop.Table.Queues)
        {
            if (queue is { TakesJobs: true, Running: not null } && !IsLeaving(queue))
            {
                HandlerLoop.WorkerOf(queue)?.Close();
            }
        }
    });

    private bool RunsLeave(HandlerQueue queue)
    {
        int leader = HandlerLoop.WorkerOf(queue)?.Process
            ?? loop.Processes.Find(process => process.Script == queue && process.Process > 0)?.Process
            ?? 0;
        return leader > 0 && ProcessTable.FindInSession(leader, AgentWaiters.IsLeave).Count > 0;
    }

    private static bool IsLeaving(HandlerQueue queue) => queue.RunningInvocation?.Lease is { OutlivesNode: true };
}
