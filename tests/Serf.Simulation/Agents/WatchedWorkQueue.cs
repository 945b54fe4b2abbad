using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Simulation.Agents;

/// <summary>Sits between handlers and the work queue, and tells the observers which jobs they get and return.</summary>
internal sealed class WatchedWorkQueue(SimAgent agent) : IWorkQueue
{
    private readonly Dictionary<IJobHandler, Watch> _watches = [];

    private WorkQueueCoordinator Queue => agent.Host.Serf.Jobs.WorkQueue;

    public void OnHandlerResumed(List<EventFilter> filters, ulong first, Instant now) =>
        Queue.OnHandlerResumed(filters, first, now);

    public void Want(IJobHandler handler, List<ByteString> names, int count, Instant now) =>
        Queue.Want(WatchOf(handler), names, count, now);

    public void Finish(JobLease lease, RunOutcome outcome, bool isOver, Instant now)
    {
        agent.Machine.Cluster.Tell(observer => observer.OnJobReturned(agent, lease));
        Queue.Finish(lease, outcome, isOver, now);
    }

    public void Release(JobLease lease, Instant now, string? reason)
    {
        agent.Machine.Cluster.Tell(observer => observer.OnJobReturned(agent, lease));
        Queue.Release(lease, now, reason);
    }

    public void Flush(Action onSent) => Queue.Flush(onSent);

    public void SetTrouble(IJobHandler handler, HandlerTrouble trouble, string failure, Instant now) =>
        Queue.SetTrouble(WatchOf(handler), trouble, failure, now);

    public void Remove(IJobHandler handler, Instant now) => Queue.Remove(WatchOf(handler), now);

    public void Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen, Instant now) =>
        Queue.Inherit(names, first, isOpen, now);

    private Watch WatchOf(IJobHandler handler) =>
        _watches.GetValueOrDefault(handler) ?? (_watches[handler] = new Watch(agent, handler));

    private sealed class Watch(SimAgent agent, IJobHandler handler) : IJobHandler
    {
        public bool StartsProcesses => handler.StartsProcesses;

        public void Give(List<HandlerInvocation> runs)
        {
            runs.ForEach(run => agent.Machine.Cluster.Tell(observer => observer.OnJobGiven(agent, run)));
            handler.Give(runs);
        }

        public void Recall() => handler.Recall();
    }
}
